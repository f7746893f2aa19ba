/** Renders both sides of a change, and determines whether the result with placeholders predicts the real one. @module */
import {
  activeRender,
  listEntryValuesSecrets,
  type Release,
  type ReleaseVersion,
  type RenderRow,
  rendersSecrets,
} from "../../../shared/api/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { findSkipMarker } from "../../../shared/cluster/apply/mod.ts";
import { simulateDeletions } from "../../../shared/convert/follow/tool_deletions.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { isSecret } from "../../../shared/masking/mod.ts";
import { ValuesReader } from "../../../shared/render/inputs/mod.ts";
import {
  computeRenderRef,
  createCounterpartFinder,
  hasCharts,
  installState,
  readChartVersion,
  recordSourceSecrets,
  type RenderContent,
  type RenderJob,
  type ResolvedRender,
  secretData,
  selectManagedObjects,
  tryGetRender,
} from "../../../shared/render/pipeline/mod.ts";
import { hasPlaceholder } from "./placeholders/placeholder.ts";
import type { PlanContext, Prediction, ReleaseChange, ReleaseSide } from "./types.ts";
import { checkEmptyRender } from "../../../shared/release/render/render_release.ts";
import { explainEntryValueUse } from "./entry_values.ts";
import { excuseExistingFailure } from "./existing_failures.ts";
import { findNewOrderProblems, type OrderProblems } from "./flux_order.ts";
import { replaceGuesses } from "./guesses.ts";
import { listNewMissingProjects } from "./missing_projects.ts";
import { Placeholders } from "./placeholders/placeholders.ts";
import { createPublicTest, type IsPublic, readsPrivateSettings } from "./placeholders/public_values.ts";
import { isKnownPure } from "./placeholders/purity.ts";
import { createNameRestorer, haveSameShape, restoreValues } from "./placeholders/restore.ts";
import { haveSameTemplateInputs } from "./placeholders/template_inputs.ts";
import {
  countActions,
  explainHiddenEffect,
  explainsFailure,
  hasMatchingPatch,
  hasNewConstraint,
} from "./placeholders/uses.ts";
import { catchFailures, findSideSource, RenderFailure, type SharedInputs, SideRenderer } from "./side_renderer.ts";
import { isTemplateSyntaxError, isTemplateTypeError } from "../../../shared/render/pipeline/engine/mod.ts";
import { listSettingsEdits, type SettingsEdit } from "./tool_settings.ts";
import { loadStoredObjects } from "../../../shared/hub/mod.ts";

type Objects = readonly Unstructured[];

export interface BaseRender extends Pick<ReleaseVersion, "chart"> {
  /** The objects with placeholders and fixed generated values. */
  shown: Objects;
  /** The text of `shown` that a diff hides. */
  hiddenSpans: string;
  /** What the Release controller renders. It is the same list as `shown` if nothing is hidden, and is otherwise secret. */
  real: Objects;
}

export interface MergedRender extends Pick<ResolvedRender, "action" | "digests">, Pick<ReleaseVersion, "chart"> {
  revision: string;
  shown: Objects;
  /** The text of `shown` that a diff hides. */
  hiddenSpans: string;
  /** `applied` without the real values of the base. A text that overwrites one of them is replaced. */
  candidate: Objects;
  /** The closest approximation of the real objects, for dry runs. It is as secret as the real base. */
  applied: Objects;
  /** Whether `applied` is known to be what the Release controller renders, and has nothing secret. */
  isExact: boolean;
  /** Whether the Render differs from that of the base, if only in generated values. */
  isChanged: boolean;
  /** Whether the deployed Render is not that of the base and may have generated values, whose locations are unknown. */
  replacesUnknownChart: boolean;
  /** The warnings of the render that the base does not have. */
  warnings: string[];
  /** The existing Secrets that get new random data, which the diff does not show. */
  regenerated: Objects;
}

export interface RenderedSides extends Pick<Prediction, "toolDeletions"> {
  base: BaseRender | RenderFailure | undefined;
  merged: MergedRender | RenderFailure | undefined;
  /** The Argo CD or Flux objects that the change edits. It applies to a Release that converts such a repository. */
  settings: SettingsEdit[];
  /**
   * For a Release that converts a Flux repository, the dependency cycles and missing dependencies that the change adds.
   */
  order: OrderProblems | undefined;
  /** Why the objects do not predict the rollout. */
  doubts: string[];
  encryptedFiles: Placeholders["encryptedFiles"];
  /** What the merged side reads from the cluster. */
  lookups: SideRenderer["lookups"];
  readsCapabilities: boolean;
  /**
   * For a Release that converts an Argo CD or Flux repository, the absolute paths of the files that the conversion uses
   * before or after the change.
   */
  reached: ReadonlySet<string> | undefined;
  /** The names of the values and variables that have placeholders. */
  replaced: string[];
  hidesTemplates: boolean;
  lacksInputs: boolean;
  /** Whether the render from before the change works with the real values, but fails with placeholders. */
  breaksBase: boolean;
}

interface RenderOptions {
  /** Renders with other placeholders and generated values, which shows the objects that depend on them. */
  isProbe?: boolean;
  /** Changes `.Capabilities.APIVersions` for the merged side. */
  editApiVersions?(current: readonly string[]): string[];
}

type MergeOptions = Required<Pick<RenderOptions, "isProbe">> & Pick<MergedRender, "replacesUnknownChart">;

/** The base while its job is still needed. */
interface PreparedBase extends Omit<BaseRender, "hiddenSpans"> {
  job: RenderJob;
  resolved: ResolvedRender;
  hasSecrets: boolean;
  /** `real` with the current results of its lookups. A deployed Render has those from the time of its rollout. */
  current: Objects;
  restoreNames(objects: Objects): Objects;
  /** Whether rendering the same inputs again gives `real`. Secret data can enable a generated value. */
  isRepeatable(): Promise<boolean>;
}

export async function renderChange(
  ctx: PlanContext,
  { before, after }: ReleaseChange,
  { isProbe = false, editApiVersions }: RenderOptions = {},
): Promise<RenderedSides> {
  const tenant = (after ?? before)?.release.metadata.namespace;
  using meter = ctx.gate.enter({ tenant, signal: ctx.signal });
  const placeholders = new Placeholders(isProbe ? "probe" : "");
  const shared: SharedInputs = { placeholders, meter, values: new ValuesReader(ctx.client, ctx.clock) };
  const reads: Pick<RenderedSides, "lookups" | "readsCapabilities"> = { lookups: [], readsCapabilities: false };
  const loader: PlanContext["loader"] = {
    async capabilities(...args) {
      reads.readsCapabilities = true;
      const found = await ctx.loader.capabilities(...args);
      // If the cluster's API versions are unknown, edit `moreApiVersions`, which is added to Helm's built-in list.
      const field = found.apiVersions ? "apiVersions" : "moreApiVersions";
      return editApiVersions ? { ...found, [field]: editApiVersions(found[field] ?? []) } : found;
    },
  };
  async function run<T>(side: ReleaseSide, render: (renderer: SideRenderer) => Promise<T>): Promise<T | RenderFailure> {
    await ctx.pacer.awaitTurn(ctx.signal, tenant);
    const source = await findSideSource(ctx, side);
    if (source instanceof RenderFailure) return source;
    const renderer = new SideRenderer(side === after ? { ...ctx, loader } : ctx, shared, side, source);
    if (side === after) reads.lookups = renderer.lookups;
    const result = await catchFailures(side.release, () => render(renderer));
    if (!(result instanceof RenderFailure) || result.facts.isUnreachable) return result;
    // Without the revision, the same failure has the same message on both sides.
    const message = result.message.replaceAll(source.artifact.revision, "the source");
    const kind = renderer.reader.hadOutage ? "Unavailable" : result.kind;
    return new RenderFailure(kind, message, { ...result.facts, isChartBroken: renderer.hadChartError });
  }
  let baseHasCharts = false;
  let baseJob: RenderJob | undefined;
  let reached: RenderedSides["reached"];
  let baseConversion: SideRenderer["converted"];
  const base = before && await run(before, async (renderer) => {
    if (readsPrivateSettings(before.release)) placeholders.isPublic = await findPublicValues(renderer);
    if (listEntryValuesSecrets(before.release).length > 0) shared.check = await renderer.checkEntryValues();
    const job = await renderer.prepare();
    baseHasCharts = hasCharts(job);
    baseJob = job;
    baseConversion = renderer.converted;
    return await renderBase(renderer, job, placeholders);
  });
  placeholders.endBase();
  const prepared = base instanceof RenderFailure ? undefined : base;
  const replacesUnknownChart = after !== undefined && runsUnknownChart(after.release, prepared?.real, baseHasCharts);
  const options: MergeOptions = { isProbe, replacesUnknownChart };
  let settings: SettingsEdit[] = [];
  let order: OrderProblems | undefined;
  let toolDeletions: RenderedSides["toolDeletions"];
  const merged = after && await run(after, async (renderer) => {
    const result = await renderMerged(ctx, renderer, placeholders, prepared, options);
    reached = renderer.converted?.reached.union(baseConversion?.reached ?? new Set<string>());
    const doubt = renderer.converted && await explainEntryValueUse(renderer.converted, baseConversion);
    if (doubt) placeholders.doubts.add(doubt);
    if (baseConversion && renderer.converted) {
      settings = listSettingsEdits(baseConversion, renderer.converted);
      toolDeletions = simulateDeletions(baseConversion.following.tree, renderer.converted.following.tree);
      order = findNewOrderProblems(baseConversion, renderer.converted);
      order.missing.push(...listNewMissingProjects(baseConversion, renderer.converted));
    }
    return result;
  });
  return {
    base: base instanceof RenderFailure ? base : base && toBaseRender(base),
    merged: ctx.standIn && baseJob && baseHasCharts ? blamePlaceholders(placeholders, baseJob, base, merged) : merged,
    settings,
    order,
    toolDeletions,
    ...reads,
    reached,
    replaced: [...placeholders.keys].sort(),
    doubts: [...placeholders.doubts],
    hidesTemplates: placeholders.hidesTemplates,
    lacksInputs: placeholders.lacksInputs,
    breaksBase: placeholders.breaksBase,
    encryptedFiles: placeholders.encryptedFiles,
  };
}

/**
 * Returns `merged`, the result of the render after the change. If that render fails with the same error as the one
 * before the change, and placeholders may be the cause, this returns a `Limitation` instead. A `Limitation` does not
 * fail the plan. This is for plans without a cluster, which have no real values to test the chart with.
 */
function blamePlaceholders(
  placeholders: Placeholders,
  job: RenderJob,
  base: PreparedBase | RenderFailure | undefined,
  merged: RenderedSides["merged"],
): RenderedSides["merged"] {
  if (!placeholders.isUsed || !(base instanceof RenderFailure && merged instanceof RenderFailure)) return merged;
  const { message } = merged;
  if (
    merged.facts.isChartBroken || isTemplateSyntaxError(message) ||
    !excuseExistingFailure(merged, { error: base.message })
  ) return merged;
  const mayBeCause = placeholders.hasUntracedInputs || placeholders.hidesTemplates || placeholders.occursIn(message) ||
    isTemplateTypeError(message) || explainsFailure(placeholders, job, undefined, message);
  if (!mayBeCause) return merged;
  return new RenderFailure("Limitation", `with placeholders, it fails with and without the change: ${message}`);
}

/**
 * Renders the Release as it is before the change, and returns a function that tests whether a value is safe to show
 * without a placeholder. It ignores failures, because the plan renders that version again and reports them then.
 */
async function findPublicValues(renderer: SideRenderer): Promise<IsPublic> {
  const attempt = async <T>(run: () => Promise<T>): Promise<T | undefined> => {
    const result = await catchFailures(renderer.side.release, run);
    return result instanceof RenderFailure ? undefined : result;
  };
  const job = await attempt(() => renderer.prepare(new Placeholders()));
  const real = await attempt(async () => await renderer.render(await renderer.prepareReal(), "Real"));
  return createPublicTest(job, real?.objects);
}

function toBaseRender({ shown, real, job }: PreparedBase): BaseRender {
  return { shown, real, chart: readChartVersion(job), hiddenSpans: recordSourceSecrets(shown, job) };
}

async function renderBase(renderer: SideRenderer, job: RenderJob, placeholders: Placeholders): Promise<PreparedBase> {
  const hasSecrets = rendersSecrets(renderer.side.release) || placeholders.doubts.size > 0;
  const realJob = hasSecrets ? await renderer.prepareReal() : job;
  placeholders.hidesTemplates ||= countActions(realJob) > countActions(job);
  const real = await renderer.render(realJob, "Real");
  const { rollout } = real;
  // With a revision, the lookups are repeated, as in any rollout.
  const repeat = async () => (await renderer.render(realJob, "Real", { rollout, digestBase: real })).objects;
  const renderFixed = () =>
    renderer.render(job, "Fixed", { rollout, digestBase: { objects: real.objects, isStandIn: true } }).catch(
      (error) => {
        placeholders.breaksBase = true;
        throw error;
      },
    );
  const resolved = hasSecrets || !isKnownPure(job) ? await renderFixed() : real;
  const current = renderer.reader.hasRead && resolved !== real ? await repeat() : real.objects;
  const isRepeatable = async () => equalJson(await repeat(), real.objects);
  const prepared = { job, resolved, hasSecrets, current, real: real.objects, isRepeatable };
  if (equalJson(resolved.objects, real.objects) && equalJson(current, real.objects)) {
    return { ...prepared, shown: real.objects, restoreNames: (objects) => objects };
  }
  const restoreNames = createNameRestorer(resolved.objects, real.objects);
  const shown = restoreNames(resolved.objects);
  if (!haveSameShape(shown, current)) {
    placeholders.doubts.add(
      "Secret data, a lookup or a generated value determines which objects or fields are rendered",
    );
  }
  return { ...prepared, shown, restoreNames };
}

async function renderMerged(
  ctx: PlanContext,
  renderer: SideRenderer,
  placeholders: Placeholders,
  base: PreparedBase | undefined,
  options: MergeOptions,
): Promise<MergedRender | RenderFailure> {
  const { side: { release }, source } = renderer;
  const job = await renderer.prepare();
  const { replacesUnknownChart } = options;
  const result = await catchFailures(release, () => resolveMerged(ctx, renderer, job, base, options));
  if (result instanceof RenderFailure) {
    const mayBeCaused = placeholders.doubts.size > 0 ||
      (placeholders.isUsed && (hasCharts(job) || !base || hasMatchingPatch(job, placeholders)) &&
        !isTemplateSyntaxError(result.message));
    if (result.kind !== "Invalid" || !mayBeCaused || (ctx.standIn && renderer.hadChartError)) return result;
    if (!explainsFailure(placeholders, job, base?.job, result.message)) {
      return new RenderFailure("Failure", result.message);
    }
    return new RenderFailure(
      "Limitation",
      `the render fails, possibly because a plan replaces Secret data with placeholders: ${result.message}`,
    );
  }
  const empty = checkEmptyRender(release, source, result.shown, base && selectManagedObjects(base.shown).length > 0);
  const shown = base?.restoreNames(result.shown) ?? result.shown;
  const next = base?.restoreNames(result.next) ?? result.next;
  // `shown` has constants in place of random values, and `next` has the random values that an upgrade renews. Without a
  // cluster, compare `shown`: the deployed random values are unknown, so `next` would always look changed if it has
  // any.
  const isSame = base &&
    (ctx.standIn ? equalJson(shown, base.shown) : equalJson(next, base.shown) && equalJson(base.current, base.real));
  const isChanged = !base || (base.job.digest !== job.digest && !isSame);
  if (placeholders.isUsed && base?.job.digest !== job.digest) {
    await addDoubts(placeholders, job, shown, base, isChanged);
  }
  if (empty) {
    return placeholders.doubts.size > 0
      ? new RenderFailure(placeholders.lacksInputs ? "Limitation" : "Failure", empty.message)
      : RenderFailure.from(empty);
  }
  const known = [...base?.resolved.notes ?? [], ...release.status?.warnings ?? []];
  const isHidden = base !== undefined && base.real !== base.shown;
  const candidate = isHidden
    ? replaceGuesses(replaceGuesses(next, base.shown, base.real), base.shown, base.current)
    : next;
  return {
    revision: source.artifact.revision,
    chart: readChartVersion(job),
    ...result.action && { action: result.action },
    digests: result.digests,
    shown,
    hiddenSpans: recordSourceSecrets(shown, job),
    candidate: base && !isChanged ? base.shown : candidate,
    applied: base && !isChanged ? base.real : isHidden ? restoreValues(candidate, base.shown, base.current) : next,
    isExact: !isHidden && !replacesUnknownChart && !placeholders.isUsed && placeholders.doubts.size === 0 &&
      equalJson(result.fresh, result.shown),
    isChanged,
    replacesUnknownChart,
    warnings: base?.job.digest === job.digest ? [] : result.notes?.filter((note) => !known.includes(note)) ?? [],
    regenerated: base && isChanged && release.spec.render.helm?.keepGenerated === false &&
        installState(release.status) === "Installed"
      ? listRegenerated(base.shown, shown, next)
      : [],
  };
}

function listRegenerated(base: Objects, shown: Objects, next: Objects): Objects {
  const findBefore = createCounterpartFinder(base);
  const findShown = createCounterpartFinder(shown);
  return selectManagedObjects(next).filter((object) => isSecret(object) && !findSkipMarker(object, object)).filter(
    (secret) => {
      const before = secretData(findBefore(secret));
      const fixed = secretData(findShown(secret));
      return secretData(secret).entries().some(([key, value]) => before.has(key) && fixed.get(key) !== value);
    },
  );
}

/** Returns the Render that the Release runs or observes. */
export function findCurrentRender(
  { spec, status }: Release,
): Pick<RenderRow, "renderRef" | "chart" | "inputs"> | undefined {
  return (spec.observeOnly && status?.observedSince && status.next) || activeRender(status);
}

/** A stored Render does not record which of its values a chart has generated or looked up. */
function runsUnknownChart(release: Release, base: Objects | undefined, baseHasCharts: boolean): boolean {
  const { namespace = "", name } = release.metadata;
  const active = findCurrentRender(release);
  if (release.spec.observeOnly && active?.chart && !base) return true;
  if (!active || active.inputs?.pure || !(active.inputs || baseHasCharts)) return false;
  return !base || active.renderRef !== computeRenderRef({ namespace, name }, base);
}

/** `shown` has fixed generated values, and `fresh` has new ones. `next` is the one that a rollout corresponds to. */
async function resolveMerged(
  ctx: PlanContext,
  renderer: SideRenderer,
  job: RenderJob,
  base: PreparedBase | undefined,
  { isProbe, replacesUnknownChart }: MergeOptions,
): Promise<
  & Record<"shown" | "fresh" | "next", Objects>
  & { action: ResolvedRender["action"] }
  & Pick<ResolvedRender, "notes" | "digests">
> {
  const { release } = renderer.side;
  const state = installState(release.status);
  const { keepGenerated } = release.spec.render.helm ?? {};
  const keepsValues = !isProbe && state !== "New" && ((keepGenerated ?? !isKnownPure(job)) || state !== "Installed");
  const standIn = base && (base.real !== base.shown || base.hasSecrets) ? createStandIn(release, base) : undefined;
  const stored = new Set<Objects>();
  const load = async (renderRef: string): Promise<RenderContent | undefined> => {
    if (standIn) return renderRef === standIn.renderRef ? base!.resolved : undefined;
    // Whether the pipeline reuses that Render would show whether the change has guessed its values.
    if (replacesUnknownChart && renderRef === activeRender(release.status)?.renderRef) return undefined;
    const render = await tryGetRender(ctx.client, release.metadata, renderRef);
    if (!render || render.secretInputs || render.lookedUpSecrets) return undefined;
    stored.add(render.objects);
    return render;
  };
  const active = activeRender(release.status);
  const deployed = active && await loadStoredObjects(active.renderRef, release, ctx.client);
  const digestBase = base?.resolved;
  const options = { release: standIn?.release ?? release, load, deployed, digestBase };
  const { objects, rollout, action, notes, digests, chartOutput } = await renderer.render(
    job,
    keepsValues ? "Fixed" : "Fresh",
    options,
  );
  if (!hasCharts(job)) return { shown: objects, fresh: objects, next: objects, action, notes };
  // A stored Render may have real generated values.
  const mayBeRandom = renderer.hasGenerated || stored.has(objects);
  const shown = mayBeRandom ? (await renderer.render(job, "Fixed", { rollout, digestBase })).objects : objects;
  const fresh = keepsValues && base?.real === base?.shown
    ? (await renderer.render(job, "Fresh", { rollout, digestBase })).objects
    : objects;
  const renews = keepsValues && keepGenerated === undefined && state === "Installed" &&
    base?.job.digest !== job.digest &&
    (fresh === objects || !equalJson(fresh, shown));
  if (!renews) return { shown, fresh, next: objects, action, notes, digests };
  // Render again to find out which random values an upgrade replaces. This render treats `shown` as the deployed
  // manifests. `shown` has constants in place of the random values.
  const findShown = createCounterpartFinder(shown);
  const isSame = base && equalJson(shown, base.resolved.objects) &&
    equalJson(readChartVersion(job), readChartVersion(base.job)) &&
    (!chartOutput || chartOutput.values === base.resolved.chartOutput?.values);
  const generatedSource = {
    earlier: async (one: Unstructured) => findShown(one),
    keeps: isSame ? "AllIfValid" : "Secrets",
  } as const;
  const renewed = await renderer.render(job, "Renewed", { rollout, digestBase, generatedSource });
  return { shown, fresh, next: renewed.objects, action, notes, digests };
}

/**
 * Lets the base with placeholders take the place of its stored Render. The change is then never compared with real
 * Secret data, which would confirm a guess.
 */
function createStandIn(release: Release, { real, resolved }: PreparedBase): { release: Release; renderRef: string } {
  const { metadata: { namespace = "", name }, status = {} } = release;
  const renderRef = computeRenderRef({ namespace, name }, real);
  const active = activeRender(status);
  if (active?.renderRef !== renderRef) return { release, renderRef };
  const renders = status.renders!.with(-1, { ...active, inputs: resolved.digests });
  return { release: { ...release, status: { ...status, renders } }, renderRef };
}

async function addDoubts(
  placeholders: Placeholders,
  job: RenderJob,
  objects: Objects,
  base: PreparedBase | undefined,
  isChanged: boolean,
): Promise<void> {
  const { doubts } = placeholders;
  if (
    objects.some(({ apiVersion, kind, metadata }) =>
      hasPlaceholder([apiVersion, kind, metadata.namespace, metadata.name].join())
    )
  ) {
    doubts.add("the name of an object comes from Secret data or a lookup");
  }
  const isInvisible = base && !isChanged && haveSameTemplateInputs(job, base.job);
  if (isInvisible && !hasNewConstraint(placeholders, job, base.job) && await base.isRepeatable()) return;
  const effect = explainHiddenEffect(placeholders, job, base?.job, objects);
  if (effect) doubts.add(effect);
  else if (!isChanged && hasCharts(job)) {
    doubts.add("the change has no effect with placeholders, but may have one with the real Secret data");
  }
}
