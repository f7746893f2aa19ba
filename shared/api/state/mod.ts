/**
 * The model of a Release's state. It is computed on read and never stored. These modules are pure and import no
 * schemas, so the web UI can use them.
 * @module
 */
export * from "./applied_reasons.ts";
export * from "./conversion.ts";
export * from "./dependency_milestone.ts";
export * from "./deployer.ts";
export * from "./extended_limit.ts";
export * from "./designed_wait.ts";
export * from "./evidence.ts";
export * from "./expiry.ts";
export * from "./failed_polls.ts";
export * from "./kept_fields.ts";
export * from "./failures.ts";
export * from "./first_push.ts";
export * from "./freeze.ts";
export * from "./inputs.ts";
export * from "./is_current.ts";
export * from "./message_versions.ts";
export * from "./mode.ts";
export * from "./objects.ts";
export * from "./observation.ts";
export * from "./overview.ts";
export * from "./progress.ts";
export * from "./sets/archived_revisions.ts";
export * from "./sets/promotion.ts";
export * from "./questions.ts";
export * from "./named_version.ts";
export * from "./namespace_flag.ts";
export * from "./references.ts";
export * from "./release_state.ts";
export * from "./restore_gap.ts";
export * from "./rollback.ts";
export * from "../queries/input_revisions.ts";
export * from "../queries/unapplied_objects.ts";
export * from "./selected_images.ts";
export * from "./sets/set_actions.ts";
export * from "./sets/set_versions.ts";
export * from "./sets/set_approval.ts";
export * from "./set_headline.ts";
export * from "./sets/set_records.ts";
export * from "./sets/set_rollback.ts";
export * from "./sets/set_verdict.ts";
export * from "./stored_text.ts";
export * from "./versions.ts";
export * from "./application_state.ts";
export * from "./commit_report.ts";
export * from "./sets/set_commands.ts";
export * from "./sets/set_fix.ts";
export * from "./sets/stopped_change.ts";
export { formatGrantCommand, isReadOnly, READ_ONLY, SECRET_UNREADABLE } from "./read_only.ts";
