/** The first tab of a ReleaseSet: its pipeline, revisions, problems and strategy. @module */
import type { JSX } from "preact";
import type { ReleaseSet, ReleaseSetStatus } from "../../../../../shared/api/mod.ts";
import { Badge } from "../../components/badge.tsx";
import { type Column, Table } from "../../components/table.tsx";
import { Conditions } from "../common/conditions.tsx";
import { formatRevision } from "../common/format.ts";
import { Fields, Section } from "../common/layout.tsx";
import { Time } from "../common/time.tsx";
import { CLUSTER_STATES, ClusterBar } from "./cluster_bar.tsx";
import { Pipeline } from "./pipeline.tsx";
import { RevisionStrip } from "./revision_strip.tsx";
import type { SetAction } from "./set_action.ts";

type Problem = NonNullable<ReleaseSetStatus["problems"]>[number];

const PROBLEM_COLUMNS: Column<Problem>[] = [
  {
    title: "Cluster",
    width: "12rem",
    cell: ({ cluster, item }) => (
      <>
        <strong>{cluster}</strong> {item}
      </>
    ),
  },
  { title: "Reason", width: "12rem", cell: ({ reason }) => <Badge tone="warn">{reason}</Badge> },
  { title: "Cause", cell: ({ message }) => <span class="message">{message}</span> },
];

export function Overview({ set, actions }: { set: ReleaseSet; actions: SetAction[] }): JSX.Element {
  const { spec: { strategy }, status = {} } = set;
  const { clusters, problems, unmatched } = status;
  return (
    <>
      <div class="set-conditions">
        <Conditions object={set} types={["RolloutSucceeded"]} />
      </div>
      <Pipeline set={set} actions={actions} />
      {problems && (
        <Table
          label="Problems"
          columns={PROBLEM_COLUMNS}
          rows={problems}
          rowKey={({ cluster, item }) => `${cluster}/${item}`}
        />
      )}
      <RevisionStrip set={set} />
      <div class="columns">
        <Section title="Progress">
          <p>
            <strong class="figure">{clusters?.succeeded ?? 0} of {clusters?.total ?? 0}</strong> clusters succeeded
          </p>
          <ClusterBar status={status} />
          <div class="toolbar">
            {CLUSTER_STATES.map(([state, tone]) =>
              !!clusters?.[state] && <Badge key={state} tone={tone}>{clusters[state]} {state}</Badge>
            )}
          </div>
          <Fields
            values={{
              Releases: status.releases && `${status.releases.succeeded} of ${status.releases.total} succeeded`,
              Started: status.startedAt && <Time at={status.startedAt} />,
              Finished: status.finishedAt && <Time at={status.finishedAt} />,
              "Rolling out": status.sources?.map((s, i) => (
                <div key={i}>
                  {s.name} <code>{formatRevision(s.revision ?? "")}</code>
                </div>
              )),
              "Unmatched Releases": unmatched &&
                `${unmatched.releases.join(", ")}${
                  unmatched.count > unmatched.releases.length ? ` (${unmatched.count} in total)` : ""
                }`,
            }}
          />
        </Section>
        <Section title="Strategy">
          <Fields
            values={{
              "Max unavailable": strategy.maxUnavailable,
              "On change": strategy.onChange ?? "Restart",
              "On failure": strategy.onFailure,
              "New commits": strategy.commits === "Step" ? "Go through the steps" : "Reach all clusters together",
              Windows: strategy.windows?.map((w, i) => (
                <div key={i}>
                  <code>{w.schedule}</code> for {w.duration} ({w.timeZone})
                </div>
              )),
              "On unmatch": set.spec.onUnmatch,
            }}
          />
        </Section>
      </div>
    </>
  );
}
