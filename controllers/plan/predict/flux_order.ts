/**
 * Finds the dependency cycles and the missing dependencies that a change adds to Flux objects, which could make Flux
 * wait forever. It reads the Flux objects and not the Releases converted from them, because Convoy creates no Release
 * for a Kustomization that applies only other Flux objects.
 * @module
 */
import { objectItems } from "../../../shared/base/json_fields/mod.ts";
import { deploys, FluxNode } from "../../../shared/convert/flux/objects.ts";
import type { ConvertedRepository } from "../../../shared/convert/follow/convert_repository.ts";
import { Takeovers } from "../../../shared/convert/follow/takeover.ts";

export interface OrderProblems {
  cycles: string[];
  /**
   * Messages about missing dependencies. They do not fail the plan, because a dependency can be applied from outside
   * the repository.
   */
  missing: string[];
}

/** The keys of the objects that each object waits for. */
type Waits = ReadonlyMap<string, readonly string[]>;

export function findNewOrderProblems(base: ConvertedRepository, merged: ConvertedRepository): OrderProblems {
  const [baseNodes, nodes] = [indexNodes(base), indexNodes(merged)];
  const [before, after] = [indexWaits(base, baseNodes), indexWaits(merged, nodes)];
  // If a Kustomization cannot be read before the change, the Flux objects that it applies are unknown. When the change
  // repairs it, their dependencies appear for the first time, but must not count as added by the change.
  const wasHidden = (node: FluxNode | undefined): boolean =>
    node !== undefined &&
    (baseNodes.has(node.key) ? Boolean(baseNodes.get(node.key)!.problem) : wasHidden(node.parent));
  const problems: OrderProblems = { cycles: [], missing: [] };
  const inCycles = new Set<string>();
  for (const [key, awaited] of after) {
    if (!baseNodes.has(key) && wasHidden(nodes.get(key))) continue;
    for (const other of awaited) {
      const isNew = !before.get(key)?.includes(other) && (baseNodes.has(other) || !wasHidden(nodes.get(other)));
      if (!nodes.has(other) && (isNew || baseNodes.has(other))) {
        problems.missing.push(
          `${key} depends on ${other}, which the plan did not find. ` +
            "Flux does not apply an object until its dependency exists: correct spec.dependsOn, unless the cluster has that object",
        );
      }
      const path = isNew && !inCycles.has(key) && findPath(after, other, key);
      if (!path) continue;
      for (const member of path) inCycles.add(member);
      problems.cycles.push(
        `These objects wait for each other: ${[key, ...path].join(" -> ")}. Remove an entry from spec.dependsOn`,
      );
    }
  }
  return problems;
}

function indexNodes({ following }: ConvertedRepository): ReadonlyMap<string, FluxNode> {
  const node = following.report.all.values().map(({ from }) => from).find((from) => from instanceof FluxNode);
  return node?.cluster.nodes ?? new Map();
}

/**
 * Maps each Flux object to the objects that it waits for. An object gets no entry if Flux does not reconcile it. For
 * example, Convoy may have taken it over with `convoy switch`, and its Release then reports the dependency problems.
 */
function indexWaits({ following }: ConvertedRepository, nodes: ReadonlyMap<string, FluxNode>): Waits {
  const takeovers = new Takeovers(following.root.settings, undefined);
  const active = nodes.values().filter((one) => deploys(one) && !one.isInactive && !takeovers.decide(one.key).isWanted);
  return new Map(active.map(({ key, kind, namespace, spec, children }) => [key, [
    ...objectItems(spec.peek("dependsOn")).map((other) => `${kind} ${other.namespace || namespace}/${other.name}`),
    ...spec.peek("wait") === true ? children.filter(deploys).map((child) => child.key) : [],
  ]]));
}

/** Returns the shortest chain of dependencies that leads from `from` to `to`, including both. */
function findPath(waits: Waits, from: string, to: string): string[] | undefined {
  const paths = new Map([[from, [from]]]);
  for (const [key, path] of paths) {
    if (key === to) return path;
    for (const next of waits.get(key) ?? []) paths.getOrInsertComputed(next, () => [...path, next]);
  }
  return undefined;
}
