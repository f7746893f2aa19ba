/** Compares what Convoy says about a commit with the oracle's expectation. @module */
import type { Expectation } from "./oracle.ts";

export interface Answers {
  wait: { hasPassed: boolean; message: string };
  /** The commit's statuses on the Git host, oldest first. */
  statuses: readonly { state: string; description: string }[];
  /** From `convoy status --revision`, or its error. */
  applications: readonly { name: string; state: string }[] | string;
}

const MAX_NAMES = 5;

/** @param isReverted whether a fetched commit has undone this one */
export function listWrongAnswers(
  { result, changed, touched }: Expectation,
  answers: Answers,
  isReverted = false,
): string[] {
  const { wait, statuses, applications } = answers;
  if (typeof applications === "string") return [`status --revision fails: ${applications}`];
  const mistakes: string[] = [];
  const mustPass = result === "either" ? wait.hasPassed : result === "good";
  if (wait.hasPassed !== mustPass) {
    mistakes.push(wait.hasPassed ? "The wait passes" : `The wait fails: ${wait.message}`);
  }

  const states = statuses.map(({ state }) => state).join(" ");
  const isStatusRight = result === "either"
    ? states.endsWith("success") === mustPass
    : (mustPass ? /^(pending )*success( success)*$/ : /^(pending |failure )*failure$/).test(states);
  if (!isStatusRight) mistakes.push(`The commit statuses are [${states}]: ${statuses.at(-1)?.description ?? ""}`);

  const passed = ["Deployed", "Unchanged", ...isReverted && mustPass ? ["Reverted"] : []];
  const open = applications.filter(({ state }) => !passed.includes(state));
  const isReportRight = result === "bad"
    ? open.some(({ state }) => state === "Failed")
    : open.length === 0 === mustPass;
  if (!isReportRight) {
    const shown = (mustPass ? open : applications).map(({ name, state }) => `${name} ${state}`);
    mistakes.push(`status --revision says ${formatList(shown)}`);
  }
  const listed = applications.filter(({ state }) => state !== "Unchanged").map(({ name }) => name);
  const missing = changed.filter((name) => !listed.includes(name));
  if (missing.length > 0) mistakes.push(`status --revision does not show the change of ${formatList(missing)}`);
  const foreign = applications.map(({ name }) => name).filter((name) => !touched.includes(name));
  if (foreign.length > 0) {
    mistakes.push(`status --revision lists ${formatList(foreign)}, which the commit cannot change`);
  }
  return mistakes;
}

export function formatList(items: readonly string[]): string {
  const rest = items.length > MAX_NAMES ? ` and ${items.length - MAX_NAMES} more` : "";
  return `[${items.slice(0, MAX_NAMES).join(", ")}${rest}]`;
}
