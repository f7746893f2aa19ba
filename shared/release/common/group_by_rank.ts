/** Splits a sorted list into groups of equal rank. */
export function groupByRank<T>(items: readonly T[], rank: (item: T) => number): T[][] {
  const groups: T[][] = [];
  let last: number | undefined;
  for (const item of items) {
    const current = rank(item);
    if (groups.length === 0 || current !== last) groups.push([]);
    groups.at(-1)!.push(item);
    last = current;
  }
  return groups;
}
