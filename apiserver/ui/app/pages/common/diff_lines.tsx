/** Shows the changed lines of one object, side by side or unified. @module */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { type DiffChoices, toChunks, useIsReached } from "./diff_hooks.ts";
import { filterRows, type Hunk, type Line, listRows, type Row, splitWords } from "./diff_rows.ts";
import { formatCount } from "./format.ts";

/** The height of a line in pixels. It must match diff.css. */
export const LINE_HEIGHT = 20;
export const ROWS_PER_CHUNK = 100;
const CLASSES: Partial<Record<string, string>> = { "+": "added", "-": "removed" };

interface DiffLinesProps {
  hunks: readonly Hunk[];
  isSplit: boolean;
  /** The headings of the old and the new text, such as "Desired" and "Live". By default, there are none. */
  sides?: readonly [string, string] | undefined;
  /** Whether the first rows are rendered before they are in sight. */
  isEager: boolean;
  /**
   * Lowercase search words. If the diff has more than ROWS_PER_CHUNK rows, it shows only the rows that contain one of
   * the words. If no row does, it shows all rows.
   */
  words?: readonly string[];
}

export function DiffLines({ hunks, isSplit, sides, isEager, words = [] }: DiffLinesProps): JSX.Element {
  // A hunk with `field` compares two values of one field instead of two files, so it has no line numbers.
  const hasNumbers = hunks[0]?.field === undefined;
  const columns = (isSplit ? ["number", "", "number", ""] : ["number", "number", ""])
    .filter((name) => hasNumbers || !name);
  // Memoize the rows, so that Preact does not render them again each time the parent list of objects changes.
  const bodies = useMemo(() => {
    const all = listRows(hunks, isSplit);
    const shown = words.length > 0 && all.length > ROWS_PER_CHUNK ? filterRows(all, words) : all;
    return toChunks(shown, ROWS_PER_CHUNK).map((rows, i) => (
      <Rows key={i} rows={rows} span={columns.length} hasNumbers={hasNumbers} isEager={isEager && i === 0} />
    ));
  }, [hunks, isSplit, isEager, words.join(" ")]);
  return (
    <table class={`diff-lines ${isSplit ? "side-by-side" : "unified"}`}>
      <colgroup>{columns.map((name, i) => <col key={i} class={name} />)}</colgroup>
      {sides && hunks.some(({ lines }) => lines.length > 0) && (
        <thead>
          <tr>
            {(isSplit ? sides : [`- ${sides[0]}   + ${sides[1]}`]).map((side, _, { length }) => (
              <th key={side} scope="col" colSpan={columns.length / length}>{side}</th>
            ))}
          </tr>
        </thead>
      )}
      {bodies}
    </table>
  );
}

function Rows(
  { rows, span, hasNumbers, isEager }: { rows: Row[]; span: number; hasNumbers: boolean; isEager: boolean },
): JSX.Element {
  const [ref, isReached] = useIsReached<HTMLTableSectionElement>(isEager);
  function showCells(row: Row): JSX.Element | JSX.Element[] {
    if ("field" in row) return <th scope="row" colSpan={span}>{row.field}</th>;
    if ("folded" in row) return <td class="folded" colSpan={span}>⋯ {formatCount(row.folded, "unchanged line")}</td>;
    if ("isUnmatched" in row) return <td class="folded" colSpan={span}>⋯ Lines that do not match the search</td>;
    return row.lines.flatMap((line, side, { length }) => {
      const tint = line ? CLASSES[line.sign] ?? "" : "absent";
      const numbers = [line?.oldNumber, line?.newNumber].filter((_, i) => hasNumbers && (length === 1 || i === side));
      return [
        ...numbers.map((number, i) => <td key={`${side} ${i}`} class={`number ${tint}`}>{number}</td>),
        <td key={side} class={`code ${tint}`}>{line && showLine(line)}</td>,
      ];
    });
  }
  return (
    <tbody ref={ref}>
      {isReached ? rows.map((row, i) => <tr key={i}>{showCells(row)}</tr>) : (
        <tr>
          <td colSpan={span} style={{ height: `${rows.length * LINE_HEIGHT}px` }} />
        </tr>
      )}
    </tbody>
  );
}

function showLine(line: Line): JSX.Element {
  return (
    <>
      <span class="sign">{`${line.sign} `}</span>
      {splitWords(line).map((part, i) => i % 2 ? <mark key={i}>{part}</mark> : part)}
    </>
  );
}

export function LayoutSwitch({ choices: [{ layout }, choose] }: { choices: DiffChoices }): JSX.Element {
  return (
    <div class="diff-layout" role="group" aria-label="Layout">
      <button type="button" aria-pressed={layout !== "unified"} onClick={() => choose({ layout: "" })}>
        Side by side
      </button>
      <button type="button" aria-pressed={layout === "unified"} onClick={() => choose({ layout: "unified" })}>
        Unified
      </button>
    </div>
  );
}
