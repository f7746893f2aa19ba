/**
 * Decides what a Release's source renders to, given its status and its target cluster. The controller and
 * `convoy diff -f` share this module.
 *
 * A chart that looks up objects or generates values is not a function of its inputs. Such a chart is rendered only when its
 * inputs change or a user syncs it, and always against the current cluster. Until then the active Render is reused.
 *
 * @module
 */
import {
  activeRender,
  getRestoreState,
  type Release,
  type ReleaseStatus,
  type RenderRow,
  rendersSecrets,
  rolledBackRenderRef,
} from "../../api/mod.ts";
import { unlessRejected } from "../../base/errors/mod.ts";
import { wasApplied } from "../../cluster/apply/mod.ts";
import { equalJson, stringifyJson } from "../../base/json/mod.ts";
import { keyOf, type Unstructured } from "../../kube/client/mod.ts";
import { compareLookups, keepCreatedSecrets, type LookupChange } from "./repeated_lookups.ts";
import { findInstalledRevision, haveOtherNamespaces } from "./helm/application.ts";
import { unmarkPrerequisite } from "./annotations/crds.ts";
import { EngineFailure, type Engines, type HelmOutput } from "./engine/mod.ts";
import { describeProblem, RenderError } from "./common/error.ts";
import { type InstallState, installState, newestRender, nextRevision } from "./helm/install_state.ts";
import { atRevision, type ChartJob, type RenderJob } from "./job/job.ts";
import { createCounterpartFinder, type EarlierObject } from "./helm/keep_generated.ts";
import { selectManagedObjects } from "./annotations/hooks.ts";
import { checkSkipped } from "./job/skipped_links.ts";
import { addConfigDigests } from "./manifests/config_digests.ts";
import { applyOrder } from "./manifests/order.ts";
import { matchesReadInputs, recordReadInputs } from "./job/read_inputs.ts";
import { type ChartPass, formatPass } from "./run_chart.ts";
import { holdsForRevision, type RenderedRelease, renderJob, renderOffline } from "./render.ts";
import { secretData, withLiveValues } from "./secrets/secret_data.ts";
import { requireRead, type TargetReader } from "./helm/target_reader.ts";
import { sha256 } from "../artifact/mod.ts";
import { isSecret, type RenderFacts } from "../../masking/mod.ts";
import { readChartVersion } from "./versions/chart_version.ts";

/** The objects are in apply order. */
export interface RenderContent extends RenderFacts {
  /** The digest of the job that produced the objects. */
  inputs?: string | undefined;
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
  /** Returns the installation's key for `render.restartOnConfigChange`. Only a server has it. */
  getDigestKey?: (() => Promise<string>) | undefined;
  /** Whether the job and the engines have placeholders instead of Secret data. */
  hasPlaceholders?: boolean;
  /** Loads a stored Render. Returns undefined if it no longer exists. */
  load(renderRef: string): Promise<RenderContent | undefined>;
}

/** Returns the active Render if it is up to date, and otherwise a new one. @throws RenderError */
export async function resolveRender(job: RenderJob, context: ResolveContext): Promise<ResolvedRender> {
  if (context.rollout !== undefined) {
    const load = () => Promise.resolve(undefined);
    return await new Resolver(job, { ...context, load }, undefined).resolveChanged(context.rollout);
  }
  const rows = context.release.status?.renders ?? [];
  const row = activeRender(context.release.status);
  const content = row && await context.load(row.renderRef);
  const active = row && content && { ...content, row, rollout: row.rollout ?? rows.length };
  return await new Resolver(job, context, active).resolve();
}

interface ActiveRender extends RenderContent {
  row: RenderRow;
  rollout: number;
}

class Resolver {
  readonly #status: ReleaseStatus;
  readonly #isPerRollout: boolean;
  #state: InstallState;
  #isRenamed = false;
  #repeatsLookups = false;
  readonly #renders = new Map<number, Promise<RenderedRelease>>();
  readonly #offline = new Map<number, ChartPass>();
  readonly #jobs = new Map<number, RenderJob>();

  constructor(readonly job: RenderJob, readonly context: ResolveContext, readonly active: ActiveRender | undefined) {
    this.#status = context.release.status ?? {};
    this.#state = installState(this.#status, context.isClusterReplaced);
    this.#isPerRollout = job.type === "Helm" && job.isPerRollout;
  }

  async resolve(): Promise<ResolvedRender> {
    const state = this.#state;
    const next = nextRevision(this.#status);
    const installRevision = this.#isPerRollout ? 1 : next;
    if (state === "Installed" || state === "Installing") {
      const known = await this.#reuseActive() ?? await this.#findRolledBack();
      if (known) return known;
      const revision = state === "Installed" ? next : installRevision;
      if (!await this.#hasMoved(revision)) return await this.resolveChanged(revision);
      this.#state = "Moved";
      this.#renders.clear();
    }
    const installed = await this.#findInstalled();
    if (installed === undefined) return { ...await this.resolveChanged(installRevision), action: "Install" };
    const restored = state === "ClusterReplaced" ? await this.#reuseActive() : undefined;
    const revision = Math.max(installed + 1, next);
    if (state === "New" && await this.#inheritsSecrets(revision)) {
      this.#isRenamed = true;
      this.#renders.clear();
    }
    return { ...restored ?? await this.resolveChanged(revision), action: "Upgrade" };
  }

  /** Whether the job is for another Helm release, another chart or other namespaces than the active Render. */
  async #hasMoved(revision: number): Promise<boolean> {
    const { job, context: { deployed = this.active?.objects ?? [] } } = this;
    if (job.type === "Helm") {
      const { inputs, chart } = activeRender(this.#status) ?? {};
      // Only charts have inputs, but a version that recorded no triggers may not have recorded those either.
      if (!inputs && this.#status.history?.at(-1)?.trigger) return true;
      if (inputs?.release && inputs.release !== formatHelmRelease(job)) return true;
      if (chart && chart.name !== (readChartVersion(job) ?? chart).name) return true;
    }
    const { objects } = await this.#render(revision);
    return (job.type === "Helm" || hasHelmHooks(objects)) && haveOtherNamespaces(deployed, objects);
  }

  /** Whether the chart generates values, and an earlier Release applied one of its Secrets. */
  async #inheritsSecrets(revision: number): Promise<boolean> {
    const { objects, isDeterministic } = await this.#render(revision);
    for (const secret of isDeterministic ? [] : objects.filter(isSecret)) {
      const live = await this.#readLive(secret);
      if (live && wasApplied(live)) return true;
    }
    return false;
  }

  async #readLive(object: Unstructured): Promise<Unstructured | undefined> {
    const operation = `read the generated values of ${object.kind} "${object.metadata.name}"`;
    return requireRead(await this.context.reader.readLive(object), operation);
  }

  async #findInstalled(): Promise<number | undefined> {
    const { job, context: { reader, release } } = this;
    // A chart may reject an install because it finds its own objects.
    const objects = async () => (await this.#tryRender(1) ?? await this.#tryRender(2) ?? await this.#render(1)).objects;
    if (job.type !== "Helm" && !hasHelmHooks(await objects())) return undefined;
    return await findInstalledRevision(reader, {
      releaseName: job.type === "Helm" ? job.job.releaseName : release.metadata.name,
      namespace: job.namespace,
      state: this.#state,
      objects,
    });
  }

  /** Returns the active Render if the inputs are the same or their change has no effect. */
  async #reuseActive(): Promise<ResolvedRender | undefined> {
    const { active } = this;
    if (!active || await this.#wouldUndoRotation(active)) return undefined;
    const job = this.#atRevision(active.rollout);
    const recorded = active.row.inputs;
    if (this.#isSameJob(active) || (job.type === "Helm" && await this.#isEquivalent(job, active))) {
      const change = await this.#repeatLookups(active);
      if (change.type === "Deploy") return undefined;
      const result = await this.#toResult(active, active.rollout, { recorded });
      const isNeeded = job.type === "Helm" && await this.context.needsChartOutput?.(shorten(job.sourceDigest));
      const repeated = isNeeded ? await this.#tryRender(active.rollout) : undefined;
      const notes = change.type === "Withhold"
        ? [...(await this.#render(active.rollout)).notes.map(describeProblem), change.warning]
        : await this.#findNotes(active);
      return { ...result, notes, chartOutput: repeated?.outputs[0] };
    }
    // Rendered with the same revision, because a higher revision alone is not a change.
    const rendered = await this.#tryRender(active.rollout);
    if (!rendered || !haveSameObjects(rendered, active)) return undefined;
    // That render repeated the install, so it missed a change that only applies if `.Release.IsUpgrade`.
    if (job.type === "Helm" && recorded?.upgrade && recorded.source !== shorten(job.sourceDigest)) {
      if (recorded.upgrade !== hash(await this.#renderOffline(job, 2))) return undefined;
    }
    return await this.#toResult(active, active.rollout, { rendered });
  }

  /** Renders only for the warnings, unless the stored ones are known to be those of the active Render. */
  async #findNotes({ rollout }: ActiveRender): Promise<ResolvedRender["notes"]> {
    const { conditions = [], next, warnings = [] } = this.#status;
    const isBehind = next !== undefined ||
      conditions.some(({ type, status }) => type === "Applied" && status !== "True");
    // Earlier versions stored no warnings.
    if (!isBehind && (warnings.length > 0 || this.job.notes.length === 0)) return undefined;
    const rendered = await unlessRejected(RenderError, this.#render(rollout));
    return rendered?.notes.map(describeProblem);
  }

  /** Finds the Render that was rolled back if the job is the same, so that new generated values do not pass for a fix. */
  async #findRolledBack(): Promise<ResolvedRender | undefined> {
    const { remediation, renders = [], history = [] } = this.#status;
    const isAutomatic = remediation?.rollback && !remediation.attemptRequested;
    const name = isAutomatic ? remediation.renderRef : rolledBackRenderRef(this.#status);
    const row = renders.find(({ renderRef }) => renderRef === name);
    const stored = row && await this.context.load(row.renderRef);
    const rollout = row?.rollout ?? 1;
    if (!stored || !this.#isSameJob({ ...stored, row, rollout })) return undefined;
    const result = await this.#toResult(stored, rollout, { recorded: row.inputs });
    // The rollback has also undone a move of the chart.
    return history.findLast(({ renderRef }) => renderRef === name)?.moved ? { ...result, action: "Install" } : result;
  }

  #isSameJob({ row, rollout, inputs }: ActiveRender): boolean {
    const job = this.#atRevision(rollout);
    if (!row.inputs) return inputs === job.digest;
    return row.inputs.job === shorten(job.digest) || (job.type === "Helm" && matchesReadInputs(job, row.inputs.read));
  }

  /** Whether applying the active Render would overwrite live Secret data that the chart would preserve in a new Render. */
  async #wouldUndoRotation({ objects, rollout }: ActiveRender): Promise<boolean> {
    if (!this.context.isReapplied || this.job.type !== "Helm") return false;
    for (const secret of selectManagedObjects(objects).filter(isSecret)) {
      const live = secretData(await this.#readLive(secret));
      const rotated = [...secretData(secret)].filter(([key, value]) => live.has(key) && live.get(key) !== value);
      if (rotated.length === 0) continue;
      const upgraded = await this.#tryRender(rollout + 1);
      const data = secretData(createCounterpartFinder(upgraded?.objects ?? [])(secret));
      if (rotated.some(([key]) => data.get(key) === live.get(key))) return true;
    }
    return false;
  }

  async #repeatLookups({ objects, rollout, row }: ActiveRender): Promise<LookupChange> {
    if (!this.context.isSynced || this.job.type !== "Helm" || row.inputs?.pure) return { type: "None" };
    this.#repeatsLookups = true;
    this.#renders.clear();
    return compareLookups(await this.#tryRender(rollout), objects);
  }

  /** Compares different inputs without regard to lookups and generated values. */
  async #isEquivalent(job: ChartJob, active: ActiveRender): Promise<boolean> {
    const recorded = active.row.inputs;
    if (recorded) {
      if (recorded.source !== shorten(job.sourceDigest)) return false;
      // Only the chart's location or the cluster's capabilities differ, for example after an upgrade of Kubernetes.
      if (!job.job.apiVersions) return true;
      return recorded.offline !== undefined && recorded.offline === hash(await this.#renderOffline(job));
    }
    // Version 0.1.0 recorded no inputs in the status and rendered without the cluster. Repeat its render.
    const { engines, artifactDigest } = this.context;
    const find = createCounterpartFinder(active.objects);
    const isSameSource = artifactDigest !== undefined && artifactDigest === this.#status.source?.digest;
    const earlier: EarlierObject | undefined = isSameSource ? async (object) => find(object) : undefined;
    const previous = async () => active.objects;
    const rendered = await renderJob(job, { engines, earlier, previous }).catch(ignoreRenderError);
    return rendered !== undefined && haveSameObjects(rendered, active);
  }

  async resolveChanged(rollout: number): Promise<ResolvedRender> {
    const rendered = await this.#render(rollout);
    const objects = applyOrder(rendered.objects);
    const { job, context: { deployed = this.active?.objects ?? [] } } = this;
    if (job.type === "Manifests" && job.skipped.length > 0) {
      checkSkipped(job.skipped, deployed, objects, job.settings.kustomize !== undefined);
    }
    const stored = await this.#findStored(rendered, rollout);
    if (stored) return stored;
    const lookedUpSecrets = await this.#findLookedUpSecrets(rendered);
    return await this.#toResult({ objects, lookedUpSecrets }, rollout, { rendered });
  }

  /**
   * Finds the Render that a pin replaced or that `status.next` previews, so that its generated values are the ones deployed.
   * A Render that depends on the cluster may be stale and is only used if it is identical.
   */
  async #findStored(rendered: RenderedRelease, rollout: number): Promise<ResolvedRender | undefined> {
    const { next } = this.#status;
    const newest = newestRender(this.#status);
    const candidates = [
      newest && (this.#state === "Installed" || !this.#isPerRollout) && { ...newest, rollout: newest.rollout ?? 1 },
      next && { ...next, rollout },
    ];
    for (const candidate of candidates) {
      const stored = candidate && await this.context.load(candidate.renderRef);
      if (!candidate || !stored) continue;
      const isSameJob = stored.inputs === this.#atRevision(candidate.rollout).digest;
      const isUsable = isSameJob && !rendered.dependsOnTarget;
      if (isUsable || (!this.#isPerRollout && haveSameObjects(rendered, stored))) {
        return await this.#toResult(stored, candidate.rollout, { rendered });
      }
    }
    return undefined;
  }

  /** Adds the digests: the `recorded` ones if they still apply, and otherwise those that the `rendered` chart needs. */
  async #toResult(
    { objects, lookedUpSecrets }: RenderContent,
    rollout: number,
    { recorded, rendered }: { recorded?: RenderRow["inputs"]; rendered?: RenderedRelease },
  ): Promise<ResolvedRender> {
    const job = this.#atRevision(rollout);
    const notes = rendered?.notes.map(describeProblem);
    const result = { objects, lookedUpSecrets, rollout, inputs: job.digest, notes };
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
    if (job.job.apiVersions && !(rendered && isPure(rendered))) digests.offline = hash(await this.#renderOffline(job));
    if (job.isPerRollout && rollout === 1) digests.upgrade = hash(await this.#renderOffline(job, 2));
    const reads = this.#recordReads(job, (await this.#findRendered(rollout))?.outputs[0]);
    return { ...result, digests: { ...digests, ...reads }, chartOutput: rendered?.outputs[0] };
  }

  /** Includes the reads of the offline renders, whose digests are recorded too. */
  #recordReads(job: ChartJob, output: HelmOutput | undefined): { read?: string } {
    const read = output && recordReadInputs(job, [output, ...this.#offline.values().map((pass) => pass.output)]);
    return read ? { read } : {};
  }

  async #findLookedUpSecrets(rendered: RenderedRelease): Promise<string[] | undefined> {
    if (this.job.type !== "Helm" || isPure(rendered)) return undefined;
    const visible = stringifyJson(
      rendered.objects.map((object) => object.kind === "Secret" ? object.metadata : object),
    );
    const found = [...new Set([...this.context.reader.secrets, ...this.active?.lookedUpSecrets ?? []])]
      .filter((secret) => visible.includes(JSON.stringify(secret).slice(1, -1)));
    // Text that the chart also produces without the cluster, such as a user name, does not come from a lookup.
    const offline = found.length > 0 ? await this.#renderOffline(this.job) : "";
    const copied = found.filter((secret) => !offline.includes(secret));
    // The chart may have transformed what it read, so an empty list is recorded too.
    return copied.length > 0 || rendered.looksUpSecrets && this.context.reader.secrets.size > 0 ? copied : undefined;
  }

  #atRevision(revision: number): RenderJob {
    return this.#jobs.getOrInsertComputed(revision, () => atRevision(this.job, revision));
  }

  async #render(rollout: number): Promise<RenderedRelease> {
    const known = await this.#findRendered(rollout);
    if (known) return known;
    const { engines, reader } = this.context;
    return await this.#renders.getOrInsertComputed(
      this.#isPerRollout ? rollout : 1,
      async (revision) => {
        const job = this.#atRevision(revision);
        const rendered = await keepCreatedSecrets(
          await renderJob(job, { engines, reader, earlier: this.#selectEarlierSource() }),
          this.active?.objects ?? [],
          (secret) => this.#readLive(secret),
          () => renderJob(job, { engines }).catch(ignoreRenderError),
        );
        return await this.#addDigests(rendered);
      },
    );
  }

  async #addDigests(rendered: RenderedRelease): Promise<RenderedRelease> {
    const { job: { settings, namespace }, context: { release, getDigestKey, hasPlaceholders } } = this;
    if (!settings.restartOnConfigChange) return rendered;
    // Neither another tenant nor the author of a plan may obtain the digest of a guessed value.
    const isHidden = !hasPlaceholders && (rendersSecrets(release) || rendered.looksUpSecrets);
    const getKey = getDigestKey && (async () => `${await getDigestKey()} ${keyOf(release)} ${isHidden}`);
    const { objects: active = [], secretInputs, lookedUpSecrets } = this.active ?? {};
    const deployed = hasPlaceholders && (secretInputs || lookedUpSecrets) ? [] : active;
    const objects = await addConfigDigests(rendered.objects, { namespace, getKey, deployed });
    return { ...rendered, objects };
  }

  /** Finds a successful render that is also the one for this revision. */
  async #findRendered(rollout: number): Promise<RenderedRelease | undefined> {
    for (const [revision, result] of this.#renders) {
      const rendered = await result.catch(() => undefined);
      if (rendered && holdsForRevision(rendered, revision, this.#isPerRollout ? rollout : 1)) return rendered;
    }
    return undefined;
  }

  #tryRender(rollout: number): Promise<RenderedRelease | undefined> {
    return this.#render(rollout).catch(ignoreRenderError);
  }

  async #renderOffline(job: ChartJob, revision = 1): Promise<string> {
    if (!this.#offline.has(revision)) {
      const output = (await this.#findRendered(revision))?.outputs[0];
      this.#offline.set(
        revision,
        output && isSameOffline(output) ? { output } : await renderOffline(atRevision(job, revision), this.context),
      );
    }
    return formatPass(this.#offline.get(revision)!);
  }

  /** Selects where generated values come from. A repeated install always preserves them, because volumes may have survived. */
  #selectEarlierSource(): EarlierObject | undefined {
    const state = this.#state;
    const stored = createCounterpartFinder(this.active?.objects ?? []);
    const live: EarlierObject = (object) => this.#readLive(object);
    // After a restore, the cluster may already have the values that a lost Render generated.
    if (["Retired", "ClusterReplaced", "Moved"].includes(state) || getRestoreState(this.context.release)) {
      return async (object) => await live(object) ?? stored(object);
    }
    if (!this.job.settings.helm?.keepGenerated && !this.#repeatsLookups) {
      return state === "Installing" || this.#isRenamed ? live : undefined;
    }
    return async (object) => {
      const previous = stored(object);
      if (!previous) return await live(object);
      return isSecret(object) ? withLiveValues(previous, await live(object)) : previous;
    };
  }
}

function formatHelmRelease({ namespace, job }: ChartJob): string {
  return `${namespace}/${job.releaseName}`;
}

function hasHelmHooks(objects: readonly Unstructured[]): boolean {
  return objects.some(({ metadata }) => metadata.annotations?.["helm.sh/hook"]);
}

/** A plan's engine reports no generated values, but `hookSamples` shows that tests were renamed. */
function isSameOffline({ lookups, generated, hookSamples }: HelmOutput): boolean {
  return lookups.length + generated.length + Object.keys(hookSamples).length === 0;
}

function isPure({ isDeterministic, dependsOnTarget }: RenderedRelease): boolean {
  return isDeterministic && !dependsOnTarget;
}

/** Ignores the prerequisite annotation, which Renders of version 0.1.0 lack. */
function haveSameObjects(rendered: RenderedRelease, stored: RenderContent): boolean {
  return equalJson(applyOrder(rendered.objects).map(unmarkPrerequisite), stored.objects.map(unmarkPrerequisite));
}

/** A timeout or a crash of the engine shows nothing about the chart, so it is not ignored. */
function ignoreRenderError(error: unknown): undefined {
  if (!(error instanceof RenderError) || error.cause instanceof EngineFailure) throw error;
  return undefined;
}

function hash(text: string): string {
  return shorten(sha256(text));
}

/** Truncates a digest to keep the Release status small. */
function shorten(digest: string): string {
  return digest.slice(0, 24);
}
