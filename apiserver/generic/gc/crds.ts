/** Registers the kinds of CustomResourceDefinitions, and deletes the custom resources of a terminating CRD. @module */
import { asArray, asRecord } from "../../../shared/base/json_fields/mod.ts";
import { equalJson, isObject, type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import type { Condition } from "../../../shared/kube/client/mod.ts";
import { setCondition } from "../../../shared/kube/controller/mod.ts";
import { kindFromCrd } from "../crd_kind.ts";
import { CRD_CLEANUP, deleteObject } from "../handlers/delete.ts";
import { StatusError } from "../errors.ts";
import type { GcHost } from "./gc.ts";
import type { KeyQueue } from "./key_queue.ts";
import { dropFinalizer, editStored } from "./store_edit.ts";
import { ensureMetadata, getMetaString, listPages } from "../stored.ts";

const PREFIX = "/apiextensions.k8s.io/customresourcedefinitions/";

export class CrdWorker {
  /** The storage keys of terminating CRDs, indexed by the storage prefix of their custom resources. */
  #terminating = new Map<string, string>();
  /** The last observed spec of each CRD, so that status updates do not register the kind again. */
  #specs = new Map<string, JsonObject>();

  constructor(
    private readonly host: GcHost,
    private readonly queue: KeyQueue,
    private readonly kindsChanged: () => void,
  ) {}

  isCrd(key: string): boolean {
    return key.startsWith(PREFIX);
  }

  /** Registers the kind of a created or updated CRD immediately, and enqueues a status update. */
  onStored(key: string, crd: JsonObject): void {
    const spec = asRecord(crd.spec);
    if (!equalJson(this.#specs.get(key), spec)) {
      const accepted = this.#isKindUnique(key, spec);
      this.#specs.set(key, spec);
      if (accepted) {
        this.host.registry.setCrdKind(key, kindFromCrd(crd));
        this.kindsChanged();
      }
    }
    this.queue.add(`crd ${key}`, () => this.#writeStatus(key));
  }

  /** Reports whether the kind name is unique among the CRDs of the group. */
  #isKindUnique(key: string, spec: JsonObject): boolean {
    const getKind = (s: JsonObject) => isObject(s.names) ? s.names.kind : undefined;
    for (const [other, otherSpec] of this.#specs) {
      if (other !== key && otherSpec.group === spec.group && getKind(otherSpec) === getKind(spec)) return false;
    }
    return true;
  }

  /** Forgets the cleanups in progress, so that the next storage scan starts them again. */
  restart(): void {
    this.#terminating.clear();
  }

  onRemoved(key: string): void {
    this.#specs.delete(key);
    for (const [prefix, k] of this.#terminating) if (k === key) this.#terminating.delete(prefix);
    this.host.registry.setCrdKind(key, undefined);
    this.kindsChanged();
  }

  onTerminating(key: string, crd: JsonObject): void {
    const finalizers = ensureMetadata(crd).finalizers;
    const kind = kindFromCrd(crd);
    if (!kind || !Array.isArray(finalizers) || !finalizers.includes(CRD_CLEANUP)) return;
    const prefix = `/${kind.group}/${kind.plural}/`;
    if (this.#terminating.has(prefix)) return;
    this.#terminating.set(prefix, key);
    this.queue.add(`crd-cleanup ${key}`, () => this.#deleteResources(key, prefix));
  }

  /** Requeues the cleanup of a terminating CRD after one of its custom resources is removed. */
  onResourceRemoved(key: string): void {
    if (this.#terminating.size === 0) return;
    const prefix = key.split("/", 3).join("/") + "/";
    const crd = this.#terminating.get(prefix);
    if (crd) this.queue.add(`crd-cleanup ${crd}`, () => this.#deleteResources(crd, prefix));
  }

  async #deleteResources(key: string, prefix: string): Promise<void> {
    const [, group = "", plural = ""] = prefix.split("/");
    const kind = this.host.registry.kind(group, plural);
    let remaining = 0;
    for await (const page of listPages(this.host.storage, prefix)) {
      for (const item of page.items) {
        const object = parseJson(item.value) as JsonObject;
        if (!kind || ensureMetadata(object).deletionTimestamp !== undefined) {
          remaining++;
          continue;
        }
        try {
          const served = { kind, version: kind.storage };
          const { removed } = await deleteObject(
            this.host,
            served,
            getMetaString(object, "namespace"),
            getMetaString(object, "name"),
            { dryRun: false, propagationPolicy: "Background" },
          );
          if (!removed) remaining++;
        } catch (error) {
          if (!(error instanceof StatusError) || error.code !== 404) throw error;
        }
      }
    }
    if (remaining === 0) await editStored(this.host.storage, key, (o) => dropFinalizer(o, CRD_CLEANUP));
  }

  async #writeStatus(key: string): Promise<void> {
    const now = this.host.clock.now();
    await editStored(this.host.storage, key, (crd) => {
      if (ensureMetadata(crd).deletionTimestamp !== undefined) return false;
      const spec = asRecord(crd.spec);
      const status: JsonObject = asRecord(crd.status);
      const accepted = this.#isKindUnique(key, spec);
      let conditions = (asArray(status.conditions).filter(isObject)) as unknown as Condition[];
      const set = (type: string, ok: boolean, reason: string, message: string) => {
        conditions = setCondition(conditions, { type, status: ok ? "True" : "False", reason, message }, now);
      };
      if (accepted) {
        set("NamesAccepted", true, "NoConflicts", "no conflicts found");
        set("Established", true, "InitialNamesAccepted", "the initial names have been accepted");
      } else {
        const kind = isObject(spec.names) ? String(spec.names.kind) : "";
        set("NamesAccepted", false, "KindConflict", `"${kind}" is already in use`);
        set("Established", false, "NotAccepted", "not all names are accepted");
      }
      const versions = asArray(spec.versions).filter(isObject);
      const storageVersion = versions.find((v) => v.storage === true)?.name;
      const stored = new Set(asArray(status.storedVersions));
      if (storageVersion !== undefined) stored.add(storageVersion);
      const next: JsonObject = {
        conditions: conditions as unknown as JsonObject[],
        acceptedNames: accepted ? spec.names ?? {} : status.acceptedNames ?? { kind: "", plural: "" },
        storedVersions: [...stored],
      };
      if (equalJson(next, crd.status)) return false;
      crd.status = next;
    });
  }
}
