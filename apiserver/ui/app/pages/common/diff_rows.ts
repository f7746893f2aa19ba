/** Turns the hunks of a diff into the rows of a table, and finds the changed words. @module */
import { diffWordsWithSpace } from "diff";

export interface Hunk {
  /** The lines of the hunk. Each starts with a space, `-` or `+`. */
  lines: string[];
  /** The line numbers at which the hunk starts on the old and the new side. */
  oldStart: number;
  newStart: number;
  /**
   * The path of the compared field, if the diff compares single fields instead of a whole manifest. If a field's value
   * has several hunks, only the first one has the path.
   */
  field?: string;
}

export interface Line {
  sign: string;
  text: string;
  oldNumber?: number;
  newNumber?: number;
  /** For an added line, the text that it replaces. For a removed line, the text that replaces it. */
  counterpart?: string | undefined;
}

/**
 * A row of the diff table, which is one of these:
 * - `field`: a heading with the path of a field.
 * - `folded`: a placeholder for this many unchanged lines.
 * - `isUnmatched`: a placeholder for lines that the search hides.
 * - `lines`: the row's text. A unified row has one line. A side-by-side row has the old and the new line, and either
 *   can be missing.
 */
export type Row = { field: string } | { folded: number } | { isUnmatched: true } | { lines: (Line | undefined)[] };

/** Longer lines are not compared word by word, because that comparison takes quadratic time. */
const MAX_COMPARED_LENGTH = 1_000;
const MAX_WORD_EDITS = 60;

export function listRows(hunks: readonly Hunk[], isSplit: boolean): Row[] {
  const rows: Row[] = [];
  let oldNumber = 1;
  for (const hunk of hunks) {
    if (hunk.field !== undefined) {
      rows.push({ field: hunk.field });
      oldNumber = 1;
    }
    if (hunk.oldStart > oldNumber) rows.push({ folded: hunk.oldStart - oldNumber });
    oldNumber = hunk.oldStart;
    let newNumber = hunk.newStart;
    for (let i = 0; i < hunk.lines.length;) {
      const take = (sign: string): string[] => {
        const texts = [];
        while (hunk.lines[i]?.[0] === sign) texts.push(hunk.lines[i++]!.slice(1));
        return texts;
      };
      const [before, after] = [take("-"), take("+")];
      const removed = before.map((text, k) => ({ sign: "-", text, oldNumber: oldNumber++, counterpart: after[k] }));
      const added = after.map((text, k) => ({ sign: "+", text, newNumber: newNumber++, counterpart: before[k] }));
      const height = Math.max(removed.length, added.length);
      if (isSplit) { for (let k = 0; k < height; k++) rows.push({ lines: [removed[k], added[k]] }); }
      else for (const line of [...removed, ...added]) rows.push({ lines: [line] });
      if (height > 0) continue;
      const text = hunk.lines[i++]!;
      // Skip the marker "\ No newline at end of file".
      if (text[0] === "\\") continue;
      const line = { sign: " ", text: text.slice(1), oldNumber: oldNumber++, newNumber: newNumber++ };
      rows.push({ lines: isSplit ? [line, line] : [line] });
    }
  }
  return rows;
}

/** Keeps the rows that contain one of the lowercase words, and marks the gaps. Keeps all rows if no row matches. */
export function filterRows(rows: Row[], words: readonly string[]): Row[] {
  const hasWord = (line: Line | undefined): boolean => words.some((word) => line?.text.toLowerCase().includes(word));
  const kept: Row[] = [];
  for (const row of rows) {
    const last = kept.at(-1);
    if ("field" in row || ("lines" in row && row.lines.some(hasWord))) kept.push(row);
    else if (!last || !("isUnmatched" in last)) kept.push({ isUnmatched: true });
  }
  return kept.some((row) => "lines" in row) ? kept : rows;
}

export function countLines(hunks: readonly Hunk[], sign?: string): number {
  return hunks.reduce((sum, { lines }) => sum + (sign ? lines.filter((line) => line[0] === sign) : lines).length, 0);
}

/**
 * Splits a line for highlighting. Parts at even indexes are unchanged, and parts at odd indexes are changed. A line
 * without a counterpart is one unchanged part. So is a line in which the word-by-word comparison finds no common word.
 */
export function splitWords({ sign, text, counterpart }: Line): string[] {
  if (counterpart === undefined) return [text];
  const [before, after] = sign === "-" ? [text, counterpart] : [counterpart, text];
  const changes = Math.max(before.length, after.length) <= MAX_COMPARED_LENGTH &&
    diffWordsWithSpace(before, after, { maxEditLength: MAX_WORD_EDITS });
  if (!changes) return splitAtCommonEnds(text, counterpart);
  if (!changes.some(({ added, removed, value }) => !added && !removed && /[\p{L}\d]/u.test(value))) return [text];
  const parts = [""];
  for (const { added, removed, value } of changes) {
    if (sign === "-" ? added : removed) continue;
    if ((added || removed) === (parts.length % 2 === 0)) parts[parts.length - 1] += value;
    else parts.push(value);
  }
  return parts;
}

function splitAtCommonEnds(text: string, other: string): string[] {
  const shorter = Math.min(text.length, other.length);
  let [head, tail] = [0, 0];
  while (head < shorter && text[head] === other[head]) head++;
  while (tail < shorter - head && text.at(-1 - tail) === other.at(-1 - tail)) tail++;
  return [text.slice(0, head), text.slice(head, text.length - tail), text.slice(text.length - tail)];
}
