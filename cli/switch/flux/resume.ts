/**
 * Plans the way back. Flux knows only the state from before the switch, so it first reconciles once with the current spec
 * and source, but without any setting that deletes. That brings its inventory and Helm's record up to date.
 * @module
 */
import { SWITCH_RECORD } from "../../../shared/api/mod.ts";
import { readReleaseState } from "../../../shared/api/state/mod.ts";
import { formatNames, formatObjectRef } from "../../../shared/base/format/mod.ts";
import type { JsonValue } from "../../../shared/base/json/mod.ts";
import { entryId } from "../../../shared/status/inventory/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import type { Part, Step, SwitchContext } from "../adapter.ts";
import { readRecord, SWITCH_MANAGER } from "../record.ts";
import { applyCurrent, FORCE_AT, inOrder, readFluxSource, requestReconcile } from "./request.ts";
import {
  Connection,
  type FluxNode,
  isDeployer,
  isKustomization,
  isParent,
  isSuspendedInGit,
  isSwitched,
} from "./objects.ts";
import { describeGeneratingTool } from "./generator.ts";
import type { FluxGraph } from "./graph.ts";
import { readFluxInventory } from "./inventory.ts";
import { getProtectionManager } from "./protect.ts";
import { findForced, FLUX_FORCE, FLUX_PRUNE, HELM_KEEP, returnFields, setKeepMarker } from "./deployed.ts";
import { findMove, planHelmResume } from "./resume_helm_release.ts";
import { attachSource } from "../../../shared/convert/flux/switch_edits.ts";
import { hasLeftGit, staysSuspended } from "./resume_converted.ts";
import { ADOPTED_MANAGER, RECONCILE, type Restore, suspend, toResumed } from "./stop.ts";

/** An annotation whose removal shows that a parent has applied the object. */
const PROBE = "convoy.kumodo.io/switch-probe";

export async function planResume(
  flux: Connection,
  graph: FluxGraph,
  node: FluxNode,
  context: SwitchContext,
): Promise<Part> {
  const { title, object } = node;
  if (!isSwitched(node) && (context.root || !object.spec.suspend)) return {};
  const target = new Connection(await context.connectToTarget(), context.clock);
  const parents = graph.parents(node).filter((parent) =>
    isKustomization(parent) && (!parent.object.spec.suspend || context.selected.has(parent.title))
  );
  const deployed = [...await readFluxInventory(object, target), ...context.releases.flatMap(({ objects }) => objects)];
  const entries = [...new Map(deployed.map((entry) => [entryId(entry), entry])).values()];
  const protect: Step = {
    description: `Keep Flux from deleting the objects of ${title}`,
    async advance(signal) {
      await setKeepMarker(target, entries, isKustomization(node) ? FLUX_PRUNE : HELM_KEEP, signal);
      return { done: true };
    },
  };
  const update: Step = {
    description: `Let ${formatNames(parents.map(({ title }) => title))} update the spec of ${title} from Git`,
    advance: updateFromParents(flux, node, parents, context),
  };
  const resume: Part = isKustomization(node)
    ? {
      steps: [{
        description: `Resume ${title} without pruning or recreating objects, and wait until it has applied its source`,
        advance: applyCurrent(flux, node, { change: toResumed }),
      }],
    }
    : await planHelmResume(flux, node, context);
  const finish: Step = {
    description: `Restore the settings of ${title}`,
    advance: inOrder(restore(flux, target, node, context), awaitAdoption(flux, node, parents)),
  };
  if (context.root) {
    for (const step of resume.steps ?? []) {
      step.advance = unless(async (signal) => {
        const live = await flux.get(node, signal);
        return staysSuspended(live) || await hasLeftGit(flux, node, live);
      }, step.advance);
    }
  }
  const sources = await Promise.all(
    [node, ...parents].filter(isKustomization).map((n) => readFluxSource(flux, n.object)),
  );
  return {
    blockers: [
      ...resume.blockers ?? [],
      ...(context.root ? findStaleDependencies : findSwitchedLeaders)(graph, node, context),
      ...isKustomization(node) ? await checkRecreation(target, context) : [],
      // A parent may be about to correct the spec.
      ...[...sources, parents.length === 0 && findMove(object)].filter((cause) => typeof cause === "string"),
    ],
    notes: [...listNotes(graph, node, context), ...resume.notes ?? []],
    checks: [{
      description: `Check that Flux responds for ${title}`,
      ...suspend(flux, node, graph.activeParents(node), context),
    }],
    steps: [protect, ...parents.length > 0 ? [update] : [], ...resume.steps ?? [], finish],
  };
}

/** Flux would recreate a claim where Convoy has refused to change an immutable field. */
async function checkRecreation(target: Connection, { releases }: SwitchContext): Promise<string[]> {
  const behind = releases.filter(({ release }) => {
    const { Applied, InSync } = readReleaseState(release).conditions;
    return (release.spec.observeOnly ? InSync : Applied).current?.status !== "True";
  });
  const forced = await findForced(target, behind.flatMap(({ objects }) => objects));
  if (forced.length === 0) return [];
  return [
    `Flux could delete and recreate ${
      formatNames(forced)
    } because of ${FLUX_FORCE}, since the source may differ from ` +
    "the cluster: let the Release apply its source first, or remove that annotation from the source and the cluster.",
  ];
}

/** Skips a step. The condition is evaluated once, after the earlier steps. */
function unless(isNeedless: (signal: AbortSignal) => Promise<boolean>, advance: Step["advance"]): Step["advance"] {
  let isSkipped: boolean | undefined;
  return async (signal, warn) => {
    isSkipped ??= await isNeedless(signal);
    return isSkipped ? { done: true } : await advance(signal, warn);
  };
}

function restore(flux: Connection, target: Connection, node: FluxNode, { root }: SwitchContext): Step["advance"] {
  return async (signal, warn) => {
    const live = await flux.get(node, signal);
    if (root && live.spec.suspend && await hasLeftGit(flux, node, live)) {
      warn(
        `${node.title} is no longer in Git, so it stays suspended. Delete it before you add it to Git again. Deleting it deletes no other object`,
      );
      await flux.patch(node, { metadata: { annotations: { [SWITCH_RECORD]: null, [PROBE]: null } } }, signal);
      return { done: true };
    }
    const isSuspended = root && staysSuspended(live);
    if (isSuspended) {
      warn(`${node.title} stays suspended, because it is suspended in Git or was suspended before the switch`);
    }
    const { releases = [], restore: { annotations, spec } = {} } = readRecord<Restore>(live) ?? {};
    const entries = await readFluxInventory(live, target);
    const manager = isKustomization(node) ? "kustomize-controller" : "helm-controller";
    await returnFields(target, entries, { releases, manager }, signal);
    // The objects that Flux no longer lists keep their marker.
    await setKeepMarker(target, entries, undefined, signal);
    await setKeepMarker(target, entries, undefined, signal, getProtectionManager(node));
    const metadata = { annotations: { ...annotations, [SWITCH_RECORD]: null, [FORCE_AT]: null, [PROBE]: null } };
    if (root && isSuspendedInGit(live)) {
      // A field with a second manager would stay when it is removed from Git.
      const { resourceVersion, managedFields } = (await flux.get(node, signal)).metadata;
      const others = managedFields!.filter(({ manager }) => manager !== SWITCH_MANAGER) as unknown as JsonValue;
      await flux.patch(node, { metadata: { resourceVersion: resourceVersion!, managedFields: others } }, signal);
    }
    const restored = { ...spec, ...attachSource(live), suspend: isSuspended || null };
    await flux.patch(node, { metadata, spec: restored }, signal, ADOPTED_MANAGER);
    return { done: true };
  };
}

/**
 * Returns a blocker for each dependency of `node` that has a `readyExpr` and stays switched to Convoy. Flux does not
 * update the status of such a dependency, so the expression would read an outdated status.
 *
 * If `node` is a parent Kustomization, this returns no blockers. Its dependencies cannot return to Flux first, because
 * undoing `convoy switch --finish` resumes the parents before any application.
 */
function findStaleDependencies(graph: FluxGraph, node: FluxNode, { selected }: SwitchContext): string[] {
  return graph.edgesTo(node)
    .filter(({ leader, hasExpression }) =>
      hasExpression && !isParent(node) && isSwitched(leader) && !selected.has(leader.title)
    )
    .map(({ leader }) =>
      `${node.title} would stall, because its readyExpr reads ${leader.title}, which is switched: return that object to Flux first or ` +
      "in the same command."
    );
}

function findSwitchedLeaders(graph: FluxGraph, node: FluxNode, { selected }: SwitchContext): string[] {
  return graph.nodes.filter((other) => isSwitched(other) && !selected.has(other.title)).flatMap((other) => {
    const edge = graph.affectedEdges(other).find(({ type, follower }) =>
      // A Release that applies the object takes the place of its parent.
      follower === node && !(type === "child" && getOwner(node.object))
    );
    if (!edge) return [];
    const effect = edge.type === "child" ? "would not get its spec from Git" : "would stall";
    return [`${node.title} ${effect} while ${other.title} is suspended: select the Release of that object too.`];
  });
}

function listNotes(graph: FluxGraph, { title, object, inventory }: FluxNode, context: SwitchContext): string[] {
  const notes = [
    `${title} deploys what its own spec and source specify, so copy any change that you made only to the Release.`,
  ];
  if (context.root) {
    return [
      "Flux deploys what Git says now. It does not delete the objects that were removed from Git since the switch " +
      "and that Convoy has kept.",
    ];
  }
  if (readRecord<Restore>(object)?.restore.spec?.suspend === true) {
    const source = describeGeneratingTool(object) ?? "its parent";
    notes.push(`${title} was suspended before the switch. Remove spec.suspend from the source of ${source} too.`);
  }
  const managed = new Set(context.releases.flatMap(({ objects }) => objects.map(entryId)));
  const removed = inventory.filter((entry) => !managed.has(entryId(entry)) && !entry.group.endsWith(".fluxcd.io"));
  notes.push(
    `Objects that were removed from the source of ${title} since the switch are not deleted, and no tool manages them` +
      (removed.length > 0 ? `. Check ${formatNames(removed.map(formatObjectRef))}.` : "."),
  );
  for (const child of object.spec.kubeConfig ? [] : inventory.filter((e) => isDeployer(e) && !graph.find(e))) {
    notes.push(`${title} creates ${child.kind} ${child.namespace}/${child.name} again if that object is still in Git.`);
  }
  return notes;
}

/**
 * Lets parent Kustomizations apply an object on the way back. A parent's health check may wait for that very object, so
 * these steps end when the parent has applied it, and not when the parent's reconciliation ends.
 * The object stays suspended, unless Git sets `suspend: false`.
 */
function updateFromParents(
  flux: Connection,
  node: FluxNode,
  parents: FluxNode[],
  context: SwitchContext,
): Step["advance"] {
  const enable: Step["advance"] = async (signal) => {
    const before = readRecord<Restore>(await flux.get(node, signal))?.restore.annotations?.[RECONCILE] ?? null;
    await flux.patch(
      node,
      { metadata: { annotations: { [RECONCILE]: before, [PROBE]: "1" } } },
      signal,
      ADOPTED_MANAGER,
    );
    return { done: true };
  };
  const isEnough = async (signal: AbortSignal): Promise<boolean> =>
    !(await flux.get(node, signal)).metadata.annotations?.[PROBE];
  return inOrder(
    // After this, no reconciliation with an older revision can remove the probe.
    ...parents.map((parent) => applyCurrent(flux, parent)),
    enable,
    ...parents.map((parent) => applyCurrent(flux, parent, { isEnough })),
    suspend(flux, node, [], context).advance,
  );
}

/** Waits until Git's values have replaced the restored ones, which may be older. */
function awaitAdoption(flux: Connection, node: FluxNode, parents: FluxNode[]): Step["advance"] {
  const isEnough = async (signal: AbortSignal): Promise<boolean> =>
    !(await flux.get(node, signal)).metadata.managedFields?.some(({ manager }) => manager === ADOPTED_MANAGER);
  return inOrder(...parents.map((parent) => requestReconcile(flux, parent, { isEnough })));
}
