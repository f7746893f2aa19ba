/** Lists the container images or the Helm chart that a Release runs, one on each line. @module */
import type { JSX } from "preact";
import type { VersionChange } from "../../../../../shared/api/state/mod.ts";
import { abbreviateRevision, formatCount } from "../common/format.ts";

const MAX_UNFOLDED = 4;

/**
 * Lists the container images or the chart that a Release runs. During a rollout, the entries that the rollout changes
 * come first, in the form `old → new`.
 */
export function VersionItems({ change: { running, rollout } }: { change: VersionChange }): JSX.Element {
  const isCount = (item: string): boolean => item.startsWith("+");
  const next = rollout?.items ?? running;
  const removed = running.filter((item) => !isCount(item) && !next.includes(item));
  const added = next.filter((item) => !isCount(item) && !running.includes(item));
  const changes = added.map((item) => {
    const isOnly = added.length === 1 && running.length === 1;
    const index = removed.findIndex((one) => isOnly || removeTag(one) === removeTag(item));
    return `${index < 0 ? "" : `${removed.splice(index, 1)[0]} → `}${item} (${rollout!.phase})`;
  });
  const lines = [
    ...changes,
    ...removed.map((item) => `${item} → removed (${rollout!.phase})`),
    ...running.filter((item) => !isCount(item) && next.includes(item)),
  ];
  return <ImageList lines={lines} omitted={Number(next.find(isCount) ?? 0)} />;
}

function removeTag(image: string): string {
  return image.replace(/[:@][^/]*$/, "");
}

/**
 * Shows one image on each line, and folds a long list.
 * @param omitted the number of images that the status does not record
 */
export function ImageList({ lines, omitted = 0 }: { lines: string[]; omitted?: number }): JSX.Element {
  const renderLines = (some: string[]): JSX.Element => (
    <ul class="image-list">
      {some.map((line) => (
        <li key={line}>
          <code title={line}>{abbreviateRevision(line)}</code>
        </li>
      ))}
    </ul>
  );
  if (lines.length <= MAX_UNFOLDED + 1 && omitted === 0) return renderLines(lines);
  const rest = lines.slice(MAX_UNFOLDED);
  return (
    <>
      {renderLines(lines.slice(0, MAX_UNFOLDED))}
      <details class="more-images">
        <summary>{formatCount(rest.length + omitted, "more image")}</summary>
        {renderLines(rest)}
        {omitted > 0 && <p class="muted">The other {omitted} are in the manifests on the Objects tab.</p>}
      </details>
    </>
  );
}
