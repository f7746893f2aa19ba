/** The other Releases on a cluster, as a change leaves them. @module */
import { type Release, tenantKey } from "../../../shared/api/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import type { Target } from "../../../shared/cluster/target/mod.ts";
import { keyOf, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { selectManagedObjects } from "../../../shared/render/pipeline/mod.ts";
import { type EntryKey, entryKey, type ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import { WriteThroughCache } from "../../../shared/status/release/mod.ts";
import { createManifestFinder } from "../../common/mod.ts";
import type { PlannedPeer } from "../../common/plan/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { releasesOfTenant } from "../common/indexes.ts";
import { isDeletedOrRetired, isPassive } from "../common/queries.ts";
import { resolveItems } from "../desired/items.ts";
import { type Peer, PeerReleases } from "../peers/peers.ts";
import type { PlanContext } from "./context.ts";

type Objects = readonly Unstructured[];

/** Every Release of a plan reads the objects of all others on its cluster, so what follows from them is computed once. */
const finders = new WeakMap<Objects, ReturnType<typeof createManifestFinder>>();
const entries = new WeakMap<Objects, ManagedEntry[]>();
const edits = new WeakMap<Objects, Objects>();

/** Records which objects the change adds, edits or removes in the Release that renders `objects`. */
export function recordEdits(objects: Objects, edited: Objects): void {
  edits.set(objects, edited);
}

export class PlannedPeers {
  readonly #others: readonly PlannedPeer[];

  constructor(private readonly ctx: PlanContext, private readonly release: Release, peers: readonly PlannedPeer[]) {
    this.#others = peers.filter((peer) => keyOf(peer.release) !== keyOf(release));
  }

  /** Returns the Releases that may take over objects, but could not be rendered. */
  listUnknown(): string[] {
    return this.#listActive().filter((peer) => !peer.objects && this.#isTenant(peer)).map((peer) =>
      keyOf(peer.release)
    );
  }

  listEdits(): Objects {
    return this.#listActive().flatMap(({ objects = [] }) => edits.get(objects) ?? objects);
  }

  /** Whether `spec.createNamespace` of this Release or of another one creates the namespace. */
  createsNamespace(name: string): boolean {
    return [this.release, ...this.#listActive().map(({ release }) => release)]
      .some(({ spec }) => spec.createNamespace && spec.render.targetNamespace === name);
  }

  findNamespaceUser(name: string): Release | undefined {
    return this.#listActive().find(({ release }) => release.spec.render.targetNamespace === name)?.release;
  }

  /** Returns another Release that renders the object after the merge. */
  findRival(object: EntryKey): Release | undefined {
    return this.#listActive().find((peer) => renders(peer, object))?.release;
  }

  /** Whether the Release with this key may stop managing the object. */
  mayRelease(owner: string, object: EntryKey): boolean {
    const peer = this.#find(owner);
    return peer !== undefined && !renders(peer, object);
  }

  /** Returns the Release with this key if it hands the object over. */
  findGiver(owner: string, object: EntryKey): Release | undefined {
    const peer = this.#find(owner);
    return peer?.objects && this.#isTenant(peer) && !renders(peer, object) ? peer.release : undefined;
  }

  /** Returns the peers in the form that pruning reads. */
  async read(target: Target): Promise<PeerReleases> {
    const { ctx, release: own } = this;
    const releases = new Map(releasesOfTenant(ctx.releases, own).map((release) => [keyOf(release), release]));
    const planned = new Map<string, ManagedEntry[]>();
    for (const { release, objects, isUninstalled } of this.#others.filter((peer) => this.#isTenant(peer))) {
      if (!objects) continue;
      const metadata = { ...release.metadata, ...isUninstalled && { deletionTimestamp: rfc3339(ctx.clock.now()) } };
      releases.set(keyOf(release), { ...release, metadata, status: { ...release.status, next: undefined } });
      planned.set(keyOf(release), await listEntries(objects, release, target));
    }
    const all = [...releases.values()];
    return new class extends PeerReleases {
      override list(release: Release, includeUninstalling?: boolean): Peer[] {
        return super.list(release, includeUninstalling)
          .map((peer) => ({ ...peer, entries: () => planned.get(keyOf(peer.release)) ?? peer.entries() }));
      }
    }({
      releases: { byIndex: () => all },
      inventories: ctx.inventories,
      writeCache: new WriteThroughCache(),
      sources: ctx,
    });
  }

  #find(key: string): PlannedPeer | undefined {
    return this.#others.find(({ release }) => keyOf(release) === key);
  }

  #listActive(): PlannedPeer[] {
    return this.#others.filter(({ release, isUninstalled }) => !isUninstalled && !isPassive(release));
  }

  #isTenant({ release }: PlannedPeer): boolean {
    return tenantKey(release) === tenantKey(this.release);
  }
}

function renders({ release, objects }: PlannedPeer, object: EntryKey): boolean {
  if (!objects || isDeletedOrRetired(release)) return false;
  if (!finders.has(objects)) finders.set(objects, createManifestFinder(objects, release));
  return finders.get(objects)!(object) !== undefined;
}

async function listEntries(objects: Objects, release: Release, target: Target): Promise<ManagedEntry[]> {
  if (!entries.has(objects)) {
    const items = await resolveItems(selectManagedObjects(objects), release, target);
    entries.set(objects, items instanceof Blocked ? [] : items.map((item) => ({ ...entryKey(item), renderRef: "" })));
  }
  return entries.get(objects)!;
}
