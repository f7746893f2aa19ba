/** The first tab of a ReleaseSet: its pipeline, revisions, problems and strategy. @module */
import type { JSX } from "preact";
import type {
  Cluster,
  ReleaseSet,
  ReleaseSetStatus,
  SetRevisionStatus,
  StepStatus,
} from "../../../../../shared/api/mod.ts";
import { Badge, type Column, Icon, Table, type Tone } from "../../components/mod.ts";
import { Conditions } from "../common/conditions.tsx";
import { abbreviateRevision, shortenCommits } from "../common/format.ts";
import { Fields, Section } from "../common/layout.tsx";
import { Time } from "../../components/time.tsx";
import { CLUSTER_STATES, ClusterBar } from "./cluster_bar.tsx";
import type { SetAction } from "./set_action.ts";
import { getRevision, listShownSteps, readSetHeadline } from "../../../../../shared/api/state/mod.ts";
import { useList } from "../../api/hooks.ts";
import { CLUSTERS } from "../../api/resources.ts";
import { getSourceObjectRef, ObjectLink } from "../common/links.tsx";
import { withQuery } from "../../router.ts";
import { ActionButton } from "../actions/action_bar.tsx";
import { findRemedy } from "./set_actions.ts";
import { Revision } from "./revision.tsx";
import { getStepTone, StepCard } from "./step_card.tsx";
import { formatStepName } from "./steps.ts";

type Problem = NonNullable<ReleaseSetStatus["problems"]>[number];

const PROBLEM_COLUMNS: Column<Problem>[] = [
  {
    title: "Cluster",
    width: "12rem",
    cell: ({ cluster, item }) => (
      <>
        <a href={withQuery({ tab: "releases", q: cluster })}>
          <strong>{cluster}</strong>
        </a>{" "}
        {item}
      </>
    ),
  },
  { title: "Reason", width: "12rem", cell: ({ reason }) => <Badge tone="warn">{reason}</Badge> },
  { title: "Cause", cell: ({ message }) => <span class="message">{shortenCommits(message)}</span> },
];

export function Overview({ set, actions }: { set: ReleaseSet; actions: SetAction[] }): JSX.Element {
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
              Sources: status.sources?.map((s, i) => (
                <div key={i}>
                  {s.name} <code>{abbreviateRevision(s.revision ?? "")}</code>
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

function Headline({ set, actions }: { set: ReleaseSet; actions: SetAction[] }): JSX.Element {
  const { summary, cause } = readSetHeadline(set);
  const remedy = findRemedy(set, actions);
  return (
    <>
      {shortenCommits(summary)}
      {remedy && <ActionButton {...remedy} />}
      {cause && <span class="line muted">{shortenCommits(cause)}</span>}
    </>
  );
}

export function Pipeline({ set, actions }: { set: ReleaseSet; actions: SetAction[] }): JSX.Element {
  // Without access to the Clusters, a freeze shows only in the message of a step that waits for it.
  const { data = [] } = useList<Cluster>(CLUSTERS, {
    namespace: set.spec.clusters.namespace ?? set.metadata.namespace,
  });
  const withFreeze = data.filter(({ spec }) => spec.freeze);
  return (
    <ol class="pipeline" aria-label="Pipeline">
      <li>
        <SourceCard set={set} />
      </li>
      {listShownSteps(set).map((step) => (
        <li key={step.step}>
          <StepCard set={set} step={step} actions={actions} clusters={withFreeze} />
        </li>
      ))}
    </ol>
  );
}

function SourceCard({ set }: { set: ReleaseSet }): JSX.Element {
  const { git, chart } = set.spec.template.spec.source;
  const source = getSourceObjectRef(set.spec.template.spec.source, set.metadata.namespace!);
  const hasExpression = `${source.namespace}/${source.name}`.includes("${{");
  const newest = getRevision(set, set.status?.revision);
  return (
    <div class="step-card source tone-unknown" role="group" aria-label="source">
      <div class="step-title">
        <h2>
          <Icon name="Sources" /> Source
        </h2>
      </div>
      {newest ? <Revision set={set} id={newest.revision} /> : <p class="muted">No revision yet</p>}
      <Fields
        values={{
          Created: newest && <Time at={newest.createdAt} />,
          "Changed by": newest?.change?.by,
          Reason: newest?.change?.reason,
          [source.resource.kind]: hasExpression ? <code>{source.name}</code> : <ObjectLink {...source} />,
          Path: git?.path,
          Chart: chart?.name,
        }}
      />
    </div>
  );
}

/** An older revision is shown only while a step has it. */
const RECENT = 4;

export function RevisionStrip({ set }: { set: ReleaseSet }): JSX.Element | null {
  const steps = listShownSteps(set);
  const shown = (set.status?.revisions ?? []).map((revision) => ({
    revision,
    positions: steps.flatMap((step) => locate(set, revision, step)),
  })).filter(({ positions }, index) => index < RECENT || positions.length > 0);
  if (shown.length === 0) return null;
  return (
    <Section title="Revisions">
      <ol class="revision-strip">
        {shown.map(({ revision, positions }) => (
          <li key={revision.revision} class={positions.length === 0 ? "unused" : undefined}>
            <Revision set={set} id={revision.revision} />
            <div class="positions">
              {positions.map(([tone, text], i) => <Badge key={i} tone={tone}>{text}</Badge>)}
            </div>
            <div class="muted small">
              <Time at={revision.createdAt} /> · passed {Math.min(revision.passedSteps, steps.length)} of {steps.length}
            </div>
          </li>
        ))}
      </ol>
    </Section>
  );
}

function locate(set: ReleaseSet, { revision }: SetRevisionStatus, step: StepStatus): [Tone, string][] {
  const name = formatStepName(set, step);
  if (revision === step.nextRevision) return [[getStepTone(step), `Waits for ${name}`]];
  if (revision !== step.revision) return revision === step.failedRevision ? [["bad", `Failed in ${name}`]] : [];
  if (step.trigger === "Pin") return [[getStepTone(step), `Pinned in ${name}`]];
  const result = set.status?.history?.findLast((entry) => entry.step === step.step && entry.revision === revision)
    ?.result;
  if (result === "Skipped") return [["warn", `Skipped ${name}`]];
  if (result === "Failed") return [["bad", `Failed in ${name}`]];
  return [[step.passed || result === "Deployed" ? "ok" : "progress", `In ${name}`]];
}
