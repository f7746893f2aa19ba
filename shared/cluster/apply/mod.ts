/**
 * Applies objects to target clusters and removes them. Used by the Release controller, the drift loop and
 * `convoy diff`.
 *
 * An apply (`apply.ts`) and its dry run (`dry_run.ts`) take the same steps:
 *
 * 1. Skip the object if an annotation excludes it (`annotations.ts`).
 * 2. Decide which fields to take over from other field managers, and which to leave at their live value (`policy.ts`,
 *    `autoscaled.ts`). Edit `managedFields` accordingly (`managed_fields.ts`).
 * 3. Omit the fields that keep their live value (`ignored_paths.ts`), and stop if nothing would change (`settled.ts`).
 * 4. Write the object (`write.ts`). If an immutable field changes, the object may be recreated (`recreate.ts`). A
 *    rollback or a Git revert skips the fields whose earlier value the cluster rejects (`irreversible.ts`).
 *
 * `preview.ts` extends the dry run to objects that would be created or recreated.
 *
 * @module
 */
export { findSkipMarker, ignoresDrift, unsupportedAnnotations, withSkipMarker } from "./common/annotations.ts";
export { applyObject, type ApplyOptions, type ApplyOutcome } from "./apply.ts";
export {
  findAddedPaths,
  findDriftAuthors,
  findOverwrittenPaths,
  toJsonPointer,
  wasLabeledManually,
} from "./ownership/attribution.ts";
export { DIGEST_ANNOTATION, hasAlias, readDigest, withAlias, withDigest } from "./preserve/config_digest.ts";
export { listKeptFields } from "./preserve/kept_fields.ts";
export type { FindChange } from "./preserve/ignored_changes.ts";
export type { Past } from "./write/past.ts";
export { resolveIgnoreRules } from "./preserve/policy.ts";
export { dependsOnAutoscalers, isAutoscaler, isScaleTarget, scalesToZero } from "./preserve/autoscaled.ts";
export { desiredObject, getDefaultNamespace, resolveObjectNamespace } from "./common/desired.ts";
export { dryRunApply, dryRunCreate, estimateTakeover, isApplyNoOp, predictTakeover } from "./predict/dry_run.ts";
export { type ApplyPreview, previewApply } from "./predict/preview.ts";
export { digestDriftSettings, isUntouched } from "./predict/verified.ts";
export { impersonation } from "./write/impersonation.ts";
export { APPLY_MANAGER, isOwnEntry, ownFields, wasApplied } from "./common/manager.ts";
export * from "./namespace.ts";
export { checkOwnership, formatOwner } from "./ownership/owner.ts";
export { OWNER_ANNOTATION, OWNER_LABEL } from "../target/mod.ts";
export { changesExistingClaims, listClaimTemplates, RESIZE_CLAIMS } from "./write/claim_templates.ts";
export { immutableFields, mayRecreate, toDryRunReplacement } from "./write/recreate.ts";
export { getLive, objectKey, sendApply } from "./write/requests.ts";
export { sendCreate } from "./write/write.ts";
export { findDeletionBlockers, releaseObject, removeObject, type RemoveOutcome } from "./remove.ts";
export * from "./overrides/overrides.ts";
export { isSafeWarning, isSchemaError, parseTypingErrors } from "./common/errors.ts";
export { ObjectSizes } from "./common/size_limits.ts";
