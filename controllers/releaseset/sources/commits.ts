/**
 * Fixes the Git sources of a ReleaseSet's Releases at specific commits, so that staging and production can run
 * different commits of one branch.
 *
 * The set's template names a GitRepository, the *original*. A *snapshot* is a copy of the original that is fixed at one
 * commit. It is in the original's namespace, and uses the original's stored files and Secrets. A set needs a new
 * snapshot when a commit changes files that its Releases read, or when a remote Kustomize base changes.
 *
 * The sets in the original's namespace share one snapshot for each commit. A set gets its own in two cases:
 * - The snapshot is for a pull request.
 * - The source needs subcharts or remote bases, because those downloads are part of a snapshot.
 *
 * @module
 */
import {
  getValuesUse,
  GIT_REPOSITORIES,
  type GitRepository,
  ORIGINAL_REPOSITORY_ANNOTATION,
  parseCommit,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import { summarizePaths } from "../../../shared/hub/unaffected/mod.ts";
import { ArtifactError } from "../../../shared/render/artifact/mod.ts";
import {
  digestSourceInputs,
  digestValuesInputs,
  isMovingRemote,
  recordSourceReads,
  recordValuesReads,
  selectFileSettings,
} from "../../../shared/render/pipeline/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { canonicalJson, equalJson } from "../../../shared/base/json/mod.ts";
import { type Condition, ignoreReasons, keyOf, type KubeClient } from "../../../shared/kube/client/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import {
  findUsableSource,
  getHeadIn,
  pinKey,
  recordUnfinishedFetch,
  type ResolvedSources,
  type SourcePin,
  type SourceProblem,
  valuesPinKey,
} from "../../../shared/releaseset/resolve/mod.ts";
import { listSnapshots } from "../indexes.ts";
import { isSharedSnapshot, SNAPSHOT_OWNER, truncateName } from "../../../shared/releaseset/names.ts";
import { applySetObject } from "../members.ts";
import { hasDependencies } from "./dependencies.ts";
import { listMovedRemotes, readsMovedRemote } from "./moved_remotes.ts";
import { findSharedSnapshots, getRemaining } from "./shared_snapshots.ts";
import type { PinDeps } from "./types.ts";
import { sha256, sortByKey } from "../../../shared/hub/mod.ts";

/**
 * Annotation of a snapshot: the commit of the followed GitRepository when the annotation was first written. Version
 * 0.1.0 ignored commits that changed only values files. While the repository is still at this commit, values files are
 * therefore not compared, so that upgrading Convoy starts no rollout.
 */
const BASELINE = "convoy.kumodo.io/baseline-commit";
/** Limits each list in `status.reads`, in characters. */
const MAX_READS_LENGTH = 4_096;

/**
 * The cached GitRepository objects for whose commit a set has requested a shared snapshot. Other sets check this so
 * that they do not create the snapshot again before the informer cache shows it.
 */
const sharedVersions = new WeakSet<GitRepository>();

/**
 * Pins each Git source to a snapshot that has the files of the followed commit, and creates missing snapshots.
 * @param contents one Release for each `pinKey`
 * @param values one Release for each repository of Helm values files, from `listValuesContents`
 * @param all every Release, because those with the same `pinKey` can read different files
 */
export async function resolveCommits(
  { client, artifacts, repositories, listGrants, sourceCache }: PinDeps,
  set: ReleaseSet,
  contents: ReadonlyMap<string, ReleaseContent>,
  signal: AbortSignal,
  values: ReadonlyMap<string, ReleaseContent>,
  all: readonly ReleaseContent[],
): Promise<ResolvedSources> {
  // Releases with the same pin can still read different files, for example from other Jsonnet libraries.
  const readers = Map.groupBy(all, pinKey);
  const { uses } = sourceCache;
  // Oldest first, so that a Release whose files did not change keeps its snapshot.
  const snapshots = [...listSnapshots(repositories, set), ...findSharedSnapshots(repositories, set, uses.names)].sort((
    a,
    b,
  ) => creationOrderKey(a) < creationOrderKey(b) ? -1 : 1);
  const snapshotsByKey = new Map(snapshots.map((snapshot) => [keyOf(snapshot), snapshot]));
  const snapshotsByOriginal = Map.groupBy(
    snapshots,
    ({ metadata }) => `${metadata.namespace}/${metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION]}`,
  );
  // Each repository is read once, so that all decisions are about the same commit.
  const versions = new Map<string, GitRepository | undefined>();
  const followed = {
    get(key: string): GitRepository | undefined {
      const snapshot = snapshotsByKey.get(key);
      return snapshot && !isSharedSnapshot(snapshot) ? undefined : versions.getOrInsert(key, repositories.get(key));
    },
  };
  const findFollowed = (namespace: string | undefined, name: string): GitRepository | string =>
    findUsableSource(listGrants, set, followed, {
      resource: GIT_REPOSITORIES,
      namespace: namespace ?? set.metadata.namespace ?? "",
      name,
    });
  const dependents = new Map<string, true | ArtifactError>();
  for (const [key, { spec: { source: { git, namespace } } }] of set.spec.items?.pullRequests ? [] : contents) {
    const source = git && findFollowed(namespace, git.repository);
    const artifact = typeof source === "object" && source.status?.artifact;
    const found = artifact && await hasDependencies(artifacts, artifact, readers.get(key) ?? []).catch(asArtifactError);
    if (found) dependents.set(key, found);
  }
  const mayShare = !set.spec.items?.pullRequests && dependents.size === 0;
  const sources = new Map<string, ResolvedSources["sources"][number]>();
  const pins = new Map<string, SourcePin | SourceProblem>();
  const result = { pins };
  const requested = new Set<string>();
  let isBrief = false;
  const paths = new Map<string, string[]>();
  /** Creates the snapshot of a commit unless it exists. The head of a pull request keeps its first one. */
  const request = async (source: GitRepository, commit: string, isHead = false): Promise<RequestedSnapshot> => {
    const candidates = (snapshotsByOriginal.get(keyOf(source)) ?? []).filter((one) => !isSharedSnapshot(one));
    const { namespace } = source.metadata;
    const own = candidates.find((r) =>
      r.spec.ref?.commit === commit && hasSameFiles(r, source) && (isHead || listMovedRemotes(r, source).length === 0)
    );
    const isShared = !own && mayShare && namespace === set.metadata.namespace;
    const name = own?.metadata.name ??
      (isShared ? nameSharedSnapshot(source, commit) : chooseSnapshotName(set, source, commit, candidates));
    const existing = isShared ? getRemaining(repositories, `${namespace}/${name}`) : own;
    const joins = isShared && !uses.names.has(name);
    if (isShared) uses.names.add(name);
    if (joins && !existing?.status?.conditions) isBrief = true;
    if (!existing && !requested.has(`${namespace}/${name}`) && !(joins && sharedVersions.has(source))) {
      if (isShared) sharedVersions.add(source);
      if (await writeSnapshot(client, set, source, commit, name, undefined, signal)) isBrief = true;
    }
    requested.add(`${namespace}/${name}`);
    return { name, existing, waiting: `Waiting for GitRepository ${source.metadata.name} at ${commit.slice(0, 12)}` };
  };

  for (const [key, content] of [...contents, ...values]) {
    const { source: { git, namespace }, render } = content.spec;
    if (!git) continue;
    const isValues = values.has(key);
    const variants = listFileSettings(readers.get(key) ?? []);
    const computeDigest = async ({ status }: GitRepository, valuesFiles = render.helm?.valuesFiles) => {
      const artifact = status!.artifact!;
      if (isValues) return await digestValuesInputs(artifacts, artifact, render.helm, set.metadata.namespace);
      const digests: string[] = [];
      for (const settings of variants) {
        const files = { ...settings, helm: { valuesFiles } };
        digests.push(await digestSourceInputs(artifacts, artifact, git.path, files, set.metadata.namespace));
      }
      return digests.join();
    };
    const block = (message: string) => pins.set(key, { reason: "SourceNotReady", message });
    const waitFor = (repository: GitRepository | undefined, message: string) => {
      const ready = repository && findReadyCondition(repository);
      if (ready?.status === "False") block(`${message}: ${ready.reason}: ${ready.message}`);
      else recordUnfinishedFetch(result, key, content, message);
    };
    const source = findFollowed(namespace, git.repository);
    const title = `GitRepository ${git.repository}`;
    if (typeof source === "string") {
      block(source);
      continue;
    }
    const head = getHeadIn(content, git.repository);
    if (head) {
      if (verifiesTag(source)) {
        block(`${title} requires a signed tag, which a pull request lacks: use verify.mode HEAD`);
      } else pins.set(key, pinHead(await request(source, head, true)));
      continue;
    }
    const revision = source.status?.artifact?.revision ?? "";
    // The Release names a snapshot of another set. It is already fixed at a commit, so it needs no copy.
    if (source.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION]) {
      pins.set(key, { value: git.repository, revision });
      continue;
    }
    const commit = parseCommit(source.status?.artifact?.revision);
    if (!commit) {
      waitFor(source, `Waiting for ${title} to fetch`);
      continue;
    }
    sources.set(keyOf(source), {
      kind: "GitRepository",
      name: git.repository,
      ...(namespace && { namespace }),
      revision,
    });
    const isDependent = dependents.get(key);
    const digest = isDependent instanceof ArtifactError
      ? isDependent
      : await computeDigest(source).catch(asArtifactError);
    if (digest instanceof ArtifactError) {
      block(digest.message);
      continue;
    }
    const artifact = source.status!.artifact!;
    const tenant = set.metadata.namespace;
    const helm = { valuesFiles: render.helm?.valuesFiles };
    const recordings = isValues
      ? [recordValuesReads(artifacts, artifact, helm, tenant)]
      : variants.map((settings) => recordSourceReads(artifacts, artifact, git.path, { ...settings, helm }, tenant));
    for (const recording of await Promise.all(recordings)) {
      paths.getOrInsert(keyOf(source), []).push(...recording.paths);
    }
    const candidates = snapshotsByOriginal.get(keyOf(source)) ?? [];
    const isFixed = source.spec.ref?.commit !== undefined;
    const findMatch = async (among: readonly GitRepository[]): Promise<GitRepository | undefined> => {
      for (const snapshot of among) {
        if (!snapshot.status?.artifact || (isDependent && isSharedSnapshot(snapshot))) continue;
        const isBaseline = (snapshot.metadata.annotations?.[BASELINE] ?? commit) === commit;
        const valuesFiles = isBaseline && !isFixed && hasSameFiles(snapshot, source) ? [] : undefined;
        const expected = valuesFiles ? await computeDigest(source, valuesFiles) : digest;
        if (await computeDigest(snapshot, valuesFiles).catch(asArtifactError) !== expected) continue;
        if (!await readsMovedRemote(artifacts, snapshot, source, readers.get(key) ?? [])) return snapshot;
      }
    };
    // If each cluster has its own directory, there can be as many snapshots as clusters, so the last match is tried first.
    const last = sourceCache.snapshots.get(key);
    // Several snapshots can have the required files. Unless the last match is still valid, try the snapshot of the
    // set's newest revision first. Otherwise the set could switch to an older shared snapshot without any change of its
    // files.
    const pinned = uses.newest?.get(key);
    const name = last?.digest === digest ? last.name : pinned && "value" in pinned && pinned.value;
    const known = name && snapshotsByKey.get(`${source.metadata.namespace}/${name}`);
    let match = await findMatch(known ? [known] : []) ?? await findMatch(candidates);
    const snapshot = match || isTagUnverified(source) ? undefined : await request(source, commit);
    if (snapshot?.existing && isSharedSnapshot(snapshot.existing)) match = await findMatch([snapshot.existing]);
    if (match) sourceCache.snapshots.set(key, { digest, name: match.metadata.name });
    if (match && !isTagUnverified(source)) {
      pins.set(key, { value: match.metadata.name, revision, ...(isFixed && { fixedIn: git.repository }) });
    } else if (!snapshot) waitFor(source, `Waiting for ${title} to verify its tag`);
    else if (content.head) pins.set(key, describeUnfetched(snapshot));
    else waitFor(snapshot.existing, snapshot.waiting);
  }

  // Snapshots use the current URL and credentials of the followed repository. Neither can change the files of a commit.
  for (const snapshot of snapshots) {
    const { namespace, annotations } = snapshot.metadata;
    const commit = snapshot.spec.ref?.commit;
    const source = findFollowed(namespace, annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] ?? "");
    if (typeof source === "string" || !commit) continue;
    if (
      !snapshot.metadata.annotations?.[BASELINE] || !equalJson(snapshot.spec, snapshotSpec(source, commit, snapshot))
    ) {
      await writeSnapshot(client, set, source, commit, snapshot.metadata.name, snapshot, signal);
    }
  }
  const reads = Object.fromEntries(paths.entries().map(([key, all]) => [key, summarizePaths(all, MAX_READS_LENGTH)]));
  return { ...result, isBrief, sources: [...sources.values()], ...paths.size > 0 && { reads } };
}

interface RequestedSnapshot {
  name: string;
  existing: GitRepository | undefined;
  /** Describes the wait for its fetch. */
  waiting: string;
}

/** A pull request never shares the snapshot of another commit, so that its Releases report its head. */
function pinHead(snapshot: RequestedSnapshot): SourcePin | SourceProblem {
  const revision = snapshot.existing?.status?.artifact?.revision;
  return revision ? { value: snapshot.name, revision } : describeUnfetched(snapshot);
}

function describeUnfetched({ name, existing, waiting }: RequestedSnapshot): SourceProblem {
  const ready = existing && findReadyCondition(existing);
  const isPending = ready?.status !== "False";
  const message = isPending ? waiting : `${waiting}: ${ready.reason}: ${ready.message}`;
  return { reason: "SourceNotReady", message, isPending, snapshot: name };
}

/** Returns one content per `valuesPinKey`, with the values repository as its source. */
export function listValuesContents(contents: readonly ReleaseContent[]): Map<string, ReleaseContent> {
  const found = new Map<string, ReleaseContent>();
  for (const content of contents) {
    const key = valuesPinKey(content);
    if (key !== undefined && !found.has(key)) found.set(key, getValuesUse(content)!);
  }
  return new Map(sortByKey(found));
}

function listFileSettings(contents: readonly ReleaseContent[]): ReturnType<typeof selectFileSettings>[] {
  const all = contents.map(({ spec }) => selectFileSettings(spec.render));
  return [...new Map(all.map((settings) => [canonicalJson(settings), settings])).values()];
}

function asArtifactError(error: unknown): ArtifactError {
  if (error instanceof ArtifactError) return error;
  throw error;
}

function chooseSnapshotName(
  set: ReleaseSet,
  source: GitRepository,
  commit: string,
  existing: readonly GitRepository[],
): string {
  const { name: from, namespace = "" } = source.metadata;
  // Sets of several namespaces can have the same name.
  const owner = namespace === set.metadata.namespace ? "" : `\n${set.metadata.namespace}`;
  const rivals = existing.filter((r) => r.spec.ref?.commit === commit);
  const files = rivals.length > 0 ? canonicalJson(getFileSpec(source)) : "";
  const replaced = rivals.filter((r) => hasSameFiles(r, source)).map(({ metadata }) => metadata.name).sort().join();
  const id = sha256(`${from}\n${commit}${owner}${files}${replaced}`).slice(0, 10);
  return truncateName(`${set.metadata.name}-${from}-${id}`, 253);
}

function nameSharedSnapshot(source: GitRepository, commit: string): string {
  const { name } = source.metadata;
  return truncateName(
    `${name}-${sha256(`${name}\n${commit}\n${canonicalJson(getFileSpec(source))}`).slice(0, 12)}`,
    253,
  );
}

/** What it takes to create a deleted snapshot again. */
export interface SnapshotRecord {
  namespace: string;
  name: string;
  /** The name of the followed GitRepository. */
  original: string;
  commit: string;
  files: ReturnType<typeof getFileSpec>;
}

/** Returns undefined if the snapshot has a remote that can move, because a new one might get other content. */
export function recordSnapshot(snapshot: GitRepository): SnapshotRecord | undefined {
  const { metadata: { namespace = "", name, annotations }, spec: { ref }, status } = snapshot;
  const original = annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
  if (!original || !ref?.commit || status?.dependencies?.some(isMovingRemote)) return undefined;
  return { namespace, name, original, commit: ref.commit, files: getFileSpec(snapshot) };
}

/** Creates the snapshot unless it exists. Returns false while its first fetch has no result. */
export async function restoreSnapshot(
  { client, repositories, listGrants }: Pick<PinDeps, "client" | "repositories" | "listGrants">,
  set: ReleaseSet,
  { namespace, name, original, commit, files }: SnapshotRecord,
  signal: AbortSignal,
): Promise<boolean> {
  const live = getRemaining(repositories, `${namespace}/${name}`);
  if (live) return live.status?.artifact !== undefined || findReadyCondition(live)?.status === "False";
  const source = findUsableSource(listGrants, set, repositories, {
    resource: GIT_REPOSITORIES,
    namespace,
    name: original,
  });
  // The Releases report the missing source.
  if (typeof source === "string") return true;
  const { include: _include, exclude: _exclude, recurseSubmodules: _submodules, ...spec } = source.spec;
  // Without the status, the baseline is the snapshot's own commit, so that its values files are compared with the newest.
  const { status: _, ...object } = source;
  await writeSnapshot(client, set, { ...object, spec: { ...spec, ...files } }, commit, name, undefined, signal);
  return false;
}

/** Returns undefined after a conflict. */
async function writeSnapshot(
  client: KubeClient,
  set: ReleaseSet,
  source: GitRepository,
  commit: string,
  name: string,
  live: GitRepository | undefined,
  signal: AbortSignal,
): Promise<GitRepository | undefined> {
  const { name: from, namespace = "" } = source.metadata;
  const spec = snapshotSpec(source, commit, live);
  const baseline = live?.metadata.annotations?.[BASELINE] ?? parseCommit(source.status?.artifact?.revision) ?? commit;
  const annotations = {
    [ORIGINAL_REPOSITORY_ANNOTATION]: from,
    [BASELINE]: baseline,
    ...(namespace !== set.metadata.namespace && { [SNAPSHOT_OWNER]: keyOf(set) }),
  };
  const isShared = live ? isSharedSnapshot(live) : name === nameSharedSnapshot(source, commit);
  const object = { set, name, namespace, isShared, annotations, spec, live };
  // A conflict means that the cache is stale. Its update triggers another reconcile.
  return await ignoreReasons(
    applySetObject<GitRepository>(client, GIT_REPOSITORIES, object, signal),
    "Conflict",
  );
}

/**
 * A snapshot has no tag to verify: the followed repository verified the tag that points to this commit. A snapshot is
 * never suspended, because the last commit of a suspended repository can still be rolled out. An existing snapshot keeps
 * the fields that select its files.
 */
function snapshotSpec(source: GitRepository, commit: string, live: GitRepository | undefined): GitRepository["spec"] {
  const { verify, include: _include, exclude: _exclude, recurseSubmodules: _submodules, pullRequests: _, ...spec } =
    source.spec;
  const snapshot = { ...spec, ...getFileSpec(live ?? source), suspend: false, ref: { commit } };
  if (!verify || verify.mode === "Tag") return snapshot;
  return { ...snapshot, verify: verify.mode === "TagAndHEAD" ? { ...verify, mode: "HEAD" } : verify };
}

function getFileSpec(
  { spec: { include, exclude, recurseSubmodules } }: GitRepository,
): Pick<GitRepository["spec"], "include" | "exclude" | "recurseSubmodules"> {
  return {
    ...(include && { include }),
    ...(exclude && { exclude }),
    ...(recurseSubmodules !== undefined && { recurseSubmodules }),
  };
}

export function verifiesTag({ spec }: GitRepository): boolean {
  return spec.verify?.mode === "Tag" || spec.verify?.mode === "TagAndHEAD";
}

/**
 * Whether the repository must verify its tag and has not done so for its current spec. Its artifact may be older than
 * `spec.verify` or than a change of keys. A suspended repository keeps its last result.
 */
function isTagUnverified(source: GitRepository): boolean {
  const ready = findReadyCondition(source);
  const isCurrent = source.spec.suspend || ready?.observedGeneration === source.metadata.generation;
  return verifiesTag(source) && !(ready?.status === "True" && isCurrent);
}

function findReadyCondition({ status }: GitRepository): Condition | undefined {
  return findCondition(status?.conditions, "Ready");
}

function creationOrderKey({ metadata }: GitRepository): string {
  return `${metadata.creationTimestamp} ${metadata.name}`;
}

/** Whether two repositories provide the same files of a commit. */
function hasSameFiles(a: GitRepository, b: GitRepository): boolean {
  return equalJson(getFileSpec(a), getFileSpec(b));
}
