/** The part of `convoy status ROOT` that summarizes the applications of a root which follows another tool. @module */
import type { Release } from "../../shared/api/mod.ts";
import {
  OVERALL_STATES,
  type OverallState,
  shortenCause,
  summarizeFailure,
  summarizeRelease,
} from "../../shared/api/state/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import { OWNER_LABEL } from "../../shared/cluster/target/mod.ts";
import { formatRows } from "../common/output.ts";
import type { WarnedConnection } from "./connection.ts";
import { listStates } from "./fleet_problems.ts";

const MAX_PROBLEMS = 10;
const MAX_CAUSE_LENGTH = 160;

export interface FollowedApplications {
  total: number;
  /** The number of those that Convoy deploys. */
  switched: number;
  /** The number of those that match Git and are healthy. */
  ready: number;
  /** The others, the most urgent first. */
  problems: { name: string; state: OverallState; cause: string; origin?: string | undefined }[];
  /** The names of those with `convertedFrom.differences`. */
  withDifferences: string[];
}

export async function readFollowedApplications(api: WarnedConnection, root: Release): Promise<FollowedApplications> {
  const query = { namespace: root.metadata.namespace!, labelSelector: `${OWNER_LABEL}=${root.metadata.uid}` };
  const found: FollowedApplications = { total: 0, ready: 0, switched: 0, problems: [], withDifferences: [] };
  for await (const state of listStates(api, query, new Map())) {
    const { release, release: { metadata: { name }, spec } } = state;
    const { overall, cause } = summarizeRelease(state);
    found.total++;
    if (!spec.observeOnly) found.switched++;
    const failure = cause && summarizeFailure(release, cause);
    if (failure) found.problems.push({ name, state: overall, cause: failure.summary, origin: failure.origin });
    else found.ready++;
    if (spec.convertedFrom?.differences?.length) found.withDifferences.push(name);
  }
  found.problems.sort((a, b) => OVERALL_STATES.indexOf(a.state) - OVERALL_STATES.indexOf(b.state));
  return found;
}

/** @param wide omits nothing */
export function formatFollowedApplications(
  { total, ready, switched, problems, withDifferences }: FollowedApplications,
  wide: boolean,
): string {
  const counts = [...Map.groupBy(problems, ({ state }) => state)].map(([state, { length }]) =>
    `${length} ${state.toLowerCase()}`
  );
  const rows = problems.slice(0, wide ? Infinity : MAX_PROBLEMS).map(({ name, state, cause, origin }) => [
    name,
    state,
    (wide ? cause : shortenCause(cause, MAX_CAUSE_LENGTH)) + (origin ? `. ${origin}` : ""),
  ]);
  return [
    `Matching Git and healthy: ${ready} of ${formatCount(total, "application")}.` +
    (counts.length > 0 ? ` Others: ${counts.join(", ")}.` : ""),
    switched > 0 && `Switched to Convoy: ${switched} of ${total}.`,
    rows.length > 0 && formatRows([["APPLICATION", "STATE", "CAUSE"], ...rows]),
    rows.length < problems.length && `and ${problems.length - rows.length} more; -o wide lists all`,
    withDifferences.length > 0 &&
    `Converted with known differences, which their status lists: ${formatNames(withDifferences, wide ? Infinity : 3)}`,
  ].filter(Boolean).join("\n");
}
