/** Turns the results of a commit into one status. Its description names only the Releases that the Notification selects. @module */
import { MIN_HASH_LENGTH, type NotificationStatus, parseCommit, type ReleaseSet } from "../../shared/api/mod.ts";
import { NO_DEPLOYER, shortenCause } from "../../shared/api/state/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import { type CommitRow, EFFECTS } from "../../shared/relations/mod.ts";
import { MAX_DESCRIPTION } from "./requests.ts";
import { truncate } from "./text.ts";

export type Commit = NonNullable<NotificationStatus["commit"]>;

export interface CommitSummary {
  state: Commit["state"];
  description: string;
  /** The reason of the hold that the description names. */
  hold?: string | undefined;
}

const MIN_CAUSE_LENGTH = 30;

const WAITS = {
  Descendant: "Waiting for the children of a parent Release",
  Manager: "Waiting for a parent Release, which may add or change Releases",
  Supplier: "Waiting for a Release that applies a ConfigMap or Secret that other Releases read",
};

export const SUPERSEDED: CommitSummary = { state: "Superseded", description: "Superseded by a newer commit" };

/** @param before the state that was last sent for the commit. If it stands, the description does not apply. */
export function summarizeRows(
  rows: readonly CommitRow[],
  before: Commit["state"] | undefined,
  count = countRoots(rows),
): CommitSummary {
  const total = formatCount(count, "Release");
  const select = (effect: Commit["state"]): CommitRow[] => rows.filter(({ state }) => EFFECTS[state].status === effect);
  const format = (list: CommitRow[]): string => formatNames(list.map(nameRow).sort());
  // An outage after a successful rollout is not the commit's result.
  const failures = select("Failure").filter(({ state }) => state !== "Degraded" || before !== "Success");
  const failed = failures.filter(({ relation, state }) => relation === "Root" && state !== "Stopped");
  const stopped = failures.filter(({ state }) => state === "Stopped");
  const observed = rows.filter(({ deployedBy, isParent }) => deployedBy && !isParent);
  const tools = formatNames([...new Set(rows.flatMap(({ deployedBy }) => deployedBy ?? []))]);
  if (failed.length > 0) {
    const judged = rows.filter((row) =>
      row.relation === "Root" && row.deployedBy && (!row.isParent || failed.includes(row))
    );
    const all = formatCount(count + judged.length, "Release");
    return {
      state: "Failure",
      description: addCause(`${failed.length} of ${all} failed: ${format(failed)}`, failed),
    };
  }
  if (stopped.length > 0) return { state: "Failure", description: `Failed in a step before ${format(stopped)}` };
  if (failures.length > 0) {
    const place = failures.every(({ relation }) => relation === "Manager") ? "a" : "a child of a";
    return { state: "Failure", description: `Failed in ${place} parent Release` };
  }
  const open = select("Pending");
  const superseded = select("Superseded");
  // No later commit would report a failure in an application that only this one changes.
  if (superseded.length > 0 && !open.some(({ isReplaced }) => isReplaced === false)) {
    const named = superseded.filter(({ relation }) => relation === "Root");
    const others = countRoots(select("Success"));
    const { summary = SUPERSEDED.description } = superseded[0]!;
    const rest = named.length > 0 && others > 0
      ? ` in ${format(named)}; rolled out to ${formatCount(others, "Release")}`
      : "";
    return { state: "Superseded", description: summary + rest };
  }
  const roots = open.filter(({ relation }) => relation === "Root");
  if (open.length === 0 || (before === "Success" && roots.every(({ isDeployed }) => isDeployed))) {
    const hasChildren = rows.some(({ relation, deployedBy }) => relation === "Descendant" && !deployedBy);
    const unrendered = observed.filter(({ state }) => state === "Unrelated");
    const named = unrendered.filter(({ relation }) => relation === "Root");
    const rendered = observed.length - unrendered.length;
    const unknown = observed.filter(({ isDeployerUnknown }) => isDeployerUnknown).length;
    const observation = [
      rendered > 0 && `Rendered for ${formatCount(rendered, "application")}`,
      unrendered.length > 0 && `Not rendered for ${format(named) || formatCount(unrendered.length, "application")}`,
      unknown > 0 && `Deployer unknown for ${unknown}`,
    ].filter(Boolean).join(". ");
    if (tools && count === 0 && !hasChildren) {
      return { state: "Success", description: `Left to ${tools} to deploy${observation && `. ${observation}`}` };
    }
    const carriers = [
      ...new Set(rows.flatMap(({ carriedBy }) => parseCommit(carriedBy)?.slice(0, MIN_HASH_LENGTH) ?? [])),
    ];
    const verb = carriers.length > 0 ? `Rolled out with ${formatNames(carriers, 3)}` : "Rolled out";
    const other = hasChildren ? `${verb} to the children of a parent Release` : "Changes no application";
    const keeping = rows.filter(({ relation, keepsObjects }) => relation === "Root" && keepsObjects);
    const rest = keeping.length > 0 ? `; removed objects remain in ${format(keeping)}` : "";
    const left = observation && `; the rest is left to ${tools}. ${observation}`;
    return { state: "Success", description: (count > 0 ? `${verb} to ${total}${rest}` : other) + left };
  }
  // Unknown health does not show that a failure has ended.
  if (before === "Failure" && roots.some(({ isDeployed, state }) => isDeployed && state !== "RollingOut")) {
    return { state: before, description: "" };
  }
  const { hold } = roots.find((row) => row.hold) ?? open.find((row) => row.hold?.reason === NO_DEPLOYER) ?? {};
  if (hold) return { state: "Pending", description: hold.description, hold: hold.reason };
  if (open.every(({ deployedBy }) => deployedBy)) {
    return { state: "Pending", description: `Rendering what ${tools} would deploy` };
  }
  const { relation } = roots[0] ?? open[0]!;
  return { state: "Pending", description: relation === "Root" ? `Rolling out to ${total}` : WAITS[relation] };
}

function nameRow({ title, application }: CommitRow): string {
  return title ?? application.split("/")[1]!;
}

/** Appends as much of the first cause as fits. */
function addCause(description: string, failed: readonly CommitRow[]): string {
  const [row] = failed.filter(({ cause }) => cause).sort((a, b) => a.application.localeCompare(b.application, "en"));
  if (!row) return description;
  const subject = failed.length > 1 ? `${nameRow(row)}: ` : "";
  // The limit counts the bytes of the encoded text.
  for (let max = MAX_DESCRIPTION; max >= MIN_CAUSE_LENGTH; max -= 2) {
    const text = `${description}. ${subject}${shortenCause(row.cause!, max)}`;
    if (truncate(text, MAX_DESCRIPTION) === text) return text;
  }
  return description;
}

/** A cause can change with each retry, which is not worth another status. */
export function isSameFailure(description: string, other = ""): boolean {
  return description.split(". ")[0] === other.split(". ")[0];
}

/** Counts the selected Releases that Convoy deploys. */
export function countRoots(rows: readonly CommitRow[]): number {
  return rows.filter(({ relation, deployedBy }) => relation === "Root" && !deployedBy).length;
}

export function summarizeIncomplete(sets: readonly ReleaseSet[]): CommitSummary {
  const names = formatNames([...new Set(sets.map(({ metadata }) => metadata.name))].sort());
  return { state: "Pending", description: `Waiting for the Releases of ReleaseSet ${names}` };
}
