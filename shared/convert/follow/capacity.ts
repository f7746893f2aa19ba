/**
 * Finds the Argo CD or Flux object that makes a conversion too large to store, so that only this object fails, and not
 * the whole root.
 * @module
 */
import { Buffer } from "node:buffer";
import { formatOrigin } from "../../api/mod.ts";
import { formatNumber } from "../../base/format/mod.ts";
import { stringifyJson } from "../../base/json/mod.ts";
import { measureJsonText } from "../../base/yaml/mod.ts";
import { getId } from "../collector.ts";
import type { OutputObject } from "../conversion.ts";
import { isRelease, readOrigin } from "./assemble.ts";

const MIB = 2 ** 20;
/** The hub's size limit for a request, minus room for metadata and for the placeholders of refused objects. */
const MAX_REQUEST_BYTES = 3 * MIB - 16 * 1024;
/**
 * The size of one entry of the root's inventory, without its kind, namespace and name. It is the size in the health
 * loop's write, which is the largest write to the inventory.
 */
const ENTRY_BYTES = 244;
/** The size limits of a render, minus room for labels. */
const MAX_TOTAL_BYTES = 60 * MIB;
const MAX_TOTAL_VALUES = 1_400_000;
/** If one child accounts for this fraction of its parent's growth, the child fails instead of the parent. */
const MAIN_SHARE = 0.9;

const FIX = "correct it, or divide the repository among several roots";

interface Limit {
  max: number;
  measure(object: OutputObject): number;
  message: string;
  /**
   * Whether the limit applies to the root's inventory, which also lists placeholders and objects that await pruning.
   */
  isInventory?: boolean;
}

const LIMITS: readonly Limit[] = [{
  max: MAX_REQUEST_BYTES,
  measure: ({ kind, metadata: { namespace = "", name } }) => ENTRY_BYTES + `${kind}${namespace}${name}`.length,
  message:
    `the root would have more Releases and sources than it can store (about 11,000, with those that this commit removes): ${FIX}`,
  isInventory: true,
}, {
  max: MAX_TOTAL_BYTES,
  measure: countBytes,
  message: `the root's Releases would exceed ${MAX_TOTAL_BYTES / MIB} MiB: ${FIX}`,
}, {
  max: MAX_TOTAL_VALUES,
  measure: ({ spec }) => measureJsonText(stringifyJson(spec)).values,
  message: `the root's Releases would exceed ${formatNumber(MAX_TOTAL_VALUES)} values: ${FIX}`,
}];

/** How much an object and its descendants have added since the last Render. */
interface Growth {
  amount: number;
  children: Map<string, Growth>;
}

/**
 * Chooses the objects that must fail so that the conversion fits the size limits, and returns their errors by
 * `KIND NAMESPACE/NAME`. Only objects that have grown since the last Render are chosen.
 * @param refused the objects that have failed for this reason already
 */
export function findExcess(
  objects: readonly OutputObject[],
  previous: readonly OutputObject[],
  refused: ReadonlyMap<string, string>,
): [key: string, error: string][] {
  const candidates = objects.filter((one) => isRelease(one) && !refused.has(formatOrigin(readOrigin(one))));
  const large = candidates.filter((one) => countBytes(one) > MAX_REQUEST_BYTES);
  if (large.length > 0) {
    return large.map((
      one,
    ) => [formatOrigin(readOrigin(one)), "its Release would exceed 3 MiB: move its values to a file"]);
  }
  const before = new Map(previous.map((one) => [getId(one), one]));
  const ids = new Set(objects.map(getId));
  for (const { max, measure, message, isInventory } of LIMITS) {
    const removed = isInventory ? previous.filter((one) => !ids.has(getId(one))) : [];
    if ([...objects, ...removed].reduce((sum, one) => sum + measure(one), 0) <= max) continue;
    const top: Growth = { amount: 0, children: new Map() };
    for (const release of candidates) {
      const last = before.get(getId(release));
      const origin = readOrigin(release);
      const lineage = [...isInventory ? [] : [formatOrigin(origin)], ...origin.parents ?? []];
      addGrowth(top, lineage.toReversed(), measure(release) - (last ? measure(last) : 0));
    }
    const key = findCause(top, refused);
    if (key) return [[key, message]];
  }
  return [];
}

function countBytes({ spec }: OutputObject): number {
  return Buffer.byteLength(stringifyJson(spec));
}

function addGrowth(node: Growth, [key, ...below]: readonly string[], amount: number): void {
  if (amount <= 0 || key === undefined) return;
  const child = node.children.getOrInsertComputed(key, () => ({ amount: 0, children: new Map() }));
  child.amount += amount;
  addGrowth(child, below, amount);
}

/**
 * Returns the key of the deepest object in the tree that accounts for nearly all of the growth. An object that is
 * already refused is never returned, but its children are searched, because they can still grow.
 */
function findCause(node: Growth, refused: ReadonlyMap<string, string>, key?: string): string | undefined {
  const own = key !== undefined && !refused.has(key) ? key : undefined;
  for (const [childKey, child] of [...node.children].sort(([, a], [, b]) => b.amount - a.amount)) {
    if (own && child.amount < MAIN_SHARE * node.amount) break;
    const found = findCause(child, refused, childKey);
    if (found) return found;
  }
  return own;
}
