/** Describes the Renders of a Release. @module */
import { activeRender } from "../../../../../shared/api/browser/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import { formatRenderRef, formatRevision } from "./format.ts";

/** Names a Render by its revision and commit subject. With `asOption`, it adds what tells it apart from the others. */
export function describeRender(
  { status }: Release,
  render: { renderRef: string; revision: string },
  asOption = false,
): string {
  const subject = status?.history?.findLast((entry) => entry.revision === render.revision)?.commit?.subject;
  const text = `${formatRevision(render.revision)}${subject ? ` “${subject}”` : ""}`;
  if (!asOption) return text;
  const role = render === activeRender(status) ? " (active)" : render === status?.next ? " (pending)" : "";
  return `${formatRenderRef(render.renderRef)}${role} · ${text}`;
}
