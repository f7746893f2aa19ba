/**
 * Finds the fields that the cluster cannot change back when a rollout returns to an earlier version. Errors often name
 * only `spec`, or nothing, so dry runs identify the fields. That works for validation rules and webhooks too.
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
 * Matches the fields that must never keep their live value, because they define the Pods, software or permissions of a
 * version. The earlier version would not really run.
 */
const DEFINES_VERSION =
  /^(\w*[iI]mage\w*|(?!api)\w*[vV]ersion|tag|template|(pod|job)Template\w*|\w*[cC]ontainers|selector|serviceName|roleRef)$/;
/** The top-level fields that must never keep their live value, such as the content of a ConfigMap or Secret. */
const REQUIRED_SECTIONS: readonly string[] = ["metadata", "status", "data", "binaryData", "type"];
/**
 * The fields of a CRD that are kept together. A version that objects were stored in cannot be removed, and reading
 * those objects needs its conversion.
 */
const CRD_VERSIONS: readonly FieldPath[] = [["spec", "versions"], ["spec", "conversion"]];

/** Whether validation or admission may have caused the error. */
export function isRefusal(error: unknown): error is StatusError {
  return error instanceof StatusError && [400, 403, 422].includes(error.code);
}

/**
 * Handles a rejected rollback or revert. Returns the manifest with an annotation that keeps the live value of as few
 * fields as possible, so that the cluster accepts it. Returns undefined if the apply does not return to an earlier
 * version, if the manifest allows recreating the object, or if keeping fields does not help.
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
  // If the cluster also rejects the manifest as a new object, the manifest is invalid, so do not keep any fields.
  if (!isOneWay && !await createTrialCopy(apply, live)) return undefined;
  for (const path of kept) {
    const others = kept.filter((other) => other !== path);
    if (await isAccepted(others)) kept = others;
  }
  return mark(kept);
}

/** Returns the paths at which the values differ. A list counts as one value, unless both have the same named items. */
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
  // Keep nothing if the earlier version has a claim template that the live object lacks: its Pods could not mount it.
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
