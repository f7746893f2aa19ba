/** Merges a Release's inventory with its live objects into a tree, and selects the rows to show. @module */
import type { LiveKey, LiveNode } from "../../../../../shared/api/live/mod.ts";
import type { HookRecord, InventoryEntry } from "../../../../../shared/api/mod.ts";
import { GROUP } from "../../api/resources.ts";
import { type FleetRelease, isNotable } from "../../fleet/model.ts";
import { withQuery } from "../../router.ts";
import { hookObject, isHookFailing, rankProblem, readHookState } from "../../../../../shared/api/state/mod.ts";

export interface Inventory {
  entries: InventoryEntry[];
  hooks: HookRecord[];
}

export interface TreeNode {
  /** The value of the `object` query parameter. */
  id: string;
  key: LiveKey;
  entry?: InventoryEntry;
  /** The latest run, if the object is a hook in several phases. */
  hook?: HookRecord;
  live?: LiveNode;
  /**
   * The state of the child Release, if this node is a Release that was converted from an Argo CD or Flux application.
   * The parent Release does not report that state. It reports only that it has applied the child's manifest.
   */
  application?: FleetRelease;
  parent?: TreeNode;
  children: TreeNode[];
  /** The worst severity of the object and of those below it. */
  severity: number;
  /** The restarts of all Pods at or below the object. Unset if there are none. */
  restarts?: number;
}

export interface Tree {
  roots: TreeNode[];
  nodes: Map<string, TreeNode>;
}

export interface TreeRow {
  node: TreeNode;
  /** For the node and each of its ancestors, outermost first: whether a sibling follows it. */
  guides: boolean[];
  /** Unset for a node without visible children. */
  isExpanded: boolean | undefined;
}

const POD_OWNERS = new Set(["Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "Job", "CronJob", "Pod"]);
/** An object without problems starts collapsed if it has more children. */
const MAX_EXPANDED_CHILDREN = 12;

/** Returns an ID such as `Deployment.apps/shop/web`, which is how diffs name objects. */
export function formatId({ group, kind, namespace, name }: LiveKey): string {
  return [group ? `${kind}.${group}` : kind, namespace, name].filter(Boolean).join("/");
}

export function parseId(id: string): LiveKey {
  const [type = "", ...path] = id.split("/");
  const [kind = "", ...group] = type.split(".");
  return { group: group.join("."), kind, namespace: path.at(-2) ?? "", name: path.at(-1) ?? "" };
}

/** Returns the address that selects an object on the current page. Without a key, it selects nothing. */
export function selectionHref(key: LiveKey | undefined, view = ""): string {
  return withQuery({ tab: "objects", object: key ? formatId(key) : "", view, pod: "", container: "", previous: "" });
}

/**
 * Builds the tree of a Release's objects from its inventory, its hooks and the live objects.
 * @param applications the Release's child Releases by name, if it follows an Argo CD or Flux repository
 */
export function buildObjectTree(
  { entries, hooks }: Inventory,
  objects: LiveNode[],
  applications: ReadonlyMap<string, FleetRelease>,
): Tree {
  const nodes = new Map<string, TreeNode>();
  function add({ group = "", kind, namespace = "", name }: LiveKey): TreeNode {
    const key = { group, kind, namespace, name };
    const id = formatId(key);
    if (!nodes.has(id)) nodes.set(id, { id, key, children: [], severity: 0 });
    return nodes.get(id)!;
  }
  for (const hook of hooks.toSorted((a, b) => (a.startedAt ?? "").localeCompare(b.startedAt ?? "", "en"))) {
    Object.assign(add(hookObject(hook)), { hook, severity: isHookFailing(hook) ? 5 : 0 });
  }
  for (const entry of entries) {
    const application = isRelease(entry) ? applications.get(entry.name) : undefined;
    const severity = Math.max(rankProblem(entry), application ? rankApplication(application) : 0);
    Object.assign(add(entry), { entry, application, severity });
  }
  const byUid = new Map<string, TreeNode>();
  for (const live of objects) {
    const parent = byUid.get(live.ownerUid ?? "");
    // The inventory is newer than the live objects, so it decides which roots exist.
    if (!parent && !nodes.has(formatId(live)) || isOldRevision(live)) continue;
    const node = add(live);
    if (node.live) continue;
    node.live = live;
    byUid.set(live.uid, node);
    if (parent && !node.entry && !node.hook) {
      node.parent = parent;
      parent.children.push(node);
    }
    const own = live.health === "Degraded" || live.cause ? 4 : 0;
    for (let above: TreeNode | undefined = node; above; above = above.parent) {
      // The failed attempts of a Job that has succeeded are no problem of their owner.
      if (above === node || !hasSucceeded(above)) above.severity = Math.max(above.severity, own);
      if (live.restarts !== undefined) above.restarts = (above.restarts ?? 0) + live.restarts;
    }
  }
  for (const node of nodes.values()) node.children.sort((a, b) => b.severity - a.severity);
  const roots = [...nodes.values()].filter((node) => !node.parent).sort((a, b) =>
    b.severity - a.severity || rank(a) - rank(b) || (a.entry?.wave ?? 0) - (b.entry?.wave ?? 0)
  );
  return { roots, nodes };
}

export function isRelease({ group, kind }: LiveKey): boolean {
  return group === GROUP && kind === "Release";
}

/**
 * Returns how bad the state of a child Release is. A higher number is worse: a failing Release gets 4, like a Degraded
 * object.
 */
const rankApplication = (application: FleetRelease): number =>
  application.state === "Failing" ? 4 : isNotable(application) ? 2 : 0;

const isOldRevision = ({ kind, ownerUid, status }: LiveNode): boolean =>
  kind === "ReplicaSet" && ownerUid !== undefined && status?.startsWith("0/0") === true;

const hasSucceeded = ({ key, hook, entry, live }: TreeNode): boolean =>
  hook ? !isHookFailing(hook) : /Job$/.test(key.kind) && (entry?.state ?? live?.health) === "Healthy";

/** Workloads come first, then hooks. The order ignores live data, so that rows stay in place when it arrives. */
const rank = ({ key, hook }: TreeNode): number => hook ? 1 : POD_OWNERS.has(key.kind) ? 0 : 2;

export function listPodNodes(node: TreeNode): LiveNode[] {
  return node.live?.containers ? [node.live] : node.children.flatMap(listPodNodes);
}

/** Whether an object can have logs, as far as its kind and the inventory show. */
export function canOwnPods(key: LiveKey, cause: string | undefined): boolean {
  return POD_OWNERS.has(key.kind) || cause !== undefined;
}

/** Returns the object that best explains an unhealthy Release or an unfinished rollout. */
export function findWorstProblem({ roots }: Tree): TreeNode | undefined {
  return roots.find((node) => node.severity > 2) ??
    roots.find(({ entry, hook }) =>
      hook && readHookState(hook).state === "Running" || entry?.state && entry.state !== "Healthy"
    );
}

export interface TreeFilter {
  /** Words that must all occur in the kind, namespace, name, images or status of an object. */
  search: string;
  wave: string;
  problemsOnly: boolean;
}

export interface FilteredTree {
  roots: TreeNode[];
  /** Maps each node that passes the filter to those of its children that pass it too. */
  matches: Map<TreeNode, TreeNode[]>;
  isSearch: boolean;
}

/** Whether the user has unfolded or folded a node, by its ID. */
export type Expanded = ReadonlyMap<string, boolean>;

/** Returns the nodes that pass the filter. The owners and descendants of a node that matches the search stay too. */
export function filterTree({ roots }: Tree, filter: TreeFilter): FilteredTree {
  const words = filter.search.toLowerCase().split(/\s+/).filter(Boolean);
  const matches = new Map<TreeNode, TreeNode[]>();
  function keep(node: TreeNode, isOwnerMatch: boolean): boolean {
    if (filter.problemsOnly && node.severity === 0) return false;
    const isMatch = isOwnerMatch || matchesWords(node, words);
    const children = node.children.filter((child) => keep(child, isMatch));
    if (isMatch || children.length > 0) matches.set(node, children);
    return matches.has(node);
  }
  const isInWave = ({ entry }: TreeNode) => !filter.wave || entry && `${entry.wave ?? 0}` === filter.wave;
  const isSearch = words.length > 0;
  return { roots: roots.filter((node) => isInWave(node) && keep(node, !isSearch)), matches, isSearch };
}

/** Returns the visible rows of the table. */
export function listRows({ roots, matches, isSearch }: FilteredTree, expanded: Expanded): TreeRow[] {
  const rows: TreeRow[] = [];
  function append(siblings: TreeNode[], above: boolean[]): void {
    siblings.forEach((node, index) => {
      const children = matches.get(node)!;
      const guides = [...above, index < siblings.length - 1];
      const isOpen = expanded.get(node.id) ??
        (isSearch || node.severity > 2 || children.length <= MAX_EXPANDED_CHILDREN);
      rows.push({ node, guides, isExpanded: children.length > 0 ? isOpen : undefined });
      if (isOpen) append(children, guides);
    });
  }
  append(roots, []);
  return rows;
}

function matchesWords({ key, live, hook }: TreeNode, words: string[]): boolean {
  const text = `${key.kind} ${key.namespace}/${key.name} ${live?.images?.join(" ") ?? ""} ${live?.status ?? ""} ${
    hook ? `${hook.phase} hook` : ""
  }`.toLowerCase();
  return words.every((word) => text.includes(word));
}
