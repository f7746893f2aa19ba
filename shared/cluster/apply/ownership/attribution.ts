/** Determines from `managedFields` which field manager set which fields of a live object. @module */
import { isManualManager } from "../../../api/state/mod.ts";
import { advance, covers, formatPath, parsePattern, type Pattern, type Step } from "../../drift/mod.ts";
import { cloneJson, equalJson, isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import type { ManagedFieldsEntry, StatusError, Unstructured } from "../../../kube/client/mod.ts";
import { BEFORE_FIRST_APPLY, type FieldSet } from "../../../kube/ssa/mod.ts";
import { OWNER_LABEL } from "../../target/mod.ts";
import {
  APPLY_MANAGER,
  FALLBACK_MANAGER,
  hasKeys,
  isOwnEntry,
  resolveElement,
  unionFields,
} from "../common/manager.ts";

/** Fields that kubectl writes for its own bookkeeping, and the status. */
const BOOKKEEPING: readonly Pattern[] = [
  "/metadata/annotations/kubectl.kubernetes.io~1last-applied-configuration",
  "/metadata/annotations/kubernetes.io~1change-cause",
  "/metadata/annotations/deployment.kubernetes.io~1revision",
  "/spec/template/metadata/annotations/kubectl.kubernetes.io~1restartedAt",
  "/status",
].map(parsePattern);

/** A scalar, an atomic value or an item of a set. */
interface Leaf {
  /** The path as fieldsV1 elements. */
  elements: string[];
  steps: Step[];
  value: JsonValue;
}

/** Returns the leaves of the live object that the entries own and Convoy does not. */
function findLeaves(live: Unstructured, entries: readonly ManagedFieldsEntry[]): Leaf[] {
  if (entries.length === 0) return [];
  const { managedFields = [] } = live.metadata;
  const all = unionFields(managedFields);
  return unionFields(entries).difference(unionFields(managedFields.filter(isOwnEntry))).paths().flatMap((elements) => {
    let value: JsonValue | undefined = live as unknown as JsonObject;
    let below: FieldSet | undefined = all;
    const steps: Step[] = [];
    for (const element of elements) {
      const child = resolveElement(element, value);
      steps.push(child.step);
      value = child.value;
      below = below?.nodes.get(element)?.below;
    }
    return value === undefined || below ? [] : [{ elements, steps, value }];
  });
}

/** Resolves a fieldsV1 element in a manifest, whose list items may omit keys that have defaults. */
function resolveInManifest(parent: JsonValue | undefined, element: string): JsonValue | undefined {
  const { step, value } = resolveElement(element, parent);
  const keys = "index" in step && step.keys;
  return keys && Array.isArray(parent) ? parent.find((item) => hasKeys(item, keys)) : value;
}

function selectEntries(object: Unstructured, matches: (manager: string) => boolean): ManagedFieldsEntry[] {
  return (object.metadata.managedFields ?? []).filter(({ manager = "" }) => matches(manager));
}

const isWithin = (path: string, parent: string): boolean =>
  path === parent || path.startsWith(`${parent}/`) || path.startsWith(`${parent}[`);
const overlaps = (a: string, b: string): boolean => isWithin(a, b) || isWithin(b, a);
const isSetItem = (step: Step): boolean => "index" in step && !step.keys;

/**
 * Returns the entries of the managers that set the values at the drifted paths. Kubernetes does not record who removed
 * a field or reordered a list, so such drift has no entry.
 *
 * @param applied the result of the dry run, unless it was rejected
 */
export function findDriftAuthors(
  live: Unstructured,
  paths: readonly string[],
  applied?: Unstructured,
): ManagedFieldsEntry[] {
  const isForeign = (manager: string) => !["", APPLY_MANAGER, FALLBACK_MANAGER, BEFORE_FIRST_APPLY].includes(manager);
  return selectEntries(live, isForeign).filter((entry) => {
    // An apply takes a field from its manager when it changes the value. Fields that the manager retains are not the cause.
    const retained = applied?.metadata.managedFields &&
      unionFields(selectEntries(applied, (manager) => manager === entry.manager));
    return findLeaves(live, [entry]).some(({ elements, steps }) => {
      const leaf = formatPath(steps);
      return retained ? !retained.has(elements) && paths.some((path) => overlaps(path, leaf)) : paths.includes(leaf);
    });
  });
}

/** Converts a Status field such as `spec.ports[0].name` to a JSON pointer. */
export function toJsonPointer(field: string): string {
  const steps = [...field.matchAll(/\[([^\]]*)\]|[^.[\]]+/g)].map((m) => m[1] ?? m[0]);
  return steps.map((step) => `/${step.replaceAll("~", "~0").replaceAll("/", "~1")}`).join("");
}

/** Returns the paths at or around the rejected fields where another manager replaced the manifest's value. */
export function findOverwrittenPaths(live: Unstructured, desired: Unstructured, error: StatusError): string[] {
  return findOverwrittenLeaves(live, desired, error).map(({ steps }) => formatPath(steps));
}

/** Returns a copy of `object` that has the values of `source` at the leaves. */
export function copyLeaves(object: Unstructured, source: Unstructured, leaves: readonly Leaf[]): Unstructured {
  const copy = cloneJson(object);
  for (const { elements, steps } of leaves) {
    const step = steps.at(-1)!;
    const [to, from] = [copy, source].map((root) =>
      elements.slice(0, -1).reduce<JsonValue | undefined>(resolveInManifest, root as unknown as JsonObject)
    );
    if ("key" in step && isObject(to) && isObject(from)) to[step.key] = from[step.key]!;
  }
  return copy;
}

export function findOverwrittenLeaves(live: Unstructured, desired: Unstructured, error: StatusError): Leaf[] {
  const causes = error.code === 422 ? error.status.details?.causes ?? [] : [];
  const pointers = causes.flatMap(({ field }) => field ? toJsonPointer(field) : []);
  return findLeaves(live, live.metadata.managedFields ?? []).filter(({ elements, steps, value }) => {
    const rendered = elements.reduce<JsonValue | undefined>(resolveInManifest, desired as unknown as JsonObject);
    const pointer = formatPath(steps.map((step) => "index" in step ? { index: step.index } : step));
    return rendered !== undefined && !equalJson(rendered, value) && pointers.some((other) => overlaps(pointer, other));
  });
}

/** Returns the sorted paths that interactive tools added to the manifest's fields, except ignored and drifted ones. */
export function findAddedPaths(
  live: Unstructured,
  desired: Unstructured,
  ignore: readonly Pattern[],
  drifted: readonly string[],
): string[] {
  // The creator of an object also owns every default, which cannot be distinguished from an addition.
  const entries = selectEntries(live, (manager) => isManualManager(manager) && manager !== "kubectl-create");
  const manual = unionFields(entries);
  const paths = new Set<string>();
  for (const { elements, steps } of findLeaves(live, entries)) {
    let rendered: JsonValue | undefined = desired as unknown as JsonObject;
    let patterns = [...ignore, ...BOOKKEEPING];
    for (const [index, step] of steps.entries()) {
      patterns = advance(patterns, step);
      if (covers(patterns)) break;
      const keys = "index" in step ? step.keys : undefined;
      rendered = resolveInManifest(rendered, elements[index]!);
      // An added list item is one path, however many fields it has.
      const isUnit = index === steps.length - 1 || keys && manual.has(elements.slice(0, index + 1));
      if ((rendered ?? null) !== null || !isUnit) continue;
      paths.add(formatPath(steps.slice(0, isSetItem(step) ? index : index + 1)));
      break;
    }
  }
  return [...paths].filter((path) => !drifted.some((other) => overlaps(path, other))).sort();
}

/** Returns a pattern for each value that one of the managers set and that Convoy does not also own. */
export function findManagerPaths(live: Unstructured, managers: readonly string[]): Pattern[] {
  return findLeaves(live, selectEntries(live, (manager) => managers.includes(manager)))
    // Owning an empty map or the identity of a list item must not block what the manifest puts there.
    .filter(({ steps, value }) => !equalJson(value, {}) && !steps.some(isSetItem) && !isListKey(steps))
    .map(({ steps }) =>
      steps.map((step) =>
        "key" in step ? { name: step.key } : { keys: new Map(step.keys!.map(([key, value]) => [key, String(value)])) }
      )
    );
}

function isListKey(steps: readonly Step[]): boolean {
  const [item, field] = steps.slice(-2);
  return !!item && !!field && "index" in item && "key" in field && !!item.keys?.some(([key]) => key === field.key);
}

/** Whether the owner label was set with an interactive tool, as when a user copies a managed object. */
export function wasLabeledManually(live: Unstructured): boolean {
  return unionFields(selectEntries(live, isManualManager)).has([
    "f:metadata",
    "f:labels",
    `f:${OWNER_LABEL}`,
  ]);
}
