/**
 * Keeps the conversion of an Argo CD or Flux repository within its size limits. All converted Releases are children of
 * one Release, the "root", which can store only so much. This module finds the Argo CD or Flux object that causes an
 * excess, so that only that object fails to convert, and not the whole repository.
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
/**
 * The size limit for a request to Convoy's API server, minus a reserve. The reserve is for metadata and for placeholder
 * Releases, which replace the objects that are too large to convert.
 */
const MAX_REQUEST_BYTES = 3 * MIB - 16 * 1024;
/**
 * The bytes that each child adds to the root's ReleaseInventory, not counting its kind, namespace and name. The figure
 * applies to the largest write to the inventory, which records the children's health.
 */
const ENTRY_BYTES = 244;
/**
 * Limits on the total size of the root's children, in bytes and in the number of JSON values. They are below the limits
 * for a Release's manifests, to leave room for labels.
 */
const MAX_TOTAL_BYTES = 60 * MIB;
const MAX_TOTAL_VALUES = 1_400_000;
/**
 * Decides which object is blamed for exceeding a limit. If one child causes at least this fraction of its parent's
 * growth, only the child fails to convert. Otherwise, the parent fails.
 */
const MAIN_SHARE = 0.9;

const FIX = "correct it, or divide the repository among several roots";

interface Limit {
  max: number;
  measure(object: OutputObject): number;
  message: string;
  /**
   * Whether this is the size limit of the root's ReleaseInventory. An object that fails to convert still takes up room
   * there, as a placeholder Release. A child that this commit removes also stays there until it is pruned.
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

/**
 * How much the Releases of an Argo CD or Flux object and of its descendants have grown since the last conversion.
 * `amount` counts bytes or JSON values, depending on which limit is exceeded.
 */
interface Growth {
  amount: number;
  children: Map<string, Growth>;
}

/**
 * Chooses Argo CD or Flux objects to reject, so that the remaining Releases fit the size limits. Returns an error
 * message for each, by `KIND NAMESPACE/NAME`. If a limit on the total size is exceeded, the choice depends on how much
 * each object's Releases have grown since the last conversion (`previous`).
 * @param refused the objects that an earlier call has already rejected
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
 * Returns the key of the Argo CD or Flux object to blame for an exceeded limit. That is the deepest object in the tree
 * that accounts for nearly all of the added size (see `MAIN_SHARE`). An object in `refused` is already rejected and is
 * never returned, but its children are searched, because they can still grow.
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
