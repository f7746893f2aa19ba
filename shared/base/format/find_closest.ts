/** Finds "did you mean" suggestions for misspelled names. @module */

/** Longer inputs get no suggestion, which bounds the cost of the comparison. */
const MAX_LENGTH = 64;

/** Returns the closest candidate, ignoring case, or undefined if none is within one edit per three characters. */
export function findClosest(input: string, candidates: readonly string[]): string | undefined {
  if (input === "" || input.length > MAX_LENGTH) return undefined;
  const allowed = Math.max(1, Math.floor(input.length / 3));
  let best: string | undefined;
  let fewestEdits = allowed + 1;
  for (const candidate of candidates) {
    const edits = editDistance(input.toLowerCase(), candidate.toLowerCase(), fewestEdits);
    if (edits < fewestEdits) [best, fewestEdits] = [candidate, edits];
  }
  return best;
}

/** Counts the insertions, deletions, substitutions and adjacent swaps between two strings, up to `limit`. */
function editDistance(a: string, b: string, limit: number): number {
  if (Math.abs(a.length - b.length) >= limit) return limit;
  let older: number[] = [];
  let old = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      let cost = Math.min(old[j]! + 1, row[j - 1]! + 1, old[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1));
      if (i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]) cost = Math.min(cost, older[j - 2]! + 1);
      row.push(cost);
    }
    [older, old] = [old, row];
  }
  return Math.min(old[b.length]!, limit);
}
