/** The relations between the Kustomizations and HelmReleases of one cluster. @module */
import type { EntryKey } from "../../../shared/status/inventory/mod.ts";
import { type FluxNode, isDeployer, isKustomization, type Reference } from "./objects.ts";

/** A relation by which `follower` needs `leader` to keep reconciling. */
export interface Edge {
  type: "child" | "dependent";
  leader: FluxNode;
  follower: FluxNode;
  /**
   * Whether the `dependsOn` entry of `follower` has a `readyExpr`. Such an expression can read any status field of
   * `leader`, and Flux no longer updates that status once `convoy switch` has suspended `leader`.
   */
  hasExpression?: boolean;
}

export class FluxGraph {
  readonly #byTitle: Map<string, FluxNode>;
  readonly #byLeader: Map<FluxNode, Edge[]>;
  readonly #byFollower: Map<FluxNode, Edge[]>;

  constructor(readonly nodes: readonly FluxNode[]) {
    this.#byTitle = new Map(nodes.map((node) => [node.title, node]));
    const edges: Edge[] = [];
    for (const node of nodes) {
      for (const entry of node.object.spec.kubeConfig ? [] : node.inventory.filter(isDeployer)) {
        const follower = this.find(entry);
        if (follower && follower !== node) edges.push({ type: "child", leader: node, follower });
      }
      for (const reference of node.object.spec.dependsOn ?? []) {
        const leader = this.#resolve(node, reference);
        if (leader) edges.push({ type: "dependent", leader, follower: node, hasExpression: !!reference.readyExpr });
      }
    }
    this.#byLeader = Map.groupBy(edges, ({ leader }) => leader);
    this.#byFollower = Map.groupBy(edges, ({ follower }) => follower);
  }

  find({ kind, namespace, name }: Omit<EntryKey, "group">): FluxNode | undefined {
    return this.#byTitle.get(`${kind} ${namespace}/${name}`);
  }

  #resolve({ object }: FluxNode, { kind, namespace, name }: Reference): FluxNode | undefined {
    return this.find({ kind: kind ?? object.kind, namespace: namespace || object.metadata.namespace!, name });
  }

  edgesFrom(leader: FluxNode): Edge[] {
    return this.#byLeader.get(leader) ?? [];
  }

  edgesTo(follower: FluxNode): Edge[] {
    return this.#byFollower.get(follower) ?? [];
  }

  children(node: FluxNode): FluxNode[] {
    return this.edgesFrom(node).filter(({ type }) => type === "child").map(({ follower }) => follower);
  }

  dependents(node: FluxNode): FluxNode[] {
    return this.edgesFrom(node).filter(({ type }) => type === "dependent").map(({ follower }) => follower);
  }

  /** Returns the objects whose inventory lists the node. */
  parents(node: FluxNode): FluxNode[] {
    return this.edgesTo(node).filter(({ type }) => type === "child").map(({ leader }) => leader);
  }

  /** Returns the parents that kustomize-controller still reconciles. */
  activeParents(node: FluxNode): FluxNode[] {
    return this.parents(node).filter((parent) => isKustomization(parent) && !parent.object.spec.suspend);
  }

  /** Returns the Kustomizations whose `healthChecks` name the node. `wait` overrides that field. */
  checkers(node: FluxNode): FluxNode[] {
    return this.nodes.filter((other) => {
      const { wait, kubeConfig, healthChecks = [] } = other.object.spec;
      return other !== node && !wait && !kubeConfig && healthChecks.some((ref) => this.#resolve(other, ref) === node);
    });
  }

  /** Returns the children and dependents at any depth. */
  followers(node: FluxNode): FluxNode[] {
    const found = new Set([node]);
    for (const leader of found) for (const { follower } of this.edgesFrom(leader)) found.add(follower);
    return [...found].slice(1);
  }

  /**
   * Returns the edges to the objects that need the node. An object that applies only Flux objects has no Release and
   * cannot be selected, so if it stalls, the edges from it count too.
   */
  affectedEdges(node: FluxNode): Edge[] {
    const edges = new Set(this.edgesFrom(node));
    for (const edge of edges) {
      const { follower } = edge;
      // A child keeps reconciling with the spec that it has.
      const isStalled = edge.type === "dependent" && !follower.object.spec.suspend;
      if (isStalled && appliesOnlyFlux(follower)) { for (const next of this.edgesFrom(follower)) edges.add(next); }
    }
    return [...edges].filter(({ follower }) => follower !== node);
  }
}

export function appliesOnlyFlux(node: FluxNode): boolean {
  const { inventory } = node;
  return isKustomization(node) && !node.object.spec.kubeConfig && inventory.length > 0 &&
    inventory.every(({ group }) => group.endsWith(".toolkit.fluxcd.io"));
}
