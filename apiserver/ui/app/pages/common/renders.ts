/**
 * Describes a Release's Renders (stored snapshots of its rendered manifests) in plain text, for places that cannot
 * contain a link.
 * @module
 */
import { activeRender } from "../../../../../shared/api/browser/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import { findVersion, type RenderKey } from "../../../../../shared/api/state/mod.ts";
import { formatLocalTime, formatVersion, parseVersionCommit } from "./format.ts";

export function formatReleaseVersion({ spec }: Release, revision: string): string {
  return formatVersion(parseVersionCommit(revision, spec.source.git !== undefined) ?? revision);
}

/**
 * Returns the version and the commit subject of a Render, as plain text.
 * @param asOption adds the Render's time, and "(current)" or "(pending)" where that applies, so that a user can tell
 * similar Renders apart in a drop-down list
 */
export function describeRender(release: Release, render: RenderKey, asOption = false): string {
  const { status } = release;
  const { revision, commit } = findVersion(release, render);
  const text = `${formatReleaseVersion(release, revision)}${commit?.subject ? ` “${commit.subject}”` : ""}`;
  if (!asOption) return text;
  const role = render === activeRender(status) ? " (current)" : render === status?.next ? " (pending)" : "";
  return `${text}${role}${render.time ? ` · ${formatLocalTime(render.time)}` : ""}`;
}
