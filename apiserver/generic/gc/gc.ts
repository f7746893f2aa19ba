/**
 * Garbage collection based on owner references. An object is deleted when none of its owners exist. An owner that is
 * deleted with foreground or orphan propagation remains until its dependents have been processed.
 * @module
 */
import type { StoredValue } from "../../storage/mod.ts";
import { asArray, asString } from "../../../shared/base/json_fields/mod.ts";
import { equalJson, isObject, type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import { deleteObject, FOREGROUND, ORPHAN } from "../handlers/delete.ts";
import { StatusError } from "../errors.ts";
import type { KeyQueue } from "./key_queue.ts";
import { buildStorageKey, type Registry, type ServedResource } from "../registry.ts";
import { dropFinalizer, editStored } from "./store_edit.ts";
import { ensureMetadata, getMetaString } from "../stored.ts";
import type { WriteHost } from "../handlers/write.ts";

export interface GcHost extends WriteHost {
  registry: Registry;
}

type Owner = {
  apiVersion: string;
  kind: string;
  name: string;
  uid: string;
  blocksDeletion: boolean;
};

type OwnerState = "exists" | "waitingForDependents" | "deleted" | "unknown";

/** The first dependent of a Release can be its inventory, whose reference differs from that of its Renders. */
const COMPARED_SIBLINGS = 2;

export class GarbageCollector {
  /** The storage keys of dependents, by owner UID. */
  #dependents = new Map<string, Set<string>>();
  /** The owners of each dependent, by its storage key. */
  #owners = new Map<string, Owner[]>();
  /** The storage keys of owners in foreground deletion, by UID. */
  #waiting = new Map<string, string>();
  /** The UID of each cached owner that is not terminating, so that it is parsed once for all its dependents. */
  #liveUids = new WeakMap<StoredValue, string | undefined>();
  /** The tasks that wait for the index to be complete. Before that, they would release an owner that has dependents. */
  #postponed: Map<string, () => Promise<void>> | undefined = new Map();

  constructor(private readonly host: GcHost, private readonly queue: KeyQueue) {}

  clear(): void {
    this.#dependents.clear();
    this.#owners.clear();
    this.#waiting.clear();
    this.#postponed = new Map();
  }

  /** Reports that every stored object has been indexed. */
  markComplete(): void {
    for (const [name, task] of this.#postponed ?? []) this.queue.add(name, task);
    this.#postponed = undefined;
  }

  /** Indexes an object that has owners or is terminating. If `check` is true, also enqueues a check of its owners. */
  onStored(key: string, object: JsonObject, check: boolean): void {
    const owners = this.#shareOwners(getOwners(object));
    this.#index(key, owners);
    const meta = ensureMetadata(object);
    const namespace = getMetaString(object, "namespace");
    if (check && !owners.every((owner) => this.#isCachedAsLive(owner, namespace))) this.#enqueueDependent(key);
    const finalizers = asArray(meta.finalizers);
    if (meta.deletionTimestamp === undefined) return;
    if (finalizers.includes(FOREGROUND)) {
      const uid = getMetaString(object, "uid");
      const first = !this.#waiting.has(uid);
      this.#waiting.set(uid, key);
      if (first) this.#dependents.get(uid)?.forEach((dependent) => this.#enqueueDependent(dependent));
      this.#enqueueOwner(uid);
    }
    if (finalizers.includes(ORPHAN)) this.queue.add(`orphan ${key}`, () => this.#orphanDependents(key));
  }

  /** Removes an object that no longer has owners from the index. */
  forget(key: string): void {
    if (this.#owners.has(key)) this.#index(key, []);
  }

  /** Enqueues the owners and dependents of an object that was removed from storage. */
  onRemoved(key: string, text: string): void {
    const owners = this.#owners.get(key) ?? [];
    this.#index(key, []);
    for (const owner of owners) this.#enqueueOwner(owner.uid);
    if (this.#dependents.size === 0 && this.#waiting.size === 0) return;
    const uid = getMetaString(parseJson(text) as JsonObject, "uid");
    this.#waiting.delete(uid);
    this.#dependents.get(uid)?.forEach((dependent) => this.#enqueueDependent(dependent));
  }

  /** Saves two reads from a remote store. If the cache is outdated, the owner's event will enqueue its dependents. */
  #isCachedAsLive({ apiVersion, kind, name, uid }: Owner, namespace: string): boolean {
    const served = this.host.registry.findByKind(apiVersion, kind);
    const cached = served && this.host.storage.getCached?.(buildStorageKey(served, namespace, name));
    return cached !== undefined && this.#liveUids.getOrInsertComputed(cached, readLiveUid) === uid;
  }

  /** Returns the equal list of another dependent if there is one, which saves memory for each Render. */
  #shareOwners(owners: Owner[]): Owner[] {
    for (const sibling of this.#dependents.get(owners[0]?.uid ?? "")?.values().take(COMPARED_SIBLINGS) ?? []) {
      const shared = this.#owners.get(sibling)!;
      if (equalJson(shared, owners)) return shared;
    }
    return owners;
  }

  #enqueueDependent(key: string): void {
    this.queue.add(`gc ${key}`, () => this.#checkOwners(key));
  }

  /** Number of dependents in the index. */
  get size(): number {
    return this.#owners.size;
  }

  #enqueueOwner(ownerUid: string): void {
    const key = this.#waiting.get(ownerUid);
    if (key) this.queue.add(`foreground ${key}`, () => this.#finalizeForeground(key));
  }

  #index(key: string, owners: Owner[]): void {
    const currentUids = new Set(owners.map((owner) => owner.uid));
    for (const { uid } of this.#owners.get(key) ?? []) {
      const set = this.#dependents.get(uid);
      set?.delete(key);
      if (set?.size === 0) this.#dependents.delete(uid);
      if (!currentUids.has(uid)) this.#enqueueOwner(uid);
    }
    if (owners.length === 0) this.#owners.delete(key);
    else this.#owners.set(key, owners);
    for (const { uid } of owners) {
      const set = this.#dependents.getOrInsertComputed(uid, () => new Set());
      set.add(key);
    }
  }

  /** Deletes an object if none of its owners remain. Otherwise removes its references to deleted owners. */
  async #checkOwners(key: string): Promise<void> {
    const served = resolveStorageKey(this.host.registry, key);
    const stored = await this.host.storage.get(key);
    if (!served || !stored) return;
    const object = parseJson(stored.value) as JsonObject;
    if (ensureMetadata(object).deletionTimestamp !== undefined) return;
    const owners = getOwners(object);
    const states = await Promise.all(owners.map(async (o) => {
      const state = await this.#getOwnerState(o, getMetaString(object, "namespace"));
      // The owner's finalizers may need this object, so retain it until the owner is removed.
      return state === "waitingForDependents" && served.kind.def.deleteLast && !o.blocksDeletion ? "exists" : state;
    }));
    if (states.length === 0 || states.includes("unknown")) return;
    const deletedOwners = owners.filter((_, i) => states[i] !== "exists");
    if (deletedOwners.length === 0) return;
    if (states.includes("exists")) {
      const uids = new Set(deletedOwners.map((o) => o.uid));
      await editStored(this.host.storage, key, (o) => dropOwners(o, uids));
      return;
    }
    if (this.#postponed) return void this.#postponed.set(`gc ${key}`, () => this.#checkOwners(key));
    const uid = getMetaString(object, "uid");
    const finalizers = ensureMetadata(object).finalizers;
    const orphan = asArray(finalizers).includes(ORPHAN);
    const foreground = states.includes("waitingForDependents") && (this.#dependents.get(uid)?.size ?? 0) > 0;
    await this.#delete(served, object, orphan ? "Orphan" : foreground ? "Foreground" : "Background");
  }

  async #delete(served: ServedResource, object: JsonObject, propagationPolicy: string): Promise<void> {
    try {
      await deleteObject(this.host, served, getMetaString(object, "namespace"), getMetaString(object, "name"), {
        dryRun: false,
        propagationPolicy,
        uid: getMetaString(object, "uid"),
      });
    } catch (error) {
      if (!(error instanceof StatusError) || (error.code !== 404 && error.code !== 409)) throw error;
    }
  }

  async #getOwnerState(owner: Owner, namespace: string): Promise<OwnerState> {
    const kind = this.host.registry.findByKind(owner.apiVersion, owner.kind);
    // A kind that this server does not know may be served elsewhere, so the owner may still exist.
    if (!kind || (kind.def.namespaced && namespace === "")) return "unknown";
    const stored = await this.host.storage.get(buildStorageKey(kind, namespace, owner.name));
    if (!stored) return "deleted";
    const object = parseJson(stored.value) as JsonObject;
    if (getMetaString(object, "uid") !== owner.uid) return "deleted";
    const { deletionTimestamp, finalizers } = ensureMetadata(object);
    const waits = deletionTimestamp !== undefined && asArray(finalizers).includes(FOREGROUND);
    return waits ? "waitingForDependents" : "exists";
  }

  /** Removes the foreground finalizer from an owner that has no blocking dependents left. */
  async #finalizeForeground(key: string): Promise<void> {
    const stored = await this.host.storage.get(key);
    if (!stored) return;
    if (this.#postponed) return void this.#postponed.set(`foreground ${key}`, () => this.#finalizeForeground(key));
    const uid = getMetaString(parseJson(stored.value) as JsonObject, "uid");
    for (const dependent of this.#dependents.get(uid) ?? []) {
      if (this.#owners.get(dependent)?.some((o) => o.uid === uid && o.blocksDeletion)) return;
    }
    this.#waiting.delete(uid);
    await editStored(this.host.storage, key, (o) => dropFinalizer(o, FOREGROUND));
  }

  /** Removes the references to an owner from its dependents, then removes the owner's orphan finalizer. */
  async #orphanDependents(key: string): Promise<void> {
    const stored = await this.host.storage.get(key);
    if (!stored) return;
    if (this.#postponed) return void this.#postponed.set(`orphan ${key}`, () => this.#orphanDependents(key));
    const uid = getMetaString(parseJson(stored.value) as JsonObject, "uid");
    for (const dependent of [...this.#dependents.get(uid) ?? []]) {
      await editStored(this.host.storage, dependent, (o) => dropOwners(o, new Set([uid])));
    }
    await editStored(this.host.storage, key, (o) => dropFinalizer(o, ORPHAN));
  }
}

function readLiveUid({ value }: StoredValue): string | undefined {
  const object = parseJson(value) as JsonObject;
  return ensureMetadata(object).deletionTimestamp === undefined ? getMetaString(object, "uid") : undefined;
}

function getOwners(object: JsonObject): Owner[] {
  const list = ensureMetadata(object).ownerReferences;
  return asArray(list).filter(isObject).map((o) => ({
    apiVersion: asString(o.apiVersion),
    kind: asString(o.kind),
    name: asString(o.name),
    uid: asString(o.uid),
    blocksDeletion: o.blockOwnerDeletion === true,
  }));
}

function dropOwners(object: JsonObject, uids: ReadonlySet<string>): boolean {
  const meta = ensureMetadata(object);
  const list = asArray(meta.ownerReferences);
  const rest = list.filter((o) => !isObject(o) || !uids.has(String(o.uid)));
  if (rest.length === list.length) return false;
  if (rest.length) meta.ownerReferences = rest;
  else delete meta.ownerReferences;
  return true;
}

function resolveStorageKey(registry: Registry, key: string): ServedResource | undefined {
  const [, group = "", plural = ""] = key.split("/", 3);
  const kind = registry.kind(group === "core" ? "" : group, plural);
  return kind && { kind, version: kind.storage };
}
