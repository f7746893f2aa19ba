/** The first tab of a ReleaseSet: its pipeline, revisions, problems and strategy. @module */
import type { JSX } from "preact";
import type { ReleaseSet, ReleaseSetStatus, StepStatus } from "../../../../../shared/api/mod.ts";
import { Badge, type Column, Table, type Tone } from "../../components/mod.ts";
import { Conditions } from "../common/conditions.tsx";
import { formatMessage, formatReason } from "../common/format.ts";
import { Fields, Section } from "../common/layout.tsx";
import { Version } from "../common/version.tsx";
import { Time } from "../../components/time.tsx";
import { CLUSTER_STATES, ClusterBar } from "./cluster_bar.tsx";
import type { SetAction } from "./set_action.ts";
import {
  listSetVersions,
  listShownSteps,
  readSetHeadline,
  type SetVersion,
  summarizeRevision,
} from "../../../../../shared/api/state/mod.ts";
import { withQuery } from "../../router.ts";
import { ActionButton } from "../actions/action_bar.tsx";
import { findRemedy } from "./set_actions.ts";
import { Pipeline, type PipelineProps } from "./pipeline.tsx";
import { Revision } from "./revision.tsx";
import { getStepTone } from "./step_card.tsx";
import { formatStepName } from "./steps.ts";
import { rewordMessage } from "./wording.ts";

type Problem = NonNullable<ReleaseSetStatus["problems"]>[number];

const PROBLEM_COLUMNS: Column<Problem>[] = [
  {
    title: "Cluster",
    sortBy: ({ cluster }) => cluster,
    width: "12rem",
    cell: ({ cluster, item }) => (
      <>
        <a href={withQuery({ tab: "releases", cluster })}>
          <strong>{cluster}</strong>
        </a>{" "}
        {item}
      </>
    ),
  },
  {
    title: "Reason",
    sortBy: ({ reason }) => reason,
    width: "12rem",
    cell: ({ reason }) => <Badge tone="warn">{formatReason(reason)}</Badge>,
  },
  { title: "Cause", cell: ({ message }) => <span class="message">{formatMessage(message, true)}</span> },
];

export function Overview({ set, actions, releases }: PipelineProps): JSX.Element {
  const { spec: { strategy }, status = {} } = set;
  const { clusters, problems, unmatched } = status;
  return (
    <>
      <div class="set-conditions">
        <Conditions
          object={set}
          types={["RolloutSucceeded"]}
          messages={{ RolloutSucceeded: <Headline set={set} actions={actions} /> }}
        />
      </div>
      <Pipeline releases={releases} set={set} actions={actions} />
      {problems && (
        <Table
          stacked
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
              Sources: status.sources?.map(({ kind, name, revision, namespace = set.metadata.namespace! }, i) => (
                <div key={i}>
                  {name}{" "}
                  <Version
                    revision={revision}
                    namespace={set.metadata.namespace}
                    repository={kind === "GitRepository" ? { namespace, name } : undefined}
                  />
                </div>
              )),
              "Releases no longer selected": unmatched &&
                `${unmatched.releases.join(", ")}${
                  unmatched.count > unmatched.releases.length ? ` (${unmatched.count} in total)` : ""
                }`,
            }}
          />
        </Section>
        <Section title="Strategy">
          <Fields
            values={{
              "Updated at once": `At most ${strategy.maxUnavailable}`,
              "A newer version": strategy.onChange === "Queue"
                ? "Waits until a step has finished"
                : "Restarts the rollout",
              "After a failure": strategy.onFailure === "Rollback" ? "Roll back" : strategy.onFailure,
              "New commits": strategy.commits === "Step" ? "Go through the steps" : "Reach all clusters together",
              Windows: strategy.windows?.map((w, i) => (
                <div key={i}>
                  <code>{w.schedule}</code> for {w.duration} ({w.timeZone})
                </div>
              )),
              "No longer selected": `${set.spec.onUnmatch} the Release`,
            }}
          />
        </Section>
      </div>
    </>
  );
}

function Headline({ set, actions }: { set: ReleaseSet; actions: SetAction[] }): JSX.Element {
  const { summary, cause } = readSetHeadline(set);
  const remedy = findRemedy(set, actions);
  return (
    <>
      {rewordMessage(set, summary)}
      {remedy && <ActionButton {...remedy} />}
      {cause && <span class="line muted">{rewordMessage(set, cause)}</span>}
    </>
  );
}

/** An older revision is shown only while a step has it. */
const RECENT = 4;

function RevisionStrip({ set }: { set: ReleaseSet }): JSX.Element | null {
  const steps = listShownSteps(set);
  const shown = listSetVersions(set).map((version) => ({
    ...version,
    positions: steps.flatMap((step) => locate(set, version, step)),
  })).filter(({ positions }, index) => index < RECENT || positions.length > 0);
  if (shown.length === 0) return null;
  return (
    <Section title="Versions">
      <ol class="revision-strip">
        {shown.map(({ revision, place, time, positions }) => (
          <li key={`${revision.revision} ${time}`} class={positions.length === 0 ? "unused" : undefined}>
            <Revision set={set} id={revision.revision} place={place} />
            <div class="positions">
              {positions.map(([tone, text], i) => <Badge key={i} tone={tone}>{text}</Badge>)}
            </div>
            <div class="muted small">
              <Time at={time} />
              {place
                ? ` · restored by ${summarizeRevision(set, revision.revision).version}`
                : ` · passed ${Math.min(revision.passedSteps, steps.length)} of ${steps.length}`}
            </div>
          </li>
        ))}
      </ol>
    </Section>
  );
}

function locate(
  set: ReleaseSet,
  { revision: { revision }, place, steps }: SetVersion,
  step: StepStatus,
): [Tone, string][] {
  const name = formatStepName(set, step);
  if (!place && revision === step.nextRevision) return [[getStepTone(step), `Waits for ${name}`]];
  if (!steps.includes(step)) return !place && revision === step.failedRevision ? [["bad", `Failed in ${name}`]] : [];
  if (step.trigger === "Pin") return [[getStepTone(step), `Pinned in ${name}`]];
  const result = set.status?.history?.findLast((entry) => entry.step === step.step && entry.revision === revision)
    ?.result;
  if (result === "Skipped") return [["warn", `Skipped ${name}`]];
  if (result === "Failed") return [["bad", `Failed in ${name}`]];
  return [[step.passed || result === "Deployed" ? "ok" : "progress", `In ${name}`]];
}
