/** Reads what the sources of a Release's inputs have fetched. @module */
import {
  API_VERSION,
  getSourceRef,
  type GitRepository,
  listGeneratorNames,
  matchesRevision,
  ORIGINAL_REPOSITORY_ANNOTATION,
  type Release,
  RELEASE_SET,
  RELEASE_SETS,
  type ReleaseLookup,
  RELEASES,
  type ReleaseSet,
  type ReleaseStatus,
  requestedArtifact,
} from "../../shared/api/mod.ts";
import { activePin, listInputs, readFetch, type Revisions, withEqualRevisions } from "../../shared/api/state/mod.ts";
import { ifReadable, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import type { Sources } from "../../shared/relations/mod.ts";
import { readSource } from "../common/read_source.ts";
import { addEqualRevisions, type Carry, carryRevisions, readCarried } from "../../shared/hub/unaffected/mod.ts";

/** The response to `part=carried` of `releases/source`. */
interface Carried {
  resourceVersion: string;
  status: ReleaseStatus;
  equalRevisions?: Revisions[];
}

/** Shares requests between several Releases. */
export interface SourceCache {
  sources: Map<string, GitRepository | undefined>;
  sets: Map<string, Promise<ReleaseSet | undefined>>;
}

export async function readSources(
  client: KubeClient,
  release: Release,
  signal: AbortSignal = new AbortController().signal,
  cache: SourceCache = { sources: new Map(), sets: new Map() },
): Promise<Sources> {
  const sources: Sources = { generators: new Map(), states: new Map() };
  for (const name of listGeneratorNames(release)) {
    const generator = await ifReadable(client.get<Release>(RELEASES, { ...release.metadata, name }, { signal }));
    if (generator) sources.generators.set(keyOf(generator), generator);
  }
  for (const input of listInputs(release, sources.generators)) {
    const ref = getSourceRef(input.use);
    const key = JSON.stringify([ref, requestedArtifact(input.use.spec), input.image]);
    if (!cache.sources.has(key)) cache.sources.set(key, await readSource(client, input, signal));
    const object = cache.sources.get(key);
    if (!object) continue;
    const title = `${ref.resource.kind} ${ref.name}`;
    const followed = object.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
    const equivalentRevision = followed && await readSetRevision(client, input.use, followed, signal, cache);
    sources.states.set(input.label, { ...readFetch(input, object), title, ref, object, equivalentRevision });
    // A ReleaseSet manages its own copies of a repository.
    if (!object.spec.suspend || followed) continue;
    const unpause = `convoy unpause ${ref.resource.kind.toLowerCase()}/${ref.name} -n ${ref.namespace}`;
    sources.pauseWarning ??= `${title} is paused, so no new revision is fetched until "${unpause}"`;
  }
  return sources;
}

/**
 * Returns the Release with the fetched commits that do not affect it, which its status records only later.
 * @param options `revision` is the awaited one, which no later commit replaces. `releases` are its managers, if they were read before it
 */
export async function addUnrecordedCommits(
  client: KubeClient,
  release: Release,
  { states, generators }: Sources,
  { signal, revision, releases }: {
    signal: AbortSignal;
    revision?: string | undefined;
    releases?: ReleaseLookup;
  },
): Promise<Release> {
  const inputs = listInputs(release, generators);
  const isOvertaken = inputs.some(({ label, selected }) =>
    matchesRevision(selected, revision ?? "") && states.get(label)?.revision !== selected
  );
  const isRecorded = inputs.every(({ label, selected }) => (states.get(label)?.revision ?? selected) === selected);
  if (isRecorded || isOvertaken) return release;
  const decided = await decide(client, release, states, { signal, releases }, carryRevisions);
  return decided ??
    { ...release, status: { ...release.status, ...(await askServer(client, release, signal))?.status } };
}

/** Returns the Release with the earlier commits that have the result of its last rollout. */
export async function addEarlierCommits(
  client: KubeClient,
  release: Release,
  { states }: Sources,
  options: { signal: AbortSignal; releases?: ReleaseLookup },
): Promise<Release> {
  const decided = await decide(client, release, states, options, addEqualRevisions);
  if (decided) return decided;
  const { equalRevisions } = await askServer(client, release, options.signal) ?? {};
  if (!equalRevisions) return release;
  return {
    ...release,
    status: { ...release.status, history: withEqualRevisions(release.status!.history!, equalRevisions) },
  };
}

/** Returns undefined if the user may not read a shared source or a parent. */
function decide(
  client: KubeClient,
  release: Release,
  states: Sources["states"],
  { signal, releases = new Map() }: { signal: AbortSignal; releases?: ReleaseLookup | undefined },
  carry: Carry,
): Promise<Release | undefined> {
  const readable = [...states.values()].map(({ object }) => object).filter(({ kind }) => kind === "GitRepository");
  const repositories = new Map(readable.map((object) => [keyOf(object), object]));
  return ifReadable(readCarried(client, release, { repositories, releases }, signal, carry));
}

/** Returns the API server's decision, if it is about this version of the Release. */
async function askServer(client: KubeClient, { metadata }: Release, signal: AbortSignal): Promise<Carried | undefined> {
  const path = `/apis/${API_VERSION}/namespaces/${metadata.namespace}/releases/${metadata.name}/source?part=carried`;
  const { carried } = await ifReadable(client.raw<{ carried?: Carried }>({ method: "GET", path, signal })) ?? {};
  return carried?.resourceVersion === metadata.resourceVersion ? carried : undefined;
}

/** A set keeps a Release at an older commit while its files are unchanged. Returns the commit that the set checked. */
async function readSetRevision(
  client: KubeClient,
  release: Release,
  repository: string,
  signal: AbortSignal,
  { sets }: SourceCache,
): Promise<string | undefined> {
  const { metadata: { namespace = "", labels }, spec } = release;
  const name = labels?.[RELEASE_SET];
  // A pinned Render of the same files can predate the template that the commit brought.
  if (activePin(release)) return undefined;
  // A set does not compare values files outside the Release's path.
  if (!name || spec.render.helm?.valuesFiles?.some((file) => file.includes(".."))) return undefined;
  const read = () => ifReadable(client.get<ReleaseSet>(RELEASE_SETS, { namespace, name }, { signal }));
  const { status } = await sets.getOrInsertComputed(`${namespace}/${name}`, read) ?? {};
  const isWaiting = status?.conditions?.some((c) => c.reason === "WaitingForSource");
  if (!status?.clusters || isWaiting || status.unmatched || status.clusters.updated < status.clusters.total) {
    return undefined;
  }
  return status.sources?.find((s) => s.kind === "GitRepository" && s.name === repository)?.revision;
}
