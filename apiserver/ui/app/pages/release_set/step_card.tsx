/** Shows one step of a ReleaseSet: its revision, what it waits for, and its actions. @module */
import type { JSX } from "preact";
import type { CheckStatus, Cluster, ReleaseSet, StepStatus } from "../../../../../shared/api/mod.ts";
import {
  describeStep,
  formatStepState,
  getFinalStep,
  listActivePins,
  parseStepNotes,
  readFreeze,
  readSetHeadline,
  type StepPin,
  summarizeRevision,
} from "../../../../../shared/api/state/mod.ts";
import { formatNames } from "../../../../../shared/base/format/mod.ts";
import { Badge, conditionTone, type Tone } from "../../components/mod.ts";
import { ActionButtons } from "../actions/action_bar.tsx";
import { Bar, Fields } from "../common/layout.tsx";
import { formatDuration, Time, useNow } from "../../components/time.tsx";
import { Revision } from "./revision.tsx";
import { selectActions, type SetAction } from "./set_action.ts";
import { describeSelection, formatClusterNames, formatStepName } from "./steps.ts";

interface StepProps {
  set: ReleaseSet;
  step: StepStatus;
}

export function getStepTone({ state, reason }: StepStatus): Tone {
  const status = state === "Done" ? "True" : state === "Failed" || state === "RolledBack" ? "False" : "Unknown";
  return conditionTone("RolloutSucceeded", { status, reason: reason ?? state });
}

/** `clusters` needs to contain only the Clusters that have a freeze. */
export function StepCard(
  { set, step, actions, clusters }: StepProps & { actions: SetAction[]; clusters: Cluster[] },
): JSX.Element {
  const spec = set.spec.strategy.steps?.[step.step - 1];
  const tone = getStepTone(step);
  const pin = listActivePins(set, Date.now()).find((pin) => pin.step === step.step);
  const { state, revision, nextRevision, failedRevision, clusterNames = [], ownClusters = step.clusters } = step;
  // The counts of the status include the clusters that the step shares with earlier ones.
  const total = Math.min(ownClusters || step.clusters, step.clusters);
  const updated = Math.max(0, total - Math.max(0, step.clusters - step.updated));
  const isActive = state !== "Done" && state !== "Pending";
  const message = describeState(set, step);
  const selection = step.step === getFinalStep(set) ? "" : describeSelection(set, step.step);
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
        <Badge tone={tone}>{formatStepState(step)}</Badge>
      </div>
      {revision ? <Revision set={set} id={revision} current={step} /> : <p class="muted">No revision yet</p>}
      {nextRevision && (
        <div class={`step-note tone-${tone}`}>
          <h3>Next</h3>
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
      <FreezeNote clusters={clusters.filter(({ metadata }) => clusterNames.includes(metadata.name))} />
      {message && <StepMessage set={set} step={step} text={message} />}
      {state === "Progressing" && (
        <Progress tone={tone} done={updated} total={total}>
          {`${updated} of ${total} updated`}
        </Progress>
      )}
      <SoakProgress set={set} step={step} />
      <Checks set={set} step={step} actions={actions} />
      <Fields
        values={{
          Clusters: ownClusters > 0 ? formatClusterNames(clusterNames, ownClusters) : "None of its own",
          Behind: state !== "Progressing" && step.outdated &&
            formatNames(step.outdated.releases, 5, step.outdated.count),
          Selects: (spec?.clusters?.selector || ownClusters === 0) && selection,
          "Up to": spec?.upTo !== "100%" && spec?.upTo,
          Soak: state !== "Soaking" && spec?.soak,
          Windows: spec?.windows &&
            (spec.windows.map((one) => `${one.schedule} for ${one.duration} (${one.timeZone})`).join("; ") ||
              "Always open"),
          Approval: step.approvedBy
            ? (
              <>
                By <bdi>{step.approvedBy}</bdi> <Time at={step.approvedAt} />
              </>
            )
            : spec?.approval === "Required" && "Required",
          Finished: step.finishedAt && <Time at={step.finishedAt} />,
        }}
      />
      <div class="toolbar step-actions">
        <ActionButtons actions={selectActions(actions, `step/${step.step}`)} />
      </div>
    </div>
  );
}

/** The message is collapsed if the page's headline already has the cause. */
function StepMessage({ set, step, text }: StepProps & { text: string }): JSX.Element {
  const headline = readSetHeadline(set);
  const paragraph = <p class="message step-message">{text}</p>;
  if (headline.step !== step || !headline.cause) return paragraph;
  return (
    <details>
      <summary>Details</summary>
      {paragraph}
    </details>
  );
}

/** Returns the step's message, unless the other parts of the card already contain it. */
function describeState({ status }: ReleaseSet, { step, state, message }: StepStatus): string | undefined {
  // The first sentence only repeats the state.
  if (state === "WaitingForApproval" || state === "Soaking") return parseStepNotes(message);
  if (state === "Pending") return `Waiting for the earlier steps${message ? `. ${message}` : ""}`;
  const isDeployed = status?.history?.findLast((entry) => entry.step === step)?.result === "Deployed";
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
        Pinned by <bdi>{pin.by ?? "an unknown user"}</bdi> <Time at={pin.at} />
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

const TONES: Record<CheckStatus["state"], Tone> = {
  Pending: "progress",
  Passed: "ok",
  Failed: "bad",
  NoData: "warn",
  Error: "warn",
  Waived: "paused",
};

export function Checks(
  { set, step, actions }: { set: ReleaseSet; step: StepStatus; actions: SetAction[] },
): JSX.Element | null {
  const checks = set.spec.strategy.steps?.[step.step - 1]?.checks;
  if (!checks?.length) return null;
  return (
    <ul class="checks" aria-label="Checks">
      {checks.map(({ name, when, pass, prometheus }) => {
        const result = step.checks?.find((check) => check.name === name);
        const query = result?.query ?? prometheus?.query;
        const other = result && result.revision !== step.revision ? result.revision : undefined;
        return (
          <li key={name}>
            <details open={["Failed", "NoData", "Error"].includes(result?.state ?? "")}>
              <summary>
                <strong>{name}</strong>{" "}
                <Badge tone={result ? TONES[result.state] : "unknown"}>{result?.state ?? "Not run"}</Badge>
                {other && <span class="muted">{` for ${summarizeRevision(set, other).version || other}`}</span>}
                {result?.worstValue && (
                  <span class="worst">
                    Worst value <strong>{result.worstValue}</strong>
                  </span>
                )}
              </summary>
              {result?.message && <p class="message">{result.message}</p>}
              <Fields
                values={{
                  "Passes if": <code>{pass}</code>,
                  Cluster: result?.cluster,
                  Runs: when === "Before" && "Before the step",
                }}
              />
              {query && <code class="query">{query}</code>}
              <ActionButtons actions={selectActions(actions, `check/${step.step}/${name}`)} />
            </details>
          </li>
        );
      })}
    </ul>
  );
}
