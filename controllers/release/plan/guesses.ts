/**
 * Finds the edits whose dry run would show whether they equal a hidden value. No decision here compares an edited value
 * with a hidden one.
 * @module
 */
import { GROUP, type Release } from "../../../shared/api/mod.ts";
import { equalJson, isObject, type JsonValue, parseJson } from "../../../shared/base/json/mod.ts";
import { checkOwnership } from "../../../shared/cluster/apply/mod.ts";
import { field, listField } from "../../../shared/cluster/deletion/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { hasPlaceholder } from "../../common/plan/mod.ts";

/** One object in each Render. */
export interface Versions {
  merged: Unstructured;
  /** At the base, with placeholders. */
  shown: Unstructured | undefined;
  /** With real values: at the base, and as it is deployed. */
  hidden: Unstructured[];
}

const ANY_FIELD = /^/;
const POD_TEMPLATE = /^\/spec\/(replicas|template\/(spec|metadata\/annotations))/;
/** The fields whose validation does not depend on their current value. */
const MUTABLE_FIELDS = new Map([
  ...["ConfigMap", "Secret", "Namespace", "ServiceAccount", "Role", "ClusterRole", "Ingress", "CronJob"]
    .map((kind) => [kind, ANY_FIELD] as const),
  ...["Deployment", "StatefulSet", "DaemonSet"].map((kind) => [kind, POD_TEMPLATE] as const),
]);
/** Ends the path of a list whose items have hidden names. A right guess would be rejected as a duplicate. */
const HIDDEN_NAMES = "/*";

/** Returns the paths at which the change replaces or removes a hidden value, each with the new value. */
export function listHiddenEdits({ merged, shown, hidden }: Versions): [path: string, value: unknown][] {
  return hidden.flatMap((real) => [...compare(merged, shown, real, "")]);
}

function* compare(merged: unknown, shown: unknown, real: unknown, path: string): Generator<[string, unknown]> {
  if (real === undefined || equalJson(shown, real) || equalJson(merged, shown)) return;
  if (isObject(merged) && isObject(real)) {
    for (const key of Object.keys(real)) yield* compare(merged[key], field(shown, key), real[key], `${path}/${key}`);
  } else if (Array.isArray(merged) && Array.isArray(shown) && Array.isArray(real)) {
    const listNames = (items: unknown[]) => items.map((item) => field(item, "name") ?? null);
    if (!equalJson(listNames(shown), listNames(real))) return yield [path + HIDDEN_NAMES, merged];
    for (const [i, name] of listNames(shown).entries()) {
      const items = name ? merged.filter((item) => field(item, "name") === name) : [merged[i]];
      for (const item of items.length > 0 ? items : [undefined]) {
        yield* compare(item, shown[i], real[i], `${path}/${i}`);
      }
    }
  } else yield [path, merged];
}

/** Returns why the result of the object's dry run must not be reported. */
export function explainGuess(versions: Versions, live: Unstructured, release: Release): string | undefined {
  const { merged, shown } = versions;
  if (equalJson(merged, shown) || merged.apiVersion.startsWith(`${GROUP}/`)) return undefined;
  const mutable = live.immutable ? undefined : MUTABLE_FIELDS.get(live.kind);
  const isFixed = (path: string) => !path.startsWith("/metadata/") && !mutable?.test(path);
  if (checkOwnership(live, release) === "none" && mutable !== ANY_FIELD) {
    return "it exists and would be adopted, and a plan does not compare a change with an object that Convoy does not manage";
  }
  const isGuess = ([path, value]: [string, unknown]) =>
    path.endsWith(HIDDEN_NAMES) || (isFixed(path) && !(typeof value === "string" && hasPlaceholder(value)));
  // Without the object at the base, as after a handover, no restart can be derived from the diff.
  const revealsRestart = (path: string) => path.startsWith("/spec/template");
  if (listHiddenEdits(versions).some((edit) => isGuess(edit) || (!shown && revealsRestart(edit[0])))) {
    return "the change edits a field with Secret data or a generated value, so it may be rejected, recreated or restarted";
  }
  const foreign = listField(live, "metadata", "managedFields")
    .filter(({ manager, subresource }) => !subresource && !`${manager}`.startsWith("convoy"))
    .flatMap(({ fieldsV1 }) => [...listOverwritten(fieldsV1, shown, merged, live, "")]);
  return foreign.some((path) => !path.endsWith("/image") && (isFixed(path) || revealsRestart(path)))
    ? "the change edits a field that another field manager has set, so it may be rejected, recreated or restarted"
    : undefined;
}

/** Yields the edited fields of a `fieldsV1` set, unless their live value is that of the base. */
function* listOverwritten(
  owned: unknown,
  shown: unknown,
  merged: unknown,
  live: unknown,
  path: string,
): Generator<string> {
  if (!isObject(owned) || merged === undefined || equalJson(shown, merged) || equalJson(shown, live)) return;
  if (Object.keys(owned).length === 0) yield path;
  for (const [step, fields] of Object.entries(owned)) {
    const [from, to, current] = [shown, merged, live].map((parent) => followStep(parent, step));
    yield* listOverwritten(fields, from, to, current, `${path}/${step.slice(2)}`);
  }
}

function followStep(parent: unknown, step: string): JsonValue | undefined {
  if (step.startsWith("f:")) return field(parent, step.slice(2));
  if (!step.startsWith("k:")) return undefined;
  const keys = Object.entries(parseJson(step.slice(2)) ?? {});
  return listField(parent).find((item) => keys.every(([key, value]) => (item[key] ?? value) === value));
}

/** Whether the change has new patches or rules, which would be evaluated on objects with real values. */
export function hasNewOverrides(before: Release | undefined, after: Release): boolean {
  const list = ({ spec }: Release): unknown[] => [...spec.mutations ?? [], ...spec.drift?.ignore ?? []];
  const reviewed = before ? list(before) : [];
  return list(after).some((override) => !reviewed.some((other) => equalJson(other, override)));
}
