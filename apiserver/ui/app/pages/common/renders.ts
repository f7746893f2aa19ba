/** Describes the Renders and the pin of a Release. @module */
import { activeRender } from "../../../../../shared/api/browser/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import { hasExpired } from "../../../../../shared/api/state/mod.ts";
import { formatRenderRef, formatRevision } from "./format.ts";

/** An expired pin stays in the spec, but has no effect. */
export function activePin(release: Release): Release["spec"]["pin"] {
  const { pin } = release.spec;
  return hasExpired(release, pin, Date.now()) ? undefined : pin;
}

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
