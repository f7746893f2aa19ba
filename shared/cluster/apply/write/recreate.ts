/**
 * Recreates an object whose immutable fields changed. This requires that its manifest opts in, that the API error is only
 * about immutability, that the target would accept the new object, and that the deletion guard allows it.
 *
 * @module
 */
import { goesToHub, type Release } from "../../../api/mod.ts";
import { dataLossWarning, type DeleteOptions, DeletionGuard, isContainerKind, isStorage } from "../../deletion/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";
import {
  isKubeMessage,
  parseApiVersion,
  parseKubeMessage,
  type Resource,
  type StatusCause,
  StatusError,
  type Unstructured,
} from "../../../kube/client/mod.ts";
import type { Target } from "../../target/mod.ts";
import { APPLY_MANAGER, wasApplied } from "../common/manager.ts";
import { checkOwnership } from "../ownership/owner.ts";
import { SafeStatusError } from "../common/errors.ts";
import { changesExistingClaims, RESIZE_CLAIMS } from "./claim_templates.ts";
import type { Impersonation } from "./requests.ts";
import { type Past, selectReturning } from "./past.ts";
import { findBuiltinSchema } from "../../../kube/schemas/mod.ts";
import { unlessRejected } from "../../../base/errors/mod.ts";

/** `Enabled` on a manifest allows deleting and recreating the object when an immutable field changes. */
const RECREATE_ANNOTATION = "convoy.kumodo.io/recreate";

/** The Argo CD and Flux equivalents of {@link RECREATE_ANNOTATION}. */
const FORCE_MARKERS: readonly { key: string; value: RegExp; alsoLabel?: true }[] = [
  { key: "argocd.argoproj.io/sync-options", value: /(^|,)\s*Force=true\s*(,|$)/ },
  { key: "kustomize.toolkit.fluxcd.io/force", value: /^enabled$/i, alsoLabel: true },
  // Argo CD recreates Sync hooks on every sync. Convoy applies some of them as ordinary objects.
  { key: "argocd.argoproj.io/hook", value: /(^|,)\s*Sync\s*(,|$)/ },
];

export interface Recreation {
  target: Target;
  resource: Resource;
  desired: Unstructured;
  release: Release;
  options: {
    impersonate?: Impersonation;
    signal?: AbortSignal;
    past?: Past | undefined;
    onRecreate?(live: Unstructured): Promise<void>;
  };
}

/** Returns true if the manifest opts in to recreation, and otherwise a remediation hint. */
export function mayRecreate(desired: Unstructured, release: Release): true | string {
  if (goesToHub(release, parseApiVersion(desired.apiVersion).group)) {
    return "objects in the hub are never recreated, so revert the change or use a new name";
  }
  if (isRequested(desired, release)) return true;
  const { annotations, labels } = desired.metadata;
  const own = annotations?.[RECREATE_ANNOTATION];
  const warning = dataLossWarning(desired);
  const fix = `annotate its manifest ${RECREATE_ANNOTATION}: Enabled to have it deleted and recreated` +
    (release.spec.observeOnly ? " once Convoy deploys it; until then, the other tool must be told to replace it" : "") +
    (warning ? ` (${warning}), or revert the change` : "");
  if (own !== undefined && own !== "Enabled") {
    return `${RECREATE_ANNOTATION} is ${JSON.stringify(own)}, not Enabled: ${fix}`;
  }
  const marker = FORCE_MARKERS.find(({ key, value, alsoLabel }) =>
    value.test(annotations?.[key] ?? "") || (alsoLabel && value.test(labels?.[key] ?? ""))
  );
  const setting = release.spec.convertedFrom?.force ? "the Kustomization's spec.force" : undefined;
  const source = own ? "spec.render.commonAnnotations" : marker?.key ?? setting;
  if (!source) return fix;
  return isStorage(desired) || isContainerKind(desired)
    ? `${source} does not allow recreating a ${desired.kind}: ${fix}`
    : true;
}

/**
 * Returns true if the object may be deleted and recreated, and otherwise advice for the user. The manifest or the
 * Release must opt in to recreation.
 * A rollback must delete no data, so it never recreates a Namespace, a CRD or storage, except for an unbound
 * PersistentVolumeClaim. The user cannot edit the manifest of a rollback, so the advice is then to annotate the live
 * object or to commit a new manifest.
 */
export function checkPermission({ desired, release, options }: Recreation, live: Unstructured): true | string {
  const allowed = mayRecreate(desired, release);
  if (!options.past?.isRollback || goesToHub(release, parseApiVersion(desired.apiVersion).group)) return allowed;
  const isBound = getField(live, "spec", "volumeName") || live.kind !== "PersistentVolumeClaim";
  if (allowed === true && !(isContainerKind(live) || (isStorage(live) && isBound))) return true;
  return isDisposable(live)
    ? `to have it deleted and recreated, annotate the live object ${RECREATE_ANNOTATION}=Enabled and run convoy sync --no-fetch`
    : `a rollback does not recreate a ${live.kind}, so commit a manifest that the cluster accepts`;
}

/**
 * Whether the object is known to be safe to recreate: it is of a built-in kind that neither stores data nor contains
 * other objects.
 */
function isDisposable(object: Unstructured): boolean {
  return isBuiltIn(object) && !isStorage(object) && !isContainerKind(object);
}

export function isBuiltIn({ apiVersion, kind }: Unstructured): boolean {
  const { group, version } = parseApiVersion(apiVersion);
  return findBuiltinSchema(group, version, kind) !== undefined;
}

/**
 * Whether the apply reverts an upgrade that was allowed to recreate the object. Such a revert may recreate the object
 * too. The apply must set all the immutable `fields` back to earlier values, and the live object or the Release must
 * opt in to recreation.
 */
async function undoesRecreation(
  { desired, release, options: { past } }: Recreation,
  live: Unstructured,
  fields: readonly string[],
): Promise<boolean> {
  if (!past || fields.length === 0 || !isDisposable(live) || mayRecreate(live, release) !== true) return false;
  const paths = fields.map((field) => splitField(field).filter((key) => key !== undefined));
  return (await selectReturning(past, desired, paths)).length === paths.length;
}

/** Whether this particular manifest has Convoy's annotation, as opposed to all objects of the Release. */
function isRequested(desired: Unstructured, release: Release): boolean {
  return desired.metadata.annotations?.[RECREATE_ANNOTATION] === "Enabled" &&
    release.spec.render?.commonAnnotations?.[RECREATE_ANNOTATION] === undefined;
}

/**
 * Deletes the live object so that the caller can create the new one. Once `onRecreate` has run, the signal no longer aborts
 * the deletion.
 *
 * @param rejection the API error that named the immutable `fields`
 * @returns false if the object changed since it was read
 * @throws StatusError if the object may not be deleted, or the new one would be rejected
 */
export async function deleteForRecreation(
  recreation: Recreation,
  live: Unstructured,
  rejection: StatusError,
  fields: readonly string[],
): Promise<boolean> {
  const { resource, options } = recreation;
  const { guard, deleteOptions } = await checkRecreation(recreation, live, rejection, fields);
  await options.onRecreate?.(live);
  options.signal?.throwIfAborted();
  try {
    return !("reason" in await guard.delete(resource, live, deleteOptions));
  } catch (error) {
    if (error instanceof StatusError && error.code === 409) return false;
    throw error;
  }
}

/**
 * Checks, without changing anything, that the object may be recreated. Returns the guard that allowed it.
 * @throws StatusError if the object may not be deleted, or the new one would be rejected
 */
export async function checkRecreation(
  recreation: Recreation,
  live: Unstructured,
  rejection: StatusError,
  fields: readonly string[],
): Promise<{ guard: DeletionGuard; deleteOptions: DeleteOptions }> {
  const { target, desired, release } = recreation;
  const allowed = checkPermission(recreation, live);
  // For a StatefulSet, the API server names only `spec`.
  const refuse = (hint: string): StatusError =>
    changesExistingClaims(live, desired)
      ? immutableFieldError(rejection, ["spec.volumeClaimTemplates"], `${hint}. In any case, ${RESIZE_CLAIMS}`)
      : immutableFieldError(rejection, fields, hint);
  if (allowed !== true && !await undoesRecreation(recreation, live, fields)) throw refuse(allowed);
  const guard = new DeletionGuard({
    ...requestOptions(recreation),
    target,
    release,
    cause: "recreate",
    isAlsoDeleted: (object) => checkOwnership(object, release) === "own" && wasApplied(object),
  });
  const deleteOptions = { manifest: desired, requested: isRequested(desired, release), uninterruptible: true };
  const denial = await guard.check(live, deleteOptions);
  if (denial) throw refuse(`recreation is blocked: ${denial.reason}`);
  try {
    await dryRunCreate(recreation, toDryRunReplacement(desired, live));
  } catch (error) {
    if (!(error instanceof StatusError) || !isBlockedByOldObject(error)) throw error;
  }
  return { guard, deleteOptions };
}

/**
 * Whether a new object would have the same values in these fields as the live one, because admission rewrites them on
 * creation. Recreating it would then repeat on every apply.
 */
export async function isRecreationFutile(
  recreation: Recreation,
  live: Unstructured,
  fields: readonly string[],
): Promise<boolean> {
  const { desired, release } = recreation;
  if (fields.length === 0 || mayRecreate(desired, release) !== true) return false;
  const created = await createTrialCopy(recreation, live);
  return created !== undefined && fields.every((field) => {
    const specified = valueAt(desired, field);
    return specified !== undefined &&
      equalJson(projectField(created, specified, field), projectField(live, specified, field));
  });
}

/** Returns the result of a dry run that creates the object under another name, or undefined if it is rejected. */
export async function createTrialCopy(recreation: Recreation, live: Unstructured): Promise<Unstructured | undefined> {
  const { desired } = recreation;
  const metadata = { ...desired.metadata, name: `${desired.metadata.name.slice(0, 50)}-trial` };
  // Some kinds reject the trial name. The dry run under the real name validates the object.
  return await unlessRejected(
    StatusError,
    dryRunCreate(recreation, toDryRunReplacement({ ...desired, metadata }, live)),
  );
}

function dryRunCreate(recreation: Recreation, object: Unstructured): Promise<Unstructured> {
  const options = { ...requestOptions(recreation), dryRun: true, fieldManager: APPLY_MANAGER };
  return recreation.target.client.create(recreation.resource, object, options);
}

function requestOptions({ options: { impersonate, signal } }: Recreation): Recreation["options"] {
  return { ...(impersonate && { impersonate }), ...(signal && { signal }) };
}

/** Returns the immutable fields that caused the error, or undefined if it has any other cause. */
export function immutableFields(error: StatusError): string[] | undefined {
  if (error.code !== 422 && error.code !== 403 && error.code !== 400) return undefined;
  const causes = error.status.details?.causes ?? [];
  // A webhook may respond without causes.
  if (causes.length === 0) {
    return isKubeMessage(error.message, "WebhookDenied") && isKubeMessage(error.message, "Immutable") ? [] : undefined;
  }
  return causes.every(isImmutable) ? [...new Set(causes.map((c) => c.field ?? ""))].filter(Boolean) : undefined;
}

function isImmutable({ field = "", message = "" }: StatusCause): boolean {
  // An immutable metadata field (uid, name) means that this is a different object.
  return !field.startsWith("metadata") && isKubeMessage(message, "Immutable");
}

export function immutableFieldError(error: StatusError, fields: readonly string[], hint: string): StatusError {
  const subject = fields.length > 0 ? fields.join(", ") : "the modified fields";
  return new SafeStatusError({ ...error.status, message: `${subject} cannot be updated in place: ${hint}` });
}

/** Returns the manifest with the given fields set to their live values. */
export function withLiveFields(desired: Unstructured, live: Unstructured, fields: readonly string[]): Unstructured {
  const out = { ...desired };
  for (const field of fields) {
    const [section, key] = splitField(field);
    const specified = valueAt(desired, field);
    const value = projectField(live, specified, field);
    if (specified === undefined) continue;
    if (key === undefined) {
      if (value === undefined) delete out[section];
      else out[section] = value;
      continue;
    }
    const { [key]: _specified, ...rest } = out[section] as JsonObject;
    out[section] = value === undefined ? rest : { ...rest, [key]: value };
  }
  return out;
}

/** The first two segments of a field path: `spec.template` for `spec.template.spec.containers[0]`. */
function splitField(field: string): [section: string, key: string | undefined] {
  const [section = "", key] = field.replace(/\[.*/, "").split(".");
  return [section, key];
}

function valueAt(object: Unstructured, field: string): JsonValue | undefined {
  const [section, key] = splitField(field);
  const value = object[section] as JsonValue | undefined;
  return key === undefined ? value : isObject(value) ? value[key] : undefined;
}

/** Returns the object's value at `field`, reduced to the keys that the manifest specifies. */
function projectField(object: Unstructured, desired: JsonValue | undefined, field: string): JsonValue | undefined {
  const walk = (specified: JsonValue, actual: JsonValue | undefined): JsonValue | undefined => {
    if (isObject(specified) && isObject(actual)) {
      const all = Object.entries(specified).map(([key, value]) => [key, walk(value, actual[key])] as const);
      return Object.fromEntries(all.filter((entry): entry is [string, JsonValue] => entry[1] !== undefined));
    }
    if (Array.isArray(specified) && Array.isArray(actual) && specified.length === actual.length) {
      return specified.map((item, i) => walk(item, actual[i]) ?? null);
    }
    return actual;
  };
  return desired === undefined ? undefined : walk(desired, valueAt(object, field));
}

/** Matches a quota request for one object, such as `count/jobs.batch=1`. */
const OBJECT_COUNT_QUOTA = /^(count\/\S+|pods|services(\.\w+)?|secrets|configmaps|persistentvolumeclaims)=1$/;

/** Whether the dry run failed only because the old object occupies its name or its share of a quota. */
function isBlockedByOldObject(error: StatusError): boolean {
  if (error.reason === "AlreadyExists") return true;
  const [, requested] = parseKubeMessage(error.message, "QuotaExceeded");
  return error.code === 403 && requested !== undefined &&
    requested.split(",").every((part) => OBJECT_COUNT_QUOTA.test(part));
}

/**
 * Prepares a replacement for a dry run while the old object still exists. Omits the IP addresses and node ports of the
 * old Service, which would be rejected as already allocated.
 */
export function toDryRunReplacement(desired: Unstructured, live: Unstructured): Unstructured {
  if (desired.kind !== "Service" || desired.apiVersion !== "v1" || !isObject(desired.spec)) return desired;
  const old: JsonObject = isObject(live.spec) ? live.spec : {};
  const spec = { ...desired.spec };
  for (const field of ["clusterIP", "clusterIPs", "healthCheckNodePort"]) {
    if (spec[field] !== "None" && equalJson(spec[field], old[field])) delete spec[field];
  }
  const allocated = new Set(
    (Array.isArray(old.ports) ? old.ports : []).map((p) => isObject(p) ? p.nodePort : undefined),
  );
  if (Array.isArray(spec.ports)) {
    spec.ports = spec.ports.map((port) => {
      if (!isObject(port) || !allocated.has(port.nodePort)) return port;
      const { nodePort: _allocated, ...rest } = port;
      return rest;
    });
  }
  return { ...desired, spec };
}
