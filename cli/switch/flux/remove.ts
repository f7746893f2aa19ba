/** Plans the deletion of a suspended Flux object, which leaves the application and Helm's record in place. @module */
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import type { Part, Step, SwitchContext } from "../adapter.ts";
import { type Connection, type FluxNode, isSwitched } from "./objects.ts";
import { checkFollowers, isRendered } from "./followers.ts";
import { describeGeneratingTool } from "./generator.ts";
import type { FluxGraph } from "./graph.ts";

export function planRemove(flux: Connection, graph: FluxGraph, node: FluxNode, context: SwitchContext): Part {
  const { title, object } = node;
  const { blockers, notes } = checkFollowers(graph, node, context);
  const gitChanges: string[] = [];
  const isKept = (other: FluxNode): boolean => !context.selected.has(other.title);
  for (const parent of graph.parents(node).filter(isKept)) {
    if (isSwitched(parent)) {
      blockers.push(
        `${parent.title} would create ${title} again if --back resumes that parent: select the parent's Release too.`,
      );
    } else {
      gitChanges.push(`Remove ${title} from the source of ${parent.title}, and wait until Flux has applied that.`);
    }
  }
  const owner = getOwner(object);
  const generator = owner ? `Release ${owner.release}` : describeGeneratingTool(object);
  if (generator) gitChanges.push(`Remove ${title} from the source of ${generator}, which would create it again.`);
  for (const { type, follower } of graph.edgesFrom(node)) {
    if (type === "child" && !isKept(follower) && isRendered(follower, context)) {
      gitChanges.push(`Remove ${follower.title} from the source of the Release that replaces ${title}.`);
    } else if (type === "dependent" && isKept(follower) && isSwitched(follower)) {
      blockers.push(`${follower.title} could not return to Flux without ${title}: select its Release too.`);
    }
  }
  for (const checker of graph.checkers(node).filter((other) => isKept(other) && !other.object.spec.suspend)) {
    gitChanges.push(`Remove ${title} from the healthChecks of ${checker.title}, which would stall without it.`);
  }
  if (!object.spec.suspend) blockers.push(describeResumed(node));
  const { storageNamespace, history: [latest] = [] } = object.status ?? {};
  if (storageNamespace && latest) {
    notes.push(
      `Helm's record of ${title} stays, so helm uninstall would still delete the application. To remove the record, run: ` +
        `kubectl delete secret -n ${storageNamespace} -l owner=helm,name=${latest.name}`,
    );
  }
  return { blockers, gitChanges, notes, steps: [deleteSuspended(flux, node)] };
}

function describeResumed({ title }: FluxNode): string {
  return `${title} has been resumed, so deleting it could delete the application: run convoy switch again.`;
}

function deleteSuspended(flux: Connection, node: FluxNode): Step {
  return {
    description: `Delete the suspended ${node.title}`,
    async advance(signal) {
      const live = await ignoreNotFound(flux.get(node, signal));
      if (!live) return { done: true };
      const { uid = "", resourceVersion = "", deletionTimestamp, finalizers = [] } = live.metadata;
      if (uid !== node.object.metadata.uid) {
        return { failed: `${node.title} was created again: suspend it, and remove it from the source that applies it` };
      }
      if (!live.spec.suspend) return { failed: describeResumed(node) };
      if (!deletionTimestamp) {
        const options = { preconditions: { uid, resourceVersion }, signal };
        await ignoreNotFound(flux.client.delete(node.resource, live.metadata, options));
      }
      return { pending: `${node.title} is waiting for the finalizers ${finalizers.join(", ")}` };
    },
  };
}
