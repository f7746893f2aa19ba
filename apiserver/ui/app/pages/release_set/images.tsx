/** Lists the images and the chart of a step. @module */
import type { JSX } from "preact";
import { MAX_STEP_VERSIONS, type VersionChange } from "../../../../../shared/api/state/mod.ts";

const SHOWN = 2;

/**
 * Lists the images and the chart that a step runs now. If `rollout` is set, a second list has those that the rollout
 * deploys.
 * @param omitted how many running images are missing from `running` because the status does not record them all
 */
export function Images({ running, rollout, omitted }: VersionChange & { omitted?: number | undefined }): JSX.Element {
  return (
    <>
      <ImageList items={running} omitted={omitted} />
      {rollout && (
        <>
          <div class="muted small capitalized">{rollout.phase}:</div>
          <ImageList items={rollout.items} />
        </>
      )}
    </>
  );
}

function ImageList({ items, omitted = 0 }: { items: string[]; omitted?: number | undefined }): JSX.Element {
  const lines = items.map((item) => <code key={item} class="step-image">{item}</code>);
  if (items.length <= SHOWN + 1) return <>{lines}</>;
  const isCapped = items.length >= MAX_STEP_VERSIONS;
  return (
    <>
      {lines.slice(0, SHOWN)}
      <details class="fold">
        <summary>{isCapped && !omitted && "At least "}{items.length + omitted - SHOWN} more</summary>
        {lines.slice(SHOWN)}
        {isCapped && (
          <p class="muted">
            {omitted ? `The other ${omitted} are not recorded here.` : `Only ${items.length} are recorded.`}{" "}
            An approval or a rollback lists all that it changes.
          </p>
        )}
      </details>
    </>
  );
}
