/** Convoy deploys only the heads that it fetches. This finds the one that has an application's inputs of any commit. @module */
import type { HistoryEntry } from "../api/history/mod.ts";
import { parseCommit, type Release } from "../api/mod.ts";
import { listSetRevisions, parseAwaitedParent } from "../api/state/mod.ts";
import { getOwner } from "../cluster/target/mod.ts";
import { carryRevisions } from "../hub/unaffected/mod.ts";
import { keyOf } from "../kube/client/mod.ts";
import { findCondition } from "../kube/controller/mod.ts";
import { type Changes, listSourceRevisions } from "./changed.ts";
import { type Application, isSet } from "./view.ts";

export interface StandIn {
  /** The commit under which the application records the result. It is the commit itself if no other is known. */
  revision: string;
  /** The first later commit that changes the application. */
  replacedBy?: string | undefined;
  /** Whether the application has gone past the commit without a record of its inputs. */
  isSkipped?: boolean;
  /** Whether a Release has applied this commit or a later one. */
  isApplied?: boolean;
  /** The last commit up to this one that changes the application. */
  changedBy?: HistoryEntry["changedBy"];
  /** The revision of a Release's pending or retained Render with these inputs. */
  rendered?: string | undefined;
}

/** @param release the Release whose Renders are searched */
export function findStandIn(changes: Changes, application: Application, age: number, release?: Release): StandIn {
  const { branch, view } = changes;
  const hash = (one: number): string => parseCommit(branch.commits[one]!.revision)!;
  const read = changes.findReadAge(application);
  const parent = view.releases.get(getOwner(application)?.release ?? "");
  const heldBy = parent && awaitsParent(application, parent) ? changes.getLog(parent) : undefined;
  // Whether the later commit at position `one` of the branch hides the requested commit, so that the application's
  // status describes the later commit instead. That happens in two cases:
  // - The later commit changes the application.
  // - The application waits for its parent Release, and the parent cannot render the later commit.
  const replaces = (one: number): boolean =>
    changes.withGuesses.isKnownToChange(application, one) ||
    (heldBy?.isAwaited(one) === true && heldBy.findError(one) !== undefined);
  let newest = age;
  let oldest = age;
  while (newest > 0 && !replaces(newest - 1)) newest--;
  while (oldest < branch.commits.length - 1 && !changes.concerns(application, oldest)) oldest++;
  const replacedBy = newest > 0 ? branch.commits[newest - 1]!.revision : undefined;
  const { revision, commit } = branch.commits[oldest]!;
  const isApplied = release !== undefined &&
    (branch.findAge(carryRevisions(view, release).status?.source?.revision) ?? Infinity) <= age;
  const own = { revision: hash(age), isApplied, replacedBy, changedBy: { revision, commit } };
  const known = listRecords(changes, application).flatMap((one) => branch.findAge(one) ?? []);
  // The spec that belongs to a commit is unknown if the commit has broken the parent.
  if (!known.includes(age) && parent && changes.concerns(parent, age) && changes.getLog(parent).findError(age)) {
    return { ...own, isSkipped: read < age };
  }
  const earlier = known.filter((one) => one >= age && one <= oldest).sort((a, b) => a - b);
  const later = known.filter((one) => one < age && one >= newest).sort((a, b) => b - a);
  const readsBranch =
    (isSet(application) ? changes.listSources(application) : changes.listInputs(application)).length > 0;
  const hasRead = readsBranch && read <= age;
  // A Release's conditions describe what it has read last. A later revision of a set can have another image or values.
  const current = !isSet(application) && hasRead && read >= newest ? [read] : [];
  const [found] = [...current, ...earlier.filter((one) => hasRead || one === age), ...later];
  if (found === undefined) return { ...own, isSkipped: hasRead && read < newest };
  const isEqual = (one: { revision?: string | undefined } | undefined): boolean => {
    const other = branch.findAge(one?.revision) ?? Infinity;
    return other >= newest && other <= oldest;
  };
  const { renders = [], next, setPreview, source, renderRef } = release?.status ?? {};
  const applied = isEqual(source) ? renders.find((row) => row.renderRef === renderRef) : undefined;
  return {
    ...own,
    revision: hash(found),
    rendered: ([setPreview, ...renders, next].findLast(isEqual) ?? applied)?.revision,
  };
}

/**
 * Whether a Release or ReleaseSet is waiting for `parent`, the Release that applies its manifest, before it deploys a
 * commit. It waits because the same commit may change that manifest.
 */
export function awaitsParent(child: Application, parent: Release): boolean {
  const { message = "" } = findCondition(child.status?.conditions, isSet(child) ? "RolloutSucceeded" : "Applied") ?? {};
  return parseAwaitedParent(message) === keyOf(parent);
}

function listRecords(changes: Changes, application: Application): (string | undefined)[] {
  if (isSet(application)) return listSetRevisions(application).flatMap(listSourceRevisions);
  const { history = [], failedRevisions = [], next, source } = application.status ?? {};
  const records = [next, source, ...history.flatMap((entry) => [entry, ...entry.equalRevisions ?? []])];
  const read = changes.listInputs(application).flatMap((input) => [input.selected, ...records.map(input.read)]);
  return [...read, ...failedRevisions.map(({ revision }) => revision)];
}
