/**
 * Checks one object for drift by comparing it with a dry run of its apply. No request is sent if the object's
 * `managedFields` show that an apply would change nothing.
 *
 * @module
 */
import type { Release } from "../../shared/api/mod.ts";
import {
  checkOwnership,
  dependsOnAutoscalers,
  desiredObject,
  dryRunApply,
  dryRunCreate,
  estimateTakeover,
  findAddedPaths,
  findDriftAuthors,
  findOverwrittenPaths,
  findSkipMarker,
  formatOwner,
  getLive,
  ignoresDrift,
  immutableFields,
  impersonation,
  isApplyNoOp,
  mayRecreate,
  MUTATED_REPLICAS_ANNOTATION,
  objectKey,
  predictTakeover,
  resolveIgnoreRules,
  toJsonPointer,
} from "../../shared/cluster/apply/mod.ts";
import {
  compareWithoutSuffix,
  diffPaths,
  isQuantitySchema,
  type Pattern,
  sameQuantity,
} from "../../shared/cluster/drift/mod.ts";
import { isObject, type JsonObject } from "../../shared/base/json/mod.ts";
import {
  hasReason,
  isKubeMessage,
  type ManagedFieldsEntry,
  type Resource,
  StatusError,
  type Unstructured,
} from "../../shared/kube/client/mod.ts";
import type { Redact } from "../../shared/masking/mod.ts";
import { getManagedFieldsTime, type Target } from "../../shared/cluster/target/mod.ts";
import type { CrdSchemas } from "./crd_schemas.ts";
import type { DriftResult, StoredDrift } from "./cache.ts";
import { isObservedApplication, keepsPodsRunning } from "../../shared/api/state/mod.ts";
import { readWantedPods } from "../live/mod.ts";
import { readLiveVersion } from "./observed_versions.ts";
import { rejectsManifest } from "./rejection.ts";

const MAX_FIELDS = 50;
const MAX_AUTHORS = 5;
const MAX_MESSAGE_LENGTH = 300;
const MAX_ATTEMPTS = 3;
const UNCOMPARED_ANNOTATIONS: readonly Pattern[] = [
  // Objects that an earlier version of Convoy applied lack this annotation, which is not drift.
  MUTATED_REPLICAS_ANNOTATION,
  // The API server increments this annotation with each change of a DaemonSet's template, also in a dry run.
  "deprecated.daemonset.template.generation",
].map((name) => [{ name: "metadata" }, { name: "annotations" }, { name }]);

export interface CheckInput {
  release: Release;
  target: Target;
  resource: Resource;
  /** The rendered manifest, with the Release's overrides applied. */
  rendered: Unstructured;
  /** Removes Secret data from text that the target cluster returns. */
  redact: Redact;
  /** The live object from the watch cache, if it is cached. */
  cached: Unstructured | undefined;
  /**
   * Whether the Release is observe-only, so that the check predicts what taking over the object would change. A marker
   * that only disables drift detection is then ignored, because it would not prevent that change.
   */
  isObserved?: boolean;
  schemas: CrdSchemas;
  signal: AbortSignal;
}

/**
 * The result of a check and the resourceVersion that it applies to.
 * - `unlabeled`: the object lacks this Release's owner label.
 * - `scaled`: the result depends on whether an autoscaler exists for the object.
 * - `matchedBy`: how the check found that an apply would change nothing. It is unset if the object is in sync only
 *   because it is exempt from drift detection or may be absent.
 * - `changing`: there is no result, because the object changed during every attempt.
 */
type CheckResult =
  | {
    finding: DriftResult;
    version: string | undefined;
    unlabeled?: boolean;
    scaled?: boolean;
    matchedBy?: "ManagedFields" | "DryRun";
  }
  | { changing: true };

/**
 * Checks one object for drift without modifying it. The result contains field paths but no field values, except for the
 * images and the chart label in `finding.version`.
 * @throws TargetError or TransportError if the target cluster is unreachable.
 */
export async function checkObject(input: CheckInput): Promise<CheckResult> {
  let live = input.cached;
  const result = await compareWithDryRun(input, (read) => live = read).catch((error): CheckResult => {
    if (!(error instanceof StatusError)) throw error;
    const version = getResourceVersion(input.cached);
    return { finding: { state: "Unknown", message: describeRejection(input, error) }, version };
  });
  if (input.isObserved && live && "finding" in result) {
    const { finding } = result;
    finding.version = readLiveVersion(
      live,
      finding.state === "Unknown" ? live : input.rendered,
      finding.state === "Drifted" && finding.fields || [],
    );
  }
  return result;
}

async function compareWithDryRun(
  input: CheckInput,
  onRead: (live: Unstructured | undefined) => void,
): Promise<CheckResult> {
  const desired = desiredObject(input.rendered, input.release, input.resource);
  const options = { ...impersonation(input.release), signal: input.signal };
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    // A retry reads the object, because the cache was stale or the object changed during the dry run.
    const live = attempt === 0 && input.cached?.metadata.managedFields
      ? input.cached
      : await getLive(input.target, input.resource, objectKey(desired), input.signal, options.impersonate);
    onRead(live);
    if (!live) {
      const mayBeAbsent = !input.isObserved && (expiresAfterFinishing(desired) || ignoresDrift(desired));
      const rejection = isObservedApplication(input.release) ? await checkCreation(desired, input) : undefined;
      return {
        finding: { state: mayBeAbsent ? "InSync" : "Missing", ...rejection && { rejection } },
        version: undefined,
      };
    }
    const version = getResourceVersion(live);
    const owner = checkOwnership(live, input.release);
    const unlabeled = owner !== "own";
    if (owner === "other") {
      return { finding: { state: "Unknown", message: `the object belongs to Release ${formatOwner(live)}` }, version };
    }
    const isExempt = input.isObserved ? findSkipMarker(desired, live) : ignoresDrift(desired, live);
    const pods = keepsPodsRunning(input.resource) ? readWantedPods(live as Unstructured & JsonObject) : undefined;
    const compared = pods && { template: pods.template };
    if (isExempt) return { finding: { state: "InSync", ...compared }, version, unlabeled };
    const ignore = resolveIgnoreRules(input.release, desired, live, input.target).paths;
    const unknownFields = new Set<string>();
    const onWarning = (text: string): void => {
      if (input.release.spec.convertedFrom && isKubeMessage(text, "UnknownField")) {
        unknownFields.add(input.redact(text));
      }
    };
    const difference = await findDifference(live, desired, ignore, input, onWarning);
    if (!difference) continue;
    const { fields, applied } = difference;
    const added = findAddedPaths(live, desired, ignore, fields);
    const finding: DriftResult = fields.length === 0 ? { state: "InSync" } : {
      state: "Drifted",
      fields: listFields(fields, input),
      changedBy: summarizeAuthors(findDriftAuthors(live, fields, applied), live),
    };
    if (difference.isEstimate) finding.estimated = true;
    if (difference.rejection) finding.rejection = difference.rejection;
    if (unknownFields.size > 0) finding.dropped = [...unknownFields];
    if (added.length > 0) finding.added = listFields(added, input);
    const result = {
      finding: { ...finding, ...compared },
      version,
      unlabeled,
      scaled: dependsOnAutoscalers(desired, live),
    };
    const matches = fields.length === 0 && !input.isObserved && !live.metadata.deletionTimestamp;
    return matches ? { ...result, matchedBy: applied ? "DryRun" : "ManagedFields" } : result;
  }
  return { changing: true };
}

/** Returns why the cluster rejects the manifest of a missing object, if it does. */
async function checkCreation(desired: Unstructured, input: CheckInput): Promise<string | undefined> {
  try {
    await dryRunCreate(input.target, input.resource, desired, input.release, {
      ...impersonation(input.release),
      signal: input.signal,
    });
  } catch (error) {
    if (rejectsManifest(error)) return quoteError(input, error);
    if (!(error instanceof StatusError)) throw error;
  }
}

/** Returns the drifted paths and the result of the dry run, if any. Returns undefined if `live` is outdated. */
async function findDifference(
  live: Unstructured,
  desired: Unstructured,
  ignore: readonly Pattern[],
  input: CheckInput,
  onWarning: (text: string) => void,
): Promise<{ fields: string[]; applied?: Unstructured; isEstimate?: boolean; rejection?: string } | undefined> {
  const { target, resource, release, signal } = input;
  if (isApplyNoOp(live, desired, release, target)) return { fields: [] };
  try {
    const predict = input.isObserved ? predictTakeover : dryRunApply;
    const options = { ...impersonation(release), signal, live, onWarning };
    const dryRun = await predict(target, resource, desired, release, options);
    if (!dryRun || !await isBasedOn(dryRun.result, live, input)) return undefined;
    const fields = await findDriftedPaths(dryRun.live, dryRun.result, ignore, input);
    return { fields, applied: dryRun.result, isEstimate: "isEstimate" in dryRun && dryRun.isEstimate === true };
  } catch (error) {
    const fields = error instanceof StatusError ? findIrreversiblePaths(error, live, desired) : [];
    if (isObservedApplication(release) && rejectsManifest(error)) {
      const isReplaced = immutableFields(error) !== undefined && mayRecreate(desired, release) === true;
      if (fields.length === 0) {
        // A policy can also deny Convoy's request for an object that needs no change.
        const estimate = await estimateTakeover(target, resource, desired, release, {
          ...impersonation(release),
          signal,
        });
        if (!estimate) return undefined;
        fields.push(...await findDriftedPaths(estimate.live, estimate.result, ignore, input));
      }
      if (fields.length > 0 && !isReplaced) return { fields: fields.sort(), rejection: quoteError(input, error) };
    }
    if (fields.length > 0) return { fields: fields.sort() };
    if (hasReason(error, "Conflict", "NotFound")) return undefined;
    throw error;
  }
}

/** Returns the drifted paths that a rejected dry run reveals, because the cluster does not allow reverting them. */
function findIrreversiblePaths(error: StatusError, live: Unstructured, desired: Unstructured): string[] {
  // The cluster rejects an immutable field only if its value differs.
  const immutable = immutableFields(error);
  if (immutable?.length) return immutable.map(toJsonPointer);
  // Other fields can change in only one direction, such as the size of a claim.
  return findOverwrittenPaths(live, desired, error);
}

/** Returns the field managers that caused the drift, each with the time of its latest change, latest first. */
function summarizeAuthors(authors: readonly ManagedFieldsEntry[], live: Unstructured): StoredDrift["changedBy"] {
  return authors.map((entry) => ({ manager: entry.manager!, time: getManagedFieldsTime(live, entry) ?? "" }))
    .sort((a, b) => b.time.localeCompare(a.time, "en") || a.manager.localeCompare(b.manager, "en"))
    .filter(({ manager }, index, all) => all.findIndex((other) => other.manager === manager) === index)
    .slice(0, MAX_AUTHORS).map(({ manager, time }) => time ? { manager, time } : { manager });
}

/** Reports whether the dry run was performed on this version of the live object. */
async function isBasedOn(result: Unstructured, live: Unstructured, input: CheckInput): Promise<boolean> {
  const baseVersion = getResourceVersion(result);
  if (baseVersion !== undefined) return baseVersion === getResourceVersion(live);
  // Some servers return no resourceVersion from a dry run.
  const current = await getLive(input.target, input.resource, objectKey(live), input.signal);
  return getResourceVersion(current) === getResourceVersion(live);
}

async function findDriftedPaths(
  live: Unstructured,
  desired: Unstructured,
  ignored: readonly Pattern[],
  input: CheckInput,
): Promise<string[]> {
  const ignore = [...ignored, ...UNCOMPARED_ANNOTATIONS];
  const isSuffix = compareWithoutSuffix(input.release, live);
  let hasEqualQuantities = false;
  const paths = diffPaths(live, desired, {
    ignore,
    same(path, a, b) {
      hasEqualQuantities ||= sameQuantity(a, b);
      return isSuffix?.(path, a, b) ?? false;
    },
  });
  if (!hasEqualQuantities) return paths;
  // The API server does not normalize quantities in custom resources. Fetch the schema to determine whether the
  // differing values are quantities.
  const schema = await input.schemas.get(input.resource, input.signal);
  if (schema === undefined) return paths;
  return diffPaths(live, desired, {
    ignore,
    same: (path, a, b) => isSuffix?.(path, a, b) || (sameQuantity(a, b) && isQuantitySchema(schema, path)),
  });
}

/** Reports whether the manifest is a Job with a TTL. The absence of such a Job is not drift. */
function expiresAfterFinishing(rendered: Unstructured): boolean {
  return rendered.kind === "Job" && rendered.apiVersion.startsWith("batch/") && isObject(rendered.spec) &&
    rendered.spec.ttlSecondsAfterFinished !== undefined;
}

function describeRejection(input: CheckInput, error: StatusError): string {
  const summary = `the dry run was rejected (${error.code}${error.reason ? ` ${error.reason}` : ""})`;
  return `${summary}: ${quoteError(input, error)}`;
}

function quoteError({ redact }: CheckInput, error: StatusError): string {
  const text = redact(error.message);
  return text.length > MAX_MESSAGE_LENGTH ? `${text.slice(0, MAX_MESSAGE_LENGTH)}…` : text;
}

/** Shortens a list of JSON pointers and redacts their segments, because a map key can be derived from a Secret. */
function listFields(fields: string[], { redact }: CheckInput): string[] {
  const redactKey = (segment: string): string => {
    const key = segment.replaceAll("~1", "/").replaceAll("~0", "~");
    return key.length < 4 || redact(key) === key ? segment : "[redacted]";
  };
  const shown = fields.slice(0, MAX_FIELDS).map((pointer) => pointer.replace(/[^/]+/g, redactKey));
  return fields.length <= MAX_FIELDS ? shown : [...shown, `… and ${fields.length - MAX_FIELDS} more`];
}

function getResourceVersion(object: Unstructured | undefined): string | undefined {
  return object?.metadata.resourceVersion;
}
