/** Renders one job against its cluster, once for each `.Release.Revision`, and computes the digests that a status records. @module */
import { type Release, type RenderRow, rendersSecrets } from "../../api/mod.ts";
import { equalJson, type JsonObject, stringifyJson } from "../../base/json/mod.ts";
import { keyOf, type Unstructured } from "../../kube/client/mod.ts";
import { keepCreatedObjects, keepLookupChecksums } from "./repeated_lookups.ts";
import { unmarkPrerequisite } from "./annotations/crds.ts";
import type { Engines, HelmOutput } from "./engine/mod.ts";
import { describeProblem } from "./common/error.ts";
import { atRevision, type ChartJob, type RenderJob } from "./job/job.ts";
import { parseHelmManifests } from "./helm/application.ts";
import { keepFinalNewlines, keepFolds, withObjects } from "./deployed_text.ts";
import type { EarlierObject } from "./helm/keep_generated.ts";
import type { KeptValues } from "./helm/preserve_values.ts";
import type { GeneratedSecret } from "./secrets/generated_secrets.ts";
import { addConfigDigests } from "./manifests/config_digests.ts";
import { applyOrder } from "./manifests/order.ts";
import { matchesReadInputs, recordReadInputs } from "./job/read_inputs.ts";
import { type ChartPass, formatPass, type RenderTools } from "./run_chart.ts";
import { holdsForRevision, ignoreRenderError, type RenderedRelease, renderJob, renderOffline } from "./render.ts";
import { requireRead, type TargetReader } from "./helm/target_reader.ts";
import { sha256 } from "../artifact/mod.ts";
import type { RenderFacts } from "../../masking/mod.ts";
import type { ClusterValue } from "./secrets/cluster_values.ts";

/** The objects are in apply order. */
export interface RenderContent extends RenderFacts {
  /** The digest of the job that produced the objects. */
  inputs?: string | undefined;
  /** Unset if they are unknown, as for a chart that version 0.4.0 has rendered. */
  clusterValues?: readonly ClusterValue[] | undefined;
  /**
   * The Secrets with values that a chart has generated, such as random passwords. Unset if the manifests have no
   * Secrets from a chart, or were rendered by Convoy 0.5.0 or earlier.
   */
  generatedSecrets?: readonly GeneratedSecret[] | undefined;
  /** The digest of the Helm values. It is set for a chart that generates values, such as random passwords. */
  valuesDigest?: string | undefined;
  /**
   * A summary of each application's last successful build. It is set for a Release that converts an Argo CD or Flux
   * repository. If a commit breaks an application's build, the conversion falls back to this summary.
   */
  outlines?: string | undefined;
}

export interface ResolvedRender extends RenderContent {
  inputs: string;
  /** The value of `.Release.Revision` that the objects were rendered with. */
  rollout: number;
  /** Warnings for the user. Undefined if they are unknown, because a stored Render was used without rendering. */
  notes: readonly string[] | undefined;
  /** The digests to record in `status.renders[].inputs`. Set only for charts. */
  digests?: RenderRow["inputs"];
  /** Set if a chart was rendered. It is not masked. */
  chartOutput?: HelmOutput | undefined;
  /** Set if the target cluster was checked for an existing installation. */
  action?: "Install" | "Upgrade";
}

/**
 * Tells a render how to reuse values that the chart generated earlier, such as random passwords. `earlier` finds the
 * objects that hold them, and `keeps` selects the values to reuse.
 */
export interface GeneratedSource {
  earlier: EarlierObject;
  keeps: KeptValues;
  /** Helm's release record. It is set if the render reproduces what Helm has deployed. */
  record?: JsonObject | undefined;
  findLastValues?: RenderTools["findLastValues"];
  findReplacedValues?: RenderTools["findReplacedValues"];
}

export interface ResolveContext {
  release: Release;
  /** Whether the target is another cluster than the one of the last rollout. */
  isClusterReplaced?: boolean;
  /** Renders with this `.Release.Revision`, without regard to stored Renders. */
  rollout?: number;
  engines: Engines;
  reader: TargetReader;
  /** Digest of the source artifact, if there is one. */
  artifactDigest?: string;
  /** Whether the active Render is about to be applied again, because of a sync request or a spec change. */
  isReapplied?: boolean;
  /** Whether that is because of a sync request, which repeats the lookups of a chart. */
  isSynced?: boolean;
  /** Whether `chartOutput` is needed even if the active Render is reused. */
  needsChartOutput?(sourceDigest: string): Promise<boolean>;
  /** The objects of the active Render, if `load` withholds it. Only their identities affect the result. */
  deployed?: readonly Unstructured[] | undefined;
  /**
   * Returns the secret key for hashing a workload's ConfigMap and Secret data. The hash is written to the Pod template,
   * so that a change of the data restarts the workload. Only a Convoy server has the key.
   */
  getDigestKey?: (() => Promise<string>) | undefined;
  /** The objects whose configuration digests are kept, instead of the active Render's. */
  digestBase?: { objects: readonly Unstructured[]; isStandIn?: boolean } | undefined;
  /** Whether the job and the engines have placeholders instead of Secret data. */
  hasPlaceholders?: boolean;
  /**
   * Supplies the earlier values of functions such as `randAlphaNum`. By default, they come from the Release's current
   * manifests and from the cluster.
   */
  generatedSource?: GeneratedSource | undefined;
  /** Loads a stored Render. Returns undefined if it no longer exists. */
  load(renderRef: string): Promise<RenderContent | undefined>;
}

export class JobRenderer {
  /** Whether `.Release.Revision` counts the rollouts. */
  readonly isPerRollout: boolean;
  readonly #renders = new Map<number, Promise<RenderedRelease>>();
  readonly #offline = new Map<number, ChartPass>();
  readonly #jobs = new Map<number, RenderJob>();

  /** @param selectEarlierSource returns where generated values come from. Call {@link clear} when that changes */
  constructor(
    private readonly job: RenderJob,
    private readonly context: ResolveContext,
    private readonly active: RenderContent | undefined,
    private readonly selectEarlierSource: () => GeneratedSource | undefined,
  ) {
    this.isPerRollout = job.type === "Helm" && job.isPerRollout;
  }

  clear(): void {
    this.#renders.clear();
  }

  async readLive(object: Unstructured): Promise<Unstructured | undefined> {
    const operation = `read the generated values of ${object.kind} "${object.metadata.name}"`;
    const { reader } = this.context;
    const result = await reader.readLive(object);
    // Before the first install, the RBAC rules that let the Release's ServiceAccount read the object may not exist yet.
    // So if the read is forbidden, use the Cluster's credentials to check whether the object is simply missing.
    const isMissing = result.state === "Failed" && result.isForbidden &&
      (await reader.readLive(object, { isProbe: true })).state === "NotFound";
    return isMissing ? undefined : requireRead(result, operation);
  }

  /** Adds the digests: the `recorded` ones if they still apply, and otherwise those that the `rendered` chart needs. */
  async toResult(
    { objects, lookedUpSecrets, clusterValues, generatedSecrets, valuesDigest }: RenderContent,
    rollout: number,
    { recorded, rendered }: { recorded?: RenderRow["inputs"]; rendered?: RenderedRelease },
  ): Promise<ResolvedRender> {
    const job = this.atRevision(rollout);
    const notes = rendered?.notes.map(describeProblem);
    const result = {
      objects,
      lookedUpSecrets,
      clusterValues,
      generatedSecrets,
      valuesDigest,
      rollout,
      inputs: job.digest,
      notes,
    };
    if (job.type !== "Helm") return result;
    const digests = {
      ...recorded,
      job: shorten(job.digest),
      source: shorten(job.sourceDigest),
      release: formatHelmRelease(job),
    };
    if (recorded?.job === digests.job) return { ...result, digests };
    // The record still holds, so an unrelated CustomResourceDefinition does not change the status either.
    if (matchesReadInputs(job, recorded?.read)) return { ...result, digests: recorded };
    if (recorded) {
      return { ...result, digests: { ...digests, ...this.#recordReads(job, this.#offline.get(1)?.output) } };
    }
    if (rendered && isPure(rendered) && haveSameObjects(rendered, { objects })) digests.pure = true;
    // A pure chart can simply be rendered again when the capabilities change.
    if (job.job.apiVersions && !(rendered && isPure(rendered))) digests.offline = hash(await this.renderOffline(job));
    if (job.isPerRollout && rollout === 1) digests.upgrade = hash(await this.renderOffline(job, 2));
    const reads = this.#recordReads(job, (await this.#findRendered(rollout))?.outputs[0]);
    return { ...result, digests: { ...digests, ...reads }, chartOutput: rendered?.outputs[0] };
  }

  /** Includes the reads of the offline renders, whose digests are recorded too. */
  #recordReads(job: ChartJob, output: HelmOutput | undefined): { read?: string } {
    const read = output && recordReadInputs(job, [output, ...this.#offline.values().map((pass) => pass.output)]);
    return read ? { read } : {};
  }

  async findLookedUpSecrets(rendered: RenderedRelease): Promise<string[] | undefined> {
    if (this.job.type !== "Helm" || isPure(rendered)) return undefined;
    const visible = stringifyJson(
      rendered.objects.map((object) => object.kind === "Secret" ? object.metadata : object),
    );
    const found = [...new Set([...this.context.reader.secrets, ...this.active?.lookedUpSecrets ?? []])]
      .filter((secret) => visible.includes(JSON.stringify(secret).slice(1, -1)));
    // Text that the chart also produces without the cluster, such as a user name, does not come from a lookup.
    const offline = found.length > 0 ? await this.renderOffline(this.job) : "";
    const copied = found.filter((secret) => !offline.includes(secret));
    // The chart may have transformed what it read, so an empty list is recorded too.
    return copied.length > 0 || rendered.looksUpSecrets && this.context.reader.secrets.size > 0 ? copied : undefined;
  }

  atRevision(revision: number): RenderJob {
    return this.#jobs.getOrInsertComputed(revision, () => atRevision(this.job, revision));
  }

  async render(rollout: number): Promise<RenderedRelease> {
    const known = await this.#findRendered(rollout);
    if (known) return known;
    return await this.#renders.getOrInsertComputed(
      this.isPerRollout ? rollout : 1,
      (revision) => this.renderFrom(revision, this.selectEarlierSource()),
    );
  }

  /**
   * Like {@link render}, but takes earlier random values, such as passwords, from `source`. The result is not cached.
   */
  async renderFrom(revision: number, source: GeneratedSource | undefined): Promise<RenderedRelease> {
    const active = this.active?.objects ?? [];
    const { engines, reader, deployed = active, hasPlaceholders, digestBase } = this.context;
    const stored = hasPlaceholders ? [] : active;
    const job = this.atRevision(revision);
    const rendered = await renderJob(job, { engines, reader, ...source });
    const readLive: EarlierObject = (secret) => this.readLive(secret);
    const complete = await keepCreatedObjects(job, rendered, { deployed, stored, engines, reader, readLive });
    const base = hasPlaceholders ? [] : (digestBase ?? this.active)?.objects;
    const record = hasPlaceholders ? undefined : source?.record;
    const kept = await keepLookupChecksums(job, complete, { stored: base, isByHelm: Boolean(record), engines, reader });
    const { convertedFrom, observeOnly } = this.context.release.spec;
    const written = record
      ? parseHelmManifests(record.manifest)
      : convertedFrom?.kind === "HelmRelease"
      ? base
      : undefined;
    const running = written ?? (observeOnly ? undefined : base);
    const folded = running && rendered.hasReprinted ? withObjects(kept, keepFolds(kept.objects, running)) : kept;
    return await this.#addDigests(written ? keepFinalNewlines(folded, written) : folded);
  }

  async #addDigests(rendered: RenderedRelease): Promise<RenderedRelease> {
    const { release, reader, getDigestKey, hasPlaceholders, digestBase } = this.context;
    // Neither another tenant nor the author of a plan may obtain the digest of a guessed value.
    const isHidden = !hasPlaceholders && (rendersSecrets(release) || rendered.looksUpSecrets);
    const getKey = getDigestKey && (async () => `${await getDigestKey()} ${keyOf(release)} ${isHidden}`);
    const isWithheld = hasPlaceholders && (this.active?.secretInputs || this.active?.lookedUpSecrets);
    // A change of an object in the reader's `log` triggers a new render. A change of the live workloads, ConfigMaps and
    // Secrets that are read here must not, so use a separate reader.
    const unlogged = reader.fork();
    const readLive: EarlierObject = async (object) => {
      const result = await unlogged.readLive(object);
      return result.state === "Found" ? result.object as unknown as Unstructured : undefined;
    };
    const objects = await addConfigDigests(rendered.objects, {
      release,
      getKey,
      deployed: (digestBase ?? (isWithheld ? undefined : this.active))?.objects ?? [],
      isStandIn: digestBase?.isStandIn,
      dependsOnTarget: rendered.dependsOnTarget,
      hasPlaceholders,
      readLive,
    });
    return { ...rendered, objects };
  }

  /** Finds a successful render that is also the one for this revision. */
  async #findRendered(rollout: number): Promise<RenderedRelease | undefined> {
    for (const [revision, result] of this.#renders) {
      const rendered = await result.catch(() => undefined);
      if (rendered && holdsForRevision(rendered, revision, this.isPerRollout ? rollout : 1)) return rendered;
    }
    return undefined;
  }

  tryRender(rollout: number): Promise<RenderedRelease | undefined> {
    return this.render(rollout).catch(ignoreRenderError);
  }

  async renderOffline(job: ChartJob, revision = 1): Promise<string> {
    if (!this.#offline.has(revision)) {
      const output = (await this.#findRendered(revision))?.outputs[0];
      this.#offline.set(
        revision,
        output && isSameOffline(output) ? { output } : await renderOffline(atRevision(job, revision), this.context),
      );
    }
    return formatPass(this.#offline.get(revision)!);
  }
}

export function formatHelmRelease({ namespace, job }: ChartJob): string {
  return `${namespace}/${job.releaseName}`;
}

/** A plan's engine reports no generated values, but `hookSamples` shows that tests were renamed. */
function isSameOffline({ lookups, generated, hookSamples }: HelmOutput): boolean {
  return lookups.length + generated.length + Object.keys(hookSamples).length === 0;
}

function isPure({ isDeterministic, dependsOnTarget }: RenderedRelease): boolean {
  return isDeterministic && !dependsOnTarget;
}

/** Ignores the prerequisite annotation, which Renders of version 0.1.0 lack. */
export function haveSameObjects(rendered: RenderedRelease, stored: RenderContent): boolean {
  return equalJson(applyOrder(rendered.objects).map(unmarkPrerequisite), stored.objects.map(unmarkPrerequisite));
}

export function hash(text: string): string {
  return shorten(sha256(text));
}

/** Truncates a digest to keep the Release status small. */
export function shorten(digest: string): string {
  return digest.slice(0, 24);
}
