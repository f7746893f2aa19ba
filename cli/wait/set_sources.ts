/** Compares the sources of a ReleaseSet with an input of the parent that a user waits for. @module */
import {
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  ORIGINAL_REPOSITORY_ANNOTATION,
  parseCommit,
  type Release,
  type ReleaseSet,
  requestedArtifact,
} from "../../shared/api/mod.ts";
import type { Input } from "../../shared/api/state/mod.ts";
import { ifReadable, type KubeClient } from "../../shared/kube/client/mod.ts";
import { type Followed, listReadSources } from "../../shared/releaseset/order/mod.ts";
import { followSameBranch, readSources, type SourceCache, type SourceState } from "./sources.ts";

interface Context {
  client: KubeClient;
  /** The parent's input, and the state of its source. */
  input: Input;
  shared: SourceState | undefined;
  cache: SourceCache;
  signal: AbortSignal;
}

/** Returns whether the set gets the input's revisions and which GitRepositories are paused, or else a fetched revision that it has yet to read. */
export async function compareSetSources(
  ctx: Context,
  set: ReleaseSet,
  member: Release | undefined,
): Promise<{ readsCommit: boolean; paused: string[] } | { unread: string }> {
  const paused: string[] = [];
  let readsCommit = false;
  for (const source of listReadSources(set)) {
    const { isShared, fetched, isPaused } = await readSetSource(ctx, source, member);
    readsCommit ||= isShared;
    if (isPaused) paused.push(`${source.kind} ${source.name}`);
    if (!set.spec.suspend && fetched && parseCommit(source.revision) !== parseCommit(fetched)) {
      return { unread: fetched };
    }
  }
  return { readsCommit, paused };
}

/** Returns whether a source of a set gets the root's revisions, and which revision the set has to read from it. */
async function readSetSource(
  ctx: Context,
  { kind, namespace, name, artifact, reference }: Followed,
  member: Release | undefined,
): Promise<{ isShared: boolean; fetched: string | undefined; isPaused?: boolean | undefined }> {
  const { client, shared, input: { use }, cache, signal } = ctx;
  const ref = getSourceRef(use);
  const requested = requestedArtifact(use.spec);
  const isSameObject = kind === ref.resource.kind && namespace === ref.namespace && name === ref.name;
  const same = { isShared: true, fetched: shared?.revision };
  if (isSameObject && artifact === requested?.name && reference === requested?.reference) return same;
  if (kind !== "GitRepository") return { isShared: false, fetched: undefined };
  const key = `${namespace}/${name}`;
  if (!cache.sources.has(key)) {
    cache.sources.set(
      key,
      await ifReadable(client.get<GitRepository>(GIT_REPOSITORIES, { namespace, name }, { signal })),
    );
  }
  const other = cache.sources.get(key);
  const branch = other ? !other.spec.suspend && other : await findSnapshot(ctx, name, member);
  if (branch && shared && followSameBranch(branch, shared.object)) return same;
  return { isShared: false, fetched: other?.status?.artifact?.revision, isPaused: other?.spec.suspend };
}

/** A user who may not read a set's GitRepository learns its branch from the copy that a Release of the set uses. */
async function findSnapshot(
  { client, cache, signal }: Context,
  name: string,
  member: Release | undefined,
): Promise<GitRepository | undefined> {
  const sources = member && await readSources(client, member, signal, cache);
  return sources?.states.values().map(({ object }) => object)
    .find(({ metadata }) => metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] === name);
}
