/** The grid of applications by clusters. Only the visible rows and columns are rendered. @module */
import { SET_LABEL } from "./applications.ts";
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import {
  Icon,
  NameLink,
  SIGNAL_TITLES,
  SIGNALS,
  type Sortable,
  SortHeader,
  useSorted,
  useViewport,
  visibleRange,
} from "../components/mod.ts";
import { isAhead, parseOrigin } from "../../../../shared/api/state/mod.ts";
import { Time } from "../components/time.tsx";
import { objectHref, withQuery } from "../router.ts";
import { type FleetRelease, getHeadword, isNotable, type Line, TONES } from "./model.ts";
import { compareRowVersions, type ShownVersion } from "./versions.ts";
import { RELEASE_SETS, RELEASES } from "../api/resources.ts";

/** In pixels, as in fleet.css. */
const ROW_HEIGHT = 48;
const MIN_COLUMN_WIDTHS: Record<Density, number> = { wide: 210, compact: 84, dense: 28 };
/** With more clusters, narrow cells give no overview either, and so many of them make scrolling slow. */
const MAX_DENSE_COLUMNS = 100;

/** A generous estimate for a name's characters, and the room for the padding and a count of versions. */
const NAME_WIDTH = { character: 8.5, padding: 30, versions: 80, max: 560 };
const FEW_COLUMNS_WIDTH = 250;
const MIN_CHANGE_WIDTH = 280;

interface Layout {
  density: Density;
  headerWidth: number;
  columnWidth: number;
  /** Whether there is room for each application's last change. */
  hasChanges?: boolean;
}

/**
 * Selects the most detailed cells with which all columns fit. If none do, the grid scrolls. Spare room goes to the names,
 * and then to the last changes.
 */
function selectLayout(width: number, columns: number, nameLength: number): Layout {
  const { character, padding, versions, max } = NAME_WIDTH;
  const wanted = Math.min(max, Math.ceil(nameLength * character) + padding + (columns > 1 ? versions : 0));
  const headerWidth = width < 600
    ? Math.min(Math.max(116, wanted - versions), width - MIN_COLUMN_WIDTHS.wide)
    : Math.max(200, Math.min(wanted, width - columns * MIN_COLUMN_WIDTHS.wide));
  if (width - headerWidth - columns * FEW_COLUMNS_WIDTH >= MIN_CHANGE_WIDTH) {
    return { density: "wide", headerWidth, columnWidth: FEW_COLUMNS_WIDTH, hasChanges: true };
  }
  if (columns > MAX_DENSE_COLUMNS) return { density: "wide", headerWidth, columnWidth: MIN_COLUMN_WIDTHS.wide };
  const share = Math.floor((width - headerWidth) / columns);
  const density = (["wide", "compact"] as const).find((name) => share >= MIN_COLUMN_WIDTHS[name]) ?? "dense";
  return { density, headerWidth, columnWidth: Math.max(share, MIN_COLUMN_WIDTHS.dense) };
}

const SORTABLE: Sortable<Line>[] = [
  { title: "Application", sortBy: ({ name }) => name },
  { title: "Last change", sortBy: (row) => Date.parse(findLastChange(row)?.time ?? "") || 0 },
];

export function Grid({ rows: unsorted, columns }: { rows: Line[]; columns: Line[] }): JSX.Element {
  const rows = useSorted(unsorted, SORTABLE);
  const [ref, { top, left, width, height }] = useViewport();
  const nameLength = useMemo(() => rows.reduce((longest, { name }) => Math.max(longest, name.length), 0), [rows]);
  const { density, headerWidth, columnWidth, hasChanges = false } = selectLayout(width, columns.length, nameLength);
  const [firstRow, endRow] = visibleRange(top, height, ROW_HEIGHT, rows.length);
  const [firstColumn, endColumn] = visibleRange(left, width - headerWidth, columnWidth, columns.length);
  const props = { rows, columns, firstRow, endRow, firstColumn, endColumn, density, columnWidth, hasChanges };
  // The table's links include the URL's query string, so rebuild the table when that changes. `useSorted` subscribes to
  // the URL, which makes this component render again.
  const table = useMemo(() => <GridTable {...props} />, [...Object.values(props), location.search]);
  return (
    <div
      class={`scroller fleet ${density}${hasChanges ? " with-changes" : ""}`}
      style={{ "--header": `${headerWidth}px`, "--column": `${columnWidth}px`, "--columns": String(columns.length) }}
      ref={ref}
      role="region"
      aria-label="Applications by clusters"
      tabIndex={0}
    >
      {table}
    </div>
  );
}

interface GridTableProps {
  rows: readonly Line[];
  columns: Line[];
  firstRow: number;
  endRow: number;
  firstColumn: number;
  endColumn: number;
  density: Density;
  columnWidth: number;
  hasChanges: boolean;
}

function GridTable(props: GridTableProps): JSX.Element {
  const { rows, columns, firstRow, endRow, firstColumn, endColumn, density, columnWidth, hasChanges } = props;
  const shown = columns.slice(firstColumn, endColumn);
  const rowGap = (count: number) =>
    count > 0 && <tr aria-hidden="true" style={{ height: `${count * ROW_HEIGHT}px` }} />;
  const columnGap = (count: number) =>
    count > 0 && <td aria-hidden="true" style={{ width: `${count * columnWidth}px`, padding: 0 }} />;
  return (
    <table
      aria-rowcount={rows.length + 1}
      aria-colcount={columns.length + 1 + Number(hasChanges)}
      onKeyDown={moveFocus}
    >
      <thead>
        <tr aria-rowindex={1}>
          <SortHeader title="Application" class="pinned" aria-colindex={1} />
          {columnGap(firstColumn)}
          {shown.map(({ key, name }, index) => (
            <th key={key} scope="col" aria-colindex={firstColumn + index + 2}>
              <a class="truncate" href={withQuery({ cluster: name })} title={`Show only the Releases on ${name}`}>
                {density === "wide" && <Icon name="Clusters" />} {name}
              </a>
              {density === "wide" && (
                <div class="signals" aria-hidden="true">
                  {SIGNALS.map((type) => <span key={type}>{SIGNAL_TITLES[type]}</span>)}
                </div>
              )}
            </th>
          ))}
          {columnGap(columns.length - endColumn)}
          {hasChanges && <SortHeader title="Last change" class="change" aria-colindex={columns.length + 2} />}
        </tr>
      </thead>
      <tbody>
        {rowGap(firstRow)}
        {rows.slice(firstRow, endRow).map((row, index) => (
          <tr key={row.key} aria-rowindex={firstRow + index + 2}>
            <RowHeader row={row} />
            {columnGap(firstColumn)}
            <Cells row={row} columns={shown} firstColumn={firstColumn} density={density} />
            {columnGap(columns.length - endColumn)}
            {hasChanges && <ChangeCell row={row} index={columns.length + 2} />}
          </tr>
        ))}
        {rowGap(rows.length - endRow)}
      </tbody>
    </table>
  );
}

/** Returns the latest change on any of the row's clusters. */
function findLastChange({ releases }: Line): FleetRelease["lastChange"] {
  const changes = [...releases.values()].flatMap(({ lastChange }) => lastChange ?? []);
  return changes.sort((a, b) => Date.parse(b.time) - Date.parse(a.time))[0];
}

function ChangeCell({ row, index }: { row: Line; index: number }): JSX.Element {
  const { time, author, subject } = findLastChange(row) ?? {};
  return (
    <td class="change" aria-colindex={index}>
      {subject && (
        <div class="truncate" title={subject}>
          <bdi>{subject}</bdi>
        </div>
      )}
      {time && (
        <div class="muted truncate">
          {!subject && "Rendered "}
          <Time at={time} />
          {author && (
            <>
              {" "}by <bdi>{author}</bdi>
            </>
          )}
        </div>
      )}
    </td>
  );
}

/** Preact skips an element that it has already rendered, so scrolling renders only what comes into view. */
function RowHeader({ row }: { row: Line }): JSX.Element {
  const href = withQuery({ application: row.name });
  return useMemo(() => renderRowHeader(row, href), [row, href]);
}

function renderRowHeader(row: Line, href: string): JSX.Element {
  const { name, state, releases } = row;
  const all = [...releases.values()];
  const { metadata } = all[0]!;
  const hasSet = metadata.labels?.[SET_LABEL] !== undefined;
  const count = all.filter((release) => release.state === state).length;
  const example = all.find((release) => release.state === state);
  const word = example ? getHeadword(example) : state;
  const origin = parseOrigin(all[0]!.origin);
  const { counts } = compareRowVersions(row);
  return (
    <th class="pinned" scope="row" aria-colindex={1}>
      <div class="application">
        {hasSet
          ? (
            <NameLink
              name={name}
              href={objectHref(RELEASE_SETS, metadata.namespace!, name)}
              title={`Show the pipeline of ${name}`}
            />
          )
          : <NameLink name={name} href={href} title={`Show only application ${name}`} />}
        {counts.length > 1 && (
          <span
            class="version version-1"
            title={counts.map(({ label, count }) => `${label} on ${count}`).join("\n")}
          >
            {counts.length} versions
          </span>
        )}
      </div>
      <div class="muted truncate">
        <span class={`summary tone-${TONES[word]}`}>
          {word}
          {count > 0 && count < all.length && ` on ${count} of ${all.length}`}
        </span>
        <span class="namespace">{` · ${origin ? `${origin.kind} in ${origin.namespace}` : metadata.namespace}`}</span>
      </div>
    </th>
  );
}

interface CellsProps {
  row: Line;
  columns: Line[];
  firstColumn: number;
  density: Density;
}

/** In a dense grid, one band spans the adjacent cells that run the same version. */
function Cells({ row, columns, firstColumn, density }: CellsProps): JSX.Element {
  const { byRelease } = compareRowVersions(row);
  const releases = columns.map(({ key }) => row.releases.get(key));
  const running = releases.map((release) => release && byRelease.get(release)!.running);
  function band(start: number, rank: number): JSX.Element | null {
    if (density !== "dense" || !running[start] || running[start] === running[start - 1]) return null;
    let end = start;
    while (running[end] === running[start]) end++;
    return (
      <span
        class={`band ${end - start === 1 ? "single " : ""}${versionClass(rank)}`}
        style={{ "--span": String(end - start) }}
        aria-hidden="true"
      >
        <span>{running[start]}</span>
      </span>
    );
  }
  return (
    <>
      {releases.map((release, index) => (
        <td key={columns[index]!.key} aria-colindex={firstColumn + index + 2}>
          {release
            ? <Cell release={release} version={byRelease.get(release)!} density={density} />
            : <span class="visually-hidden">No Release</span>}
          {release && band(index, byRelease.get(release)!.rank)}
        </td>
      ))}
    </>
  );
}

/** Moves the focus to the next link in the direction of an arrow key. Without one, the key scrolls as usual. */
function moveFocus(event: KeyboardEvent): void {
  const step = { ArrowUp: [-1, 0], ArrowDown: [1, 0], ArrowLeft: [0, -1], ArrowRight: [0, 1] }[event.key];
  const cell = (event.target as Element).closest<HTMLTableCellElement>("td, th");
  if (!step || !cell || event.altKey || event.metaKey) return;
  const { rows } = cell.closest("table")!;
  let row = cell.closest("tr")!.rowIndex;
  let column = cell.cellIndex;
  for (let next; (next = rows[row += step[0]!]?.cells[column += step[1]!]);) {
    const link = next.querySelector("a");
    if (!link) continue;
    event.preventDefault();
    link.focus({ preventScroll: true });
    return next.scrollIntoView({ block: "nearest", inline: "nearest" });
  }
}

/** `wide` has the four signals, `compact` has one symbol for the state, and `dense` also shares the version with its neighbors. */
export type Density = "wide" | "compact" | "dense";

/** The number of colors for versions other than the most common one, as in fleet.css. */
const COLORS = 4;

function versionClass(rank: number): string {
  return `version version-${rank && (rank - 1) % COLORS + 1}`;
}

interface CellProps {
  release: FleetRelease;
  version: ShownVersion;
  density: Density;
}

export function Cell(props: CellProps): JSX.Element {
  return useMemo(() => renderCell(props), [props.release, props.version, props.density]);
}

function renderCell({ release, version, density }: CellProps): JSX.Element {
  const { metadata: { namespace = "", name }, statuses, tones, words, chart, images } = release;
  // The symbol already shows the state, so a narrow cell has room for the flags only.
  const shownWords = density === "compact" && words.length > 1 ? words.slice(1) : words;
  const isObserved = words.includes("Observed");
  const { running, rollout } = version;
  const shownText = [running, rollout && `→ ${rollout.label}`, shownWords.join(", ")].filter(Boolean).join(" ");
  const label = [
    `${name}: ${SIGNALS.map((type, i) => `${SIGNAL_TITLES[type]} ${statuses[i]}`).join(", ")}`,
    chart && `Chart ${chart}`,
    images && `Images ${images.replaceAll(",", ", ")}`,
    shownWords !== words && words[0],
    // Speech input finds a link by its visible text.
    shownText,
  ].filter(Boolean);
  const signals = (density === "wide" ? tones : [TONES[words[0]!]]).map((tone, i) =>
    // An observed Release has no apply and no rollout whose result could be outstanding.
    isObserved && density === "wide" && tone === "unknown" && (i === 0 || i === 3)
      ? <span key={i} class="signal unused" />
      : (
        <span key={i} class={`signal tone-${tone}`}>
          <Icon name={tone} />
        </span>
      )
  );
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
          {isAhead(rollout.phase) ? rollout.label : <s>{rollout.label}</s>}
        </span>
      )}
    </span>
  );
}
