/** Lays out the graph of a Release's objects as cards from left to right, and groups the healthy objects. @module */
// @ts-types="@types/d3-hierarchy"
import { hierarchy, type HierarchyRectangularNode, partition } from "d3-hierarchy";
import type { Release } from "../../../../../shared/api/mod.ts";
import { hasDrifted, readHookState, readObjectHealth } from "../../../../../shared/api/state/mod.ts";
import { GROUP } from "../../api/resources.ts";
import { getHeadword } from "../../fleet/model.ts";
import { describeNode } from "./node_state.tsx";
import { canOwnPods, type Expanded, type FilteredTree, type TreeNode } from "./tree_model.ts";

/** An object, a group of healthy objects of one kind, or the Release. */
export interface Card {
  id: string;
  kind: string;
  name: string;
  /** The card's object. Unset for a group and for the Release. */
  node?: TreeNode;
  /** The objects of a group. */
  members?: TreeNode[];
  /** Whether the card has an extra line for its restarts, its drift or, for an application, its further states. */
  hasNotes?: boolean;
  restarts?: number;
  cause?: string;
  /** Whether the card's children are shown. Unset for a card that cannot be folded. */
  isExpanded?: boolean | undefined;
  children: Card[];
}

/** A card with its position. `x0` is its top and `y0` its left edge, because d3 lays out from top to bottom. */
export type PlacedCard = HierarchyRectangularNode<Card>;

export interface Graph {
  /** Each card precedes its children. The first one is the Release. */
  cards: PlacedCard[];
  width: number;
  height: number;
}

/** These sizes are in pixels, and match graph.css. */
export const CARD_WIDTH = 248;
export const COLUMN_GAP = 40;
const ROW_GAP = 10;
const BASE_HEIGHT = 36;
const LINE_HEIGHT = 17;
const NOTES_HEIGHT = 24;
/**
 * These patterns estimate where the browser wraps the text of a card. Each match is one line. A name wraps after a
 * hyphen, at up to 29 characters. The cause of a problem wraps at a space, at up to 34 characters.
 */
const NAME_LINE = /.{1,29}(?:$|(?<=-))|.{29}/gs;
const CAUSE_LINE = /.{1,34}(?:$|\s)|.{34}/gs;

/**
 * How many healthy objects of one kind, under the same parent, are shown as separate cards. If there are more, they are
 * folded into one group card. The limits are high enough that a small application still shows its workloads and Pods.
 */
const MAX_UNGROUPED = { workloads: 8, pods: 4, others: 2 };

/**
 * Turns the filtered tree into cards, and positions them.
 * @param revealed the IDs of objects whose groups start unfolded
 */
export function buildGraph(
  release: Release,
  { roots, matches, isSearch }: FilteredTree,
  expanded: Expanded,
  revealed: ReadonlySet<string>,
): Graph {
  const hasNamespaces = new Set(roots.map(({ key }) => key.namespace).filter(Boolean)).size > 1;
  const isRevealed = (node: TreeNode): boolean => revealed.has(node.id) || node.children.some(isRevealed);

  function toCard(node: TreeNode): Card {
    const { id, key, entry, hook, application, parent } = node;
    const children = matches.get(node)!;
    const isExpanded = children.length > 0 ? expanded.get(id) ?? true : undefined;
    const name = hasNamespaces && key.namespace && !parent ? `${key.namespace}/${key.name}` : key.name;
    const restarts = isExpanded ? 0 : node.restarts ?? 0;
    const hasCause = node.severity > 0 && (!parent || node.live?.cause !== undefined);
    return {
      id,
      kind: hook ? `${key.kind}, ${hook.phase} hook` : key.kind,
      name,
      node,
      hasNotes: restarts > 0 ||
        (application ? node.severity > 0 && application.words.length > 1 : entry !== undefined && hasDrifted(entry)),
      restarts,
      cause: hasCause ? describeNode(node, release) : "",
      isExpanded,
      children: isExpanded ? toCards(children, id) : [],
    };
  }

  function toGroup(id: string, members: TreeNode[]): Card {
    const { kind } = members[0]!.key;
    const isExpanded = expanded.get(id) ?? members.some(isRevealed);
    const restarts = isExpanded ? 0 : members.reduce((sum, { restarts = 0 }) => sum + restarts, 0);
    const name = `${members.length.toLocaleString("en")} ${pluralize(kind)}`;
    const children = isExpanded ? members.map(toCard) : [];
    return { id, kind, name, members, hasNotes: restarts > 0, restarts, isExpanded, children };
  }

  function toCards(siblings: TreeNode[], parentId: string): Card[] {
    const groups = Map.groupBy(siblings, (node) => !isSearch && findGroup(node) || node);
    return [...groups].flatMap(([group, members]) =>
      members.length > limitUngrouped(members[0]!) ? toGroup(`${parentId}*${group}`, members) : members.map(toCard)
    );
  }

  return placeCards({ id: "*", kind: "Release", name: release.metadata.name, children: toCards(roots, "") });
}

/**
 * Returns the key of an object's group card, or undefined if the object is not healthy. The key consists of the kind
 * and the status, so that one status badge fits all members of a group.
 */
function findGroup({ key, severity, application, entry, hook, live }: TreeNode): string | undefined {
  const state = application
    ? getHeadword(application)
    : (entry ? readObjectHealth(entry) : hook && readHookState(hook))?.state ?? live?.health;
  if (severity > 0 || !["Healthy", "Ready", "Matching", "Succeeded"].includes(state ?? "")) return undefined;
  const status = application || entry || hook ? state : live?.status;
  return [key.kind, key.group, status?.replaceAll(" ", "")].filter(Boolean).join(".");
}

function limitUngrouped({ key }: TreeNode): number {
  if (key.kind === "Pod") return MAX_UNGROUPED.pods;
  return canOwnPods(key, undefined) || key.group === GROUP ? MAX_UNGROUPED.workloads : MAX_UNGROUPED.others;
}

function pluralize(kind: string): string {
  if (/(ss|us|x|ch|sh)$/.test(kind)) return `${kind}es`;
  return kind.endsWith("s") ? kind : `${kind.replace(/(?<![aeou])y$/, "ie")}s`;
}

export function countLines({ name, cause = "" }: Card): { name: number; cause: number } {
  const count = (text: string, line: RegExp, limit: number): number => Math.min(limit, text.match(line)?.length ?? 0);
  return { name: count(name, NAME_LINE, 5), cause: count(cause, CAUSE_LINE, 3) };
}

/** Computes a card's height from its text, so that cards outside the viewport need not be rendered to be measured. */
export function measureCard(card: Card): number {
  const { name, cause } = countLines(card);
  return BASE_HEIGHT + (name + cause) * LINE_HEIGHT + (card.hasNotes ? NOTES_HEIGHT : 0);
}

/**
 * Positions the cards, with each card's children in the column to its right. A card is level with its first child, and
 * its next sibling starts below all of its descendants. As a result, a card stays in place when the user unfolds it.
 * The child with the worst problem sorts first, so the path from the Release to that problem is a straight line.
 */
function placeCards(release: Card): Graph {
  const root = hierarchy(release).eachAfter((card) => {
    const below = card.children?.reduce((sum, { value }) => sum + value!, 0) ?? 0;
    Object.assign(card, { value: Math.max(below, measureCard(card.data) + ROW_GAP) });
  });
  const [width, height] = [(root.height + 1) * (CARD_WIDTH + COLUMN_GAP), root.value!];
  const cards: PlacedCard[] = [];
  partition<Card>().size([height, width]).round(true)(root).eachBefore((card) => cards.push(card));
  return { cards, width: width - COLUMN_GAP, height: height - ROW_GAP };
}
