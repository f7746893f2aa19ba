/**
 * Decides what a Release's source renders to, given its status and its target cluster. The controller and
 * `convoy diff -f` share this module.
 *
 * A chart that looks up objects or generates values is not a function of its inputs. Such a chart is rendered only when its
 * inputs change or a user syncs it, and always against the current cluster. Until then the active Render is reused.
 *
 * @module
 */
import { activeRender, findReplacement, getRestoreState, type ReleaseStatus, type RenderRow } from "../../api/mod.ts";
import { unlessRejected } from "../../base/errors/mod.ts";
import { changesExistingClaims, listClaimTemplates, RESIZE_CLAIMS, wasApplied } from "../../cluster/apply/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { recordSecrets } from "./record_secrets.ts";
import { hasNewLookups, replacesMissingObject } from "./repeated_lookups.ts";
import { findInstalledRevision, haveOtherNamespaces } from "./helm/application.ts";
import { createProblem, describeProblem, RenderError } from "./common/error.ts";
import { type InstallState, installState, newestRender, nextRevision } from "./helm/install_state.ts";
import type { ChartJob, RenderJob } from "./job/job.ts";
import { createCounterpartFinder, type EarlierObject } from "./helm/keep_generated.ts";
import { selectManagedObjects } from "./annotations/hooks.ts";
import { checkSkipped } from "./job/skipped_links.ts";
import { haveSameDigests } from "./manifests/config_digests.ts";
import { applyOrder } from "./manifests/order.ts";
import { matchesReadInputs } from "./job/read_inputs.ts";
import { hasCharts, ignoreRenderError, type RenderedRelease, renderJob } from "./render.ts";
import { readValue } from "./secrets/cluster_values.ts";
import { secretData, withLiveValues } from "./secrets/secret_data.ts";
import { isSecret } from "../../masking/mod.ts";
import {
  formatHelmRelease,
  type GeneratedSource,
  hash,
  haveSameObjects,
  JobRenderer,
  type RenderContent,
  type ResolveContext,
  type ResolvedRender,
  shorten,
} from "./job_renderer.ts";
import { readChartVersion } from "./versions/chart_version.ts";

interface Context extends ResolveContext {
  /** Whether the warnings may have changed, even if the job's digest has not. */
  hasNewNotes?: boolean;
}

/** Returns the active Render if it is up to date, and otherwise a new one. @throws RenderError */
export async function resolveRender(job: RenderJob, context: Context): Promise<ResolvedRender> {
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
  readonly #renderer: JobRenderer;
  #state: InstallState;
  #isRenamed = false;
  #isTakeover = false;
  #repeatsLookups = false;

  constructor(readonly job: RenderJob, readonly context: Context, readonly active: ActiveRender | undefined) {
    this.#status = context.release.status ?? {};
    this.#state = installState(this.#status, context.isClusterReplaced);
    this.#renderer = new JobRenderer(job, context, active, () => this.#selectEarlierSource());
  }

  async resolve(): Promise<ResolvedRender> {
    const state = this.#state;
    const next = nextRevision(this.#status);
    const installRevision = this.#renderer.isPerRollout ? 1 : next;
    if (state === "Installed" || state === "Installing") {
      const known = await this.#reuseActive() ?? await this.#findRolledBack();
      if (known) return known;
      const revision = state === "Installed" ? next : installRevision;
      if (!await this.#hasMoved(revision)) return await this.resolveChanged(revision);
      this.#state = "Moved";
      this.#renderer.clear();
    }
    const installed = await this.#findInstalled();
    if (installed === undefined) return { ...await this.resolveChanged(installRevision), action: "Install" };
    const restored = state === "ClusterReplaced" ? await this.#reuseActive() : undefined;
    const revision = Math.max(installed + 1, next);
    if (state === "New" && !(await this.#renderer.render(revision)).isDeterministic) {
      this.#isRenamed = await this.#inheritsSecrets(revision);
      this.#isTakeover = true;
      this.#renderer.clear();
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
    const { objects } = await this.#renderer.render(revision);
    return (job.type === "Helm" || hasHelmHooks(objects)) && haveOtherNamespaces(deployed, objects);
  }

  /** Whether an earlier Release applied one of the Secrets. */
  async #inheritsSecrets(revision: number): Promise<boolean> {
    for (const secret of (await this.#renderer.render(revision)).objects.filter(isSecret)) {
      const live = await this.#renderer.readLive(secret);
      if (live && wasApplied(live)) return true;
    }
    return false;
  }

  async #findInstalled(): Promise<number | undefined> {
    const { job, context: { reader, release } } = this;
    // A chart may reject an install because it finds its own objects.
    const objects = async () =>
      (await this.#renderer.tryRender(1) ?? await this.#renderer.tryRender(2) ?? await this.#renderer.render(1))
        .objects;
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
    if (!active) return undefined;
    if (await this.#wouldUndoRotation(active)) {
      // A rotation alone renews nothing else.
      this.#repeatsLookups = this.#isSameJob(active);
      if (this.#repeatsLookups) this.#renderer.clear();
      return undefined;
    }
    const job = this.#renderer.atRevision(active.rollout);
    const recorded = active.row.inputs;
    if (this.#isSameJob(active) || (job.type === "Helm" && await this.#isEquivalent(job, active))) {
      if (await this.#hasNewLookups(active)) return undefined;
      const result = await this.#renderer.toResult(active, active.rollout, { recorded });
      const isNeeded = job.type === "Helm" && await this.context.needsChartOutput?.(shorten(job.sourceDigest));
      const repeated = isNeeded ? await this.#renderer.tryRender(active.rollout) : undefined;
      return { ...result, notes: await this.#findNotes(active), chartOutput: repeated?.outputs[0] };
    }
    // Rendered with the same revision, because a higher revision alone is not a change.
    const rendered = await this.#renderer.tryRender(active.rollout);
    if (!rendered || !(haveSameObjects(rendered, active) || await this.#onlyRenews(rendered, active))) return undefined;
    // That render repeated the install, so it missed a change that only applies if `.Release.IsUpgrade`.
    if (job.type === "Helm" && recorded?.upgrade && recorded.source !== shorten(job.sourceDigest)) {
      if (recorded.upgrade !== hash(await this.#renderer.renderOffline(job, 2))) return undefined;
    }
    return await this.#renderer.toResult(active, active.rollout, { rendered });
  }

  /**
   * Whether the job differs from the active Render only in the values that an upgrade would renew, such as certificates. As
   * in Flux, a new chart version or new values are an upgrade in any case.
   */
  async #onlyRenews(rendered: RenderedRelease, active: ActiveRender): Promise<boolean> {
    const { job } = this;
    const { chart, inputs } = active.row;
    const source = this.#selectEarlierSource();
    if (rendered.isDeterministic || source?.keeps !== "Secrets") return false;
    if (chart && chart.version !== readChartVersion(job)?.version) return false;
    if (active.valuesDigest && active.valuesDigest !== digestValues(rendered)) return false;
    // The next Render needs this digest anyway, and it spares most upgrades another render.
    if (job.type === "Helm" && inputs?.offline && inputs.offline !== hash(await this.#renderer.renderOffline(job))) {
      return false;
    }
    const kept = await this.#renderer.renderFrom(active.rollout, { ...source, keeps: "AllIfValid" }).catch(
      ignoreRenderError,
    );
    return kept !== undefined && haveSameObjects(kept, active);
  }

  /** Renders only for the warnings, unless the stored ones are known to be those of the active Render. */
  async #findNotes({ rollout }: ActiveRender): Promise<ResolvedRender["notes"]> {
    const { conditions = [], next, warnings = [] } = this.#status;
    const isBehind = this.context.hasNewNotes || this.#repeatsLookups || next !== undefined ||
      conditions.some(({ type, status }) => type === "Applied" && status !== "True");
    // Earlier versions stored no warnings.
    if (!isBehind && (warnings.length > 0 || this.job.notes.length === 0)) return undefined;
    const rendered = await unlessRejected(RenderError, this.#renderWithNotes(rollout));
    return rendered?.notes.map(describeProblem);
  }

  /** Adds a warning for each change of a claim template since the last complete apply. */
  async #renderWithNotes(rollout: number): Promise<RenderedRelease> {
    const rendered = await this.#renderer.render(rollout);
    const sets = rendered.objects.filter((object) => listClaimTemplates(object).size > 0);
    const { renderRef } = this.#status;
    if (sets.length === 0 || !renderRef) return rendered;
    const findApplied = createCounterpartFinder((await this.context.load(renderRef))?.objects ?? []);
    const notes = sets.filter((set) => changesExistingClaims(findApplied(set) ?? set, set)).map(({ metadata }) =>
      createProblem("", 0, `StatefulSet "${metadata.name}" has other volumeClaimTemplates, but ${RESIZE_CLAIMS}`)
    );
    return { ...rendered, notes: [...rendered.notes, ...notes] };
  }

  /** Finds the Render that was rolled back if the job is the same, so that new generated values do not pass for a fix. */
  async #findRolledBack(): Promise<ResolvedRender | undefined> {
    const { remediation, renders = [], history = [] } = this.#status;
    const isAutomatic = remediation?.rollback && !remediation.attemptRequested;
    const manual = findReplacement(this.#status);
    const name = isAutomatic ? remediation.renderRef : manual?.by === "Rollback" && manual.replaced.renderRef;
    const row = renders.find(({ renderRef }) => renderRef === name);
    const stored = row && await this.context.load(row.renderRef);
    const rollout = row?.rollout ?? 1;
    if (!stored || !this.#isSameJob({ ...stored, row, rollout })) return undefined;
    const result = await this.#renderer.toResult(stored, rollout, { recorded: row.inputs });
    // The rollback has also undone a move of the chart.
    return history.findLast(({ renderRef }) => renderRef === name)?.moved ? { ...result, action: "Install" } : result;
  }

  #isSameJob({ row, rollout, inputs }: ActiveRender): boolean {
    const job = this.#renderer.atRevision(rollout);
    if (!row.inputs) return inputs === job.digest;
    return row.inputs.job === shorten(job.digest) || (job.type === "Helm" && matchesReadInputs(job, row.inputs.read));
  }

  /** Whether applying the active Render would overwrite live Secret data that the chart would preserve in a new Render. */
  async #wouldUndoRotation({ objects, rollout }: ActiveRender): Promise<boolean> {
    if (!this.context.isReapplied || !hasCharts(this.job)) return false;
    for (const secret of selectManagedObjects(objects).filter(isSecret)) {
      const live = secretData(await this.#renderer.readLive(secret));
      const rotated = [...secretData(secret)].filter(([key, value]) => live.has(key) && live.get(key) !== value);
      if (rotated.length === 0) continue;
      const upgraded = await this.#renderer.tryRender(rollout + 1);
      const data = secretData(createCounterpartFinder(upgraded?.objects ?? [])(secret));
      if (rotated.some(([key]) => data.get(key) === live.get(key))) return true;
    }
    return false;
  }

  async #hasNewLookups({ objects, rollout, row }: ActiveRender): Promise<boolean> {
    if (!this.context.isSynced || this.job.type !== "Helm" || row.inputs?.pure) return false;
    this.#repeatsLookups = true;
    this.#renderer.clear();
    const rendered = await this.#renderer.tryRender(rollout);
    return hasNewLookups(rendered, objects) || await replacesMissingObject(rendered, objects, this.context.reader);
  }

  /** Compares different inputs without regard to lookups and generated values. */
  async #isEquivalent(job: ChartJob, active: ActiveRender): Promise<boolean> {
    const recorded = active.row.inputs;
    if (recorded) {
      if (recorded.source !== shorten(job.sourceDigest)) return false;
      // Only the chart's location or the cluster's capabilities differ, for example after an upgrade of Kubernetes.
      if (!job.job.apiVersions) return true;
      return recorded.offline !== undefined && recorded.offline === hash(await this.#renderer.renderOffline(job));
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
    const rendered = await this.#renderWithNotes(rollout);
    const objects = applyOrder(rendered.objects);
    const { job, context: { deployed = this.active?.objects ?? [] } } = this;
    if (job.type === "Manifests" && job.skipped.length > 0) {
      checkSkipped(job.skipped, deployed, objects, job.settings.kustomize !== undefined);
    }
    const stored = await this.#findStored(rendered, rollout);
    if (stored) return stored;
    const lookedUpSecrets = await this.#renderer.findLookedUpSecrets(rendered);
    const records = await recordSecrets(this.#renderer.atRevision(rollout), rendered, this.context, this.active);
    const valuesDigest = rendered.isDeterministic ? undefined : digestValues(rendered);
    return await this.#renderer.toResult({ objects, lookedUpSecrets, valuesDigest, ...records }, rollout, { rendered });
  }

  /**
   * Finds the Render that a pin replaced or that `status.next` previews, so that its generated values are the ones deployed.
   * A Render that depends on the cluster may be stale and is only used if it is identical, or keeps the same values.
   */
  async #findStored(rendered: RenderedRelease, rollout: number): Promise<ResolvedRender | undefined> {
    const { next } = this.#status;
    const newest = newestRender(this.#status);
    const candidates = [
      newest && (this.#state === "Installed" || !this.#renderer.isPerRollout) &&
      { ...newest, rollout: newest.rollout ?? 1 },
      next && { ...next, rollout },
    ];
    for (const candidate of candidates) {
      const stored = candidate && await this.context.load(candidate.renderRef);
      if (!candidate || !stored) continue;
      // A Render that was only observed lacks the restarts of the takeover.
      if (this.#status.observedSince && !haveSameDigests(rendered.objects, stored.objects)) continue;
      const isSameJob = stored.inputs === this.#renderer.atRevision(candidate.rollout).digest;
      const isUsable = isSameJob && (!rendered.dependsOnTarget || this.#keepsSameValues(rendered, stored));
      if (isUsable || (!this.#renderer.isPerRollout && haveSameObjects(rendered, stored))) {
        return await this.#renderer.toResult(stored, candidate.rollout, { rendered });
      }
    }
    return undefined;
  }

  /** Whether the Renders of one job can differ only in values that are new in both. */
  #keepsSameValues({ objects, outputs, keptKeys }: RenderedRelease, stored: RenderContent): boolean {
    if (this.#selectEarlierSource()?.keeps !== "Secrets" || outputs.some(({ lookups }) => lookups.length > 0)) {
      return false;
    }
    return keptKeys.every(({ value, hasEarlier }) =>
      !hasEarlier || readValue(objects, value) === readValue(stored.objects, value)
    );
  }

  /** Finds the last values of a Secret's keys, including those that a commit has removed and a later one restores. */
  async #findLastData(secret: Unstructured): Promise<Record<string, string>> {
    let data = secretData(await this.#renderer.readLive(secret));
    for (const { renderRef } of this.#status.renders?.toReversed() ?? []) {
      if (secretData(secret).keys().every((key) => data.has(key))) break;
      const older = createCounterpartFinder((await this.context.load(renderRef))?.objects ?? [])(secret);
      data = new Map([...secretData(older), ...data]);
    }
    return Object.fromEntries(data) as Record<string, string>;
  }

  /** Selects where generated values come from. A repeated install always preserves them, because volumes may have survived. */
  #selectEarlierSource(): GeneratedSource | undefined {
    const { generatedSource, release } = this.context;
    if (generatedSource) return generatedSource;
    const state = this.#state;
    const setting = this.job.settings.helm?.keepGenerated;
    const stored = createCounterpartFinder(this.active?.objects ?? []);
    const live: EarlierObject = (object) => this.#renderer.readLive(object);
    // After a restore, the cluster may already have the values that a lost Render generated.
    if (["Retired", "ClusterReplaced", "Moved"].includes(state) || getRestoreState(release)) {
      return { earlier: async (object) => await live(object) ?? stored(object), keeps: "All" };
    }
    const earlier: EarlierObject = async (object) => {
      const previous = stored(object);
      if (!isSecret(object)) return previous ?? await live(object);
      const secret = previous ? withLiveValues(previous, await live(object)) : await live(object);
      return secret && { ...secret, lastData: await this.#findLastData(object) };
    };
    if (setting || this.#repeatsLookups) return { earlier, keeps: "All" };
    if (state === "Installing" || this.#isRenamed) return { earlier: live, keeps: "All" };
    return setting === false ? undefined : { earlier, keeps: this.#isTakeover ? "AllIfValid" : "Secrets" };
  }
}

function digestValues({ outputs }: RenderedRelease): string {
  return hash(outputs.map(({ values }) => values).join());
}

function hasHelmHooks(objects: readonly Unstructured[]): boolean {
  return objects.some(({ metadata }) => metadata.annotations?.["helm.sh/hook"]);
}
