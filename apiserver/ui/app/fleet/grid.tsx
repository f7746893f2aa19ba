/** The grid of applications by clusters. Only the visible rows and columns are rendered. @module */
import type { JSX } from "preact";
import { RELEASES } from "../api/resources.ts";
import { Icon } from "../components/icon.tsx";
import { useViewport, visibleRange } from "../components/virtual_list.tsx";
import { objectHref, withQuery } from "../router.ts";
import { type FleetRelease, isNotable, type Line, SIGNAL_TITLES, TONES } from "./model.ts";

/** In pixels, as in fleet.css. */
const ROW_HEIGHT = 56;
const COLUMN_WIDTH = 232;

export function Grid({ rows, columns }: { rows: Line[]; columns: Line[] }): JSX.Element {
  const [ref, { top, left, width, height }] = useViewport();
  const [firstRow, endRow] = visibleRange(top, height, ROW_HEIGHT, rows.length);
  const [firstColumn, endColumn] = visibleRange(left, width, COLUMN_WIDTH, columns.length);
  const shown = columns.slice(firstColumn, endColumn);
  const rowGap = (count: number) =>
    count > 0 && <tr aria-hidden="true" style={{ height: `${count * ROW_HEIGHT}px` }} />;
  const columnGap = (count: number) =>
    count > 0 && <td aria-hidden="true" style={{ width: `${count * COLUMN_WIDTH}px`, padding: 0 }} />;
  return (
    <div class="scroller fleet" ref={ref} role="region" aria-label="Applications by clusters" tabIndex={0}>
      <table
        aria-rowcount={rows.length + 1}
        aria-colcount={columns.length + 1}
        style={{ "--columns": String(columns.length) }}
        onKeyDown={moveFocus}
      >
        <thead>
          <tr aria-rowindex={1}>
            <th scope="col" aria-colindex={1}>Application</th>
            {columnGap(firstColumn)}
            {shown.map(({ key, name }, index) => (
              <th key={key} scope="col" aria-colindex={firstColumn + index + 2}>
                <a class="truncate" href={withQuery({ cluster: name })} title={`Show only cluster ${name}`}>
                  <Icon name="Clusters" /> {name}
                </a>
                <div class="signals" aria-hidden="true">{SIGNAL_TITLES.map((t) => <span key={t}>{t}</span>)}</div>
              </th>
            ))}
            {columnGap(columns.length - endColumn)}
          </tr>
        </thead>
        <tbody>
          {rowGap(firstRow)}
          {rows.slice(firstRow, endRow).map((row, index) => (
            <tr key={row.key} aria-rowindex={firstRow + index + 2}>
              <RowHeader row={row} />
              {columnGap(firstColumn)}
              {shown.map(({ key }, index) => (
                <td key={key} aria-colindex={firstColumn + index + 2}>
                  <Cell release={row.releases.get(key)} />
                </td>
              ))}
              {columnGap(columns.length - endColumn)}
            </tr>
          ))}
          {rowGap(rows.length - endRow)}
        </tbody>
      </table>
    </div>
  );
}

function RowHeader({ row: { name, releases } }: { row: Line }): JSX.Element {
  const all = [...releases.values()];
  const { state, metadata } = all[0]!;
  const count = all.filter((release) => release.state === state).length;
  return (
    <th scope="row" aria-colindex={1}>
      <a class="truncate" href={withQuery({ application: name })} title={`Show only application ${name}`}>{name}</a>
      <div class="muted truncate">
        <span class={`summary tone-${TONES[state]}`}>
          {count} of {all.length} {state.toLowerCase()}
        </span>{" "}
        · {metadata.namespace}
      </div>
    </th>
  );
}

function Cell({ release }: { release: FleetRelease | undefined }): JSX.Element {
  if (!release) return <span class="visually-hidden">No Release</span>;
  const { metadata: { namespace = "", name }, statuses, tones, words } = release;
  const label = `${name}: ${SIGNAL_TITLES.map((title, i) => `${title} ${statuses[i]}`).join(", ")}. ${
    words.join(", ")
  }`;
  return (
    <a class="signals" href={objectHref(RELEASES, namespace, name)} aria-label={label} title={label}>
      {tones.map((tone, i) => (
        <span key={i} class={`signal tone-${tone}`}>
          <Icon name={tone} />
        </span>
      ))}
      {isNotable(release) && <span class="words truncate">{words.join(", ")}</span>}
    </a>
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
