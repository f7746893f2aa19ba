/** Finds the version under which users know a Render of a Release. @module */
import { activeRender } from "../../../../../shared/api/browser/mod.ts";
import { type HistoryEntry, withChangingCommit } from "../../../../../shared/api/history/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import { formatLocalTime, formatVersion, parseVersionCommit } from "./format.ts";

export type NamedVersion = Pick<HistoryEntry, "revision" | "commit" | "changedBy">;
export type RenderKey = NamedVersion & { renderRef: string; time?: string };

/** Returns the last commit that changed the Render's inputs, so that a commit to another application does not rename it. */
export function findVersion({ status }: Release, render: RenderKey): NamedVersion {
  const { history = [], next } = status ?? {};
  const rollouts = history.filter(({ renderRef }) => renderRef === render.renderRef);
  const own = rollouts.findLast(({ revision }) => revision === render.revision);
  // A pending revert has the Render of an earlier commit.
  return withChangingCommit(render === next ? own ?? render : own ?? rollouts.at(-1) ?? render);
}

export function formatReleaseVersion({ spec }: Release, revision: string): string {
  return formatVersion(parseVersionCommit(revision, spec.source.git !== undefined) ?? revision);
}

/** Names a Render where no link is possible. With `asOption`, it adds what tells it apart from the others. */
export function describeRender(release: Release, render: RenderKey, asOption = false): string {
  const { status } = release;
  const { revision, commit } = findVersion(release, render);
  const text = `${formatReleaseVersion(release, revision)}${commit?.subject ? ` “${commit.subject}”` : ""}`;
  if (!asOption) return text;
  const role = render === activeRender(status) ? " (current)" : render === status?.next ? " (pending)" : "";
  return `${text}${role}${render.time ? ` · ${formatLocalTime(render.time)}` : ""}`;
}
