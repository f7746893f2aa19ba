/** The part of `convoy status ROOT` that summarizes the applications of a root which follows another tool. @module */
import type { Release } from "../../shared/api/mod.ts";
import {
  type Deployer,
  describeNewSwitch,
  formatApplicationCounts,
  getToolName,
  hasReturnedToTool,
  nameApplications,
  NO_DEPLOYER,
  OVERALL_STATES,
  type OverallState,
  readDeployer,
  shortenCause,
} from "../../shared/api/state/mod.ts";
import { inspectRelease } from "../../shared/api/state/problems/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import { OWNER_LABEL } from "../../shared/cluster/target/mod.ts";
import { formatRows } from "../common/output.ts";
import type { WarnedConnection } from "./connection.ts";
import { listStates } from "./fleet_problems.ts";

const MAX_PROBLEMS = 10;
const MAX_CAUSE_LENGTH = 160;

export interface FollowedApplications {
  total: number;
  /** Maps the name of each application's Release to the name that the application has in Argo CD or Flux. */
  titles: Record<string, string>;
  /** The number of applications that Convoy deploys. */
  switched: number;
  /** Application names in two lists: `Neither` if no tool deploys the application, `Unknown` if Convoy cannot tell. */
  deployers: Record<Exclude<Deployer["type"], "Tool" | "Convoy">, string[]>;
  /**
   * The applications that were handed over to Convoy with `convoy switch`, but that Argo CD or Flux manages again,
   * although nobody ran `convoy switch --back`.
   */
  returned: { name: string; message: string }[];
  /** The number of applications that match Git and are healthy. */
  ready: number;
  /**
   * The applications that are not ready, with the most urgent state first. Within a state, the causes take turns, so
   * that a truncated list shows as many as possible. For example, the causes A, A, A, B are ordered A, B, A, A.
   */
  problems: { name: string; state: OverallState; reason: string; cause: string; origin?: string | undefined }[];
  /** The names of those with `convertedFrom.differences`. */
  withDifferences: string[];
  /** The names of the applications with objects that were removed from Git, but still exist on the cluster. */
  unpruned: string[];
}

export async function readFollowedApplications(api: WarnedConnection, root: Release): Promise<FollowedApplications> {
  const query = { namespace: root.metadata.namespace!, labelSelector: `${OWNER_LABEL}=${root.metadata.uid}` };
  const found: FollowedApplications = {
    total: 0,
    titles: {},
    ready: 0,
    switched: 0,
    deployers: { Neither: [], Unknown: [] },
    returned: [],
    problems: [],
    withDifferences: [],
    unpruned: [],
  };
  const releases: Release[] = [];
  const repeats = new Map<string, number>();
  const ranks = new Map<string, number>();
  for await (const state of listStates(api, query, new Map())) {
    const { release, release: { metadata: { name }, spec } } = state;
    found.total++;
    releases.push(release);
    const { type } = readDeployer(release);
    if (type === "Convoy") found.switched++;
    else if (type !== "Tool") found.deployers[type].push(name);
    if (hasReturnedToTool(release)) {
      const text = `${getToolName(release)} deploys ${name} again, because its ${
        spec.convertedFrom!.kind
      }, which convoy switch had stopped, is active again`;
      found.returned.push({ name, message: `${text}. ${describeNewSwitch(release)}` });
    }
    const problem = inspectRelease(state).find(({ isHold }) => !isHold);
    if (problem) {
      const { reason, message, summary = shortenCause(message), origin } = problem;
      found.problems.push({ name, state: problem.state, reason, cause: summary, origin });
      const rank = repeats.get(problem.signature) ?? 0;
      ranks.set(name, rank);
      repeats.set(problem.signature, rank + 1);
    } else found.ready++;
    if (spec.convertedFrom?.differences?.length) found.withDifferences.push(name);
    if (state.holds.includes("Unpruned")) found.unpruned.push(name);
  }
  found.problems.sort((a, b) =>
    OVERALL_STATES.indexOf(a.state) - OVERALL_STATES.indexOf(b.state) || ranks.get(a.name)! - ranks.get(b.name)!
  );
  return { ...found, titles: Object.fromEntries(nameApplications(releases)) };
}

export function countFollowedApplications({ ready, problems }: FollowedApplications): string {
  return formatApplicationCounts([...problems.map(({ state }) => state), ...Array(ready).fill("Ready")]);
}

/** @param wide omits nothing */
export function formatFollowedApplications(
  { total, titles, ready, switched, deployers, returned, problems, withDifferences, unpruned }: FollowedApplications,
  wide: boolean,
): string {
  const list = (names: string[]): string => formatNames(names.map((name) => titles[name]!), wide ? Infinity : 3);
  const rows = problems.slice(0, wide ? Infinity : MAX_PROBLEMS).map(({ name, state, reason, cause, origin }) => [
    titles[name]!,
    state,
    (wide || reason === NO_DEPLOYER ? cause : shortenCause(cause, MAX_CAUSE_LENGTH)) + (origin ? `. ${origin}` : ""),
  ]);
  return [
    `Matching Git and healthy: ${ready} of ${formatCount(total, "application")}.`,
    switched > 0 && `Switched to Convoy: ${switched} of ${total}.`,
    rows.length > 0 && formatRows([["APPLICATION", "STATE", "CAUSE"], ...rows]),
    rows.length < problems.length && `and ${problems.length - rows.length} more; -o wide lists all`,
    ...returned.slice(0, wide ? Infinity : MAX_PROBLEMS).map(({ message }) => `${message}.`),
    !wide && returned.length > MAX_PROBLEMS && `and ${returned.length - MAX_PROBLEMS} more; -o wide lists all`,
    deployers.Neither.length > 0 && `Deployed by neither tool: ${list(deployers.Neither)}.`,
    deployers.Unknown.length > 0 &&
    `The deployer is unknown for: ${list(deployers.Unknown)}.`,
    unpruned.length > 0 &&
    `Applications with objects that were removed from Git, but not deleted: ${list(unpruned)}.`,
    withDifferences.length > 0 &&
    `Converted with known differences from Argo CD or Flux, which their status lists: ${list(withDifferences)}`,
  ].filter(Boolean).join("\n");
}
