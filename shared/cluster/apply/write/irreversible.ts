/**
 * Finds the fields that the API server refuses to change back in a rollback or a revert, such as the size of an
 * enlarged volume. The apply can then leave those fields at their live values. The server's error often names only
 * `spec`, or no field at all, so this module finds the fields by trying dry runs. That also works if the rejection
 * comes from a validation rule or an admission webhook.
 *
 * @module
 */
import { goesToHub } from "../../../api/mod.ts";
import { equalJson, isObject, type JsonValue } from "../../../base/json/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";
import { StatusError, type Unstructured } from "../../../kube/client/mod.ts";
import { isStorage } from "../../deletion/mod.ts";
import { type FieldPath, markKeptFields, readPath } from "../preserve/kept_fields.ts";
import { listClaimTemplates } from "./claim_templates.ts";
import { mergeManifest } from "./merge.ts";
import { selectReturning } from "./past.ts";
import { checkPermission, createTrialCopy, immutableFields, isBuiltIn, type Recreation } from "./recreate.ts";

/**
 * Matches the fields that a rollback must never leave at their live value. They select the Pods, the software or the
 * permissions, so a rollback that skipped them would succeed without running the earlier version.
 */
const DEFINES_VERSION =
  /^(\w*[iI]mage\w*|(?!api)\w*[vV]ersion|tag|template|(pod|job)Template\w*|\w*[cC]ontainers|selector|serviceName|roleRef)$/;
/** The top-level fields that a rollback must never leave at their live value, such as the `data` of a ConfigMap. */
const REQUIRED_SECTIONS: readonly string[] = ["metadata", "status", "data", "binaryData", "type"];
/**
 * If the API server rejects the rollback of a CRD, both of these fields keep their live values. The server refuses to
 * remove a version in which objects were stored, and it needs `spec.conversion` to read those objects.
 */
const CRD_VERSIONS: readonly FieldPath[] = [["spec", "versions"], ["spec", "conversion"]];

/** Whether validation or admission may have caused the error. */
export function isRefusal(error: unknown): error is StatusError {
  return error instanceof StatusError && [400, 403, 422].includes(error.code);
}

/**
 * Tries to rescue a rollback or revert that the API server has rejected. It leaves as few fields as possible at their
 * live values, so that the server accepts the rest. Returns the manifest with an annotation that lists those fields.
 *
 * Returns undefined in these cases:
 * - The apply does not restore earlier values.
 * - The object may be recreated instead.
 * - The server rejects the manifest even with the live values.
 */
export async function keepIrreversibleFields(
  apply: Recreation,
  live: Unstructured,
  rejection: StatusError,
  dryRun: (manifest: Unstructured) => Promise<unknown>,
): Promise<Unstructured | undefined> {
  const { resource, desired, release, options: { past } } = apply;
  if (!past || !isRefusal(rejection) || goesToHub(release, resource.group)) return undefined;
  const isImmutable = immutableFields(rejection) !== undefined;
  if (isImmutable && checkPermission(apply, live) === true) return undefined;
  const isCrd = resource.group === "apiextensions.k8s.io";
  const isOneWay = isImmutable || (rejection.code === 422 && (isCrd || isStorage(live)));
  if (!isOneWay && isBuiltIn(desired)) return undefined;

  const { object } = mergeManifest(desired, live);
  const changes = isCrd
    ? CRD_VERSIONS.slice(0, 1)
    : listChanges(object as unknown as JsonValue, live as unknown as JsonValue).filter((p) => mayKeep(p, object, live));
  let kept = await selectReturning(past, desired, changes);
  const mark = (paths: readonly FieldPath[]): Unstructured => markKeptFields(desired, isCrd ? CRD_VERSIONS : paths);
  const isAccepted = async (paths: readonly FieldPath[]): Promise<boolean> =>
    paths.length > 0 && await dryRun(mark(paths)).then(
      () => true,
      (error) => isRefusal(error) ? false : Promise.reject(error),
    );
  if (!await isAccepted(kept)) return undefined;
  // If the server also rejects the manifest as a new object, the manifest itself is invalid. Give up in that case,
  // because using live values would hide the error.
  if (!isOneWay && !await createTrialCopy(apply, live)) return undefined;
  for (const path of kept) {
    const others = kept.filter((other) => other !== path);
    if (await isAccepted(others)) kept = others;
  }
  return mark(kept);
}

/**
 * Returns the paths at which `next` and `live` differ. Two lists are compared item by item only if their items have the
 * same unique `name` values in the same order. Otherwise, the path of the whole list is returned.
 */
function listChanges(next: JsonValue | undefined, live: JsonValue | undefined, path: FieldPath = []): FieldPath[] {
  if (equalJson(next, live)) return [];
  const names = listNames(next);
  const keys = isObject(next) && isObject(live)
    ? [...new Set([...Object.keys(next), ...Object.keys(live)])]
    : names && equalJson(names, listNames(live))
    ? names
    : undefined;
  return keys?.flatMap((key) => listChanges(readPath(next, [key]), readPath(live, [key]), [...path, key])) ?? [path];
}

function listNames(list: JsonValue | undefined): string[] | undefined {
  if (!Array.isArray(list)) return undefined;
  const names = list.map((item) => getField(item, "name")).filter((name) => typeof name === "string");
  return new Set(names).size === list.length ? names : undefined;
}

function mayKeep(path: FieldPath, next: Unstructured, live: Unstructured): boolean {
  if (REQUIRED_SECTIONS.includes(path[0]!) || (live.apiVersion === "v1" && live.kind === "Pod")) return false;
  // Give up if `next` has a volume claim template that the live StatefulSet lacks. The API server refuses to add a
  // template, so the Pods of `next` could not mount that volume.
  const claims = listClaimTemplates(live);
  if (listClaimTemplates(next).keys().some((name) => !claims.has(name))) return false;
  return !path.some((key) => DEFINES_VERSION.test(key)) &&
    ![next, live].some((object) => containsVersion(readPath(object, path)));
}

function containsVersion(value: JsonValue | undefined): boolean {
  return typeof value === "object" && value !== null &&
    Object.entries(value).some(([key, child]) =>
      key !== "metadata" && (DEFINES_VERSION.test(key) || containsVersion(child))
    );
}
