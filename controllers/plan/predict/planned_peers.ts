/** The other Releases on a cluster, as a change leaves them. @module */
import { isStaleChild } from "../../../shared/release/peers/peers.ts";
import { canTakeOver } from "../../../shared/release/peers/sharing.ts";
import { isOrphaned, type Release, tenantKey } from "../../../shared/api/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { getOwner, type Target } from "../../../shared/cluster/target/mod.ts";
import { keyOf, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { getGroupVersionKind, selectManagedObjects } from "../../../shared/render/pipeline/mod.ts";
import {
  entryId,
  type EntryKey,
  entryKey,
  managedEntries,
  type ManagedEntry,
} from "../../../shared/status/inventory/mod.ts";
import { WriteThroughCache } from "../../../shared/status/release/mod.ts";
import { createManifestFinder } from "../../../shared/hub/mod.ts";
import type { PlanContext, PlannedPeer } from "./types.ts";
import { Blocked, isDeletedOrRetired, isPassive } from "../../../shared/release/common/mod.ts";
import { resolveItems } from "../../../shared/release/desired/mod.ts";
import type { Peer } from "../../../shared/release/peers/peers.ts";
import { type Edit, listEdits } from "./diff.ts";
import type { BaseRender } from "./render_change.ts";
import { StoredPeers } from "../../../shared/release/peers/stored_peers.ts";
import { activePin } from "../../../shared/api/state/mod.ts";
import { resolveObjectNamespace } from "../../../shared/cluster/apply/mod.ts";

type Objects = readonly Unstructured[];

/** Matches the API versions of custom resources, except those in Convoy's groups and in `*.k8s.io`. */
const OPERATOR_API = /\..*(?<!\.k8s\.io|\.kumodo\.io)\//;

/**
 * Caches for the data derived from a Release's objects. In a plan, every Release reads the objects of all others on its
 * cluster, so the same data is needed many times.
 */
const finders = new WeakMap<Objects, ReturnType<typeof createManifestFinder>>();
const entries = new WeakMap<Objects, ManagedEntry[]>();
const edits = new WeakMap<PlannedPeer, Edit[]>();
const realObjects = new WeakMap<Objects, Objects>();

/** Makes the real objects available to the predictions of other Releases, without passing them to the plan role. */
export function recordBase({ shown, real }: BaseRender): void {
  realObjects.set(shown, real);
}

/** Returns a custom resource whose operator may create the Secret or ConfigMap of this name, such as an ExternalSecret. */
export function findCreator(objects: Objects, name: string): Unstructured | undefined {
  return objects.find(({ apiVersion, metadata, spec }) =>
    OPERATOR_API.test(apiVersion) &&
    name === (getField(spec, "target", "name") ?? getField(spec, "secretName") ?? metadata.name)
  );
}

export function listPeerChanges(peers: readonly PlannedPeer[]): Edit[] {
  return peers.flatMap((peer) => {
    return edits.getOrInsertComputed(peer, () => listPeerEdits(peer));
  });
}

export class PlannedPeers {
  readonly #others: readonly PlannedPeer[];
  readonly #broken: readonly PlannedPeer[];

  constructor(private readonly ctx: PlanContext, private readonly release: Release, peers: readonly PlannedPeer[]) {
    this.#others = peers.filter((peer) => keyOf(peer.release) !== keyOf(release) && !peer.isBroken);
    this.#broken = peers.filter(({ isBroken }) => isBroken);
  }

  /** Returns the Releases that may take over objects, but could not be rendered. */
  listUnknown(): string[] {
    return this.#listActive().filter((peer) => !peer.objects && this.#isTenant(peer)).map((peer) =>
      keyOf(peer.release)
    );
  }

  /**
   * Returns the key of another Release in the plan whose manifests are unknown. Such a Release could create any object.
   * A Release with `observeOnly` counts even if its render fails, because Argo CD or Flux may still deploy its
   * application.
   */
  findUnknownProvider(): string | undefined {
    const peer = [...this.#listDeployed(), ...this.#broken.filter(({ release }) => release.spec.observeOnly)]
      .find((peer) => !peer.objects && this.#isTenant(peer));
    return peer && keyOf(peer.release);
  }

  listChanges(): Edit[] {
    return listPeerChanges(this.#others);
  }

  /** Lists the removals first, so that the last entry of an object that moves is its new manifest. */
  listChangesIn(namespace: string): { key: EntryKey; desired: Unstructured | undefined }[] {
    const changes = this.#others.flatMap((peer) =>
      listPeerChanges([peer]).filter(({ to }) => to || peer.isUninstalled || peer.release.spec.prune).flatMap(
        ({ from, to }) => {
          const object = (to ?? from)!;
          if (resolveObjectNamespace(object, peer.release, { namespaced: true }) !== namespace) return [];
          return {
            key: entryKey({ ...getGroupVersionKind(object), namespace, name: object.metadata.name }),
            desired: to,
          };
        },
      )
    );
    return [...changes.filter(({ desired }) => !desired), ...changes.filter(({ desired }) => desired)];
  }

  listObjects(): Objects {
    return this.#listDeployed().flatMap(({ objects = [] }) => objects);
  }

  /** Returns the manifest that the Release with this key has at the base. */
  findBase(owner: string, object: EntryKey): Partial<Record<keyof BaseRender, Unstructured | undefined>> {
    const { release, foreignBase, before = foreignBase } = this.#find(owner) ?? {};
    if (!release || !before) return {};
    return {
      shown: findManifest(before, release, object),
      real: findManifest(realObjects.get(before) ?? [], release, object),
    };
  }

  /** Returns this Release with its objects, and the others that deploy after the merge. */
  listWith(objects: Objects): PlannedPeer[] {
    return [{ release: this.release, objects }, ...this.#listDeployed()];
  }

  findNamespaceUser(name: string): Release | undefined {
    return this.#listActive().find(({ release }) => release.spec.render.targetNamespace === name)?.release;
  }

  /** Returns another Release that renders the object after the merge. */
  findRival(object: EntryKey): Release | undefined {
    return this.#listActive().find((peer) => renders(peer, object))?.release;
  }

  /** Like {@link findRival}, but includes the Releases that only observe. */
  findRenderer(object: EntryKey): Release | undefined {
    return this.#listDeployed().find((peer) => renders(peer, object))?.release;
  }

  /** Returns the key of another Release that observes the object at the base, or "". */
  findObserver(object: EntryKey): string {
    const peer = this.#others.find(({ release, before }) =>
      release.spec.observeOnly && this.#isTenant({ release }) && before && findManifest(before, release, object)
    );
    return peer ? keyOf(peer.release) : "";
  }

  /** Whether the Release with this key may stop managing the object. */
  mayRelease(owner: string, object: EntryKey): boolean {
    const peer = this.#find(owner);
    return peer !== undefined && !renders(peer, object);
  }

  /** Returns the Release with this key if it hands the object over. */
  findGiver(owner: string, object: EntryKey): Release | undefined {
    // Other tools ignore Convoy's owner label.
    if (this.release.spec.observeOnly) return this.ctx.releases.get(owner);
    const peer = this.#find(owner);
    if (peer) {
      return peer.objects && canTakeOver(this.release, peer.release, object) && !renders(peer, object)
        ? peer.release
        : undefined;
    }
    // The change does not affect the owner, but an earlier commit may have removed the object, or the owner itself.
    const release = this.ctx.releases.get(owner);
    if (!release || !canTakeOver(this.release, release, object)) return undefined;
    const listEntries = (key = ""): ManagedEntry[] => managedEntries(this.ctx.inventories.get(key));
    if (isDeletedOrRetired(release) || isStaleChild(listEntries(getOwner(release)?.release), release)) return release;
    return listEntries(owner).some((entry) => entry.stale && entryId(entry) === entryId(object)) ? release : undefined;
  }

  /** Returns the peers in the form that gates and pruning read. Their objects after the merge need the `target`. */
  async read(target?: Target): Promise<StoredPeers> {
    const { ctx } = this;
    const planned = new Map<string, ManagedEntry[]>();
    const own = this.release;
    const receivers = this.#others.filter((peer) => this.#isTenant(peer) || (own.spec.hub && peer.release.spec.hub));
    for (const { release, objects } of receivers) {
      if (objects && target) planned.set(keyOf(release), await listEntries(objects, release, target));
    }
    return new class extends StoredPeers {
      protected override toPeer(other: Release): Peer {
        const peer = super.toPeer(other);
        const entries = planned.get(keyOf(other));
        const isHeld = ctx.fleet?.held.has(keyOf(other));
        if (!entries) return { ...peer, isHeld };
        const release = { ...other, status: { ...other.status, next: undefined } };
        const merged = {
          ...peer,
          release,
          lastRendered: { ...this.findArtifact(own), digest: this.findHead(own)?.digest ?? "", renderRef: "" },
        };
        return isHeld
          ? { ...merged, plannedEntries: entries }
          : { ...merged, entries: () => entries, has: (id) => entries.some((entry) => entryId(entry) === id) };
      }

      override isBehind(other: Release): boolean {
        return !activePin(other, ctx.clock.now()) && ctx.fleet?.held.has(keyOf(other)) === true;
      }
    }({ ...ctx, ...ctx.fleet, writeCache: new WriteThroughCache(), sources: ctx, sets: ctx.setOrder });
  }

  #find(key: string): PlannedPeer | undefined {
    return this.#others.find(({ release }) => keyOf(release) === key);
  }

  /** Lists the Releases whose objects Convoy or another tool deploys after the merge. */
  #listDeployed(): PlannedPeer[] {
    return this.#others.filter(({ release, isUninstalled }) => !isUninstalled && !isDeletedOrRetired(release));
  }

  #listActive(): PlannedPeer[] {
    return this.#listDeployed().filter(({ release }) => !isPassive(release));
  }

  #isTenant({ release }: Pick<PlannedPeer, "release">): boolean {
    return tenantKey(release) === tenantKey(this.release);
  }
}

/** Whether the Release disappears only together with the application of the tool that deploys it. */
export function isRemovedByTool({ spec }: Release): boolean {
  return spec.observeOnly === true && spec.convertedFrom !== undefined;
}

function listPeerEdits({ release, before = [], objects, isUninstalled }: PlannedPeer): Edit[] {
  if (isUninstalled && isOrphaned(release) && (!isRemovedByTool(release) || release.spec.deletionPolicy === "Orphan")) {
    return [];
  }
  if (isUninstalled || isDeletedOrRetired(release)) return listEdits(selectManagedObjects(before), []);
  return objects ? listEdits(before, objects) : [];
}

function renders({ release, objects }: PlannedPeer, object: EntryKey): boolean {
  return objects !== undefined && !isDeletedOrRetired(release) && findManifest(objects, release, object) !== undefined;
}

function findManifest(objects: Objects, release: Release, object: EntryKey): Unstructured | undefined {
  if (!finders.has(objects)) finders.set(objects, createManifestFinder(objects, release));
  return finders.get(objects)!(object);
}

async function listEntries(objects: Objects, release: Release, target: Target): Promise<ManagedEntry[]> {
  if (!entries.has(objects)) {
    const items = await resolveItems(selectManagedObjects(objects), release, target);
    entries.set(objects, items instanceof Blocked ? [] : items.map((item) => ({ ...entryKey(item), renderRef: "" })));
  }
  return entries.get(objects)!;
}
