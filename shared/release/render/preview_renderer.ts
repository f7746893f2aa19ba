/** Renders previews outside the reconciles, so that they take no worker, engine or cache entry from a rollout. @module */
import { backoffDelay, Semaphore } from "../../base/runtime/mod.ts";
import { API_VERSION, listValueReferences, type Release, RELEASE_SET, RELEASES, SET_ITEM } from "../../api/mod.ts";
import type { ReleaseContent } from "../../api/releaseset/mod.ts";
import { keyOf, type KubeClient, StatusError } from "../../kube/client/mod.ts";
import { type Rendered, Renderer } from "./renderer.ts";
import { QUOTA_CAUSE, type RoleContext } from "../../role/mod.ts";
import { Blocked, catchTargetErrors, getReleaseInformers, type ReleaseInformers } from "../common/mod.ts";
import { MissingDependencyCache } from "../../render/pipeline/mod.ts";
import { SopsProgram } from "../../render/sops/mod.ts";
import { getReleaseTarget } from "../../cluster/target/mod.ts";
import { loadSource } from "./render_release.ts";
import { ArtifactPendingError } from "../../render/artifact/mod.ts";

/**
 * Previews mostly wait for a render engine. Several run concurrently so that a cluster that hangs does not block the
 * rest.
 */
const CONCURRENCY = 4;
const BACKOFF = { minMs: 1_000, maxMs: 300_000, jitter: 0.1 };

/** What a ReleaseSet would write to one of its Releases. */
export interface PreviewRequest {
  /** The Release need not exist. */
  current: Pick<Release, "metadata" | "status">;
  content: ReleaseContent;
  /** Whether the set leaves the source unpinned. */
  followsSource: boolean;
}

/** `isPending` means that a source has yet to be fetched. */
export type PreviewError = { error: string; isPending?: boolean };
/** `release` is the Release as its set would write it. */
type PreviewResult = Rendered & { release: Release; warning: string | undefined } | PreviewError;

interface Job {
  id: string;
  getRequest(): PreviewRequest | Promise<PreviewRequest | PreviewError>;
  abort: AbortController;
  result?: PreviewResult;
  cancelRetry?: () => void;
}

/** Holds at most one job for each key, which starts with a namespace and a slash. It writes nothing. */
export class PreviewRenderer {
  /** Receives each key that has a new result. */
  onResult: (key: string) => void = () => {};
  readonly #jobs = new Map<string, Job>();
  readonly #slots = new Semaphore(CONCURRENCY, { hasSpare: true });
  readonly #cleanup = new DisposableStack();
  readonly #renderer: Renderer;
  readonly #deps: RoleContext & ReleaseInformers & { missingDependencies: MissingDependencyCache };

  constructor(ctx: RoleContext) {
    const { artifacts, client, clock, logger, options } = ctx;
    const sops = new SopsProgram({ allowlist: options.credentialPlugins, clock, logger });
    this.#deps = { ...ctx, ...getReleaseInformers(ctx), missingDependencies: new MissingDependencyCache(artifacts) };
    this.#renderer = new Renderer({ artifacts, client, clock, options, sops });
    this.#cleanup.defer(() => sops.close());
    this.#cleanup.defer(this.#renderer.follow(this.#deps.releases, this.#deps.clusters));
  }

  /** Returns the latest result of the job `id`, and starts that job if it is new. A failed job is retried until it is removed. */
  poll(key: string, id: string, getRequest: Job["getRequest"]): PreviewResult | undefined {
    const known = this.#jobs.get(key);
    if (known?.id === id) return known.result;
    this.remove(key);
    const job: Job = { id, getRequest, abort: new AbortController() };
    this.#jobs.set(key, job);
    void this.#attempt(key, job, 0);
    return undefined;
  }

  remove(key: string): void {
    const job = this.#jobs.get(key);
    job?.abort.abort();
    job?.cancelRetry?.();
    this.#jobs.delete(key);
  }

  close(): void {
    for (const key of [...this.#jobs.keys()]) this.remove(key);
    this.#renderer.close();
    this.#cleanup.dispose();
  }

  async #attempt(key: string, job: Job, attempts: number): Promise<void> {
    const { signal } = job.abort;
    const previous = job.result;
    try {
      const release = await this.#slots.acquire(signal, key.split("/")[0]);
      job.result = await this.render(job.getRequest, signal).finally(release);
    } catch (error) {
      if (signal.aborted) return;
      this.#deps.logger.error("Cannot render the preview of a ReleaseSet revision", error, { release: key });
      job.result = { error: "an unexpected error occurred; see the log of the Release controller" };
    }
    if (signal.aborted) return;
    const { result } = job;
    if ("error" in result) {
      const retry = (): void => void this.#attempt(key, job, attempts + 1);
      job.cancelRetry = this.#deps.clock.after(backoffDelay(attempts, BACKOFF), retry);
      if (previous && "error" in previous && previous.error === result.error) return;
    }
    this.onResult(key);
  }

  /** Unlike a rollout, a preview waits for no parent Release, and the other Releases on the cluster do not see it. */
  render(getRequest: Job["getRequest"], signal: AbortSignal): Promise<PreviewResult> {
    return this.#render(getRequest, signal).catch(describeError);
  }

  async #render(getRequest: Job["getRequest"], signal: AbortSignal): Promise<PreviewResult> {
    const request = await getRequest();
    if ("error" in request) return request;
    const release = await previewUpdate(this.#deps, request.current, request.content, signal);
    const target = () => getReleaseTarget(this.#deps, release);
    const rendered = await catchTargetErrors(release, async () => {
      const source = await loadSource({ ...this.#deps, release });
      if (source instanceof Blocked) return source;
      const inputs = await this.#renderer.loader.read(release, target, { refreshValues: true });
      if (inputs instanceof Blocked) return inputs;
      return await this.#renderer.render(release, source, { inputs, target, signal });
    });
    if (rendered instanceof Blocked) return { error: rendered.message, isPending: rendered.reason === "Progressing" };
    return { ...rendered, release, warning: describeUnfixedInputs(release, request.followsSource) };
  }
}

/** Describes a pending artifact or a rejected request. @throws any other error */
function describeError(error: unknown): PreviewError {
  if (error instanceof ArtifactPendingError) return { error: error.message, isPending: true };
  if (!(error instanceof StatusError)) throw error;
  // The message of a rejected request may quote Secret data.
  const quota = error.status.details?.causes?.find(({ reason }) => reason === QUOTA_CAUSE);
  return { error: quota?.message ?? `a request failed with status ${error.code}` };
}

function describeUnfixedInputs({ spec: { render } }: Release, followsSource: boolean): string | undefined {
  if (followsSource) {
    return "the source and the referenced values can change before the update, because the set has spec.strategy.commits: Follow";
  }
  const references = listValueReferences(render);
  return references.some(({ clusterNamespace }) => clusterNamespace)
    ? "the rollout reads the ConfigMaps and Secrets on the target cluster again"
    : undefined;
}

/** The field manager of the ReleaseSet controller. A dry run as that manager preserves and removes the same fields. */
const SET_MANAGER = "convoy-releaseset";

/** Returns the Release as it would be stored, with its defaults and with the fields that users have set on it. */
export async function previewUpdate(
  { client }: { client: KubeClient },
  current: Pick<Release, "metadata" | "status">,
  { labels, annotations, spec }: ReleaseContent,
  signal: AbortSignal,
): Promise<Release> {
  const { name, namespace = "", uid, labels: { [RELEASE_SET]: set = "", [SET_ITEM]: item } = {} } = current.metadata;
  const own = { [RELEASE_SET]: set, ...item !== undefined && { [SET_ITEM]: item } };
  const metadata = { name, namespace, ...uid && { uid }, labels: { ...labels, ...own }, annotations };
  const body = { apiVersion: API_VERSION, kind: RELEASES.kind, metadata, spec };
  const options = { fieldManager: SET_MANAGER, force: true, dryRun: true, signal };
  const next = await client.apply<Release>(RELEASES, body, options);
  // The renderer caches by UID, and each dry run of a creation generates another one.
  return { ...next, metadata: { ...next.metadata, uid: uid ?? keyOf(next) }, status: current.status ?? {} };
}
