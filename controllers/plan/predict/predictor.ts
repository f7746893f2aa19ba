/** Predicts changes for the plan role, with the code of the Release controller but without its workers and engines. @module */
import {
  clusterKey,
  listValueReferences,
  type Release,
  RELEASE_SETS,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { createBackgroundTargets, createTargets } from "../../../shared/cluster/target/mod.ts";
import {
  createEngines,
  MissingDependencyCache,
  recordSourceReads,
  RenderGate,
} from "../../../shared/render/pipeline/mod.ts";
import { SopsProgram } from "../../../shared/render/sops/mod.ts";
import type { RoleContext } from "../../../shared/role/mod.ts";
import type {
  ClusterEdits,
  ClusterStandIn,
  PlanContext,
  Prediction,
  ReleaseChange,
  ReleaseSide,
  RenderedChange,
} from "./types.ts";
import {
  addIndexes,
  explainUnreadableSecret,
  getReleaseInformers,
  listInformers,
} from "../../../shared/release/common/mod.ts";
import { RenderInputLoader } from "../../../shared/release/render/render_inputs.ts";
import { checkReader, explainChangedRead, useRenderer } from "./cluster_reads.ts";
import { isPlaceholder } from "./converted.ts";
import { hasSameSpec, maskObjects } from "./diff.ts";
import { createOfflineTarget, toTargets } from "./offline/offline_target.ts";
import { Pacer } from "./pacer.ts";
import { findEdited } from "./placeholders/references.ts";
import { recordBase } from "./planned_peers.ts";
import { predict } from "./predict.ts";
import { renderChange, type RenderedSides } from "./render_change.ts";
import { findSideSource, RenderFailure } from "./side_renderer.ts";
import { SetOrder } from "../../../shared/releaseset/order/mod.ts";
import type { Gap } from "../../../shared/api/plan/mod.ts";
import type { Source } from "../../../shared/release/render/source.ts";

/** The owner label of a dry run needs a UID, also for a Release that does not exist yet. */
const PLANNED_UID = "00000000-0000-0000-0000-000000000000";

export interface PredictorDeps
  extends
    Pick<RoleContext, "client" | "clock" | "logger" | "artifacts" | "informers" | "options" | "signal" | "targets">,
    Partial<Pick<PlanContext, "engines" | "standIn" | "findConversion">> {}

/** Predicts the effect of a change on one Release. It writes nothing, and limits its own use of the processor. */
export class Predictor {
  readonly #cleanup = new DisposableStack();
  /** The keys of the clusters whose capabilities have been read since the latest plan started. */
  readonly #refreshed = new Set<string>();
  #started: Promise<PlanContext> | undefined;

  constructor(private readonly role: PredictorDeps) {}

  /** Whether the spec, the files or the hub objects that the Release reads differ. Undefined if the files cannot be loaded. */
  async hasChangedInputs(before: ReleaseSide, after: ReleaseSide): Promise<boolean | undefined> {
    return await hasChangedInputs(await this.#start(), normalize(before), normalize(after));
  }

  /**
   * Whether the change leaves the render's inputs as they are. That is possible even if the change edits a file in the
   * application's folder, because the render may list that file without reading it.
   */
  protected async hasSameJob(before: ReleaseSide, after: ReleaseSide): Promise<boolean> {
    const ctx = await this.#start();
    const digest = (side: ReleaseSide) =>
      useRenderer(ctx, normalize(side), async (one) => (await one.prepare()).digest);
    const base = await digest(before);
    return typeof base === "string" && base === await digest(after);
  }

  /**
   * Renders the Release as it is before and after the change. Bad input and an unavailable target cluster do not throw,
   * but become part of the prediction.
   * @throws if a request to Convoy's API server fails, or `signal` aborts
   */
  async render({ before, after, pending, ...rest }: ReleaseChange, signal: AbortSignal): Promise<RenderedChange> {
    const change = {
      before: before && normalize(before),
      after: after && normalize(after),
      pending: pending && normalize(pending),
      ...rest,
    };
    const { ctx, sides, outage } = await renderDespiteOutage({ ...await this.#start(), signal }, change);
    const [from, to] = [sides.base, sides.merged].map((side) =>
      side instanceof RenderFailure ? undefined : side?.shown
    );
    if (sides.base && !(sides.base instanceof RenderFailure)) recordBase(sides.base);
    return {
      before: from,
      after: to,
      isBroken: isBroken(change, sides),
      reached: sides.reached,
      readsCluster: sides.lookups.length > 0 || sides.readsCapabilities,
      substitutes: {
        placeholders: sides.replaced,
        hasLookups: sides.lookups.length > 0,
        readsCapabilities: sides.readsCapabilities,
      },
      listMasked: () =>
        sides.merged instanceof RenderFailure || !sides.merged ? [] : maskObjects(change.after!.release, sides.merged),
      async predict(peers, signal, fleet): Promise<Prediction> {
        const prediction = await predict({ ...ctx, fleet, signal }, change, sides, peers);
        return outage ? { ...prediction, notChecked: [outage, ...prediction.notChecked] } : prediction;
      },
      checkReads: (edits, signal) => explainChangedRead({ ...ctx, signal }, change, sides, () => edits),
    };
  }

  /** Explains how the edits alter the objects of a Release whose own inputs do not change, if they do. */
  async checkReader(base: ReleaseSide, edits: ClusterEdits, signal: AbortSignal): Promise<Gap | undefined> {
    return await checkReader({ ...await this.#start(), signal }, normalize(base), edits);
  }

  async findSet(release: Release): Promise<ReleaseSet | undefined> {
    return (await this.#start()).setOrder.findSet(release);
  }

  /** Call it when a plan starts, so that its charts see every CRD that was installed before. */
  expireCapabilities(): void {
    this.#refreshed.clear();
  }

  close(): void {
    this.#cleanup.dispose();
  }

  /** A shard caches only its own inventories until the first plan. */
  #start(): Promise<PlanContext> {
    return this.#started ??= createContext(this.role, this.#cleanup, this.#refreshed);
  }
}

/**
 * If `result` is a render failure caused only by a read-only Cluster denying access to a Secret, returns a replacement
 * of the kind `Limitation`, which does not fail the plan.
 */
function findWithheldSecret(
  ctx: PlanContext,
  side: ReleaseSide | undefined,
  result: unknown,
): RenderFailure | undefined {
  const cause = result instanceof RenderFailure && side?.release.spec.observeOnly &&
    explainUnreadableSecret(ctx.clusters.get(clusterKey(side.release)), result.message);
  return cause ? new RenderFailure("Limitation", cause) : undefined;
}

/**
 * Renders the Release as it is before and after the change. If the cluster is unreachable or denies access to a Secret,
 * this renders both versions again without the cluster.
 */
async function renderDespiteOutage(
  ctx: PlanContext,
  change: ReleaseChange,
): Promise<{ ctx: PlanContext; sides: RenderedSides; outage?: Gap }> {
  const online = await renderChange(ctx, change);
  const withheldBase = findWithheldSecret(ctx, change.before, online.base);
  const withheld = findWithheldSecret(ctx, change.after, online.merged);
  const sides = { ...online, base: withheldBase ?? online.base, merged: withheld ?? online.merged };
  const failure = [sides.base, sides.merged].filter((side) => side instanceof RenderFailure)
    .find(({ facts }) => facts.isUnreachable) ?? withheld ?? (change.after ? undefined : withheldBase);
  if (!failure) return { ctx, sides };
  const offline = withStandIn(ctx, {
    capabilities(release) {
      const kubeVersion = ctx.clusters.get(clusterKey(release))?.status?.version;
      return kubeVersion ? { kubeVersion } : {};
    },
    findData: () => undefined,
  });
  const rendered = await renderChange(offline, change);
  // A render may fail offline only because it lacks cluster data. Keep the online result then, so that the plan does
  // not blame the change. Exception: if the cluster denied a Secret to the version before the change, only that version
  // must render offline.
  const required = withheldBase ? [rendered.base] : [rendered.base, rendered.merged];
  if (required.some((side) => side instanceof RenderFailure)) return { ctx, sides };
  return { ctx: offline, sides: rendered, outage: { cause: failure.cause, message: failure.message } };
}

function withStandIn(ctx: PlanContext, standIn: ClusterStandIn): PlanContext {
  const target = createOfflineTarget();
  return {
    ...ctx,
    standIn,
    targets: toTargets(() => Promise.resolve(target)),
    loader: { capabilities: (release) => Promise.resolve(standIn.capabilities(release)) },
  };
}

async function createContext(
  role: PredictorDeps,
  cleanup: DisposableStack,
  refreshed: Set<string>,
): Promise<PlanContext> {
  const { client, clock, logger, artifacts, informers, options, signal } = role;
  const own = <T extends { close(): void }>(resource: T): T => cleanup.adopt(resource, () => resource.close());
  const caches = getReleaseInformers(role);
  addIndexes(caches.releases);
  await Promise.all(listInformers(caches).map((informer) => informer.whenSynced(signal)));
  const { allowExecPlugins, credentialPlugins } = options;
  const targets = options.sharded
    ? own(createTargets({ client, clock, logger, informers, signal, allowExecPlugins, credentialPlugins }))
    : role.targets;
  const sets = informers.for<ReleaseSet>(RELEASE_SETS);
  await sets.whenSynced(signal);
  const loader = new RenderInputLoader(client, clock);
  const ctx: PlanContext = {
    ...caches,
    findConversion: role.findConversion,
    client,
    clock,
    artifacts,
    signal,
    targets: createBackgroundTargets(targets, { clusters: caches.clusters, clock }),
    setOrder: new SetOrder({ ...role, ...caches, sets }),
    missingDependencies: new MissingDependencyCache(artifacts),
    engines: role.engines ?? own(createEngines({ workers: 1 })),
    pacer: own(new Pacer({ ...caches, clock })),
    options: role.options,
    gate: new RenderGate(),
    loader: {
      capabilities(release, target) {
        const key = clusterKey(release);
        const refresh = !refreshed.has(key);
        refreshed.add(key);
        return loader.capabilities(release, target, refresh);
      },
    },
    sops: own(new SopsProgram({ allowlist: credentialPlugins, clock, logger })),
  };
  return role.standIn ? withStandIn(ctx, role.standIn) : ctx;
}

/** A ReleaseSet pins the current inputs again for a new revision, so the pinned ones do not apply. */
function normalize(side: ReleaseSide): ReleaseSide {
  const { metadata, spec: { pinnedInputs: _, ...spec } } = side.release;
  return { ...side, release: { ...side.release, metadata: { uid: PLANNED_UID, ...metadata }, spec } };
}

async function hasChangedInputs(
  ctx: PlanContext,
  before: ReleaseSide,
  after: ReleaseSide,
): Promise<boolean | undefined> {
  await ctx.clock.awaitTimeSlice?.();
  if (!hasSameSpec(before.release, after.release)) return true;
  if (isPlaceholder(after.release)) return false;
  const references = listValueReferences(after.release.spec.render);
  if (references.some((reference) => !equalJson(findEdited(before, reference), findEdited(after, reference)))) {
    return true;
  }
  const from = await findSideSource(ctx, before);
  const to = await findSideSource(ctx, after);
  if (from instanceof RenderFailure || to instanceof RenderFailure) return undefined;
  if (from.valuesContent !== to.valuesContent || !equalJson(from.images, to.images)) return true;
  if (from.content === to.content) return false;
  // If files are missing, the content is the whole artifact. The failure depends only on what was read before it.
  if (from.content !== from.artifact.digest) return true;
  const { spec, metadata } = after.release;
  const digestReads = async ({ artifact, path }: Source): Promise<string> =>
    (await recordSourceReads(ctx.artifacts, artifact, path, spec.render, metadata.namespace)).reads;
  if (await digestReads(from) !== await digestReads(to)) return true;
  for (const side of [before, after]) {
    const job = await useRenderer(ctx, side, (renderer) => renderer.prepare());
    if (!needsRepair(job)) return true;
  }
  return false;
}

/** A new Release does not count, because the change may also create the input that it lacks. */
function isBroken({ before, pending }: ReleaseChange, { base, merged }: RenderedSides): boolean {
  return (before ?? pending) !== undefined && [base, merged].every((side) => !side || needsRepair(side));
}

function needsRepair(result: unknown): boolean {
  return result instanceof RenderFailure && result.cause === "Failure";
}
