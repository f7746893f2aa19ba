/** Decides whether a revision still has what a user rolled back, for Releases and ReleaseSets. @module */
import type { Release } from "../../api/mod.ts";
import { isObject, type JsonValue } from "../../base/json/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { MASK, type RenderFacts } from "../../masking/mod.ts";
import { removeHashSuffix } from "../../render/inputs/mod.ts";
import { createMask } from "../../render/pipeline/mod.ts";

type NamedRender = RenderFacts & { renderRef: string };

/** Three Renders of one Release. One is undefined if that revision does not have the Release. */
export interface RollbackRenders {
  release: Release;
  /** What the rollback returned to. */
  good: NamedRender | undefined;
  /** What it replaced. */
  bad: NamedRender | undefined;
  candidate: NamedRender | undefined;
}

/** Images, and then chart versions. They count wherever they stand, so that renaming their object is no fix. */
const VERSIONS = [/\.image=(.+)/, /\.helm\.sh\/chart=(.+)/];
/** A checksum also changes with edits that fix nothing. */
const CHECKSUM = /[0-9a-f]{32}/;

/**
 * Whether the candidate has the images that the rollback removed from a cluster. If it removed none, the chart versions
 * count, and without those, all of the undone changes. Masked values never count, because a plan could otherwise confirm
 * a guess of one.
 */
export function repeatsRollback(releases: readonly RollbackRenders[]): boolean {
  const changed = releases.filter(({ good, bad }) => good?.renderRef !== bad?.renderRef);
  if (changed.length === 0) return false;
  if (changed.every(({ bad, candidate }) => bad?.renderRef === candidate?.renderRef)) return true;
  const before = new Set<string>();
  const after = new Set<string>();
  const current = new Set<string>();
  for (const { release, good, bad, candidate } of changed) {
    const mask = createMask(release, [good ?? [], bad ?? []].flat()).forObjects([]);
    const { name } = release.metadata;
    for (const object of good?.objects ?? []) addFields(before, name, mask(object));
    for (const object of bad?.objects ?? []) addFields(after, name, mask(object));
    for (const object of candidate?.objects ?? []) addFields(current, name, object);
  }
  for (const pattern of VERSIONS) {
    const removed = listValues(after, pattern).difference(listValues(before, pattern));
    if (removed.size > 0) return removed.isSubsetOf(listValues(current, pattern));
  }
  const undone = [...before.symmetricDifference(after)].filter((one) => !one.includes(MASK) && !CHECKSUM.test(one));
  return undone.length > 0 && undone.every((field) => current.has(field) === after.has(field));
}

function listValues(fields: ReadonlySet<string>, pattern: RegExp): Set<string> {
  return new Set([...fields].flatMap((field) => pattern.exec(field)?.[1] ?? []).filter((one) => !one.includes(MASK)));
}

/** Adds each field's path, and each line of its value as `PATH=LINE`. List items have no position. */
function addFields(fields: Set<string>, release: string, object: Unstructured): void {
  const visit = (value: JsonValue, path: string): void => {
    fields.add(path);
    if (Array.isArray(value)) {
      for (const item of value) visit(item, `${path}[${isObject(item) ? item["name"] ?? "" : ""}]`);
    } else if (isObject(value)) {
      for (const [key, item] of Object.entries(value)) visit(item, `${path}.${key}`);
    } else for (const line of `${value}`.split("\n")) fields.add(`${path}=${removeHashSuffix(line)}`);
  };
  const { kind, metadata: { namespace = "", name } } = object;
  visit(object as unknown as JsonValue, `${release} ${kind} ${namespace}/${removeHashSuffix(name)}`);
}
