/** Implements `applyChanges` of an ignore rule: an ignored field gets the manifest's value when that value changes. @module */
import type { Release } from "../../../api/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue, setKey } from "../../../base/json/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { advance, covers, type Pattern, type Step } from "../../drift/mod.ts";
import { type ClusterRules, resolveIgnoreRules } from "./policy.ts";
import { CHANGED_ANNOTATION, preservedPaths } from "./preserved.ts";

/**
 * An object's manifest before and after a change. Both have the namespace and the owner label that Convoy adds. They
 * lack the patches that Convoy adds at apply time, such as scaling a suspended workload to zero.
 */
export interface ManifestChange {
  before: Unstructured;
  after: Unstructured;
  /** The value of {@link CHANGED_ANNOTATION} that records the change as applied. */
  record: string;
}

/**
 * Returns the manifest's old and new version, or undefined if the live object has already received that change.
 * @param record the live object's {@link CHANGED_ANNOTATION}, which identifies the last change that it received
 */
export type FindChange = (record: string | undefined) => Promise<ManifestChange | undefined>;

type Value = JsonValue | undefined;

/**
 * The paths of ignored fields, relative to the value that is being merged. A field under `applied` gets the manifest's
 * new value when that value changes. A field under `kept` always keeps its live value, even if `applied` matches too.
 */
interface Rules {
  applied: readonly Pattern[];
  kept: readonly Pattern[];
}

/**
 * Finds the ignored fields that have `applyChanges` and whose value has changed in the manifest. Returns a copy of
 * `live` with their new values, or undefined if there are no such fields. The copy also has {@link CHANGED_ANNOTATION},
 * which marks the change as applied. A repeated apply therefore does not overwrite later edits on the cluster.
 * @param predicted the result of a dry run. If given, the copy is made from it instead, and gets no annotation
 */
export async function withIgnoredChanges(
  live: Unstructured,
  desired: Unstructured,
  release: Release,
  target: ClusterRules,
  findChange: FindChange | undefined,
  predicted?: Unstructured,
): Promise<Unstructured | undefined> {
  if (!findChange) return undefined;
  const applied = resolveIgnoreRules(release, desired, live, target, (rule) => rule.applyChanges === true).paths;
  const change = applied.length > 0 && await findChange(live.metadata.annotations?.[CHANGED_ANNOTATION]);
  if (!change) return undefined;
  const kept = [
    ...resolveIgnoreRules(release, desired, live, target, (rule) => !rule.applyChanges).paths,
    ...preservedPaths(desired, live, () => false),
    [{ name: "status" }],
  ];
  const [before, after, current] = [change.before, change.after, predicted ?? live] as unknown as JsonObject[];
  const rules = { applied, kept };
  const result = mergeChange(before, after, current, rules) as unknown as Unstructured;
  if (predicted) return equalJson(result, predicted) ? undefined : result;
  if (equalJson(result, live) && equalJson(mergeChange(before, after, before, rules), before)) return undefined;
  const annotations = { ...result.metadata.annotations, [CHANGED_ANNOTATION]: change.record };
  return { ...result, metadata: { ...result.metadata, annotations } };
}

/** Applies the changes from `before` to `after` to a copy of `live`, but only in the fields that `rules` select. */
function mergeChange(before: Value, after: Value, live: Value, rules: Rules): Value {
  if (rules.applied.length === 0 || covers(rules.kept) || equalJson(before ?? null, after ?? null)) return live;
  const values = [before, after, live].filter((value) => value !== undefined && value !== null);
  if (values.every(isObject)) return mergeMap(before, after, live, rules);
  const isSelected = covers(rules.applied);
  if (values.every(Array.isArray)) {
    const [old, next, current] = [before ?? [], after ?? [], live ?? []] as [JsonValue[], JsonValue[], JsonValue[]];
    if ([old, next, current].every(hasUniqueNames)) {
      const items = mergeNamedItems(old, next, current, rules);
      return items.length > 0 ? items : live && items;
    }
    if (live && (!isSelected || old.length === next.length && next.length === current.length)) {
      return current.map((item, index) =>
        index < next.length ? mergeChange(old[index], next[index], item, descend(rules, { index, item })) ?? item : item
      );
    }
  }
  return isSelected ? after ?? undefined : live;
}

function mergeMap(before: Value, after: Value, live: Value, rules: Rules): Value {
  const out: JsonObject = { ...live as JsonObject };
  for (const key of Object.keys({ ...before as JsonObject, ...after as JsonObject })) {
    const value = mergeChange(
      getField(before, key),
      getField(after, key),
      getField(live, key),
      descend(rules, { key }),
    );
    if (value === undefined) delete out[key];
    else setKey(out, key, value);
  }
  if (Object.keys(out).length > 0) return out;
  return covers(rules.applied) ? after ?? undefined : live && out;
}

/**
 * Applies the changes from `before` to `after` to a copy of the list `live`. It matches items by `name`, as in `env`.
 * It adds or removes an item only if the whole item is ignored. If only some of an item's fields are ignored, the
 * normal apply adds or removes the item.
 */
function mergeNamedItems(before: JsonValue[], after: JsonValue[], live: JsonValue[], rules: Rules): JsonValue[] {
  const find = (list: JsonValue[], item: JsonValue): Value => list.find((one) => getName(one) === getName(item));
  const isSelected = ({ applied, kept }: Rules): boolean => covers(applied) && !covers(kept);
  const out = live.flatMap((item, index): JsonValue[] => {
    const [old, next, own] = [find(before, item), find(after, item), descend(rules, { index, item })];
    if (next) return [mergeChange(old, next, item, own) ?? item];
    return old && isSelected(own) ? [] : [item];
  });
  for (const [index, item] of after.entries()) {
    const isAdded = !find(live, item) && !equalJson(find(before, item), item);
    if (isAdded && isSelected(descend(rules, { index, item }))) out.splice(index, 0, item);
  }
  return out;
}

function getName(item: JsonValue): Value {
  return getField(item, "name");
}

function hasUniqueNames(list: readonly JsonValue[]): boolean {
  return new Set(list.map(getName).filter((name) => typeof name === "string")).size === list.length;
}

function descend({ applied, kept }: Rules, step: Step): Rules {
  return {
    applied: covers(applied) ? applied.filter(({ length }) => length === 0) : advance(applied, step),
    kept: advance(kept, step),
  };
}
