/** Shows one step of a ReleaseSet: its version, its clusters, what it waits for, and its actions. @module */
import type { JSX } from "preact";
import type { Cluster, ReleaseSet, StepStatus } from "../../../../../shared/api/mod.ts";
import {
  describeDeployed,
  describeStep,
  formatStepState,
  getFinalStep,
  listActivePins,
  listShownSteps,
  listStepClusters,
  parseStepNotes,
  readFreeze,
  readSetHeadline,
  type StepPin,
} from "../../../../../shared/api/state/mod.ts";
import { formatNames } from "../../../../../shared/base/format/mod.ts";
import { Badge, conditionTone, type Tone } from "../../components/mod.ts";
import { ActionButtons } from "../actions/action_bar.tsx";
import { formatReason } from "../common/format.ts";
import { Bar, Fields } from "../common/layout.tsx";
import { formatDuration, Time, useNow } from "../../components/time.tsx";
import { Checks } from "./checks.tsx";
import { Revision } from "./revision.tsx";
import { selectActions, type SetAction } from "./set_action.ts";
import { describeSelection, formatClusterNames, formatStepName } from "./steps.ts";
import { countReady, type ReleasesByCluster, StepClusters } from "./step_clusters.tsx";
import { rewordMessage } from "./wording.ts";

interface StepProps {
  set: ReleaseSet;
  step: StepStatus;
}

export function getStepTone({ state, reason }: StepStatus): Tone {
  const status = state === "Done" ? "True" : state === "Failed" || state === "RolledBack" ? "False" : "Unknown";
  return conditionTone("RolloutSucceeded", { status, reason: reason ?? state });
}

interface StepCardProps extends StepProps {
  actions: SetAction[];
  /** The Clusters whose freezes the card may show. It must include every Cluster that has `spec.freeze`. */
  clusters: Cluster[];
  releases: ReleasesByCluster;
}

/**
 * Shows the card of one step. Each section of the card takes one row of a CSS grid that all cards share, so the
 * sections of neighboring cards line up.
 */
export function StepCard({ set, step, actions, clusters, releases }: StepCardProps): JSX.Element {
  const tone = getStepTone(step);
  const { state, revision } = step;
  const isActive = state !== "Done" && state !== "Pending";
  const own = new Set(clusters.length > 0 ? listStepClusters(set, step.step) : []);
  return (
    <div
      class={`step-card tone-${tone} ${isActive ? "active" : ""}`}
      role="group"
      aria-label={describeStep(set, step.step)}
    >
      <div class="step-title">
        <h2>
          <span class="step-number">{step.step}</span> <bdi>{formatStepName(set, step)}</bdi>
        </h2>
        <Badge tone={tone}>{formatReason(formatStepState(step))}</Badge>
      </div>
      <div class="step-part">
        {revision ? <Revision set={set} id={revision} current={step} /> : <p class="muted">No version yet</p>}
        {step.deployed && <p class="step-deployed small">{describeDeployed(set, step)}</p>}
      </div>
      <div class="step-part">
        <StepClusters set={set} step={step} releases={releases} />
      </div>
      <div class="step-part">
        <StepWait set={set} step={step} releases={releases} />
        <FreezeNote clusters={clusters.filter(({ metadata }) => own.has(metadata.name))} />
        <div class="toolbar step-actions">
          <ActionButtons actions={selectActions(actions, `step/${step.step}`)} />
        </div>
        <Checks set={set} step={step} actions={actions} />
        <StepFacts set={set} step={step} />
      </div>
    </div>
  );
}

/** Says what the step does or waits for. */
function StepWait({ set, step, releases }: StepProps & { releases: ReleasesByCluster }): JSX.Element {
  const tone = getStepTone(step);
  const pin = listActivePins(set, Date.now()).find((pin) => pin.step === step.step);
  const { state, nextRevision, failedRevision, ownClusters = step.clusters } = step;
  // Count only the clusters that get their revision from this step. If several steps select a cluster, it belongs to
  // the first one. `step.clusters` and `step.updated` count it in the later steps too, so subtract such clusters.
  const total = Math.min(ownClusters || step.clusters, step.clusters);
  const updated = Math.max(0, total - Math.max(0, step.clusters - step.updated));
  const ready = Math.min(updated, countReady(set, step, releases));
  const message = describeState(set, step);
  return (
    <>
      {nextRevision && (
        <div class={`step-note tone-${tone}`}>
          <h3>{state === "WaitingForApproval" ? "Needs approval to deploy" : "Next"}</h3>
          <Revision set={set} id={nextRevision} />
        </div>
      )}
      {state === "RolledBack" && failedRevision && (
        <div class="step-note tone-bad">
          <h3>Failed</h3>
          <Revision set={set} id={failedRevision} step={step.step} />
        </div>
      )}
      {pin && <PinNote pin={pin} />}
      {step.lacksSecrets && (
        <div class="step-note tone-warn">
          <h3>Secrets with newer values</h3>
          <p class="message">{step.lacksSecrets.join(", ")}</p>
        </div>
      )}
      {step.tolerated && (
        <div class="step-note tone-warn">
          <h3>Failures that stop nothing</h3>
          <p class="message">{step.tolerated}</p>
        </div>
      )}
      {message && <StepMessage set={set} step={step} text={rewordMessage(set, message, step)} />}
      {state === "Progressing" && (releases
        ? (
          <Progress tone={tone} done={ready} total={total}>
            {`${updated} of ${total} updated, ${ready} ready`}
          </Progress>
        )
        : <p class="small">{updated} of {total} updated</p>)}
      <SoakProgress set={set} step={step} />
    </>
  );
}

function StepFacts({ set, step }: StepProps): JSX.Element {
  const spec = set.spec.strategy.steps?.[step.step - 1];
  const { state, ownClusters, outdated, approvedBy } = step;
  const selection = step.step === getFinalStep(set) ? "" : describeSelection(set, step.step);
  const facts = {
    Behind: state !== "Progressing" && outdated && formatNames(outdated.releases, 5, outdated.count),
    Selects: (spec?.clusters?.selector || ownClusters === 0) && selection,
    "Up to": spec?.upTo !== "100%" && spec?.upTo,
    Soak: state !== "Soaking" && spec?.soak,
    Windows: spec?.windows &&
      (spec.windows.map((one) => `${one.schedule} for ${one.duration} (${one.timeZone})`).join("; ") || "Always open"),
    Approval: !approvedBy && state !== "WaitingForApproval" && spec?.approval === "Required" && "Required",
    Finished: step.finishedAt && <Time at={step.finishedAt} />,
  };
  return (
    <>
      {approvedBy && (
        <p class="muted small">
          Approved by <bdi>{approvedBy}</bdi> <Time at={step.approvedAt} />
        </p>
      )}
      <Fields values={facts} />
    </>
  );
}

/** The message is collapsed if the page's headline already has the cause. */
function StepMessage({ set, step, text }: StepProps & { text: string }): JSX.Element {
  const headline = readSetHeadline(set);
  const paragraph = <p class="message step-message">{text}</p>;
  if (headline.step !== step || !headline.cause) return paragraph;
  return (
    <details class="fold">
      <summary>Details</summary>
      {paragraph}
    </details>
  );
}

/** Returns the step's message, unless the other parts of the card already contain it. */
function describeState(set: ReleaseSet, { step, state, message, soakEndsAt }: StepStatus): string | undefined {
  // The first sentence only repeats the state.
  if (state === "WaitingForApproval" || (state === "Soaking" && soakEndsAt)) return parseStepNotes(message);
  if (state === "Pending") {
    const previous = listShownSteps(set).findLast((other) => other.step < step);
    return `Waits for ${previous ? formatStepName(set, previous) : "a version"}${message ? `. ${message}` : ""}`;
  }
  const isDeployed = set.status?.history?.findLast((entry) => entry.step === step)?.result === "Deployed";
  return state === "Pinned" && isDeployed ? undefined : message;
}

function Progress(
  { tone, done, total, children }: { tone: Tone; done: number; total: number; children: string },
): JSX.Element {
  return (
    <div class="step-progress small">
      {children}
      <Bar total={Math.max(done, total)} parts={[[tone, done]]} />
    </div>
  );
}

function SoakProgress({ set, step: { step, soak, soakEndsAt } }: StepProps): JSX.Element | null {
  const now = useNow();
  if (!soak || !soakEndsAt) return null;
  const end = Date.parse(soakEndsAt);
  const start = Date.parse(soak.startedAt);
  return (
    <Progress tone="progress" done={now - start} total={end - start}>
      {`Soak: ${formatDuration(end - now)} left of ${set.spec.strategy.steps?.[step - 1]?.soak}`}
    </Progress>
  );
}

function PinNote({ pin }: { pin: StepPin }): JSX.Element {
  return (
    <div class="step-note tone-paused">
      <h3>
        {pin.rollbackTo === undefined ? "Pinned" : "Rolled back"} by <bdi>{pin.by ?? "an unknown user"}</bdi>{" "}
        <Time at={pin.at} />
      </h3>
      {pin.reason && <p class="message">{pin.reason}</p>}
      <p class="small">
        {pin.expiresAt
          ? (
            <>
              Expires <Time at={pin.expiresAt} />
            </>
          )
          : "Does not expire"}

        {pin.overrideFreeze && ". Overrides any freeze"}
      </p>
    </div>
  );
}

function FreezeNote({ clusters }: { clusters: Cluster[] }): JSX.Element {
  const now = useNow();
  const frozen = clusters.filter((cluster) => readFreeze(cluster, now));
  const groups = Map.groupBy(frozen, ({ spec: { freeze } }) => `${freeze!.expiresAt} ${freeze!.reason}`);
  return (
    <>
      {[...groups].map(([key, group]) => {
        const { reason, expiresAt } = group[0]!.spec.freeze!;
        return (
          <div key={key} class="step-note tone-paused">
            <h3>Frozen: {formatClusterNames(group.map(({ metadata }) => metadata.name))}</h3>
            <p class="message">{reason}</p>
            <p class="small">
              Ends <Time at={expiresAt} />
            </p>
          </div>
        );
      })}
    </>
  );
}
