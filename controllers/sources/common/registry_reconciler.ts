/** Reconciles a registry by fetching each requested artifact and reporting it in `status.artifacts`. @module */
import { durationMs, parseImageReference, type RegistryStatus } from "../../../shared/api/mod.ts";
import { artifactPath, type ArtifactStore } from "../../../shared/render/artifact/mod.ts";
import type { Action, EventRecorder } from "../../../shared/kube/controller/mod.ts";
import { keyOf, type KubeClient, type Resource } from "../../../shared/kube/client/mod.ts";
import { type Clock, inParallel, rfc3339, trimTrailing } from "../../../shared/base/runtime/mod.ts";
import { asFailure, SourceFailure, UntrustedSelection } from "../../common/remote/mod.ts";
import { requestedAt } from "./fetch_requests.ts";
import { type ArtifactEntry, type ArtifactState, type Registry, RegistryCache } from "./registry_cache.ts";
import { restoreArtifact } from "./restore.ts";
import { type SyncRequest, withHandledRequests } from "./sync_requests.ts";
import { nextFetchDelay, withTimeLimit } from "./timing.ts";
import type { ArtifactRequest } from "./artifact_requests.ts";
import type { DependencyReports } from "./dependency_reports.ts";
import { type Ready, SourceStatusWriter } from "./status_writer.ts";

/** The result of the last successful fetch of an artifact. */
export interface PreviousArtifact {
  revision: string;
  digest: string;
  version?: string | undefined;
  /** Whether the artifact was fetched and verified under the current spec. */
  sameSpec: boolean;
}

/** The result of a fetch. An unchanged artifact keeps its previous revision and digest. */
export interface FetchedArtifact {
  /** The version or tag that the reference resolved to. */
  version?: string;
  /** `VERSION@DIGEST` with the registry's digest. */
  revision: string;
  /** Digest in the artifact store. */
  digest: string;
}

/** An image has no files, and therefore no digest in the artifact store. */
type EntryResult = Omit<FetchedArtifact, "digest"> & { digest?: string };

/** Resolves a followed image to its tag, as `version`, and to `NAME:TAG@DIGEST`. It downloads no layer. */
export type ImageSelector = (
  request: ArtifactRequest,
  previous: Omit<PreviousArtifact, "digest"> | undefined,
  signal: AbortSignal,
) => Promise<{ version: string; revision: string }>;

/** A registry connection for one reconcile. Methods throw a SourceFailure, a file system error or the abort reason. */
export interface RegistrySession {
  /** Checks connectivity and credentials. Called when no artifacts are requested. */
  check(signal: AbortSignal): Promise<void>;
  /** Resolves an artifact and downloads it if it changed. May be called concurrently. */
  fetch(
    request: ArtifactRequest,
    previous: PreviousArtifact | undefined,
    signal: AbortSignal,
  ): Promise<FetchedArtifact>;
  /** Only the session of an OCIRegistry has it. May be called concurrently. */
  selectImage?: ImageSelector;
  close(): void;
}

export interface SourceDeps {
  client: KubeClient;
  events: EventRecorder;
  clock: Clock;
  /** Base address of this process's artifact endpoint. */
  artifactUrl?: string | undefined;
  /** Returns a number from 0 to 1 for jitter. @default Math.random */
  random?: () => number;
}

export interface RegistryDeps<T extends Registry> extends SourceDeps {
  artifacts: ArtifactStore;
  resource: Resource;
  get(key: string): T | undefined;
  /** Returns the artifacts that Releases and ReleaseSets request from a registry. */
  artifactRequests(key: string): ArtifactRequest[];
  /** Returns the pending sync requests of the Releases that use this registry. */
  syncRequests?(key: string): SyncRequest[];
  /** Opens a session for fetching the requested artifacts. With `refresh`, the session must not rely on a cached index. */
  open(
    registry: T,
    requests: readonly ArtifactRequest[],
    signal: AbortSignal,
    refresh: boolean,
  ): Promise<RegistrySession>;
  dependencies?: DependencyReports;
  /** Called when stored artifacts may have become unreferenced. */
  onChange?: () => void;
}

/** Maximum number of artifacts fetched per reconcile. The status is written after each batch. */
const BATCH_SIZE = 16;
const MAX_CONCURRENT_FETCHES = 4;
/** Maximum number of artifacts per registry, which keeps the status well below the object size limit. */
const MAX_ENTRIES = 1000;
const MAX_MESSAGE = 1024;

/** The reconciler of both registry roles. The role is the only writer of its kind's status and uses UpdateStatus. */
export class RegistryReconciler<T extends Registry> {
  readonly #caches = new Map<string, RegistryCache>();
  readonly #status: SourceStatusWriter<T>;

  constructor(private readonly deps: RegistryDeps<T>) {
    this.#status = new SourceStatusWriter(deps);
  }

  /** Fetches the artifacts that are due and requeues the registry for the next due time. */
  async reconcile(key: string, signal: AbortSignal): Promise<Action> {
    await this.#status.writeDependencies(key, signal);
    const registry = this.#status.get(key);
    if (!registry || registry.metadata.deletionTimestamp || registry.spec.suspend) {
      this.#caches.delete(key);
      if (registry && !registry.metadata.deletionTimestamp) await this.#restore(registry, signal);
      return { await: "change" };
    }
    // A change to any of these values resets the cache, which makes every artifact due.
    const spec = `${registry.metadata.uid}/${registry.metadata.generation}/`;
    const generation = spec + requestedAt(registry);
    let cache = this.#caches.get(key);
    if (cache?.generation !== generation) {
      // Retry-After outlasts a fetch request, because a webhook sends one for each push.
      const pause = cache?.generation.startsWith(spec) ? cache.pause : undefined;
      this.#caches.set(key, cache = new RegistryCache(generation));
      cache.pause = pause;
    }
    const requests = this.deps.artifactRequests(key);
    const items = cache.update(requests.slice(0, MAX_ENTRIES), registry);
    cache.trackRequests(this.deps.syncRequests?.(key) ?? []);
    const due = dueItems(items, this.deps.clock.monotonic(), durationMs(registry.spec.interval));
    const batch = withSameListing(due.slice(0, BATCH_SIZE), items);
    if (due.length > 0 || (items.length === 0 && cache.checkAt <= this.deps.clock.monotonic())) {
      await this.#status.awaitFetch(key, this.#fetchBatch(registry, cache, batch, signal), signal);
    }
    const more = due.some((item) => !batch.includes(item));
    const ready = more ? undefined : computeReady(cache, items, requests.length);
    await this.#writeStatus(registry, cache, items, ready, signal);
    if (more) return { after: 0 };
    const next = items.length === 0 ? cache.checkAt : Math.min(...items.map((item) => item.dueAt));
    return { after: Math.max(0, next - this.deps.clock.monotonic()) };
  }

  /** Serves the reported revisions of a suspended registry from this process. Only the URLs in the status change. */
  async #restore(registry: T, signal: AbortSignal): Promise<void> {
    const { clock, resource, artifactUrl } = this.deps;
    const errors: unknown[] = [];
    const artifacts = registry.status?.artifacts?.map((entry) => ({ ...entry }));
    if (!artifacts) return;
    const restore = inParallel(artifacts, async (entry) => {
      const { name, digest, revision, version = entry.reference } = entry;
      if (digest === undefined || revision === undefined) return;
      const request = { name, reference: resource.kind === "OCIRegistry" ? `digest:${revision}` : version };
      try {
        await restoreArtifact(
          this.deps.artifacts,
          { digest, revision },
          () =>
            withTimeLimit(durationMs(registry.spec.timeout), clock, signal, async (limited) => {
              const session = await this.deps.open(registry, [request], limited, false);
              return await session.fetch(request, undefined, limited).finally(() => session.close());
            }),
        );
        Object.assign(entry, toStatusFields({ digest, revision }, artifactUrl));
      } catch (error) {
        errors.push(error);
      }
    }, MAX_CONCURRENT_FETCHES);
    await this.#status.awaitFetch(keyOf(registry), restore, signal);
    const status: RegistryStatus = { ...registry.status, artifacts };
    await this.#status.write(registry, status, undefined, signal);
    if (errors.length > 0) throw errors[0];
  }

  async #fetchBatch(
    registry: T,
    cache: RegistryCache,
    items: readonly ArtifactState[],
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, random } = this.deps;
    const interval = durationMs(registry.spec.interval);
    const timeout = durationMs(registry.spec.timeout);
    if (items.length > 0 && items.every((item) => this.#postpone(registry, cache, item))) return;
    let session: RegistrySession | undefined;
    try {
      session = await withTimeLimit(timeout, clock, signal, async (limited) => {
        const refresh = items.some((item) => item.dueAt === 0);
        const opened = await this.deps.open(
          registry,
          items.map((item) => this.#withoutDigest(item.request)),
          limited,
          refresh,
        );
        if (items.length === 0) await opened.check(limited).finally(() => opened.close());
        return opened;
      });
      cache.failure = undefined;
      cache.failures = 0;
    } catch (error) {
      cache.failure = toFailureOrThrow(error);
      cache.failures++;
      for (const item of items) this.#recordFailure(registry, cache, item, cache.failure);
    }
    cache.checkAt = clock.monotonic() + nextFetchDelay(interval, cache.failures, random, cache.failure);
    if (!session || items.length === 0) return;
    try {
      await inParallel(items, (item) => this.#fetch(registry, cache, item, session, signal), MAX_CONCURRENT_FETCHES);
    } finally {
      session.close();
    }
  }

  async #fetch(
    registry: T,
    cache: RegistryCache,
    item: ArtifactState,
    session: RegistrySession,
    signal: AbortSignal,
  ): Promise<void> {
    if (this.#postpone(registry, cache, item)) return;
    const { revision, digest, version } = item.entry;
    const { sameSpec } = item;
    const previous = revision && digest ? { revision, digest, version, sameSpec } : undefined;
    try {
      const fetchArtifact = (limited: AbortSignal): Promise<EntryResult> =>
        parseImageReference(item.request.reference)
          ? session.selectImage!(item.request, revision ? { revision, version, sameSpec } : undefined, limited)
          : this.#fetchExactly(session, item.request, previous, limited);
      const found = await withTimeLimit(durationMs(registry.spec.timeout), this.deps.clock, signal, fetchArtifact);
      item.failures = 0;
      item.sameSpec = true;
      // Give the whole batch the same due time so that it shares a session again.
      item.dueAt = cache.checkAt;
      this.#recordSuccess(cache, item, found);
    } catch (error) {
      this.#recordFailure(registry, cache, item, toFailureOrThrow(error));
    }
  }

  /** Fetches an artifact. A chart repository cannot serve a digest, so a stored `VERSION@DIGEST` is kept. */
  async #fetchExactly(
    session: RegistrySession,
    request: ArtifactRequest,
    previous: PreviousArtifact | undefined,
    signal: AbortSignal,
  ): Promise<FetchedArtifact> {
    const plain = this.#withoutDigest(request);
    if (plain === request) return await session.fetch(request, previous, signal);
    if (previous?.sameSpec && await this.deps.artifacts.has(previous.digest)) {
      return { version: plain.reference, revision: previous.revision, digest: previous.digest };
    }
    const found = await session.fetch(plain, previous, signal);
    if (found.revision === request.reference) return found;
    throw new SourceFailure(
      "FetchFailed",
      `Cannot fetch: ${request.name} ${plain.reference} was republished as ${found.revision}, and the content that a ` +
        "ReleaseSet pinned is no longer available; roll out the set's newest revision",
    );
  }

  #withoutDigest(request: ArtifactRequest): ArtifactRequest {
    const version = this.deps.resource.kind === "HelmRegistry" && /^(.+)@sha\d+:/.exec(request.reference)?.[1];
    return version ? { ...request, reference: version } : request;
  }

  /** Postpones an item and returns true while Retry-After is active. Only a requested fetch reports the failure. */
  #postpone(registry: T, cache: RegistryCache, item: ArtifactState): boolean {
    const { pause } = cache;
    if (!pause || pause.until <= this.deps.clock.monotonic()) return false;
    if (item.dueAt === 0) this.#recordFailure(registry, cache, item, pause.failure);
    item.dueAt = pause.until;
    return true;
  }

  #recordSuccess(cache: RegistryCache, item: ArtifactState, found: EntryResult): void {
    const old = item.entry;
    const { artifactUrl, clock } = this.deps;
    const same = old.revision === found.revision && old.digest === found.digest;
    item.entry = {
      ...item.request,
      ...(found.digest === undefined ? found : toStatusFields({ ...found, digest: found.digest }, artifactUrl)),
      lastUpdateTime: same && old.lastUpdateTime ? old.lastUpdateTime : rfc3339(clock.now()),
    };
    if (same) return;
    // Tags such as `latest` are expected to move, so warn only about version tags.
    const hasNewDigest = old.revision && old.revision.split("@").at(-1) !== found.revision.split("@").at(-1);
    if (hasNewDigest && old.version === found.version && /^v?\d+\.\d+\.\d+/.test(found.version ?? "")) {
      const message =
        `${item.request.name} ${found.version} was republished with different content and is treated as a new revision`;
      cache.pendingEvents.push({ type: "Warning", reason: "TagMoved", message });
    }
    cache.pendingEvents.push({
      type: "Normal",
      reason: "NewArtifact",
      message: `Fetched ${item.request.name} ${found.revision}`,
    });
  }

  #recordFailure(registry: T, cache: RegistryCache, item: ArtifactState, failure: SourceFailure): void {
    const { clock, random } = this.deps;
    item.failures++;
    item.dueAt = clock.monotonic() + nextFetchDelay(durationMs(registry.spec.interval), item.failures, random, failure);
    if (failure.retryAfterMs && failure !== cache.pause?.failure) {
      cache.pause = { failure, until: clock.monotonic() + failure.retryAfterMs };
    }
    const message = failure.message.slice(0, MAX_MESSAGE);
    if (item.entry.reason !== failure.reason || item.entry.message !== message) {
      cache.pendingEvents.push({
        type: "Warning",
        reason: "FetchFailed",
        message: `${formatArtifact(item.entry)}: ${message}`,
      });
    }
    item.entry = {
      ...failure instanceof UntrustedSelection ? item.request : item.entry,
      reason: failure.reason,
      message,
    };
  }

  async #writeStatus(
    registry: T,
    cache: RegistryCache,
    items: readonly ArtifactState[],
    ready: Ready | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const artifacts = items.map((item) => item.entry);
    const before = joinDigests(registry.status?.artifacts);
    const after = joinDigests(artifacts);
    const changed = before !== after;
    const status = withHandledRequests<RegistryStatus>({ ...registry.status, artifacts }, cache.handledRequests());
    if (changed) status.lastFetchTime = rfc3339(this.deps.clock.now());
    if (artifacts.length === 0) delete status.artifacts;
    const previousReady = registry.status?.conditions?.find((c) => c.type === "Ready");
    await this.#status.write(registry, status, ready, signal);
    const events = cache.pendingEvents.splice(0);
    if (cache.failure && items.length === 0 && previousReady?.message !== cache.failure.message) {
      events.push({ type: "Warning", reason: "FetchFailed", message: cache.failure.message });
    }
    for (const { type, reason, message } of events) this.deps.events.event(registry, type, reason, message);
    // A failed fetch can also leave unreferenced data in the artifact store.
    if (changed || events.some((n) => n.type === "Warning")) this.deps.onChange?.();
  }
}

/** Returns the fields that describe an artifact in a source's status, including its download URL. */
export function toStatusFields(
  { version, revision, digest }: FetchedArtifact,
  baseUrl: string | undefined,
): FetchedArtifact & { url?: string } {
  const url = baseUrl && trimTrailing(baseUrl, "/") + artifactPath(digest);
  return { ...(version === undefined ? {} : { version }), revision, digest, ...(url ? { url } : {}) };
}

/** Returns the due items along with those due soon, because each session costs a connection and a Secret read. */
function dueItems(items: readonly ArtifactState[], now: number, interval: number): ArtifactState[] {
  if (!items.some((item) => item.dueAt <= now)) return [];
  const soon = now + Math.min(interval / 10, 30_000);
  return items.filter((item) => item.dueAt <= soon).sort((a, b) => a.dueAt - b.dueAt);
}

/** Adds the images that select from the same list of tags as one in the batch, so that it is listed once for all. */
function withSameListing(batch: readonly ArtifactState[], items: readonly ArtifactState[]): ArtifactState[] {
  const needsListing = ({ request }: ArtifactState): boolean => {
    const policy = parseImageReference(request.reference);
    return policy !== undefined && policy.tag === undefined;
  };
  const listed = new Set(batch.filter(needsListing).map(({ request }) => request.name));
  return [...new Set([...batch, ...items.filter((item) => listed.has(item.request.name) && needsListing(item))])];
}

function joinDigests(entries: readonly ArtifactEntry[] | undefined): string {
  return (entries ?? []).map((entry) => entry.digest ?? entry.revision ?? "").join();
}

function toFailureOrThrow(error: unknown): SourceFailure {
  const failure = asFailure(error);
  if (failure instanceof SourceFailure) return failure;
  throw failure;
}

function formatArtifact({ name, reference }: ArtifactRequest): string {
  return `${name} ${reference}`;
}

function computeReady(cache: RegistryCache, items: readonly ArtifactState[], requestCount: number): Ready {
  const failed = items.filter(({ entry }) => entry.reason !== undefined);
  const first = failed[0]?.entry;
  if (first) {
    const rest = failed.length > 1 ? ` (${failed.length - 1} more of ${items.length} artifacts also failed)` : "";
    return { status: "False", reason: first.reason!, message: `${formatArtifact(first)}: ${first.message}${rest}` };
  }
  if (cache.failure && items.length === 0) {
    return { status: "False", reason: cache.failure.reason, message: cache.failure.message };
  }
  if (requestCount > items.length) {
    const message =
      `Releases request ${requestCount} distinct artifacts, but only the first ${MAX_ENTRIES} are fetched; ` +
      "create a second registry object with the same URL and move some Releases to it";
    return { status: "False", reason: "TooMany", message };
  }
  const message = items.length === 0
    ? "Registry is reachable; no artifacts are requested"
    : `Fetched all requested artifacts (${items.length})`;
  return { status: "True", reason: "Succeeded", message };
}
