/**
 * Warns if an application depends on an object from a ResourceSet of the Flux Operator. Convoy does not evaluate
 * ResourceSets. `convoy bootstrap` copies the generated object from the cluster once, so Convoy misses later changes to
 * it.
 * @module
 */
import { isSwitchWanted } from "../../api/mod.ts";
import { objectItems } from "../../base/json_fields/mod.ts";
import { deploys, type FluxCluster, type FluxNode } from "../flux/objects.ts";
import { findResourceSet } from "../flux/resource_sets.ts";
import type { Following } from "./following.ts";

/** The advice for a generated object whose outdated copy would keep an application from getting new versions. */
const MOVE = "let a Kustomization apply it from Git, and run convoy bootstrap again";

export function reportCopies({ report, root: { settings } }: Following, cluster: FluxCluster): void {
  for (const set of cluster.others.values().filter(({ kind }) => kind === "ResourceSet")) {
    const differences = ["the objects that it generates stay with the Flux Operator"];
    report.all.set(set.key, { from: set, outputs: [], differences });
  }
  for (const node of [...cluster.nodes.values()].filter(deploys)) {
    const outcome = report.all.get(node.key);
    if (!outcome) continue;
    // `frozen` lists the objects that select the application's version, so an outdated copy of one would stop its
    // updates. These are the Kustomization or HelmRelease itself and its sources, except:
    // - A Kustomization that applies other Flux objects. Flux keeps running it until the migration is finished.
    // - A HelmRepository, or the source of the branch that Convoy follows. Neither selects a version.
    const frozen = [
      ...node.content?.hasFluxObjects ? [] : [node],
      ...listSources(node).filter((source) => source.kind !== "HelmRepository" && !cluster.findFollowed!(source)),
    ];
    for (const used of [...listLineage(node), ...listSources(node)]) {
      const set = used.parent || used.location ? undefined : findResourceSet(used.object);
      if (!set) continue;
      const copy = `${set} generates ${used.key}, and the root has only a copy of that from its bootstrap`;
      const message = `${copy}: ${
        frozen.includes(used) ? MOVE : "run convoy bootstrap again after a commit changes it"
      }`;
      outcome.differences.push(message);
      // A blocker stops Convoy from deploying the application. Skip it if the user has already run `convoy switch` for
      // the application, or its new commits would no longer be deployed.
      if (frozen.includes(used) && !isSwitchWanted(settings, node.key)) {
        outcome.blockers = [...outcome.blockers ?? [], { reason: "Unsupported", message }];
      }
    }
  }
}

function listLineage(node: FluxNode | undefined): FluxNode[] {
  return node ? [node, ...listLineage(node.parent)] : [];
}

function listSources({ spec, cluster, namespace: own }: FluxNode): FluxNode[] {
  return objectItems(["sourceRef", "chartRef", "chart.spec.sourceRef"].map((path) => spec.peek(path) ?? null))
    .flatMap(({ kind, namespace, name }) => cluster.find(`${kind} ${namespace || own}/${name}`) ?? []);
}
