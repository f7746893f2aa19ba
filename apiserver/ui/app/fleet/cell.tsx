/** The cell of one Release in the Fleet's grid. @module */
import type { JSX } from "preact";
import { RELEASES } from "../api/resources.ts";
import { Icon } from "../components/icon.tsx";
import { objectHref } from "../router.ts";
import { type FleetRelease, isNotable, SIGNAL_TITLES, TONES } from "./model.ts";
import type { ShownVersion } from "./versions.ts";

/** `wide` has the four signals, `compact` has one symbol for the state, and `dense` also shares the version with its neighbors. */
export type Density = "wide" | "compact" | "dense";

/** The number of colors for versions other than the most common one, as in fleet.css. */
const COLORS = 4;

export function versionClass(rank: number): string {
  return `version version-${rank && (rank - 1) % COLORS + 1}`;
}

interface CellProps {
  release: FleetRelease;
  version: ShownVersion;
  density: Density;
}

export function Cell({ release, version, density }: CellProps): JSX.Element {
  const { metadata: { namespace = "", name }, statuses, tones, words, chart, images } = release;
  // The symbol already shows the state, so a narrow cell has room for the flags only.
  const shownWords = density === "compact" && words.length > 1 ? words.slice(1) : words;
  const { running, rollout } = version;
  const shownText = [running, rollout && `→ ${rollout.label}`, shownWords.join(", ")].filter(Boolean).join(" ");
  const label = [
    `${name}: ${SIGNAL_TITLES.map((title, i) => `${title} ${statuses[i]}`).join(", ")}`,
    chart && `Chart ${chart}`,
    images && `Images ${images.replaceAll(",", ", ")}`,
    shownWords !== words && words[0],
    // Speech input finds a link by its visible text.
    shownText,
  ].filter(Boolean);
  const signals = (density === "wide" ? tones : [TONES[release.state]]).map((tone, i) => (
    <span key={i} class={`signal tone-${tone}`}>
      <Icon name={tone} />
    </span>
  ));
  return (
    <a
      class="signals"
      href={objectHref(RELEASES, namespace, name)}
      aria-label={label.join(". ")}
      title={label.join("\n")}
    >
      {signals}
      {density !== "dense" && (
        <span class="details">
          <Version {...version} /> {isNotable(release) && <span class="words truncate">{shownWords.join(", ")}</span>}
        </span>
      )}
    </a>
  );
}

function Version({ running, rank, rollout }: ShownVersion): JSX.Element {
  return (
    <span class="versions">
      {running && <span class={versionClass(rank)}>{running}</span>} {rollout && (
        <span class="version-next truncate">
          {"→ "}
          {rollout.phase === "rolling out" ? rollout.label : <s>{rollout.label}</s>}
        </span>
      )}
    </span>
  );
}
