import { createTwoFilesPatch, FILE_HEADERS_ONLY, formatPatch, type StructuredPatch } from "diff";
import { toYaml } from "../../base/yaml/mod.ts";
import { formatObjectPath, type ObjectChange } from "./objects.ts";

const CONTEXT_LINES = 3;
/** The maximum number of changed lines for which a minimal diff is computed. The cost grows quadratically. */
const MAX_EDITS = 1_000;

/** The labels of the two sides in the diff header, such as their revisions. */
interface Labels {
  from: string;
  to: string;
}

/** Returns the unified diff of one object, including a trailing newline. */
export function unifiedDiff(change: ObjectChange, labels: Labels): string {
  const title = formatObjectPath(change);
  const from = change.from ? toYaml(change.from) : "";
  const to = change.to ? toYaml(change.to) : "";
  const names = [change.from ? title : "/dev/null", change.to ? title : "/dev/null"] as const;
  const options = { context: CONTEXT_LINES, headerOptions: FILE_HEADERS_ONLY, maxEditLength: MAX_EDITS };
  return createTwoFilesPatch(...names, from, to, labels.from, labels.to, options) ??
    formatPatch(buildSingleHunkPatch(names, from, to, labels), FILE_HEADERS_ONLY);
}

/** Builds a patch with a single hunk that spans from the first changed line to the last. */
function buildSingleHunkPatch(
  names: readonly [string, string],
  from: string,
  to: string,
  labels: Labels,
): StructuredPatch {
  const a = from.split("\n").slice(0, -1);
  const b = to.split("\n").slice(0, -1);
  const shorter = Math.min(a.length, b.length);
  let head = 0;
  let tail = 0;
  while (head < shorter && a[head] === b[head]) head++;
  while (tail < shorter - head && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  const start = Math.max(0, head - CONTEXT_LINES);
  const after = Math.min(tail, CONTEXT_LINES);
  const lines = [
    ...a.slice(start, head).map((line) => ` ${line}`),
    ...a.slice(head, a.length - tail).map((line) => `-${line}`),
    ...b.slice(head, b.length - tail).map((line) => `+${line}`),
    ...a.slice(a.length - tail, a.length - tail + after).map((line) => ` ${line}`),
  ];
  const length = (all: string[]) => all.length - tail + after - start;
  const hunk = { oldStart: start + 1, oldLines: length(a), newStart: start + 1, newLines: length(b), lines };
  return {
    oldFileName: names[0],
    newFileName: names[1],
    oldHeader: labels.from,
    newHeader: labels.to,
    hunks: [hunk],
  };
}
