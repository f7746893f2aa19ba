/** Finds the attempt that has carried a commit: the first one that contains it and has a result. @module */
import type { Attempt } from "../../api/history/mod.ts";
import { MIN_HASH_LENGTH, parseCommit } from "../../api/mod.ts";
import { MAX_BATCH } from "../../hub/unaffected/mod.ts";
import { findLastAge, findNewestAge, listLoggedAttempts } from "../attempts.ts";
import { groupBranchInputs } from "../branch_inputs.ts";
import type { CommitScope } from "../scope.ts";
import { type Application, isSet } from "../view.ts";
import type { CommitResult } from "./states.ts";

const MAX_NAMED = 3;

export interface Carrier {
  /** `Invalid` means that the commit could not be rendered. `Lost` is a commit that no attempt is going to carry. */
  result: "Pending" | "Succeeded" | "Failed" | "Invalid" | "Lost";
  /** The attempt with that result. For a pending commit, it is the last one that has started with it. */
  attempt?: Attempt | undefined;
  /** The earlier attempts with the commit, which have no result. */
  passedOver: Attempt[];
  /** The age of the last commit to the application that the attempt has, if that is a later one. */
  carriedBy?: number | undefined;
  /** Why the commit is lost. */
  loss?: Loss | undefined;
}

export type Loss = { cause: "Dropped" } | { cause: "Reverted" | "Unlinked"; age: number };

/**
 * Requires a recent commit. One that does not change the application has the result of the last one that does.
 * @param step for a set, the number of the step
 */
export function findCarrier(scope: CommitScope, application: Application, step = 1): Carrier {
  const changes = scope.changes!;
  const { branch } = changes;
  if (branch.commits[scope.age!]!.isDropped) return { result: "Lost", passedOver: [], loss: { cause: "Dropped" } };
  const age = findChangeAge(scope, application);
  const attempts = listAttemptsWith(scope, application, age);
  const readResult = (attempt: Attempt): string => attempt.results[step - 1] ?? "None";
  const findFirstAge = ({ first }: Attempt): number => findNewestAge(branch, first);
  const findLaterChange = (attempt: Attempt): number | undefined =>
    branch.commits.keys().take(age).drop(Math.min(findFirstAge(attempt), age)).find((one) =>
      changes.concerns(application, one)
    );
  const passedOver: Attempt[] = [];
  for (const [index, attempt] of attempts.entries()) {
    const result = readResult(attempt);
    const first = findFirstAge(attempt);
    if (result === "None" || result === "Supplied" || result === "Observed") continue;
    if (first < age && isOthersError(scope, application, attempt, result, age)) continue;
    const next = attempts.slice(index + 1).find((one) => readResult(one) !== "None");
    const isRetried = result !== "Succeeded" && next !== undefined && readResult(next) !== "Supplied" &&
      !hasChangeBetween(scope, application, Math.min(first, age), findFirstAge(next));
    if (isRetried || result === "Progressing" || result === "Replaced") {
      passedOver.push(attempt);
      continue;
    }
    // Without an attempt of its own, the commit may have been undone before the application read it.
    const loss = result === "Invalid"
      ? undefined
      : findLoss(scope, age, first <= age ? first : findLastAge(branch, attempt));
    if (loss && (first <= age || loss.cause === "Reverted")) return { result: "Lost", attempt, passedOver, loss };
    return { result: result as Carrier["result"], attempt, passedOver, carriedBy: findLaterChange(attempt) };
  }
  const attempt = passedOver.at(-1);
  const until = attempt && readResult(attempt) === "Progressing" ? Math.min(age, findFirstAge(attempt)) : 0;
  const loss = findLoss(scope, age, until);
  if (loss?.cause === "Reverted") return { result: "Lost", attempt, passedOver, loss };
  return { result: "Pending", attempt, passedOver, carriedBy: attempt && findLaterChange(attempt) };
}

/**
 * Finds the newest commit that changes the application, searching back from the scope's commit, inclusive. Returns its
 * age, which is its position in the branch. The branch's newest commit has age 0.
 */
export function findChangeAge(scope: CommitScope, application: Application): number {
  return scope.changes!.branch.findAge(scope.locate(application).changedBy?.revision) ?? scope.age!;
}

/** Returns the attempts that have the commit, and any values that it supplies. */
export function listAttemptsWith({ changes }: CommitScope, application: Application, age: number): Attempt[] {
  const hasCommit = (attempt: Attempt): boolean => findLastAge(changes!.branch, attempt) <= age;
  const all = listLoggedAttempts(application);
  const start = all.findIndex((one) => changes!.bringsValues(application, one, age));
  if (start < 0) return all.filter(hasCommit);
  const attempts = all.slice(start);
  const end = attempts.findIndex(({ results }, index) => index > 0 && results[0] === "Supplied") - 1;
  const last = attempts[end];
  // A Release of a set stays at the commit of its step, so its failure with these values names an earlier commit.
  if (last && ["Failed", "Invalid"].includes(last.results[0]!) && !hasCommit(last)) {
    attempts[end] = { ...last, first: attempts[0]!.first };
  }
  return attempts.filter(hasCommit);
}

/** A later commit that cannot be rendered only delays this one. A Release records which commit that is, also for its set. */
function isOthersError(
  scope: CommitScope,
  application: Application,
  attempt: Attempt,
  result: string,
  age: number,
): boolean {
  const changes = scope.changes!;
  const { branch } = changes;
  const start = findNewestAge(branch, attempt.first);
  if (!isSet(application)) {
    const readsBranch = groupBranchInputs(scope.view, application, branch.repository).length > 0;
    return result === "Invalid" && readsBranch && start < age && changes.concerns(application, start);
  }
  return result === "Failed" &&
    scope.view.listMembers(application).some((member) =>
      listLoggedAttempts(member).some((one) =>
        one.results[0] === "Invalid" && findLastAge(branch, one) <= start &&
        findNewestAge(branch, one.first) >= start &&
        isOthersError(scope, member, one, "Invalid", age)
      )
    );
}

/** Whether a commit after `from`, up to `until`, may change the application. */
export function hasChangeBetween(
  { changes }: CommitScope,
  application: Application,
  from: number,
  until: number,
): boolean {
  for (let age = until; age < from; age++) if (changes!.withGuesses.concerns(application, age)) return true;
  return false;
}

/** Returns why the commit `until` lacks the change. */
function findLoss(scope: CommitScope, age: number, until: number): Loss | undefined {
  const { branch } = scope.changes!;
  // A commit that does not change the application loses nothing by a revert of the one before it.
  const revert = age === scope.age ? branch.findRevert(age, until) : undefined;
  if (revert !== undefined) return { cause: "Reverted", age: revert };
  const unlinked = branch.commits.keys().take(age).drop(until).find((one) => branch.commits[one]!.isUnlinked);
  return unlinked === undefined ? undefined : { cause: "Unlinked", age: unlinked };
}

/** Returns the abbreviated hash of the commit with this age. */
export function formatCommit({ changes }: CommitScope, age: number): string {
  return parseCommit(changes!.branch.commits[age]!.revision)!.slice(0, MIN_HASH_LENGTH);
}

export function describeLoss(scope: CommitScope, loss: Loss, title: string): CommitResult {
  const later = loss.cause === "Dropped" ? "" : formatCommit(scope, loss.age);
  const [summary, message] = {
    Dropped: ["No longer on the branch", "is no longer on the branch"],
    Reverted: [`Reverted by ${later}`, `was reverted by ${later} before ${title} had rolled it out`],
    Unlinked: [`Superseded by ${later}`, `was superseded by ${later}, which is not known to contain it`],
  }[loss.cause] as [string, string];
  return { state: "Superseded", message: `Revision ${scope.revision} ${message}`, summary, isFinal: true };
}

export function toSuccess({ changes }: CommitScope, { carriedBy }: Carrier): CommitResult {
  const revision = changes!.branch.commits[carriedBy ?? -1]?.revision;
  return { state: "Succeeded", message: "", isDeployed: true, ...revision && { carriedBy: revision } };
}

/** Says which other commits share a failure, so that none is blamed alone. */
export function describeCompany(scope: CommitScope, application: Application, { attempt }: Carrier): string {
  const changes = scope.changes!;
  const { branch } = changes;
  const age = scope.age!;
  const first = findNewestAge(branch, attempt!.first);
  const isInvalid = attempt!.results[0] === "Invalid";
  const fetch = branch.listFetch(age);
  const listChanges = (ages: number[]): number[] =>
    ages.filter((one) => one !== age && changes.concerns(application, one));
  if (first > age && !(isInvalid && fetch.includes(first))) {
    const [start] = listChanges(branch.listAncestors(first).slice(0, MAX_BATCH));
    return start === undefined ? "" : `. It has failed since ${formatCommit(scope, start)}`;
  }
  const attempts = listLoggedAttempts(application);
  const before = attempts[attempts.indexOf(attempt!) - 1];
  const end = Math.max(age + 1, before ? findLastAge(branch, before) : 0);
  const others = listChanges(
    isInvalid ? fetch.filter((one) => one <= first) : branch.commits.keys().take(end).drop(first).toArray(),
  );
  const isTogether = changes.view.listParents().some((parent) => changes.getLog(parent).find(age)?.isTogether);
  if (others.length === 0 && !isTogether) return "";
  const names = isTogether || others.length > MAX_NAMED
    ? "other commits"
    : others.map((one) => formatCommit(scope, one)).join(", ");
  return `. It arrived together with ${names}, so any of them can be the cause`;
}
