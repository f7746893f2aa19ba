/**
 * Finds the Flux objects that are suspended on the cluster but not in Git. A Release takes its settings from Git, so
 * after a switch it would ignore the suspension and deploy the pending changes.
 * @module
 */
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { formatTitle, ignoreForbidden, ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import type { SwitchContext } from "../adapter.ts";
import type { FluxGraph } from "./graph.ts";
import {
  type Connection,
  type FluxNode,
  type FluxObject,
  isSuspendedInGit,
  isSwitched,
  type Reference,
} from "./objects.ts";

/**
 * Returns a blocker for each object that someone has suspended by hand. It checks `node`, the parents that update its
 * spec, and the sources of both.
 */
export async function listHolds(
  flux: Connection,
  graph: FluxGraph,
  node: FluxNode,
  { releases }: SwitchContext,
): Promise<string[]> {
  // There is no blocker if an earlier run of `convoy switch` has suspended the object. There is also none if all of its
  // Releases are paused, because they would deploy nothing.
  if (isSwitched(node) || releases.every(({ release }) => release.spec.suspend)) return [];
  const objects = [node, ...graph.parents(node).filter((parent) => !isSwitched(parent))].map(({ object }) => object);
  const sources = await Promise.all(objects.map((object) => findSource(flux, object)));
  const held = [...objects, ...sources].filter((one) => one?.spec?.suspend && !isSuspendedInGit(one));
  return [...new Set(held.map((one) => formatTitle(one!)))].map((title) =>
    `${title} is suspended on the cluster but not in Git, so Convoy would deploy ${
      title === node.title ? "it" : `the changes that this suspension holds back from ${node.title}`
    }: resume it first.`
  );
}

async function findSource(
  { mapper, client }: Connection,
  { metadata, spec }: FluxObject,
): Promise<FluxObject | undefined> {
  const reference = spec.sourceRef ?? spec.chartRef ?? getField(spec, "chart", "spec", "sourceRef");
  const { kind, namespace = metadata.namespace!, name } = reference as Reference | undefined ?? {};
  const resource = kind && await mapper.resourceFor({ group: "source.toolkit.fluxcd.io", kind });
  if (!resource || !name) return undefined;
  return await ignoreForbidden(ignoreNotFound(client.get<FluxObject>(resource, { namespace, name })));
}
