/**
 * Decides which hooks a Release skips in a takeover, which is its first rollout of an application that is already
 * deployed. It skips the hooks that Helm, Argo CD or Flux has already run, or that an earlier Release ran before it was
 * removed from Convoy.
 * @module
 */
import { activeRender, type Release, type ReleaseInventory } from "../../api/mod.ts";
import { DEPLOYER_GROUPS } from "../../api/state/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import { getString } from "../../base/json_fields/mod.ts";
import { checkOwnership, findSkipMarker, isOwnEntry } from "../../cluster/apply/mod.ts";
import { isContainerKind } from "../../cluster/deletion/mod.ts";
import type { PlannedHook } from "../../cluster/diff/mod.ts";
import { unconfined } from "../../cluster/target/mod.ts";
import { ignoreForbidden, type Unstructured } from "../../kube/client/mod.ts";
import { type HookPhase, isPrerequisite, RenderError, selectManagedObjects } from "../../render/pipeline/mod.ts";
import { hasTtl } from "../changes/finished_jobs.ts";
import { findLive } from "../changes/live.ts";
import { isRejection, listTakeoverChanges } from "../changes/takeover.ts";
import { Blocked } from "../common/mod.ts";
import { applyOverridesOrBlock, resolveItems } from "../desired/mod.ts";
import { previewHooks, type RenderHook, selectRolloutHooks } from "../diff/mod.ts";
import { inferArgoDeployment, inferLostDeployment, readKustomizationDeployment } from "./live_hooks.ts";
import { findApplication, findInstanceName, readArgoDeployment } from "./argocd.ts";
import { readHelmDeployment } from "./helm.ts";
import type { LastDeployment, TakeoverContext } from "./last_deployment.ts";

/**
 * The condition under which a Release skips hooks when it takes over an application. Messages put this text after the
 * word "because" or "unless".
 */
export const PROVEN_HOOKS = "the takeover changes no object, and the other tool has left no hook to run";

const LOST_HOOKS =
  "an earlier Release of this name has deployed the same objects, and the cluster shows no hook that failed or changed";

/** The hook phases that a takeover skips. `reason` completes a message of the form "… because REASON". */
interface ProvenPhases {
  phases: HookPhase[];
  reason: string;
  /** Why the hooks of the remaining phases run. It completes a message of the form "… because CAUSE". */
  cause?: string | undefined;
}

function runAll(cause?: string): ProvenPhases {
  return { phases: [], reason: PROVEN_HOOKS, cause };
}

interface Takeover {
  /** All rendered objects, including hooks, after `applyOverridesToAll` has applied the Release's own patches. */
  objects: readonly Unstructured[];
  /** The hooks that the rollout would otherwise run. */
  hooks: readonly RenderHook[];
}

/**
 * Whether the Release's next rollout may skip some of `hooks`, because another tool has already run them. Both of these
 * must hold:
 * - The Release has never deployed anything, or has had `observeOnly` since its last deployment.
 * - At least one hook runs to completion, as a Job does. `OnFailure` hooks do not count.
 */
export function maySkipHooks({ status }: Pick<Release, "status">, hooks: readonly RenderHook[]): boolean {
  return (!activeRender(status) || status?.observedSince !== undefined) &&
    hooks.some(({ phase, runsToCompletion }) => runsToCompletion && phase !== "OnFailure");
}

/**
 * Returns the phases whose hooks the takeover skips, because there is evidence that they have already run. If one hook
 * lacks such evidence, all hooks run, because hooks depend on each other. The exception is a chart's test hook: if it
 * lacks evidence, only the tests run. Anything that cannot be read counts as no evidence.
 * @throws TargetError, TransportError if the target cluster cannot be reached
 */
export async function findProvenPhases(ctx: TakeoverContext, takeover: Takeover): Promise<ProvenPhases> {
  if (!maySkipHooks(ctx.release, takeover.hooks)) return runAll();
  try {
    return await checkTakeover(ctx, takeover);
  } catch (error) {
    if (isRejection(error) || error instanceof RenderError) return runAll("Convoy cannot read the last deployment");
    throw error;
  }
}

/**
 * Returns the hooks that a rollout would run. It reads the cluster to find the hooks that a takeover would skip because
 * they have already run, and lists those in `proven`.
 */
export async function previewHooksOnCluster(
  ctx: TakeoverContext & { inventory: ReleaseInventory | undefined; now: number },
  manifests: readonly Unstructured[],
  target: Parameters<typeof selectRolloutHooks>[3],
): Promise<ReturnType<typeof previewHooks> & { proven: PlannedHook[] } & Pick<ProvenPhases, "cause">> {
  const { release, inventory, now } = ctx;
  const preview = previewHooks(release, inventory, manifests, target, now);
  const { hooks } = selectRolloutHooks(release, inventory, manifests, target, now);
  const overridden = preview.hooks.length > 0 && applyOverridesOrBlock(manifests, release, now);
  const { phases, reason, cause }: Omit<ProvenPhases, "phases"> & { phases: string[] } =
    !overridden || overridden instanceof Blocked
      ? runAll()
      : await findProvenPhases(ctx, { objects: overridden.objects, hooks });
  const notes = hooks.filter(({ phase }) => phases.includes(phase)).map(({ group, kind, phase, object }) => {
    const { namespace = "", name } = object.metadata;
    return { group, kind, namespace, name, message: `this ${phase} hook is skipped, because ${reason}` };
  });
  return {
    hooks: preview.hooks.filter(({ phase }) => !phases.includes(phase)),
    skipped: [...preview.skipped, ...notes],
    proven: preview.hooks.filter(({ phase }) => phases.includes(phase)),
    cause,
  };
}

async function checkTakeover(ctx: TakeoverContext, { objects, hooks }: Takeover): Promise<ProvenPhases> {
  const { release, target } = ctx;
  const items = await resolveItems(selectManagedObjects(objects), release, target, objects.filter(isPrerequisite), []);
  if (items instanceof Blocked) return runAll("its objects cannot be compared with the cluster");
  // Pick one object (`probe`) whose live metadata shows which tool deployed the application. Avoid objects that
  // applications share, such as a Namespace, because they may have another application's labels.
  const own = items.filter((item) => !findSkipMarker(item.object) && !hasTtl(item) && !isContainerKind(item.object));
  const probe = own.find(({ group }) => group === "apps") ?? own[0];
  // If the application has only hooks, there is no object to probe. A Release with `spec.convertedFrom` can continue
  // with a hook's manifest instead, because that field already names the tool.
  const fallback = items.length === 0 && release.spec.convertedFrom ? hooks[0]?.object : undefined;
  const { live = fallback } = probe && await findLive(ctx, probe, probe.version) || {};
  if (!live) return runAll("no object on the cluster shows an earlier deployment");
  const isLost = checkOwnership(live, release) === "former";
  const deployment = await (isLost ? inferLostDeployment(ctx, live, hooks) : findLastDeployment(ctx, live)) ??
    "no record shows that the last deployment has succeeded";
  if (typeof deployment === "string") return runAll(deployment);
  // The other tool's record, such as Helm's release Secret, remains on the cluster after Convoy has taken over, and
  // becomes outdated. So trust it only if it is newer than Convoy's last apply of the object.
  const applied = !isLost && live.metadata.managedFields?.find(isOwnEntry);
  if (applied && !(deployment.time > Date.parse(applied.time ?? ""))) {
    return runAll("the other tool has not deployed the application since Convoy last applied it");
  }
  const phases = new Set<HookPhase>(hooks.map(({ phase }) => phase).filter((phase) => phase !== "OnFailure"));
  let cause: string | undefined;
  for (const hook of hooks) {
    if (!phases.has(hook.phase) || await deployment.covers(hook)) continue;
    cause = `nothing shows that ${hook.kind} ${hook.object.metadata.name} has succeeded with its current content`;
    if (hook.phase !== "Test") return runAll(cause);
    phases.delete("Test");
  }
  const changes = await listTakeoverChanges(ctx, items, objects);
  if (changes.length > 0) {
    return runAll(`it changes ${formatNames(changes.map(({ kind, name }) => `${kind} ${name}`), 3)}`);
  }
  return { phases: [...phases], reason: isLost ? LOST_HOOKS : PROVEN_HOOKS, cause };
}

/**
 * Finds the tool that deployed the application, and returns its last deployment. If all hooks still have to run, it
 * returns the reason as a string, or undefined if the reason is unknown.
 * @param live an object of the application, whose metadata names its tool
 */
async function findLastDeployment(
  ctx: TakeoverContext,
  live: Unstructured,
): Promise<LastDeployment | string | undefined> {
  const instance = findInstanceName(live);
  const deployer = (await ctx.readOrigin?.())?.live ?? await findFluxObject(ctx, live, "HelmRelease") ??
    (instance
      ? await ignoreForbidden(findApplication(ctx, instance))
      : await findFluxObject(ctx, live, "Kustomization"));
  if (deployer?.kind === "Application") return readArgoDeployment(ctx, deployer);
  if (deployer?.kind === "Kustomization") return readKustomizationDeployment(ctx, deployer);
  // If Argo CD tracks the object, do not use Helm's release Secret. That Secret is outdated if Argo CD has taken the
  // application over from Helm.
  if (instance && !deployer) return inferArgoDeployment(ctx, live);
  const storage = getString(deployer, "status", "storageNamespace") ||
    live.metadata.labels?.["helm.toolkit.fluxcd.io/namespace"];
  return await readHelmDeployment(ctx, live, storage);
}

async function findFluxObject(
  { target, signal }: TakeoverContext,
  { metadata: { labels = {} } }: Unstructured,
  kind: string,
): Promise<Unstructured | undefined> {
  const group = DEPLOYER_GROUPS.get(kind)!;
  const { [`${group}/namespace`]: namespace, [`${group}/name`]: name } = labels;
  if (!namespace || !name) return undefined;
  const key = { group, kind, namespace, name };
  return (await ignoreForbidden(findLive({ target: unconfined(target), signal }, key)))?.live;
}
