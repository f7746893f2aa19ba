/** Runs {@link carryRevisions}, or a similar decision, for readers that have no cache of all Releases. @module */
import { GIT_REPOSITORIES, type GitRepository, type Release, RELEASES } from "../../api/mod.ts";
import { parseReleaseKey } from "../get_release.ts";
import { ignoreNotFound, keyOf, type KubeClient, type KubeObject, type Resource } from "../../kube/client/mod.ts";
import type { Shard } from "../../role/mod.ts";
import { carryRevisions } from "./carry_revisions.ts";
import type { CommitLookup } from "./release_inputs.ts";

/** The objects that need no request. The Releases must not have been read after the one that is carried. */
export type KnownObjects = Partial<CommitLookup>;

/** Returns the same Release if it has nothing to add. */
export type Carry = (hub: CommitLookup, release: Release) => Release;

type Load = <T extends KubeObject>(resource: Resource, key: string) => Promise<T | undefined>;

/** Decides from a role's caches. A shard reads the managers from the API, because they may be in other shards. */
export async function withCarriedRevisions(
  deps: CommitLookup & { client: KubeClient; shard?: Shard; signal: AbortSignal },
  release: Release,
  carry: Carry = carryRevisions,
): Promise<Release> {
  const { client, shard, repositories, signal } = deps;
  if (shard) return await readCarried(client, release, { repositories }, signal, carry);
  const hasNewSpec = deps.releases.get(keyOf(release))?.metadata.generation !== release.metadata.generation;
  return hasNewSpec ? release : carry(deps, release);
}

/** Decides from the API. @throws StatusError if the client may not read a source or a manager of the Release */
export async function readCarried(
  client: KubeClient,
  release: Release,
  known: KnownObjects = {},
  signal: AbortSignal = new AbortController().signal,
  carry: Carry = carryRevisions,
): Promise<Release> {
  let hasReadManager = false;
  const load = async <T extends KubeObject>(resource: Resource, key: string): Promise<T | undefined> => {
    const parsed = parseReleaseKey(key);
    if (!parsed) return undefined;
    hasReadManager ||= resource === RELEASES;
    return await ignoreNotFound(client.get<T>(resource, parsed, { signal }));
  };
  const { carried, managers } = await loadCarried(release, known, load, carry);
  if (carried === release || !hasReadManager) return carried;
  // A parent that was read later may have applied a new spec in the meantime.
  for (const earlier of [release, ...managers]) {
    const live = (await load(RELEASES, keyOf(earlier)))?.metadata;
    if (live?.uid !== earlier.metadata.uid || live?.generation !== earlier.metadata.generation) return release;
  }
  return carried;
}

/** Repeats the decision until every object that it looks up is loaded. Unlike {@link readCarried}, it can miss a new spec. */
export async function loadCarried(
  release: Release,
  known: KnownObjects,
  load: Load,
  carry: Carry = carryRevisions,
): Promise<{ carried: Release; managers: Release[] }> {
  const requests: Promise<unknown>[] = [];
  const createLookup = <T extends KubeObject>(resource: Resource, cache?: { get(key: string): T | undefined }) => {
    const objects = new Map<string, T | undefined>();
    const find = (key: string): T | undefined => {
      const cached = cache?.get(key);
      if (!cached) requests.push(load<T>(resource, key).then((object) => objects.set(key, object)));
      return cached;
    };
    return { objects, get: (key: string) => objects.getOrInsertComputed(key, find) };
  };
  const releases = createLookup<Release>(RELEASES, known.releases);
  const repositories = createLookup<GitRepository>(GIT_REPOSITORIES, known.repositories);
  while (true) {
    const carried = carry({ releases, repositories }, release);
    if (requests.length === 0) return { carried, managers: [...releases.objects.values()].flatMap((one) => one ?? []) };
    await Promise.all(requests.splice(0));
  }
}
