/** Shows the state of each cluster of a step. @module */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { ReleaseSet, StepStatus } from "../../../../../shared/api/mod.ts";
import { SET_NEXT } from "../../../../../shared/api/browser/mod.ts";
import {
  listStepClusters,
  nameCommits,
  OVERALL_STATES,
  parseStepRevision,
  shortenCause,
} from "../../../../../shared/api/state/mod.ts";
import type { Finding } from "../../../../../shared/api/state/problems/mod.ts";
import { RELEASES } from "../../api/resources.ts";
import { Badge, Icon, type Tone } from "../../components/mod.ts";
import { type FleetRelease, TONES } from "../../fleet/model.ts";
import { objectHref, withQuery } from "../../router.ts";
import { formatCount, formatReason, MAX_CAUSE_LENGTH } from "../common/format.ts";
import { Bar } from "../common/layout.tsx";
import { Message } from "../common/message.tsx";
import { causeHref } from "../release/cause_link.ts";

/** The set's Releases by cluster, most urgent first. It is unset while they load, or if the user may not list them. */
export type ReleasesByCluster = ReadonlyMap<string, FleetRelease[]> | undefined;

interface Member {
  cluster: string;
  releases: FleetRelease[];
  /** The state of the cluster's most urgent Release. */
  state: string;
  tone: Tone;
  /** Lower is more urgent. */
  rank: number;
  cause?: Finding | undefined;
}

/**
 * The maximum number of clusters that a step lists in full. A larger step shows counts, and lists only the first few
 * clusters that are not ready.
 */
const MAX_LISTED = 5;
const MAX_PROBLEMS = 3;
const collator = new Intl.Collator("en", { numeric: true });

/** Counts the clusters that run the step's version and are ready. */
export function countReady(set: ReleaseSet, step: StepStatus, releases: ReleasesByCluster): number {
  return listMembers(set, step, releases).filter(({ state }) => state === "Ready").length;
}

function listMembers(set: ReleaseSet, step: StepStatus, releases: ReleasesByCluster): Member[] {
  return listStepClusters(set, step.step).sort(collator.compare).map((cluster): Member => {
    const own = releases?.get(cluster) ?? [];
    const [first] = own;
    const member = { cluster, releases: own, tone: "unknown", rank: OVERALL_STATES.length } as const;
    if (!first) return { ...member, state: releases ? "Not deployed" : "" };
    const rank = OVERALL_STATES.indexOf(first.state);
    const isOutdated = own.some((release) => lacksVersion(step, release));
    if (first.state === "Ready" && isOutdated) return { ...member, rank: rank - 0.5, state: "Not updated" };
    const finding = first.state === "Ready" ? undefined : first.findings[0];
    const cause = finding && {
      ...finding,
      message: nameCommits(set, finding.message),
      summary: finding.summary && nameCommits(set, finding.summary),
    };
    const word = first.state === "Waiting" && cause ? formatReason(cause.reason) : first.state;
    return { ...member, rank, cause, state: isOutdated ? `${word}, not updated` : word, tone: TONES[first.state] };
  });
}

/**
 * Whether the Release still waits for the step's revision. The step's status names only the first few waiting Releases.
 * If that list is incomplete, also check the Release's `SET_NEXT` annotation, which names the revision that the Release
 * waits for.
 */
function lacksVersion({ outdated, revision }: StepStatus, { metadata: { name, annotations } }: FleetRelease): boolean {
  if (!outdated) return false;
  return outdated.releases.includes(name) ||
    (outdated.count > outdated.releases.length && parseStepRevision(annotations?.[SET_NEXT])?.revision === revision);
}

export function StepClusters(
  { set, step, releases }: { set: ReleaseSet; step: StepStatus; releases: ReleasesByCluster },
): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const members = listMembers(set, step, releases);
  if (members.length === 0) return <p class="muted small">No clusters of its own</p>;
  if (members.length <= MAX_LISTED) return <MemberList members={members} />;
  const known = members.filter(({ state }) => state).sort((a, b) => a.rank - b.rank);
  const groups = [...Map.groupBy(known, ({ state }) => state).values()];
  const problems = groups.flat().filter(({ releases, state }) => releases.length > 0 && state !== "Ready");
  return (
    <>
      <Bar total={members.length} parts={groups.map((group) => [group[0]!.tone, group.length])} />
      <div class="positions">
        {groups.map(({ 0: first, length }) => (
          <Badge key={first!.state} tone={first!.tone}>{length} {first!.state.toLowerCase()}</Badge>
        ))}
      </div>
      {!isOpen && problems.length > 0 && <MemberList members={problems.slice(0, MAX_PROBLEMS)} />}
      <details class="fold" onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>All {formatCount(members.length, "cluster")}</summary>
        {isOpen && <MemberList members={releases ? groups.flat() : members} />}
      </details>
    </>
  );
}

function MemberList({ members }: { members: Member[] }): JSX.Element {
  return (
    <ul class="step-clusters" aria-label="Clusters" tabIndex={members.length > MAX_LISTED ? 0 : undefined}>
      {members.map(({ cluster, releases, state, tone, cause }) => (
        <li key={cluster} class={`tone-${tone}`}>
          <Icon name={tone} />
          {releases.length > 0 ? <a href={getMemberHref(cluster, releases)}>{cluster}</a> : <span>{cluster}</span>}{" "}
          <span class="cluster-state">{state}</span>
          {cause && <Cause release={releases[0]!} cause={cause} />}
        </li>
      ))}
    </ul>
  );
}

function Cause({ release: { metadata }, cause }: { release: FleetRelease; cause: Finding }): JSX.Element {
  const { type = "", reason, summary, message } = cause;
  return (
    <a class="cluster-cause" href={causeHref(metadata.namespace!, metadata.name, { type, reason })}>
      <Message text={summary ?? shortenCause(message, MAX_CAUSE_LENGTH)} />
    </a>
  );
}

/**
 * Returns the link to the ReleaseSet's Release on a cluster. A ReleaseSet with `spec.items` can have several Releases
 * on one cluster. In that case, the link opens the list of those Releases.
 */
function getMemberHref(cluster: string, releases: FleetRelease[]): string {
  const { namespace = "", name } = releases[0]!.metadata;
  return releases.length === 1 ? objectHref(RELEASES, namespace, name) : withQuery({ tab: "releases", cluster });
}
