/** Reconciles a GitRepository: reads its Secrets, fetches the commit and writes the status. @module */
import {
  durationMs,
  getOwnSyncRequest,
  GIT_REPOSITORIES,
  type GitRepository,
  OWNER_ANNOTATION,
  type Secret,
  type SourceStatus,
} from "../../../shared/api/mod.ts";
import { formatNamespaceFlag, isCurrent } from "../../../shared/api/state/mod.ts";
import type { ArtifactStore } from "../../../shared/render/artifact/mod.ts";
import { type Action, findCondition } from "../../../shared/kube/controller/mod.ts";
import { stringifyJson } from "../../../shared/base/json/mod.ts";
import { hasReason, keyOf } from "../../../shared/kube/client/mod.ts";
import { WriteFailures } from "../../../shared/status/release/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { deleteRender } from "../../../shared/render/pipeline/mod.ts";
import {
  asFailure,
  type DependencyReports,
  nextFetchDelay,
  readSecret,
  requestedAt,
  restoreArtifact,
  type SourceDeps,
  SourceFailure,
  SourceStatusWriter,
  type SyncRequest,
  toStatusFields,
  withHandledRequests,
  withTimeLimit,
} from "../common/mod.ts";
import {
  type CloneCache,
  type FetchContext,
  type FetchResult,
  fetchSource,
  formatLfsPointers,
  GitHubApps,
  parseRevision,
  type PollMemory,
  type PreviousFetch,
  type Secrets,
} from "../git/mod.ts";
import { sha256 } from "../../../shared/hub/mod.ts";
import { addChanges, loadBranch } from "../../../shared/hub/unaffected/mod.ts";
import { listKnownCommits, recordCommits } from "./record_commits.ts";
import { isSnapshot, StoredCommits } from "./stored_commits.ts";

/** The commit of a snapshot cannot change. This is the interval for checking that its files are still stored. */
const SNAPSHOT_CHECK_MS = 600_000;

interface GitSourceDeps extends SourceDeps {
  artifacts: ArtifactStore;
  get(key: string): GitRepository | undefined;
  /** Returns the pending sync requests of the Releases and ReleaseSets that use this repository. */
  syncRequests?(key: string): SyncRequest[];
  fetch: Omit<FetchContext, "artifacts">;
  clones?: CloneCache;
  /** Reads a repository. @default the function that runs git */
  fetchSource?: typeof fetchSource | undefined;
  dependencies?: DependencyReports;
  /** Adds the listed pull requests to a status. */
  amendStatus?(repository: GitRepository, status: SourceStatus): SourceStatus;
  /** Called after the artifact of a source has changed. */
  onNewArtifact?: () => void;
}

/** The reconciler of the `gitrepository` role, which is the only writer of GitRepository status. */
export class GitSourceReconciler {
  /** Number of consecutive failures of each failing source. */
  readonly #failures = new Map<string, number>();
  /** The last successful fetch of each source, so that recovery from an outage does not download everything again. */
  readonly #fetched = new Map<string, { generation: string; keys: string; message: string }>();
  /** The monotonic time of each source's next poll, and the requests that its last fetch has handled. */
  readonly #polls = new Map<string, { dueAt: number; handled: string; requestedAt: string }>();
  readonly #memories = new Map<string, PollMemory & { generation: string }>();
  readonly #githubApps: GitHubApps;
  readonly #stored: StoredCommits;
  readonly #writeFailures = new WriteFailures();
  readonly #status: SourceStatusWriter<GitRepository>;

  constructor(private readonly deps: GitSourceDeps) {
    this.#githubApps = new GitHubApps(deps.clock);
    this.#stored = new StoredCommits(deps.artifacts, deps.clock);
    this.#status = new SourceStatusWriter({ ...deps, resource: GIT_REPOSITORIES });
  }

  /** Fetches the repository and requeues it after `spec.interval`, or sooner after a failure. */
  async reconcile(key: string, signal: AbortSignal): Promise<Action> {
    const { clock, random } = this.deps;
    await this.#status.writeDependencies(key, signal);
    const hasReport = this.deps.dependencies?.takeEnqueued(key);
    const repository = this.#status.get(key);
    const poll = this.#polls.get(key);
    this.#polls.delete(key);
    if (!repository || repository.metadata.deletionTimestamp || repository.spec.suspend) {
      this.#failures.delete(key);
      this.#writeFailures.forget(key);
      this.deps.clones?.delete(key);
      this.#memories.delete(key);
      if (!repository) this.#fetched.delete(key);
      else if (!repository.metadata.deletionTimestamp) await this.#restore(repository, signal);
      return { await: "change" };
    }
    const { interval, timeout } = repository.spec;
    // Read before the fetch: a request that arrives during it may be for a later push.
    const requests = (this.deps.syncRequests?.(key) ?? []).map(({ id }) => id);
    const ownRequest = getOwnSyncRequest(repository);
    if (ownRequest) requests.push(ownRequest);
    const handled = stringifyJson([generationKey(repository), requestedAt(repository), requests]);
    // New dependencies and pull requests are no reason to contact the server.
    if (hasReport && poll?.handled === handled && poll.dueAt > clock.monotonic()) {
      this.#polls.set(key, poll);
      return { after: poll.dueAt - clock.monotonic() };
    }
    const isRequested = poll?.requestedAt !== requestedAt(repository) ||
      requests.some((id) => !repository.status?.handledSyncRequests?.includes(id));
    let failure: unknown;
    try {
      const fetchRepository = (limited: AbortSignal) => this.#fetch(key, repository, isRequested, limited);
      const fetching = withTimeLimit(durationMs(timeout), clock, signal, fetchRepository);
      const fetched = await this.#status.awaitFetch(key, fetching, signal);
      this.#failures.delete(key);
      await this.#reportSuccess(repository, fetched, requests, signal);
      this.#writeFailures.forget(key);
    } catch (error) {
      signal.throwIfAborted();
      const rejection = this.#writeFailures.record(key, error, clock.monotonic());
      failure = rejection ? new SourceFailure("FetchFailed", rejection) : asFailure(error);
      if (!(failure instanceof SourceFailure)) throw failure;
      this.#failures.set(key, (this.#failures.get(key) ?? 0) + 1);
      await this.#reportFailure(repository, failure, requests, signal);
    }
    const isSettled = isSnapshot(repository) && !failure && !repository.spec.verify;
    const after = nextFetchDelay(
      isSettled ? SNAPSHOT_CHECK_MS : durationMs(interval),
      this.#failures.get(key) ?? 0,
      random,
      failure,
    );
    this.#polls.set(key, { dueAt: clock.monotonic() + after, handled, requestedAt: requestedAt(repository) });
    return { after };
  }

  /** Serves the reported commit of a suspended repository from this process. Only the URL in the status changes. */
  async #restore(repository: GitRepository, signal: AbortSignal): Promise<void> {
    const { client, clock, artifacts, artifactUrl } = this.deps;
    const { spec, status: { artifact } = {}, metadata: { namespace = "" } } = repository;
    if (!artifact) return;
    const restore = restoreArtifact(
      artifacts,
      artifact,
      () =>
        withTimeLimit(durationMs(spec.timeout), clock, signal, async (limited) => {
          const login = spec.secretRef &&
            await readSecret(client, { namespace, ...spec.secretRef }, "spec.secretRef", limited);
          // The digest identifies the content that was verified, so the signature needs no second check.
          const ref = { commit: parseRevision(artifact.revision).commit };
          return await this.#fetchSource({ ...spec, ref }, { login }, undefined, limited);
        }),
    );
    await this.#status.awaitFetch(keyOf(repository), restore, signal);
    const status: SourceStatus = {
      ...repository.status,
      artifact: { ...artifact, ...toStatusFields(artifact, artifactUrl) },
    };
    await this.#status.write(repository, status, undefined, signal);
  }

  async #fetch(
    key: string,
    repository: GitRepository,
    expectsChange: boolean,
    signal: AbortSignal,
  ): Promise<FetchResult> {
    const { spec, metadata: { namespace = "" } } = repository;
    const secret = (ref: { name: string } | undefined, field: string) =>
      ref && readSecret(this.deps.client, { namespace, name: ref.name }, field, signal);
    const keys = await secret(spec.verify?.secretRef, "spec.verify.secretRef");
    const download = async (): Promise<FetchResult> => {
      const login = await secret(spec.secretRef, "spec.secretRef");
      const fetched = await this.#fetchRemote(key, repository, { login, keys }, expectsChange, signal);
      this.#stored.record(repository, hashSecret(keys), fetched);
      return fetched;
    };
    return await (isSnapshot(repository) ? this.#stored.provide(repository, hashSecret(keys), download) : download());
  }

  async #fetchRemote(
    key: string,
    repository: GitRepository,
    secrets: Secrets,
    expectsChange: boolean,
    signal: AbortSignal,
  ): Promise<FetchResult> {
    const { client, clones } = this.deps;
    const { spec, status } = repository;
    const generation = generationKey(repository);
    const keys = hashSecret(secrets.keys);
    const last = this.#fetched.get(key);
    const known = last?.generation === generation ? last : lastFetchFromStatus(repository);
    // A restored repository has its commits, but no artifact.
    const [head] = status?.artifact ? [status.artifact] : (await loadBranch(client, repository)).commits;
    const previous = head && {
      revision: head.revision,
      digest: status?.artifact?.digest ?? "",
      commit: head.commit,
      message: known?.message ?? "",
      sameSpec: known !== undefined && status?.artifact !== undefined,
      sameKeys: !spec.verify || known?.keys === keys,
      listKnown: () => listKnownCommits(client, repository),
    };
    if (last?.generation !== generation) clones?.delete(key);
    if (expectsChange || this.#memories.get(key)?.generation !== generation) this.#memories.set(key, { generation });
    const memory = this.#memories.get(key)!;
    const clone = clones && { cache: clones, key };
    const fetched = await this.#fetchSource(spec, secrets, previous, signal, { clone, expectsChange, memory });
    this.#fetched.set(key, { generation, keys, message: fetched.message });
    return fetched;
  }

  #fetchSource(
    spec: GitRepository["spec"],
    secrets: Secrets,
    previous: PreviousFetch | undefined,
    signal: AbortSignal,
    reuse: Pick<FetchContext, "clone" | "expectsChange" | "memory"> = {},
  ): Promise<FetchResult> {
    const context = { ...this.deps.fetch, ...reuse, artifacts: this.deps.artifacts };
    return this.#githubApps.withLogin(
      secrets.login,
      spec.url,
      signal,
      (login) => (this.deps.fetchSource ?? fetchSource)(spec, { ...secrets, login }, previous, context, signal),
    );
  }

  async #reportSuccess(
    repository: GitRepository,
    fetched: FetchResult,
    requests: string[],
    signal: AbortSignal,
  ): Promise<void> {
    const { client, events, clock, artifacts, artifactUrl } = this.deps;
    const { digest, revision, commit, message, pointers, rewrite } = fetched;
    const old = repository.status?.artifact;
    const same = old !== undefined && old.digest === digest && old.revision === revision;
    const now = rfc3339(clock.now());
    const status: SourceStatus = {
      ...withHandledRequests<SourceStatus>(repository.status ?? {}, requests),
      artifact: {
        ...toStatusFields({ digest, revision }, artifactUrl),
        ...(commit ? { commit } : {}),
        lastUpdateTime: same ? old.lastUpdateTime : now,
      },
      ...(same ? {} : { lastFetchTime: now }),
    };
    // Without the list, every Release is reconciled, and reports an artifact that cannot be read.
    const paths = old && !same ? await artifacts.changedPaths(old, status.artifact!).catch(() => undefined) : undefined;
    const commitsRef = same ? undefined : await recordCommits(client, repository, fetched, paths, now);
    if (commitsRef) status.commitsRef = commitsRef;
    if (old && !same) {
      const replaced = { revision: old.revision, digest: old.digest, replacedAt: now };
      if (paths) status.changes = addChanges(status.changes ?? [], { ...replaced, paths });
      else delete status.changes;
    }
    if (fetched.ref) status.observedRef = fetched.ref;
    else delete status.observedRef;
    const deleteCommits = async (renderRef: string | undefined): Promise<void> => {
      if (!renderRef || status.commitsRef === repository.status?.commitsRef) return;
      await deleteRender(client, repository.metadata.namespace!, { renderRef, size: 0 });
    };
    const ready = { status: "True", reason: "Succeeded", message } as const;
    const written = await this.#status.write(repository, status, ready, signal).catch(async (error) => {
      if (hasReason(error, "Conflict")) await deleteCommits(commitsRef);
      throw error;
    });
    if (!written || same || isSnapshot(repository)) return;
    if (rewrite) events.event(repository, "Warning", rewrite.reason, rewrite.message);
    if (pointers.length > 0) {
      const warning = `${revision}${formatLfsPointers(pointers)}; store files that Releases need outside Git LFS`;
      events.event(repository, "Warning", "LFSPointers", warning);
    }
    events.event(repository, "Normal", "NewArtifact", message);
    this.deps.onNewArtifact?.();
    await deleteCommits(repository.status?.commitsRef);
  }

  async #reportFailure(
    repository: GitRepository,
    { reason, message: cause }: SourceFailure,
    requests: string[],
    signal: AbortSignal,
  ): Promise<void> {
    const { metadata: { name }, spec: { interval } } = repository;
    // The user may have pushed the branch since. A root cannot apply the commit that corrects its own source.
    const rename = repository.status?.artifact && repository.metadata.annotations?.[OWNER_ANNOTATION]
      ? '. If the branch was renamed, update spec.ref in the manifest and push it to the new branch. If this is the source of a root Release, also run "convoy bootstrap"'
      : "";
    const message = reason === "RefNotFound" && !repository.spec.ref?.commit
      ? `${cause}. The next fetch is within ${interval}. To fetch now, run "convoy sync gitrepo/${name}${
        formatNamespaceFlag(repository)
      }"${rename}`
      : cause;
    const before = findCondition(repository.status?.conditions, "Ready");
    const status = withHandledRequests<SourceStatus>(repository.status ?? {}, requests);
    await this.#status.write(repository, status, { status: "False", reason, message }, signal);
    if (before?.reason !== reason || before.message !== message) {
      this.deps.events.event(repository, "Warning", "FetchFailed", message);
    }
  }
}

function generationKey({ metadata }: GitRepository): string {
  return `${metadata.uid}/${metadata.generation}`;
}

/** Recovers the last fetch of this generation from the status, which does not record the verification keys. */
function lastFetchFromStatus(repository: GitRepository): { message: string; keys?: string } | undefined {
  const ready = findCondition(repository.status?.conditions, "Ready");
  const current = ready?.status === "True" && isCurrent(ready, repository);
  return current ? { message: ready.message } : undefined;
}

function hashSecret(secret: Secret | undefined): string {
  return sha256(stringifyJson(secret?.data ?? {}));
}
