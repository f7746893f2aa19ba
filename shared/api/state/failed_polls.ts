/** Decides when a Release continues although a poll of a registry has failed, and records that as a warning. @module */
import type { ReleaseStatus } from "../kinds/release_status.ts";
import { activeRender } from "../queries/active_render.ts";
import type { Revisions } from "../queries/input_revisions.ts";

const PREFIX = "Cannot check for a newer revision: ";

/** After these failures, the revision from an earlier poll may be gone, or not allowed by the registry's current spec. */
const INVALIDATING = /^(InvalidURL|HostNotAllowed|VersionNotFound|Unsupported|Secret.*|Sign.*)$/;

/** Whether a registry's failed entry stays usable. The Release must already have its revision, so nothing new is trusted. */
export function outlastsFailure(
  { revision, reason = "" }: { revision?: string | undefined; reason?: string | undefined },
  status: ReleaseStatus | undefined,
  read: (record: Revisions) => string | undefined,
): boolean {
  if (revision === undefined || INVALIDATING.test(reason)) return false;
  return [status?.source, activeRender(status)].some((record) => record && read(record) === revision);
}

/** Replaces the failed polls in a value of `status.warnings`. */
export function withFailedPolls(warnings: readonly string[] = [], failures: readonly string[] = []): string[] {
  return [...failures.map((failure) => PREFIX + failure), ...warnings.filter((text) => !text.startsWith(PREFIX))];
}

export function listFailedPolls(status: ReleaseStatus | undefined): string[] {
  return (status?.warnings ?? []).filter((text) => text.startsWith(PREFIX)).map((text) => text.slice(PREFIX.length));
}
