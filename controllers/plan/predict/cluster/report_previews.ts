/** Turns the previews of objects into consequences. No part of a live object or of a dry run's result leaves this module. @module */
import { describeKeptFields } from "../../../../shared/api/state/mod.ts";
import { formatList } from "../../../../shared/base/format/mod.ts";
import {
  checkOwnership,
  isSafeWarning,
  isSchemaError,
  parseTypingErrors,
} from "../../../../shared/cluster/apply/mod.ts";
import { createRedactor, type Redact } from "../../../../shared/masking/mod.ts";
import {
  isKubeMessage,
  keyOf,
  type KubeMessage,
  parseKubeMessage,
  StatusError,
  type Unstructured,
} from "../../../../shared/kube/client/mod.ts";
import { entryId, type EntryKey } from "../../../../shared/status/inventory/mod.ts";
import { createManifestFinder } from "../../../../shared/hub/mod.ts";
import { findLive, isTransient } from "../../../../shared/release/changes/live.ts";
import type { ObjectPreview } from "../../../../shared/release/preview/object_preview.ts";
import { findEditedParameter } from "./new_rules.ts";
import { findCustomKinds } from "../../../../shared/release/desired/mod.ts";
import type { PlannedPeers } from "../planned_peers.ts";
import type { ClusterContext } from "./cluster_context.ts";
import { findMissing, findUnrenderedDependency, isProvided } from "./missing_objects.ts";
import { hasPlaceholder } from "../placeholders/placeholder.ts";
import { applyExclusion } from "../unrendered.ts";
import { lowersLevel } from "./pod_security.ts";

/** A preview with what further dry runs have shown. */
export interface CheckedPreview extends ObjectPreview {
  /** Set if the result is that of a Pod from the template at this path. */
  templatePath?: string;
  /** Why the rollout may not fail in the same way. */
  doubt?: string | undefined;
  /** Whether every namespace gives this result. */
  isGlobal?: boolean;
  /** What no plan can check. */
  limitation?: string;
}

export interface ReportContext extends ClusterContext, Omit<Surroundings, "deleted"> {
  /** Redacts text about the Release's own objects. */
  mask: Redact;
  /** The objects whose names and fields a message may show. */
  shown: readonly Unstructured[];
  /** Like `shown`, at the base. */
  reviewed: readonly Unstructured[];
  /** Whether the requests may have had real values that the change must not learn. */
  hasHiddenValues: boolean;
  /** Whether the manifest in the dry run had a placeholder or a generated value, in this field or in any. */
  isApproximate(key: EntryKey, field?: string): Promise<boolean>;
  /** Whether the base sends the same request, and so meets the same rejection. */
  isUnedited(key: EntryKey): boolean;
  /** Returns the warnings for the same request without the change. */
  listBaseWarnings?(preview: CheckedPreview): Promise<string[]>;
  /** Returns the rejection of the base's manifest, if another tool may have deployed something else. It is not redacted. */
  findBaseError?(preview: CheckedPreview): Promise<string | undefined>;
}

/** What the change does to the cluster before, or together with, the request that failed. */
interface Surroundings {
  peers: PlannedPeers;
  /** Lists the objects that any Release on the cluster adds, edits or removes. */
  listEdits(): readonly Unstructured[];
  /** The objects that this Release deletes. */
  deleted: readonly EntryKey[];
}

/** The messages of kube-apiserver, and the kinds that can make it accept such a request. */
const REMEDIES: readonly [message: KubeMessage, kind: RegExp][] = [
  ["NeedsRole", /^(Cluster)?Role(Binding)?$/],
  ["FromAdmission", /AdmissionPolicy|WebhookConfiguration$|^(Cluster)?Policy|^Namespace$/],
  ["NamesQuota", /^(ResourceQuota|LimitRange)$/],
  ["LimitRangeViolated", /^LimitRange$/],

  ["NamesServiceAccount", /^ServiceAccount$/],
  ["NamesClass", /^(Priority|Runtime|Storage)Class$/],
  ["NamesGrant", /^Grant$/],
];

/** The rejections that a placeholder cannot cause. */
const VALUELESS: readonly KubeMessage[] = [
  "UndeclaredField",
  "StrictDecoding",
  "Required",
  "RbacDenied",
  "PodSecurityViolated",
  "NamesQuota",
  "LimitRangeViolated",
];

export async function reportPreviews(ctx: ReportContext, previews: readonly CheckedPreview[]): Promise<void> {
  const { findings, peers, release } = ctx;
  const deleted = previews.filter(({ effect }) => effect === "Delete").map(({ key }) => key);
  for (const preview of previews) {
    const { key, effect, note } = preview;
    await reportWarnings(ctx, preview);
    if (preview.keepsObjects) (findings.prediction.orphanedReleases ??= new Set()).add(entryId(key));
    if (preview.limitation) findings.addGap("Limitation", key, preview.limitation);
    else if (preview.error || preview.cause) await reportFailure(ctx, preview, deleted);
    else if (effect === "Delete" && release.spec.observeOnly) findings.add("Delete", key, note);
    else if (effect === "Delete" && release.spec.convertedFrom && peers.findRenderer(key)?.spec.observeOnly) {
      findings.add("Keep", key, `the other tool deploys it for Release ${peers.findRenderer(key)!.metadata.name}`);
    } else if (effect === "Delete") findings.add("Delete", key);
    else if (effect === "HandOver" && release.spec.pruneHandover !== "Wait" && peers.findRival(key)) {
      findings.addGap(
        "Limitation",
        key,
        "it moves to another Release, and may be deleted first because spec.pruneHandover is None",
      );
    } else if (effect === "Keep" || effect === "HandOver") findings.add("Keep", key, preview.reason);
    else if (effect === "Recreate" && await areApproximate(ctx, key, preview.immutable)) {
      findings.addGap(
        "Limitation",
        key,
        "it may be deleted and recreated, depending on Secret data or generated values",
      );
    } else if (effect === "Recreate") findings.add("Recreate", key, "an immutable field changes");
    else if (note) findings.add("Note", key, note);
    else if (preview.kept?.length) findings.add("Note", key, describeKeptFields(preview.kept));
  }
  const unknown = deleted.length > 0 ? peers.listUnknown() : [];
  if (unknown.length > 0) {
    findings.addGap(
      "Limitation",
      undefined,
      `Release ${formatList(unknown)} cannot be rendered, and may take over deleted objects`,
    );
  }
}

async function reportWarnings(ctx: ReportContext, preview: CheckedPreview): Promise<void> {
  const { key, desired } = preview;
  const warnings = [...new Set(preview.warnings)].filter((warning) => desired && isSafeWarning(warning, desired));
  if (warnings.length === 0) return;
  // A new list item shifts the indexes of the later ones.
  const omitIndexes = (text: string): string => text.replace(/\[\d+\]/g, "");
  const known = (await ctx.listBaseWarnings?.(preview) ?? []).map(omitIndexes);
  for (const warning of warnings) {
    const index = known.indexOf(omitIndexes(warning));
    if (index >= 0) known.splice(index, 1);
    ctx.findings.addWarning(key, `the cluster warns: ${await redact(ctx, key, warning)}`, index >= 0);
  }
}

async function reportFailure(ctx: ReportContext, preview: CheckedPreview, deleted: readonly EntryKey[]): Promise<void> {
  const { findings } = ctx;
  const { key, cause, error, note, templatePath } = preview;
  const around = { ...ctx, deleted };
  const missing = await explainMissingDryRun(ctx, preview);
  if (missing) return findings.addGap("Limitation", key, missing);
  const text = cause instanceof StatusError ? await redact(ctx, key, error!, isSchemaError(cause)) : error ?? note!;
  if (isOutage(preview)) return findings.addGap("Unavailable", key, text);
  const message = templatePath ? `its Pods are refused: ${text}` : text;
  const doubt = await findDoubt(around, preview);
  const awaited = findMissing(preview) && findUnrenderedDependency(ctx);
  if (doubt) findings.addGap("Limitation", key, `the dry run fails, but ${doubt}: ${message}`);
  else if (awaited && !ctx.isUnedited(key)) {
    const text = `the dry run fails, but Release ${
      keyOf(awaited)
    }, which cannot be rendered, may create the missing object first: ${message}`;
    const gap = applyExclusion({ cause: "Broken", message: text }, ctx.fleet!.findExclusion(awaited));
    findings.addGap(gap.cause, key, gap.message);
  } else {
    const isKnown = ctx.isUnedited(key) || await ctx.findBaseError?.(preview) === (error ?? note!);
    findings.addRejection(key, message, { hasSameInputs: isKnown });
  }
}

async function findDoubt(ctx: ReportContext & Surroundings, preview: CheckedPreview): Promise<string | undefined> {
  const { key, cause, templatePath } = preview;
  const remedy = preview.doubt ?? findRemedy(preview, ctx);
  if (remedy) return remedy;
  const request = templatePath ? { ...preview, key: { ...key, group: "", kind: "Pod" } } : preview;
  const parameter = await findEditedParameter(ctx, request, ctx.listEdits());
  if (parameter) return parameter;
  const fields = cause instanceof StatusError ? listBlamedFields(preview, cause) : [""];
  if (!fields || typeof cause === "string") return undefined;
  const isUncertain = await areApproximate(ctx, key, fields.map((field) => `${templatePath ?? ""}.${field}`));
  return isUncertain ? "it has placeholders for Secret data or generated values" : undefined;
}

/**
 * Whether the dry run used a stand-in, such as a placeholder for a secret, for every one of the `fields`. Without
 * `fields`, this checks the object as a whole.
 *
 * The `fields` are those that made the dry run reject or recreate the object. If at least one had its real value, the
 * plan trusts the dry run's result.
 */
async function areApproximate(ctx: ReportContext, key: EntryKey, fields: readonly string[] = []): Promise<boolean> {
  for (const field of fields.length > 0 ? fields : [""]) if (!await ctx.isApproximate(key, field)) return false;
  return true;
}

/** Returns the paths of the refused values, where an empty one is the whole object, or undefined if no value is at fault. */
function listBlamedFields(preview: ObjectPreview, error: StatusError): string[] | undefined {
  const missing = findMissing(preview);
  if (missing) return hasPlaceholder(missing.name) ? [""] : undefined;
  const typing = parseTypingErrors(error.cause instanceof StatusError ? error.cause : error);
  const causes = error.status.details?.causes ?? [];
  const texts = typing ?? [error.message, ...causes.map(({ message }) => message)];
  if (VALUELESS.some((type) => texts.some((text) => isKubeMessage(text, type)))) return undefined;
  if (typing) return typing.map((text) => parseKubeMessage(text, "WrongType")[0] ?? "");
  if (causes.length === 0) return [""];
  return causes.map(({ field = "" }) => field);
}

/**
 * A server can quote the live object. Only known words are kept if it quotes a structure, which includes the fields of
 * other managers, or if the change names an object that the Release does not manage. The words of the change do not
 * count as known, and are dropped before real values are masked. Otherwise the result would confirm a guess.
 */
async function redact(ctx: ReportContext, key: EntryKey, text: string, isTyping = false): Promise<string> {
  const { release, mask, shown, reviewed, hasHiddenValues } = ctx;

  const found = await findLive(ctx, key).catch((error) =>
    error instanceof StatusError ? undefined : Promise.reject(error)
  );
  const ownership = found && checkOwnership(found.live, release);
  const isObserved = ownership === "none" && release.spec.observeOnly && createManifestFinder(reviewed, release)(key);
  const isForeign = found !== undefined && ownership !== "own" && !isObserved;
  if (!isForeign && !hasHiddenValues && !/\{\s*"?\w+"?:/.test(text)) return mask(text);
  const keepWords = (objects: readonly Unstructured[]) => createRedactor({ hasSecretInputs: true, objects })(text);
  // A typing error quotes only the fields that the change has written.

  return isTyping ? keepWords(shown) : mask(keepWords(reviewed));
}

/** Whether the cluster could not answer, so that a later attempt may have another result. */
export function isOutage({ cause }: ObjectPreview): boolean {
  if (!(cause instanceof StatusError)) return cause === undefined;
  return (isTransient(cause) || cause.code === 401) && !isSchemaError(cause);
}

/** Returns why any dry run of the object uses another schema than the rollout, if it does. */
function explainNewSchema(
  { group, kind }: EntryKey,
  { listEdits }: Pick<Surroundings, "listEdits">,
): string | undefined {
  const crd = group.includes(".") && findCustomKinds(listEdits()).get(`${group}/${kind}`);
  return crd ? `no dry run is possible before the change has applied CustomResourceDefinition ${crd.name}` : undefined;
}

/** Returns why the object cannot have a dry run, if that is the cause of the failure. */
async function explainMissingDryRun(ctx: ReportContext, preview: ObjectPreview): Promise<string | undefined> {
  const { key, cause } = preview;
  const schema = cause === "Conflict" ? undefined : explainNewSchema(key, ctx);
  if (schema) return schema;
  const missing = findMissing(preview);
  if (missing && await isProvided(ctx, missing)) {
    const kind = missing.kind === "Namespace" ? "namespace" : missing.kind;
    return `no dry run is possible before the change has created ${kind} ${missing.name}`;
  }
  if (cause instanceof StatusError && isKubeMessage(cause.message, "DryRunUnsupported")) {
    return "an admission webhook does not support dry runs";
  }
  return undefined;
}

/** Returns how another part of the change may resolve the rejection, if one may. */
function findRemedy(
  preview: CheckedPreview,
  ctx: ReportContext & Surroundings,
): string | undefined {
  const { key, cause, owner, templatePath } = preview;
  const { peers, listEdits, deleted } = ctx;
  if (cause === "Conflict") {
    return owner && peers.mayRelease(owner, key) ? `the change also affects Release ${owner}` : undefined;
  }
  const isMissing = findMissing(preview) !== undefined || (cause instanceof StatusError && cause.code === 404);
  const unknown = isMissing && peers.findUnknownProvider();
  if (unknown) return `the objects of Release ${unknown} are unknown`;
  if (!(cause instanceof StatusError) || findMissing(preview)) return undefined;
  const { message } = cause;
  const [level] = parseKubeMessage(message, "PodSecurityViolated");
  if (level) {
    return lowersLevel(ctx, key.namespace, level) ? `the change also affects Namespace ${key.namespace}` : undefined;
  }
  if (!templatePath && isKubeMessage(message, "PossibleConflict") && deleted.some(({ kind }) => kind === key.kind)) {
    return `the change also deletes a ${key.kind}`;
  }
  const kinds = REMEDIES.find(([type]) => isKubeMessage(message, type))?.[1];
  const isSelf = ({ kind, metadata }: Unstructured) => kind === key.kind && metadata.name === key.name;
  const isNear = ({ kind, metadata }: Unstructured) =>
    kind === "Namespace"
      ? !preview.isGlobal && metadata.name === key.namespace
      : (metadata.namespace ?? key.namespace) === key.namespace;
  const remedy = listEdits().find((object) => kinds?.test(object.kind) && isNear(object) && !isSelf(object));
  return remedy && `the change also affects ${remedy.kind} ${remedy.metadata.name}`;
}
