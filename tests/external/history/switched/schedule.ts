/** Divides a history into the phases of a switch. @module */
import { type Commit, readCommits } from "../generated/commits.ts";
import { type HistoryOptions, listHashes, readGroups } from "../followed/history.ts";

/** The number of image updates in one measurement. */
const UPDATES = 5;

/** The steps of each phase, in their order. A phase with a measurement ends with a commit that restores the tag. */
export interface Schedule<T> {
  start: T[];
  oneApplication: T[];
  returned: T[];
  argoRoot: T[];
  argoWebhook: T[];
  convoy: T[];
  finished: T[];
}

export function readSchedule(options: HistoryOptions, finishBefore: string): Schedule<Commit[]> {
  const { folder, ref, commits: count, paths } = options;
  const last = `${finishBefore}^`;
  const readRange = (from: string, to: string): Commit[] => {
    const { length } = listHashes(folder, `${from}..${to}`, "--");
    return length > 0 ? readCommits(folder, to, length).slice(1) : [];
  };
  const [start, ...oneApplication] = readGroups({ ...options, ref: last });
  const tags = listHashes(folder, `--max-count=${count + 1 + UPDATES}`, last, "--", ...paths);
  if (tags.length <= count + UPDATES) {
    throw new Error(`${paths} needs ${count + 1 + UPDATES} commits before ${finishBefore}. Check --path and --commits`);
  }
  const pick = (hash: string): Commit[] => {
    const commit = readCommits(folder, hash, 1)[1]!;
    return [{ ...commit, changes: new Map([...commit.changes].filter(([path]) => paths.includes(path))) }];
  };
  // These are older than the start, so no tool has rendered them.
  const updates = [...tags.slice(count + 1).reverse(), tags[0]!].map(pick);
  const finished = Map.groupBy(readRange(last, ref), countMinutes());
  if (finished.size === 0) throw new Error(`${finishBefore} is no ancestor of ${ref}. Check --finish-before`);
  return {
    start: [start!],
    oneApplication,
    returned: [readRange(tags[0]!, last)].filter(({ length }) => length > 0),
    argoRoot: updates,
    argoWebhook: updates,
    convoy: updates,
    finished: [...finished.values()],
  };
}

/** Gives the schedule the served steps, which are in the order of its phases. */
export function assignSteps<T>(schedule: Schedule<unknown>, steps: readonly T[]): Schedule<T> {
  const rest = [...steps];
  const entries = Object.entries(schedule).map(([phase, { length }]) => [phase, rest.splice(0, length)]);
  return Object.fromEntries(entries);
}

/** Commit times need not ascend, so only neighbors with the same minute get the same number. */
function countMinutes(): (commit: Commit) => number {
  let previous = NaN;
  let count = 0;
  return ({ minute }) => {
    if (minute !== previous) count++;
    previous = minute;
    return count;
  };
}
