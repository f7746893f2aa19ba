/** Plans how Flux stops an object of a following root, while everything around it keeps running. @module */
import { formatNames } from "../../../shared/base/format/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { entryId, type EntryKey, formatObjectRef } from "../../../shared/status/inventory/mod.ts";
import type { Part, Step, SwitchContext } from "../adapter.ts";
import { FLUX_PRUNE, setKeepMarker } from "./deployed.ts";
import { describeGeneratingTool, generatesSuspend } from "./generator.ts";
import type { FluxGraph } from "./graph.ts";
import {
  Connection,
  findCondition,
  type FluxNode,
  isKustomization,
  isParent,
  isSuspendedInGit,
  isSwitched,
  SWITCH_MANAGER,
} from "./objects.ts";
import { type Companions, listRestarts, listSideEffects } from "./side_effects.ts";
import { findWaiting, listEarlyResumes, planSuspension, staysActive } from "./stop.ts";

export async function planConvertedStop(
  flux: Connection,
  graph: FluxGraph,
  node: FluxNode,
  context: SwitchContext,
  companions: Companions,
): Promise<Part> {
  const { title, object } = node;
  const isTakenOver = context.releases.length > 0
    ? context.releases.every(({ release }) => !release.spec.observeOnly)
    : context.root!.spec.render.convert!.finished;
  if (isTakenOver && isSwitched(node) && object.spec.suspend) return {};
  const { notes, steps } = planSuspension(flux, graph, node, context);
  steps.splice(1, 0, keepReady(flux, node));
  const shared = listSharedObjects(graph, node);
  if (shared.length > 0) steps.push(protect(shared, context));
  const waiting = [...graph.dependents(node), ...graph.checkers(node)].filter((other) => staysActive(other, context));
  waiting.push(...graph.activeParents(node).filter((one) => one.object.spec.wait && staysActive(one, context)));
  if (waiting.length > 0) {
    const names = formatNames([...new Set(waiting.map(({ title }) => title))]);
    notes.push(`Flux takes ${title} to be ready from now on, so ${names} no longer waits for its rollouts.`);
  }
  if (node.inventory.some(({ kind, name }) => kind === "FluxInstance" || name === "kustomize-controller")) {
    notes.push(`${title} stops upgrading Flux, and Convoy never applies Flux's own controllers.`);
  }
  return {
    blockers: [...listBlockers(graph, node, context)],
    gitChanges: listEarlyResumes(graph, node),
    notes: [...notes, ...await listRestarts(node, context), ...listSideEffects(companions, node)],
    steps,
  };
}

function* listBlockers(graph: FluxGraph, node: FluxNode, context: SwitchContext): Iterable<string> {
  const { title, object } = node;
  if (object.metadata.deletionTimestamp) yield `${title} is being deleted: wait until Flux has finished.`;
  if (isSwitched(node)) return;
  const children = graph.children(node);
  const repository = context.root!.spec.source.git?.repository;
  const isForeign = context.releases.some(({ release }) => release.spec.source.git?.repository !== repository);
  if (isForeign && children.length > 0 && !children.some((one) => isSwitched(one) || context.selected.has(one.title))) {
    yield `${title} applies ${formatNames(children.map(({ title }) => title))} from a source that the root does not ` +
      "read, so no tool would update them: leave it with Flux, or follow that source with its own root.";
  }
  const generator = describeGeneratingTool(object);
  // A parent that gets its other settings back still applies nothing.
  if (generator && (!isParent(node) || generatesSuspend(object))) {
    yield `${title} is written by ${generator}, which would undo the switch: let a Kustomization apply it from Git.`;
  }
  if (
    object.spec.suspend && !isSuspendedInGit(object) && context.releases.some(({ release }) => !release.spec.suspend)
  ) {
    yield `${title} is suspended on the cluster but not in Git, so Convoy would deploy it: resume it first.`;
  }
  const ready = findCondition(object, "Ready");
  if (ready?.status !== "False" || ready.reason === "DependencyNotReady") return;
  for (const other of [...graph.dependents(node), ...findWaiting(graph, node)]) {
    if (!staysActive(other, context)) continue;
    yield `${other.title} waits for ${title}, which has failed (${ready.reason}), and would stop waiting: repair it first.`;
  }
}

/** A suspended object keeps its conditions, and a commit may have arrived just before the suspension. */
function keepReady(flux: Connection, node: FluxNode): Step {
  return {
    description: `Keep what waits for ${node.title} in Flux from stalling`,
    async advance(signal) {
      const live = await flux.get(node, signal);
      const { generation: observedGeneration = 0, resourceVersion = null } = live.metadata;
      const isReady = findCondition(live, "Ready")?.status === "True";
      if (isReady && live.status?.observedGeneration === observedGeneration) return { done: true };
      const ready = {
        type: "Ready",
        status: "True",
        reason: "SwitchedToConvoy",
        message: "Convoy deploys this application",
        observedGeneration,
        lastTransitionTime: rfc3339(flux.clock.now()),
      };
      const body = { metadata: { resourceVersion }, status: { observedGeneration, conditions: [ready] } };
      const options = { subresource: "status", fieldManager: SWITCH_MANAGER, signal };
      await flux.client.patch(node.resource, live.metadata, { type: "merge", body }, options);
      return { done: true };
    },
  };
}

/**
 * Returns the objects that others need too: those of several Kustomizations, and the GitRepositories, which a Release has
 * only while image automation uses them.
 */
function listSharedObjects(graph: FluxGraph, node: FluxNode): EntryKey[] {
  const local = graph.nodes.filter((other) => isKustomization(other) && !other.object.spec.kubeConfig);
  if (!local.includes(node)) return [];
  const elsewhere = new Set(local.flatMap((other) => other === node ? [] : other.inventory.map(entryId)));
  return node.inventory.filter((entry) => entry.kind === "GitRepository" || elsewhere.has(entryId(entry)));
}

function protect(entries: EntryKey[], context: SwitchContext): Step {
  return {
    description: `Keep both tools from pruning ${formatNames(entries.map(formatObjectRef))}`,
    async advance(signal) {
      await setKeepMarker(new Connection(await context.connectToTarget(), context.clock), entries, FLUX_PRUNE, signal);
      return { done: true };
    },
  };
}
