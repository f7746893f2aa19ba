/** Renders the source of a Release and caches the latest result of each Release. @module */
import { LRUCache } from "lru-cache";
import { activeRender, type Cluster, type Release, type RenderRow, rendersSecrets } from "../../api/mod.ts";
import type { Revisions } from "../../api/state/mod.ts";
import { canonicalJson, stringifyJson } from "../../base/json/mod.ts";
import { type Clock, limitEntries, type Metrics } from "../../base/runtime/mod.ts";
import { createRenderRedactor, isSecret, type Redact } from "../../masking/mod.ts";
import type { Target } from "../../cluster/target/mod.ts";
import { type Informer, keyOf, type KubeClient } from "../../kube/client/mod.ts";
import { NotReadyError } from "../../kube/controller/mod.ts";
import { ArtifactError, type ArtifactStore, ensureDigestKey } from "../../render/artifact/mod.ts";
import {
  computeRenderRef,
  createChartInfo,
  createEngines,
  encodeChartRecord,
  EngineFailure,
  type Engines,
  evictRender,
  findPublicImageParts,
  ignoresOverlay,
  type InstallState,
  installState,
  nextRevision,
  readChartRecord,
  readChartVersion,
  type ReadLog,
  type RenderContent,
  RenderError,
  RenderGate,
  type RenderMeter,
  type ResolvedRender,
  type SecretTexts,
  TargetReader,
  tryGetRender,
  withHiddenSpans,
} from "../../render/pipeline/mod.ts";
import type { DecryptionKeys, SopsProgram } from "../../render/sops/mod.ts";
import { Blocked, POLL_MS } from "../common/mod.ts";
import type { ConvertTools } from "./converted_job.ts";
import { checkEmptyRender, prepareJob, type RenderOptions, renderRelease } from "./render_release.ts";
import type { ReferenceWatches } from "../../render/inputs/mod.ts";
import { RenderInputLoader, type RenderInputs } from "./render_inputs.ts";
import { getRevisions, type Source, sourceFailed } from "./source.ts";
import { sha256 } from "../../hub/mod.ts";

const CACHE_BYTES = 32 * 2 ** 20;
/** The retry delay after an engine exceeded a limit. The render may succeed when the process is less busy. */
const ENGINE_RETRY_MS = 300_000;

/** What `status.versions` needs to know about a Render's inputs. `status.renders` records it for stored Renders. */
type VersionInputs = Pick<RenderRow, "chart" | "publicImageParts">;

/** The objects of one revision. They are shared and must not be modified. */
export interface Rendered extends ResolvedRender, VersionInputs, Revisions {
  renderRef: string;
  /** A chart's masked values and notes, if this process has rendered it recently. */
  chartRecord?: string | undefined;
  /** Digest of the artifact. Unset for a pinned Render. */
  digest?: string;
  /** Whether this is the active Render, used because a newer one is blocked. */
  isFallback?: boolean;
  /**
   * Whether the objects were loaded from a stored Render instead of being rendered now. If so, the chart has not read
   * the cluster again, for example with `lookup`.
   */
  isLoaded?: boolean;
  /** Removes Secret data from messages that the target cluster returns. */
  mask: Redact;
}

interface RendererOptions extends Pick<RenderOptions, "isClusterReplaced" | "isReapplied" | "isSynced"> {
  inputs: RenderInputs;
  target(): Promise<Target>;
  isStopped?: ConvertTools["isStopped"];
  signal?: AbortSignal;
}

/** A render's outcome without its objects, and the conditions under which it holds. */
interface CachedRender {
  /** The key that {@link renderInputs} returned for this render. */
  inputs: string;
  /** The rest of the Release that the render depended on. */
  basis: string;
  reads: ReadLog;
  outcome:
    | Blocked
    | Omit<ResolvedRender, "objects" | "lookedUpSecrets" | "clusterValues" | "generatedSecrets"> & VersionInputs & {
      renderRef: string;
    };
}

/**
 * Returns a key that identifies the inputs of a render, without reading its files. The key contains a digest of the
 * files that the render depends on, not the revision, so a revision that changes none of them is not rendered again.
 */
export function renderInputs(release: Release, source: Source, inputs: RenderInputs): string {
  const { valuesContent = "", images = [] } = source;
  const skipped = source.submodules?.skipped ?? [];
  const digest = sha256(canonicalJson([inputs, valuesContent, ignoresOverlay(release), ...images, ...skipped]));
  return canonicalJson([release.metadata.uid, source.content, source.path, release.spec.render, digest]);
}

export class Renderer {
  readonly loader: RenderInputLoader;
  readonly #engines: Engines;
  readonly #gate = new RenderGate();
  readonly #artifacts: ArtifactStore;
  readonly #client: KubeClient;
  readonly #clock: Clock;
  readonly #getDigestKey: () => Promise<string>;
  readonly #sops: SopsProgram | undefined;
  /** The latest result of each Release, by UID. Older results are dropped, because their lookups may be stale. */
  readonly #latest = new LRUCache<string, CachedRender>(limitEntries(50_000));
  /** Rendered objects by `renderRef`. Evicted entries are read from the Render store. */
  readonly #contents = new LRUCache<string, RenderContent & Pick<Rendered, "chartRecord"> & { secretInputs: boolean }>({
    maxSize: CACHE_BYTES,
    max: 4096,
  });
  /** Secret data among the inputs, by {@link renderInputs}. */
  readonly #secrets = new LRUCache<string, SecretTexts>({ maxSize: CACHE_BYTES });
  /** The renders in progress, by the UID of their Release. */
  readonly #running = new Map<string, { abort: AbortController; meter: RenderMeter }>();
  /** The UIDs of terminating Releases. A reconcile that began earlier must not start a render. */
  readonly #terminating = new Set<string>();

  constructor(
    deps: {
      artifacts: ArtifactStore;
      client: KubeClient;
      clock: Clock;
      /** Whether an engine stays running between renders. */
      keepsWorker?: boolean;
      metrics?: Metrics;
      options?: { systemNamespace?: string | undefined };
      references?: ReferenceWatches;
      sops?: SopsProgram;
    },
  ) {
    this.#getDigestKey = () => ensureDigestKey(deps);
    const runs = deps.metrics?.counter(
      "convoy_render_engine_runs_total",
      "Runs of Helm, Kustomize and Jsonnet. Renders with identical inputs share a run",
      ["engine"],
    );
    this.#engines = createEngines({ keepsWorker: deps.keepsWorker, onRun: (engine) => runs?.inc({ engine }) });
    this.#artifacts = deps.artifacts;
    this.#client = deps.client;
    this.#clock = deps.clock;
    this.loader = new RenderInputLoader(deps.client, deps.clock, deps.references);
    this.#sops = deps.sops;
  }

  close(): void {
    this.#engines.close();
  }

  /** Returns the render that is in progress for a Release. */
  getProgress({ metadata: { uid = "" } }: Release): Pick<RenderMeter, "waitsFor"> | undefined {
    return this.#running.get(uid)?.meter;
  }

  /**
   * Cancels the renders of deleted Releases, and evicts what is cached for removed Releases, Clusters and Renders, until
   * the returned function is called.
   */
  follow(releases: Pick<Informer<Release>, "addHandler">, clusters: Pick<Informer<Cluster>, "addHandler">): () => void {
    const removers = [
      releases.addHandler({
        onUpdate: (old, release) => {
          const { uid = "", deletionTimestamp } = release.metadata;
          if (deletionTimestamp && !old.metadata.deletionTimestamp) this.#cancel(uid);
          this.#evictRenders(old, release);
        },
        onDelete: (release) => this.#evictRelease(release),
      }),
      clusters.addHandler({ onDelete: (cluster) => this.loader.evictCluster(keyOf(cluster)) }),
    ];
    return () => removers.forEach((remove) => remove());
  }

  #cancel(uid: string): void {
    this.#terminating.add(uid);
    this.#running.get(uid)?.abort.abort(createCanceledError());
  }

  /** Evicts the Renders that `current` no longer retains, and one that it has replaced, which is rarely read again. */
  #evictRenders(old: Release, current?: Release): void {
    const applied = old.status?.renderRef;
    if (applied && applied !== current?.status?.renderRef) this.#contents.delete(applied);
    for (const { renderRef } of old.status?.renders ?? []) {
      if (current?.status?.renders?.some((row) => row.renderRef === renderRef)) continue;
      this.#contents.delete(renderRef);
      evictRender(this.#client, old.metadata.namespace ?? "", renderRef);
    }
  }

  #evictRelease(release: Release): void {
    const { uid = "" } = release.metadata;
    this.#cancel(uid);
    this.#terminating.delete(uid);
    const latest = this.#latest.get(uid);
    if (latest) this.#secrets.delete(latest.inputs);
    if (latest && !(latest.outcome instanceof Blocked)) this.#contents.delete(latest.outcome.renderRef);
    this.#latest.delete(uid);
    this.loader.evictRelease(uid);
    this.#evictRenders(release);
  }

  /**
   * Returns the Render for the source, from the cache if its inputs are unchanged.
   *
   * A chart that reads `.Release.Revision` is first rendered with the previous number, to see whether anything else has
   * changed. Otherwise each rollout would change the objects and cause another one. Other charts are rendered once.
   *
   * @returns Blocked with SourceFailed, RenderFailed or EmptyRender
   * @throws NotReadyError if the Release is deleted meanwhile, or the reason of `signal`
   */
  async render(release: Release, source: Source, options: RendererOptions): Promise<Rendered | Blocked> {
    const { inputs: values, target, isClusterReplaced = false, isReapplied = false, isSynced = false, signal } =
      options;
    const { status = {}, metadata: { namespace = "", name, uid = "" } } = release;
    const inputs = renderInputs(release, source, values);
    const state = installState(status, isClusterReplaced);
    const active = activeRender(status)?.renderRef ?? "";
    const isRetried = status.remediation?.attemptRequested ?? false;
    const { images = [], observeOnly = false } = release.spec;
    const basis = canonicalJson([state, active, nextRevision(status), isRetried, images, observeOnly]);
    const cached = this.#latest.get(uid);
    if (cached?.inputs === inputs) {
      const { outcome } = cached;
      const isValid = isActive(outcome, release, state)
        ? !(isReapplied && ("digests" in outcome || release.spec.render.convert))
        : (cached.basis === basis && await new TargetReader(release, target).isUnchanged(cached.reads));
      if (isValid) {
        if (outcome instanceof Blocked) return outcome;
        const content = await this.loadContent(release, outcome.renderRef);
        // A reapply must render again if the cached objects contain values from the cluster, such as a password that
        // may have been rotated. `isValid` already forces that for a Helm Release, but not for a chart inside a
        // kustomization.
        const isStale = isReapplied && isActive(outcome, release, state) && content?.clusterValues?.length;
        if (content && !isStale) return await this.#toRendered(release, source, inputs, { ...content, ...outcome });
      }
    }
    const reader = new TargetReader(release, target);
    const cacheOutcome = async (outcome: CachedRender["outcome"]) =>
      this.#latest.set(uid, { inputs, basis, outcome, reads: await reader.log() });
    if (this.#terminating.has(uid) && !release.metadata.deletionTimestamp) throw createCanceledError();
    const abort = new AbortController();
    const turn = { tenant: namespace, signal: signal ? AbortSignal.any([abort.signal, signal]) : abort.signal };
    using meter = this.#gate.enter(turn);
    this.#running.set(uid, { abort, meter });
    let needsKeyService = false;
    const keyService: DecryptionKeys["keyService"] = async (keys) => {
      meter.waitsFor = "Decryption";
      try {
        return await this.#sops?.decrypt(namespace, keys, values.sopsCredentials, turn.signal);
      } catch (error) {
        needsKeyService = true;
        throw error;
      } finally {
        meter.waitsFor = undefined;
      }
    };
    try {
      // `convoy sync` must read Helm's `.Capabilities` from the cluster again. The loader has already done so for a
      // chart that is known to use them. For any other chart, request the refresh here.
      const capabilities = () =>
        this.loader.capabilities(release, target, isSynced && !this.loader.usesCapabilities(release));
      const engines = meter.engines(this.#engines);
      const load: RenderOptions["load"] = (renderRef) => this.loadContent(release, renderRef);
      const context = { ...values, keyService, capabilities };
      const job = await prepareJob(this.#artifacts, release, source, context, meter, {
        engines,
        load,
        clock: this.#clock,
        isStopped: options.isStopped,
      });
      const { size } = job.secrets;
      if (size > 0) this.#secrets.set(inputs, job.secrets, { size: size + inputs.length });
      const { chartOutput, ...result } = await renderRelease(release, source, {
        job,
        engines,
        reader,
        load,
        getDigestKey: this.#getDigestKey,
        isClusterReplaced,
        isReapplied,
        isSynced,
        // Earlier versions stored no values. Adding them only on request spares an upgrade one render for each Release.
        needsChartOutput: async (digest) =>
          isReapplied && await readChartRecord(this.#client, { namespace, name: active }, name, digest) === "Missing",
      });
      const resolved = withHiddenSpans(result, job, reader);
      const { objects, lookedUpSecrets, hiddenSpans, clusterValues, generatedSecrets, outlines, ...outcome } = resolved;
      const renderRef = computeRenderRef({ namespace, name }, objects);
      const secretInputs = rendersSecrets(release);
      const chartRecord = chartOutput &&
        encodeChartRecord(resolved.digests!.source, createChartInfo(chartOutput, objects, job, reader));
      const content = {
        objects,
        lookedUpSecrets,
        hiddenSpans,
        lookupSpans: resolved.lookupSpans,
        clusterValues,
        generatedSecrets,
        valuesDigest: resolved.valuesDigest,
        outlines,
        chartRecord,
        inputs: resolved.inputs,
        secretInputs,
      };
      this.#contents.set(renderRef, content, { size: stringifyJson(objects).length + (chartRecord?.length ?? 0) });
      const hasSecrets = secretInputs || lookedUpSecrets !== undefined || job.secrets.size > 0 ||
        objects.some(isSecret);
      const versionInputs: VersionInputs = {
        chart: readChartVersion(job),
        publicImageParts: hasSecrets ? findPublicImageParts(objects, hiddenSpans) : undefined,
      };
      await cacheOutcome({ ...outcome, ...versionInputs, renderRef });
      return await this.#toRendered(release, source, inputs, { ...resolved, ...versionInputs, renderRef, chartRecord });
    } catch (error) {
      // A canceled read of a file can surface as a problem of that file.
      turn.signal.throwIfAborted();
      if (error instanceof ArtifactError) return sourceFailed(error);
      if (!(error instanceof RenderError)) throw error;
      if (error.cause instanceof EngineFailure) return new Blocked("RenderFailed", error.message, ENGINE_RETRY_MS);
      // No watch reports that a missing object or permission has appeared on the target cluster, or in a key service.
      const blocked = new Blocked(
        "RenderFailed",
        error.message,
        reader.hasRead || needsKeyService ? POLL_MS : undefined,
      );
      if (reader.hasRead) await cacheOutcome(blocked);
      return blocked;
    } finally {
      if (this.#running.get(uid)?.meter === meter) this.#running.delete(uid);
    }
  }

  /** Loads a stored Render. @returns Blocked with RenderFailed if it no longer exists */
  async load(
    release: Release,
    row: RenderRow,
    origin: Pick<Rendered, "digest" | "isFallback">,
  ): Promise<Rendered | Blocked> {
    const { renderRef, revision, valuesRevision, images, rollout = 1, inputs: digests, chart, publicImageParts } = row;
    const content = await this.loadContent(release, renderRef);
    if (!content) {
      return new Blocked(
        "RenderFailed",
        `Render ${renderRef} of ${revision} is no longer stored: pin another Render, or unpin`,
      );
    }
    const mask = await this.#createMask(release, renderRef, content);
    const recorded = { renderRef, revision, valuesRevision, images, rollout, digests, chart, publicImageParts };
    return { ...content, ...origin, ...recorded, notes: undefined, inputs: "", isLoaded: true, mask };
  }

  async #toRendered(
    release: Release,
    source: Source,
    inputs: string,
    resolved: ResolvedRender & VersionInputs & Pick<Rendered, "renderRef" | "chartRecord">,
  ): Promise<Rendered | Blocked> {
    const empty = checkEmptyRender(release, source, resolved.objects);
    if (empty) return empty;
    const mask = await this.#createMask(release, resolved.renderRef, resolved, this.#secrets.get(inputs));
    return { ...resolved, ...getRevisions(source), digest: source.artifact.digest, mask };
  }

  /**
   * Returns the function that removes Secret data from the target's messages. It also covers the previously applied
   * Render, because the target can quote those objects until the new Render is fully applied.
   */
  async #createMask(
    release: Release,
    renderRef: string,
    content: RenderContent,
    secrets?: SecretTexts,
  ): Promise<Redact> {
    const applied = release.status?.renderRef ?? renderRef;
    const replaced = applied === renderRef ? undefined : await this.loadContent(release, applied);
    return createRenderRedactor(release, replaced ? [content, replaced] : [content], { secrets });
  }

  /** Returns the content of a Render, or undefined if it is neither cached nor stored. */
  async loadContent(release: Release, renderRef: string): Promise<RenderContent | undefined> {
    return this.#contents.get(renderRef) ?? await tryGetRender(this.#client, release.metadata, renderRef);
  }
}

/** Ends the reconcile without a failure. The next one sees the deletion. */
function createCanceledError(): NotReadyError {
  return new NotReadyError("The render was canceled, because its Release was deleted", 0);
}

/** Whether the cached outcome is the active Render, which stays valid even if the objects that it looked up change. */
function isActive(outcome: CachedRender["outcome"], { status }: Release, state: InstallState): boolean {
  // While the Release is observe-only, a cached outcome can go out of date: Argo CD or Flux can deploy a new revision
  // at any time, with new generated values such as passwords.
  if (status?.observedSince) return false;
  if (outcome instanceof Blocked || (state !== "Installed" && state !== "Installing")) return false;
  return outcome.renderRef === activeRender(status)?.renderRef;
}
