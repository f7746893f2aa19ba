/** Shows the state of each cluster of a step. @module */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { ReleaseSet, StepStatus } from "../../../../../shared/api/mod.ts";
import { listStepClusters, OVERALL_STATES } from "../../../../../shared/api/state/mod.ts";
import { RELEASES } from "../../api/resources.ts";
import { Badge, Icon, type Tone } from "../../components/mod.ts";
import { type FleetRelease, TONES } from "../../fleet/model.ts";
import { objectHref, withQuery } from "../../router.ts";
import { formatCount } from "../common/format.ts";
import { Bar } from "../common/layout.tsx";

/** The set's Releases by cluster, most urgent first. It is unset while they load, or if the user may not list them. */
export type ReleasesByCluster = ReadonlyMap<string, FleetRelease[]> | undefined;

interface Member {
  cluster: string;
  releases: FleetRelease[];
  /** That of the most urgent Release. */
  state: string;
  tone: Tone;
}

/** With more clusters, a step shows counts, and names only the first that are not ready. */
const MAX_LISTED = 5;
const MAX_PROBLEMS = 3;
const collator = new Intl.Collator("en", { numeric: true });

export function StepClusters(
  { set, step, releases }: { set: ReleaseSet; step: StepStatus; releases: ReleasesByCluster },
): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const members = listStepClusters(set, step.step).sort(collator.compare).map((cluster): Member => {
    const own = releases?.get(cluster) ?? [];
    const state = own[0]?.state;
    return {
      cluster,
      releases: own,
      state: state ?? (releases ? "Not deployed" : ""),
      tone: state ? TONES[state] : "unknown",
    };
  });
  if (members.length === 0) return <p class="muted small">No clusters of its own</p>;
  if (members.length <= MAX_LISTED) return <MemberList members={members} />;
  const byState = Map.groupBy(members, ({ state }) => state);
  const groups = [...OVERALL_STATES, "Not deployed"].map((state) => byState.get(state)).filter((group) => !!group);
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
      {members.map(({ cluster, releases, state, tone }) => (
        <li key={cluster} class={`tone-${tone}`}>
          <Icon name={tone} />
          {releases.length > 0 ? <a href={getMemberHref(cluster, releases)}>{cluster}</a> : <span>{cluster}</span>}{" "}
          <span class="cluster-state">{state}</span>
        </li>
      ))}
    </ul>
  );
}

/** A set with items has several Releases on a cluster. */
function getMemberHref(cluster: string, releases: FleetRelease[]): string {
  const { namespace = "", name } = releases[0]!.metadata;
  return releases.length === 1 ? objectHref(RELEASES, namespace, name) : withQuery({ tab: "releases", cluster });
}
