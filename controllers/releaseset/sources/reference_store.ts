/** Stores the ConfigMap and Secret data of a set's revisions in Renders. @module */
import { randomBytes } from "node:crypto";
import { type Release, RELEASE_SETS, RELEASES, type Render, RENDERS } from "../../../shared/api/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { computeRenderRef, putSharedRender, tryGetRender } from "../../../shared/render/pipeline/mod.ts";
import {
  decodePinnedReferences,
  encodePinnedReferences,
  type PinnedReferences,
} from "../../../shared/render/inputs/mod.ts";
import { setLabel } from "../../../shared/releaseset/names.ts";

/** Label of these Renders, with the label value of their set. They have no owner, because Releases outlive their set. */
const REFERENCES_OF = "convoy.kumodo.io/references-of";
/** How often the Renders are listed again, so that a deleted one is stored again. */
const RELIST_MS = 600_000;

interface StoreDeps {
  client: KubeClient;
  clock: Clock;
}

/**
 * The Renders that hold one set's ConfigMap and Secret data. A Render is named after the digest of its content, which
 * includes a random salt so that the name reveals nothing about a Secret. All Renders of a set share the salt, so
 * unchanged data keeps its name and starts no rollout.
 */
export class ReferenceStore {
  /** The names of the chunks of each Render. */
  #stored = new Map<string, string[]>();
  #listedAt = -Infinity;
  #salt: string | undefined;
  #names = new WeakMap<PinnedReferences["entries"], string>();

  constructor(private readonly namespace: string, private readonly setName: string) {}

  listNames(): string[] {
    return [...this.#stored.keys()];
  }

  /**
   * Returns the ms until {@link open} must list the set's Render objects again. These objects store copies of ConfigMap
   * and Secret data. Returns Infinity if the set has none.
   */
  getRelistDelay(clock: Clock): number {
    return this.#stored.size > 0 ? this.#listedAt + RELIST_MS - clock.monotonic() : Infinity;
  }

  /** Discards what is known about the stored Renders, which a restore replaces. */
  reset(): void {
    this.#stored.clear();
    this.#listedAt = -Infinity;
    this.#salt = undefined;
    this.#names = new WeakMap();
  }

  /** Lists the stored Renders, unless that was done recently. */
  async open({ client, clock }: StoreDeps, signal: AbortSignal): Promise<void> {
    if (clock.monotonic() - this.#listedAt < RELIST_MS) return;
    this.#stored = await listStored(client, this.namespace, this.setName, signal);
    for (const name of this.#stored.keys()) this.#salt ??= await readSalt(client, this.namespace, name);
    this.#salt ??= randomBytes(16).toString("hex");
    this.#listedAt = clock.monotonic();
  }

  /** Stores the data if it is new, and returns the name of its Render. */
  async put(deps: StoreDeps, entries: PinnedReferences["entries"], signal: AbortSignal): Promise<string> {
    await this.open(deps, signal);
    const objects = encodePinnedReferences({ salt: this.#salt!, entries });
    const label = setLabel(this.setName);
    const holder = { namespace: this.namespace, name: `releaseset/${label}` };
    const name = this.#names.getOrInsertComputed(entries, () => computeRenderRef(holder, objects));
    if (!this.#stored.get(name)?.includes(name)) {
      this.#stored.set(name, await putSharedRender(deps.client, holder, { [REFERENCES_OF]: label }, objects));
    }
    return name;
  }

  async remove(client: KubeClient, name: string, signal: AbortSignal): Promise<void> {
    const chunks = this.#stored.get(name) ?? [];
    // A Render whose deletion fails must not count as stored. The next listing finds what is left of it.
    this.#stored.delete(name);
    await deleteChunks(client, this.namespace, chunks, signal);
  }
}

/** Returns `namespace/label` for each set that has such Renders, including deleted sets. */
export async function listReferenceOwners(client: KubeClient, signal: AbortSignal): Promise<Set<string>> {
  const { items } = await client.list<Render>(RENDERS, { labelSelector: REFERENCES_OF, signal });
  return new Set(items.map(({ metadata }) => `${metadata.namespace}/${metadata.labels![REFERENCES_OF]}`));
}

/** Deletes the Renders of a deleted set that no Release uses. Reads from the API server, because a cache may lag. */
export async function deleteAbandonedReferences(
  client: KubeClient,
  setKey: string,
  signal: AbortSignal,
): Promise<void> {
  const [namespace = "", name = ""] = setKey.split("/");
  const stored = await listStored(client, namespace, name, signal);
  if (stored.size === 0) return;
  // The key can come from the label of a Release, which truncates a long name.
  const sets = await client.list(RELEASE_SETS, { namespace, signal });
  if (sets.items.some(({ metadata }) => setLabel(metadata.name) === setLabel(name))) return;
  const releases = await client.list<Release>(RELEASES, { namespace, signal });
  for (const { spec } of releases.items) stored.delete(spec.pinnedInputs?.references ?? "");
  for (const chunks of stored.values()) await deleteChunks(client, namespace, chunks, signal);
}

/** Returns the sorted chunk names of each Render, oldest Render first. */
async function listStored(
  client: KubeClient,
  namespace: string,
  setName: string,
  signal: AbortSignal,
): Promise<Map<string, string[]>> {
  const labelSelector = `${REFERENCES_OF}=${setLabel(setName)}`;
  const { items } = await client.list<Render>(RENDERS, { namespace, labelSelector, signal });
  const createdAt = ({ metadata }: Render): number => Date.parse(metadata.creationTimestamp ?? "");
  const groups = Map.groupBy(items.toSorted((a, b) => createdAt(a) - createdAt(b)), ({ spec }) => spec.digest);
  return new Map([...groups].map(([name, chunks]) => [name, chunks.map(({ metadata }) => metadata.name).sort()]));
}

async function readSalt(client: KubeClient, namespace: string, name: string): Promise<string | undefined> {
  const render = await tryGetRender(client, { namespace }, name);
  return render && decodePinnedReferences(render.objects)?.salt;
}

async function deleteChunks(
  client: KubeClient,
  namespace: string,
  chunks: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  for (const name of chunks) await ignoreNotFound(client.delete(RENDERS, { namespace, name }, { signal }));
}
