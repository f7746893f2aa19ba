/** Plans how Flux stops deploying an application. @module */
import { NAMESPACES } from "../../../shared/api/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import type { Part, Step, SwitchContext } from "../adapter.ts";
import { Connection, SWITCH_MANAGER } from "./connection.ts";
import { checkFollowers } from "./followers.ts";
import { findGenerator } from "./generator.ts";
import type { FluxGraph } from "./graph.ts";
import { findCondition, type FluxNode, isKustomization, isSwitched } from "./objects.ts";
import { FLUX_PRUNE, setKeepMarker } from "./deployed.ts";
import { suspend } from "./suspend.ts";

export function planStop(flux: Connection, graph: FluxGraph, node: FluxNode, context: SwitchContext): Part {
  const { title, object } = node;
  const hasTakenOver = context.releases.every(({ release }) => !release.spec.observeOnly);
  if (hasTakenOver && isSwitched(node) && object.spec.suspend) return {};
  const { blockers, notes } = checkFollowers(graph, node, context);
  const remains = (other: FluxNode): boolean => !context.selected.has(other.title) && !other.object.spec.suspend;
  if (object.metadata.deletionTimestamp) blockers.push(`${title} is being deleted: wait until Flux has finished.`);
  if (!isSwitched(node)) {
    for (const other of findWaiting(graph, node).filter(remains)) {
      blockers.push(
        `${other.title} would stall, because it waits for ${title}, which is not ready: ` +
          "try again when it is ready, or remove the health check in Git.",
      );
    }
  }
  const namespaces = new Set(context.releases.flatMap(({ objects }) => objects.map(({ namespace }) => namespace)));
  if (namespaces.has("flux-system")) {
    notes.push(`${title} has objects in the namespace flux-system, so run flux uninstall only with --keep-namespace.`);
  }
  const steps: Step[] = [{
    description: `Suspend ${title}, and wait until Flux confirms that it has stopped`,
    advance: suspend(flux, node, graph.activeParents(node), context),
  }];
  if (isSwitched(node)) steps.push(withdrawKeepMarkers(node, context));
  for (const other of graph.nodes.filter((other) => isKustomization(other) && remains(other))) {
    if (!equalJson(other.object.spec.kubeConfig, object.spec.kubeConfig)) continue;
    const names = other.inventory.filter(({ group, kind, name }) =>
      !group && kind === "Namespace" && namespaces.has(name)
    )
      .map(({ name }) => name);
    if (names.length > 0) steps.push(protectNamespaces(names, other, context));
  }
  return { blockers, gitChanges: listGitChanges(graph, node), notes, steps };
}

/** Returns the Kustomizations whose health checks would never pass, because a suspended object keeps its conditions. */
function findWaiting(graph: FluxGraph, node: FluxNode): FluxNode[] {
  const status = findCondition(node.object, "Ready")?.status;
  return [
    ...status === "True" ? [] : graph.checkers(node),
    // Only older versions of kustomize-controller wait for a child that they no longer apply.
    ...status === "False" ? graph.parents(node).filter((parent) => parent.object.spec.wait) : [],
  ];
}

function listGitChanges(graph: FluxGraph, node: FluxNode): string[] {
  const { title, object } = node;
  const generator = findGenerator(object);
  if (generator && !object.spec.suspend) {
    return [`Set spec.suspend: true on ${title} in the source of ${generator}, which could revert the suspension.`];
  }
  if (isKustomization(node) || object.spec.suspend !== false) return [];
  return graph.activeParents(node).map((parent) =>
    `Remove spec.suspend: false from ${title} in the source of ${parent.title}. On the way back, it would resume ` +
    "helm-controller with settings that can uninstall the application."
  );
}

/** An interrupted way back leaves markers that would keep Convoy from pruning. */
function withdrawKeepMarkers({ title }: FluxNode, context: SwitchContext): Step {
  return {
    description: `Remove any keep markers that --back left on the objects of ${title}`,
    async advance(signal) {
      const target = new Connection(await context.connectToTarget(), context.clock);
      await setKeepMarker(target, context.releases.flatMap(({ objects }) => objects), undefined, signal);
      return { done: true };
    },
  };
}

/** Removing a folder with a Namespace and a HelmRelease from Git would otherwise delete the application. */
function protectNamespaces(names: string[], owner: FluxNode, context: SwitchContext): Step {
  return {
    description: `Keep ${owner.title} from pruning Namespace ${formatNames(names)}`,
    async advance(signal) {
      const client = await context.connectToTarget();
      const patch = { type: "merge", body: { metadata: { annotations: FLUX_PRUNE } } } as const;
      for (const name of names) {
        await ignoreNotFound(client.patch(NAMESPACES, { name }, patch, { fieldManager: SWITCH_MANAGER, signal }));
      }
      return { done: true };
    },
  };
}
