/** Describes the Renders of a Release. @module */
import { activeRender } from "../../../../../shared/api/browser/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import { abbreviateRevision, formatRenderRef } from "./format.ts";

/**
 * Returns the revision that lists show for a Render. A commit that changes none of its objects leaves the applied
 * Render as it is, but becomes the Release's revision.
 */
export function findRevision({ status }: Release, render: { renderRef: string; revision: string }): string {
  const isDeployed = render !== status?.next && render.renderRef === status?.renderRef;
  return isDeployed && status.source?.revision || render.revision;
}

/** Names a Render by its revision and commit subject. With `asOption`, it adds what tells it apart from the others. */
export function describeRender(
  release: Release,
  render: { renderRef: string; revision: string },
  asOption = false,
): string {
  const { status } = release;
  const revision = findRevision(release, render);
  const subject = status?.history?.findLast((entry) => entry.revision === revision)?.commit?.subject;
  const text = `${abbreviateRevision(revision)}${subject ? ` “${subject}”` : ""}`;
  if (!asOption) return text;
  const role = render === activeRender(status) ? " (active)" : render === status?.next ? " (pending)" : "";
  return `${formatRenderRef(render.renderRef)}${role} · ${text}`;
}
