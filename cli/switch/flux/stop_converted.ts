/** Plans how Flux stops an object of a following root, while everything around it keeps running. @module */
import { formatNames } from "../../../shared/base/format/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { entryId, type EntryKey, formatObjectRef } from "../../../shared/status/inventory/mod.ts";
import { type Part, type Step, type SwitchContext, toAdvance } from "../adapter.ts";
import { describeGeneratingTool, generatesSuspend } from "./generator.ts";
import type { FluxGraph } from "./graph.ts";
import { listHolds } from "./holds.ts";
import {
  type Connection,
  findCondition,
  type FluxNode,
  type FluxObject,
  isKustomization,
  isParent,
  isSwitched,
} from "./objects.ts";
import { protectFromPruning } from "./protect.ts";
import { type Companions, listRestarts, listSideEffects } from "./side_effects.ts";
import { findWaiting, listEarlyResumes, planSuspension, staysActive } from "./stop.ts";
import { SWITCH_MANAGER } from "../record.ts";

const SWITCHED = "SwitchedToConvoy";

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
  const followers = [...graph.dependents(node), ...graph.checkers(node)];
  const parents = graph.activeParents(node).filter((one) => one.object.spec.wait && staysActive(one, context));
  const waiting = [...followers.filter((other) => staysActive(other, context)), ...parents];
  // If other Flux objects wait for this one, let its running health check finish first. If the check failed later, it
  // would set Ready to False, and the suspended object would never become Ready again. This includes dependents that
  // Convoy already deploys, because they need Ready if they return to Flux.
  const { notes, steps } = planSuspension(flux, graph, node, context, followers.length + parents.length > 0);
  steps.splice(1, 0, keepReady(flux, node, context));
  const shared = listSharedObjects(graph, node);
  if (shared.length > 0) {
    steps.push({
      description: `Keep both tools from pruning ${formatNames(shared.map(formatObjectRef))}`,
      ...protectFromPruning(node, shared, context),
    });
  }
  if (waiting.length > 0) {
    const names = formatNames([...new Set(waiting.map(({ title }) => title))]);
    notes.push(`Flux treats ${title} as ready from now on, so ${names} no longer waits for its rollouts.`);
  }
  if (node.inventory.some(({ kind, name }) => kind === "FluxInstance" || name === "kustomize-controller")) {
    notes.push(`${title} stops upgrading Flux, and Convoy never applies Flux's own controllers.`);
  }
  return {
    blockers: [...listBlockers(graph, node, context), ...await listHolds(flux, graph, node, context)],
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
    yield `${title} applies ${
      formatNames(children.map(({ title }) => title))
    } from a source that the root Release does not ` +
      "read, so no tool would update them: leave it with Flux, or follow that source with its own root Release.";
  }
  const generator = describeGeneratingTool(object);
  // A parent that gets its other settings back still applies nothing.
  if (generator && (!isParent(node) || generatesSuspend(object))) {
    yield `${title} is written by ${generator}, which would undo the switch: let a Kustomization apply it from Git.`;
  }
  for (const { follower, hasExpression } of graph.edgesFrom(node)) {
    if (!hasExpression || isSwitched(follower) || context.selected.has(follower.title)) continue;
    yield `${follower.title} would stall, because its readyExpr reads ${title}, which Flux stops updating: switch it ` +
      "first or in the same command, or remove the readyExpr in Git.";
  }
  const ready = findCondition(object, "Ready");
  if (ready?.status !== "False" || ready.reason === "DependencyNotReady") return;
  for (const other of [...graph.dependents(node), ...findWaiting(graph, node)]) {
    if (!staysActive(other, context)) continue;
    yield `${other.title} waits for ${title}, which has failed (${ready.reason}), and would stop waiting: repair it first.`;
  }
}

/** A suspended object keeps its conditions, and a commit may have arrived just before the suspension. */
function keepReady(flux: Connection, node: FluxNode, { lease }: SwitchContext): Step {
  let before: FluxObject | undefined;
  const write = ({ metadata }: FluxObject, status: object, signal: AbortSignal): Promise<unknown> => {
    const body = { metadata: { resourceVersion: metadata.resourceVersion }, status };
    const options = { subresource: "status", fieldManager: SWITCH_MANAGER, signal };
    return flux.client.patch(node.resource, metadata, { type: "merge", body }, options);
  };
  return {
    description: `Report ${node.title} as ready, so that Flux objects that wait for it do not stall`,
    async advance(signal) {
      const live = await flux.get(node, signal);
      const { generation: observedGeneration = 0 } = live.metadata;
      const isReady = findCondition(live, "Ready")?.status === "True";
      if (isReady && live.status?.observedGeneration === observedGeneration) return { done: true };
      const ready = {
        type: "Ready",
        status: "True",
        reason: SWITCHED,
        message: "Convoy deploys this application",
        observedGeneration,
        lastTransitionTime: rfc3339(flux.clock.now()),
      };
      before = live;
      await write(live, { observedGeneration, conditions: [ready] }, signal);
      return { done: true };
    },
    undo: toAdvance(async (signal) => {
      const live = before && await flux.get(node, signal);
      if (!live || !lease.holds(live) || findCondition(live, "Ready")?.reason !== SWITCHED) return;
      const { observedGeneration = null, conditions = null } = before!.status ?? {};
      await write(live, { observedGeneration, conditions }, signal);
    }),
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
