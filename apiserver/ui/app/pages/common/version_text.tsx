/** A Release's version in a list. @module */
import type { JSX } from "preact";
import { isAhead, type VersionChange } from "../../../../../shared/api/state/mod.ts";

/** A narrow column cuts the text, so the style alone has to distinguish a rollout from the running version. */
export function VersionText({ change, title }: { change: VersionChange; title: string }): JSX.Element {
  const { running, rollout } = change;
  const next = rollout?.items.join(", ");
  return (
    <code class="version-text" title={title}>
      {running.join(", ")}
      {rollout && (
        <span class="muted">
          {running.length > 0 && " → "}
          {isAhead(rollout.phase) ? next : <s>{next}</s>} ({rollout.phase})
        </span>
      )}
    </code>
  );
}
