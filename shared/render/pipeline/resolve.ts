/**
 * Decides what a Release's source renders to, given its status and its target cluster. The controller and
 * `convoy diff -f` share this module.
 *
 * A chart that looks up objects or generates values is not a function of its inputs. Such a chart is rendered only when its
 * inputs change or a user syncs it, and always against the current cluster. Until then the active Render is reused.
 *
 * @module
 */
import { activeRender, getRestoreState, type ReleaseStatus, type RenderRow } from "../../api/mod.ts";
import { unlessRejected } from "../../base/errors/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { changesExistingClaims, listClaimTemplates, RESIZE_CLAIMS, wasApplied } from "../../cluster/apply/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { recordSecrets } from "./record_secrets.ts";
import { hasNewLookups, replacesMissingObject } from "./repeated_lookups.ts";
import { findInstallation, haveOtherNamespaces, type Installation } from "./helm/application.ts";
import { hasOtherValues, isNewerThan, selectRevision } from "./helm_record.ts";
import { createProblem, describeProblem, RenderError } from "./common/error.ts";
import { type InstallState, installState, newestRender, nextRevision } from "./helm/install_state.ts";
import type { ChartJob, RenderJob } from "./job/job.ts";
import { createCounterpartFinder, type EarlierObject } from "./helm/keep_generated.ts";
import type { KeptValues } from "./helm/preserve_values.ts";
import { isInstallOnlyHook, selectManagedObjects } from "./annotations/hooks.ts";
import { checkSkipped } from "./job/skipped_links.ts";
import { haveSameDigests } from "./manifests/config_digests.ts";
import { applyOrder } from "./manifests/order.ts";
import { matchesReadInputs } from "./job/read_inputs.ts";
import { hasCharts, ignoreRenderError, type RenderedRelease, renderJob } from "./render.ts";
import { readValue } from "./secrets/cluster_values.ts";
import { findLastValues, findReplacedValues } from "./helm/last_values.ts";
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
  /**
   * Supplies the random values, such as passwords, that Helm, Argo CD or Flux has deployed. While it is set, renders
   * reuse those values.
   */
  #deployedSource: GeneratedSource | undefined;

  constructor(readonly job: RenderJob, readonly context: Context, readonly active: ActiveRender | undefined) {
    this.#status = context.release.status ?? {};
    this.#state = installState(this.#status, context.isClusterReplaced);
    this.#renderer = new JobRenderer(job, context, active, () => this.#selectEarlierSource());
  }

  async resolve(): Promise<ResolvedRender> {
    const state = this.#state;
    const next = nextRevision(this.#status);
    const installRevision = this.#renderer.isPerRollout ? 1 : next;
    const deployed = await this.#resolveDeployedByTool(next);
    if (deployed) return { ...deployed, action: "Upgrade" };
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
    const revision = Math.max(installed.revision + 1, next);
    if (state === "New" && !(await this.#renderer.render(revision)).isDeterministic) {
      this.#isRenamed = await this.#inheritsSecrets(revision);
      this.#isTakeover = true;
      this.#renderer.clear();
    }
    return { ...restored ?? await this.resolveChanged(revision), action: "Upgrade" };
  }

  /**
   * Renders the chart with the revision number and the random values of an existing installation by Helm, Argo CD or
   * Flux. This applies only while the Release observes that installation or takes it over. Returns undefined if there
   * is no such installation, or if this Release has deployed the chart since.
   */
  async #resolveDeployedByTool(next: number): Promise<ResolvedRender | undefined> {
    const { job, active, context: { release: { spec } } } = this;
    if (job.type !== "Helm" || !(spec.observeOnly || this.#status.observedSince)) return undefined;
    const installed = ["New", "Installed"].includes(this.#state) ? await this.#findInstalled() : undefined;
    const record = job.settings.argocd ? undefined : installed?.record;
    const isNew = this.#state === "New";
    const isByTool = record
      ? isNew || isNewerThan(record, this.#status.history?.at(-1)?.startedAt)
      : spec.convertedFrom && (isNew || job.settings.argocd);
    if (!installed || !isByTool) return undefined;
    const setting = job.settings.helm?.keepGenerated;
    const keeps = setting || !hasOtherValues(record, job) ? "All" : "AllIfValid";
    const earlier: EarlierObject = (object) => this.#renderer.readLive(object);
    if (setting !== false) this.#deployedSource = { earlier, keeps, record };
    this.#renderer.clear();
    const { revision, note } = await selectRevision(this.#renderer, {
      installed: { ...installed, record },
      upgrade: Math.max(installed.revision + 1, next),
      isObserving: Boolean(spec.observeOnly),
    });
    if (active && haveSameObjects(await this.#renderer.render(revision), active)) {
      this.#deployedSource = undefined;
      this.#renderer.clear();
      return undefined;
    }
    const resolved = await this.resolveChanged(revision, { skipsHistory: true });
    return note ? { ...resolved, notes: [...resolved.notes ?? [], note] } : resolved;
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

  /** Whether an earlier Release applied one of the Secrets that the chart renders. */
  async #inheritsSecrets(revision: number): Promise<boolean> {
    for (const secret of (await this.#renderer.render(revision)).objects.filter(isSecret)) {
      const live = await this.#renderer.readLive(secret);
      if (live && wasApplied(live)) return true;
    }
    return false;
  }

  async #findInstalled(): Promise<Installation | undefined> {
    const { job, context: { reader, release } } = this;
    // A chart may reject an install because it finds its own objects.
    const objects = async () =>
      (await this.#renderer.tryRender(1) ?? await this.#renderer.tryRender(2) ?? await this.#renderer.render(1))
        .objects;
    if (job.type !== "Helm" && !hasHelmHooks(await objects())) return undefined;
    return await findInstallation(reader, {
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
      // A Secret was changed on the cluster, so the chart must be rendered again. If the chart's inputs have not
      // changed since the active Render, keep all other generated values, such as certificates.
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
   * Whether `rendered` would only renew generated values, such as certificates, and otherwise equals the Release's
   * current manifests. Returns false if the chart version or the Helm values have changed. Such a change must cause an
   * upgrade, as it does in Flux.
   */
  async #onlyRenews(rendered: RenderedRelease, active: ActiveRender): Promise<boolean> {
    const { job } = this;
    const { chart, inputs } = active.row;
    const source = this.#selectEarlierSource();
    if (rendered.isDeterministic || source?.keeps !== "Secrets") return false;
    if (chart && chart.version !== readChartVersion(job)?.version) return false;
    if (active.valuesDigest && active.valuesDigest !== digestValues(rendered)) return false;
    // First compare the old and the new `offline` digest, a hash of the chart as rendered without cluster access. That
    // detects most real changes, and avoids the extra render below. The new digest costs nothing, because it is needed
    // anyway to store the new manifests.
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
    const { remediation, source, renders = [], history = [] } = this.#status;
    const isAutomatic = remediation?.rollback && !remediation.attemptRequested;
    const name = isAutomatic ? remediation.renderRef : source?.rollback?.undone?.[0]?.renderRef;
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

  async resolveChanged(rollout: number, { skipsHistory = false } = {}): Promise<ResolvedRender> {
    const rendered = await this.#renderWithNotes(rollout);
    const objects = applyOrder(rendered.objects);
    const { job, context: { deployed = this.active?.objects ?? [] } } = this;
    if (job.type === "Manifests" && job.skipped.length > 0) {
      checkSkipped(job.skipped, deployed, objects, job.settings.kustomize !== undefined);
    }
    const stored = await this.#findStored(rendered, rollout, skipsHistory);
    if (stored) return stored;
    const lookedUpSecrets = await this.#renderer.findLookedUpSecrets(rendered);
    const records = await recordSecrets(this.#renderer.atRevision(rollout), rendered, this.context, this.active);
    const valuesDigest = rendered.isDeterministic ? undefined : digestValues(rendered);
    return await this.#renderer.toResult({ objects, lookedUpSecrets, valuesDigest, ...records }, rollout, { rendered });
  }

  /**
   * Finds a stored Render to reuse, so that its random values are deployed instead of new ones. There are two
   * candidates:
   * - The newest Render. It may not be the deployed one, because `convoy pin` can deploy an older Render.
   * - The pending Render in `status.next`.
   *
   * If the chart reads from the cluster, a candidate may be stale. Then either all its objects must equal those in
   * `rendered`, or it must have the same inputs and the same kept Secret values, such as passwords, as `rendered`.
   */
  async #findStored(
    rendered: RenderedRelease,
    rollout: number,
    skipsHistory: boolean,
  ): Promise<ResolvedRender | undefined> {
    const { next } = this.#status;
    const newest = skipsHistory ? undefined : newestRender(this.#status);
    const candidates = [
      newest && (this.#state === "Installed" || !this.#renderer.isPerRollout) &&
      { ...newest, rollout: newest.rollout ?? 1 },
      next && { ...next, rollout },
    ];
    for (const candidate of candidates) {
      const stored = candidate && await this.context.load(candidate.renderRef);
      if (!candidate || !stored) continue;
      // If the Release has had `observeOnly`, skip a candidate whose ConfigMap and Secret digests differ from those in
      // `rendered`. A Render from that mode lacks the digest annotations, which Convoy needs to restart workloads.
      if (this.#status.observedSince && !haveSameDigests(rendered.objects, stored.objects)) continue;
      const isSameJob = stored.inputs === this.#renderer.atRevision(candidate.rollout).digest;
      const isUsable = isSameJob && (!rendered.dependsOnTarget || this.#keepsSameValues(rendered, stored));
      if (isUsable || (!this.#renderer.isPerRollout && haveSameObjects(rendered, stored))) {
        return await this.#renderer.toResult(stored, candidate.rollout, { rendered });
      }
    }
    return undefined;
  }

  /**
   * Whether `stored` has every Secret value that the new render has copied from an earlier deployment. If so, and if
   * both renders had equal inputs, their Secrets differ only in newly generated values. Returns false if the chart
   * calls `lookup`, or if the render does not limit the kept values to Secrets.
   */
  #keepsSameValues({ objects, outputs, keptKeys }: RenderedRelease, stored: RenderContent): boolean {
    if (this.#selectEarlierSource()?.keeps !== "Secrets" || outputs.some(({ lookups }) => lookups.length > 0)) {
      return false;
    }
    return keptKeys.every(({ value, hasEarlier }) =>
      !hasEarlier || readValue(objects, value) === readValue(stored.objects, value)
    );
  }

  /**
   * Wraps `find`, which returns the earlier version of an object. For a Secret, the wrapper also supplies lost
   * generated values, such as passwords. A value is lost if a commit has replaced it, removed its key or removed the
   * whole Secret.
   * @param rows the stored Renders (snapshots of manifests) to search for such values
   */
  #withLastValues(find: EarlierObject, keeps: KeptValues, rows = this.#status.renders ?? []): GeneratedSource {
    const sources = { ...this.context, rows };
    // Stored manifests do not record whether a user replaced a value or an upgrade renewed it. Restoring a replaced
    // value could therefore undo the renewal of a certificate. So restore such values only if this render renews
    // certificates anyway (`Secrets`), or if the Release never renews them (`keepGenerated`).
    const keepsAsUsual = keeps === "Secrets" || this.job.settings.helm?.keepGenerated;
    const earlier: EarlierObject = async (object) => {
      const found = await find(object);
      if (!isSecret(object)) return found;
      const secret = await this.#renderer.readLive(object);
      const live = secretData(secret);
      const missing = [...secretData(object).keys()].filter((key) => !live.has(key) && !secretData(found).has(key));
      const lastData = Object.fromEntries([
        ...await findLastValues(object, sources, missing),
        ...live,
        ...secretData(found),
        ...secret && keepsAsUsual ? await findReplacedValues(secret, sources) : [],
      ]) as JsonObject;
      const { apiVersion, kind, metadata } = object;
      return Object.keys(lastData).length > 0 ? { ...found ?? { apiVersion, kind, metadata }, lastData } : found;
    };
    return {
      earlier,
      keeps,
      findLastValues: (secret) => findLastValues(secret, sources),
      findReplacedValues: (secret) => findReplacedValues(secret, sources),
    };
  }

  /** Selects where generated values come from. A repeated install always preserves them, because volumes may have survived. */
  #selectEarlierSource(): GeneratedSource | undefined {
    const { generatedSource, release } = this.context;
    if (generatedSource ?? this.#deployedSource) return generatedSource ?? this.#deployedSource;
    const state = this.#state;
    const setting = this.job.settings.helm?.keepGenerated;
    const stored = createCounterpartFinder(this.active?.objects ?? []);
    const live: EarlierObject = (object) => this.#renderer.readLive(object);
    // After a restore, the cluster may already have the values that a lost Render generated.
    if (["Retired", "ClusterReplaced", "Moved"].includes(state) || getRestoreState(release)) {
      return this.#withLastValues(async (object) => await live(object) ?? stored(object), "All");
    }
    const earlier: EarlierObject = async (object) => {
      const previous = stored(object);
      if (!previous) return await live(object);
      return isSecret(object) ? withLiveValues(previous, await live(object)) : previous;
    };
    if (setting || this.#repeatsLookups) return this.#withLastValues(earlier, "All");
    if (state === "Installing" || this.#isRenamed) return this.#withLastValues(live, "All", []);
    if (setting === undefined) return this.#withLastValues(earlier, this.#isTakeover ? "AllIfValid" : "Secrets");
    // With `render.argocd`, keep the generated values in Helm's install hooks, because an upgrade applies those hooks
    // again, as Argo CD does.
    const hasInstallSecret = this.active?.objects.some((one) => isSecret(one) && isInstallOnlyHook(one));
    if (!this.job.settings.argocd || !hasInstallSecret) return undefined;
    return { earlier: async (object) => isInstallOnlyHook(object) ? await earlier(object) : undefined, keeps: "All" };
  }
}

function digestValues({ outputs }: RenderedRelease): string {
  return hash(outputs.map(({ values }) => values).join());
}

function hasHelmHooks(objects: readonly Unstructured[]): boolean {
  return objects.some(({ metadata }) => metadata.annotations?.["helm.sh/hook"]);
}
