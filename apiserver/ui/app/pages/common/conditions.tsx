/** Shows an object's conditions with their causes, and the overall state that follows from them. @module */
import type { JSX } from "preact";
import type { Release, ReleaseStatus } from "../../../../../shared/api/mod.ts";
import { isCurrent, listStateWords, readReleaseState, summarizeRelease } from "../../../../../shared/api/state/mod.ts";
import { type StaleCauses, useStale } from "../../api/hooks.ts";
import { Badge, conditionTone, SIGNAL_TITLES, type SignalCondition, type Tone } from "../../components/mod.ts";
import { formatMessage, formatReason } from "./format.ts";
import { ReleaseMessage } from "./release_version.tsx";
import { Time } from "../../components/time.tsx";
import { TONES } from "../../fleet/model.ts";

export type Condition = NonNullable<ReleaseStatus["conditions"]>[number];

export interface WithConditions {
  metadata: { generation?: number | undefined };
  status?: { conditions?: Condition[] | undefined } | undefined;
}

const TITLES: Partial<Record<string, string>> = {
  ...SIGNAL_TITLES,
  Ready: "Status",
  Reachable: "Connection",
  DeletionBlocked: "Deletion",
  LifecycleSucceeded: "Last action",
  PullRequestsListed: "Pull requests",
};

/** These conditions report a problem when they are True. */
const WARNINGS = [
  "DeletionBlocked",
  "DeletionPending",
  "EmptySteps",
  "CredentialsExpiring",
  "InClusterUnapproved",
  "Deleting",
  "Delayed",
];

export function findCondition(object: WithConditions, type: string): Condition | undefined {
  return object.status?.conditions?.find((condition) => condition.type === type);
}

export function toneOf(condition: Condition | undefined): Tone {
  if (!condition) return "unknown";
  if (condition.type === "Frozen") return "paused";
  if (WARNINGS.includes(condition.type)) return "warn";
  return conditionTone(condition.type, condition);
}

export function ConditionBadge({ condition }: { condition: Condition | undefined }): JSX.Element {
  const title = condition && formatMessage(condition.message);
  return <Badge tone={toneOf(condition)} title={title}>{formatReason(condition?.reason ?? "Unknown")}</Badge>;
}

/**
 * Shows a condition's reason as a badge.
 * @param stale why the condition is stale, from `useStale`. If it is set, the badge reads "Stale, was REASON".
 */
export function SignalBadge(
  { type, condition, stale }: { type: string; condition: SignalCondition | undefined; stale?: string | undefined },
): JSX.Element {
  const text = formatReason(condition?.reason ?? condition?.status ?? "Unknown");
  if (stale) return <Badge tone="stale" title={stale}>Stale, was {text}</Badge>;
  return (
    <Badge tone={conditionTone(type, condition)} title={condition?.message && formatMessage(condition.message)}>
      {text}
    </Badge>
  );
}

/**
 * Returns a message if the controller manager has stopped, which makes the status of Clusters and sources stale.
 * Returns undefined while it runs.
 */
export function useStopped(namespace: string): string | undefined {
  return useStale(namespace).Applied;
}

/**
 * Shows a condition of a Cluster or a source as a badge. The badge reads "Stale" if the condition was computed for an
 * earlier generation of the object, or if `stopped` says that the controller manager has stopped.
 */
export function ResultBadge(
  { object, type, stopped }: { object: WithConditions; type: string; stopped: string | undefined },
): JSX.Element {
  const condition = findCondition(object, type);
  return condition && formatResult(object, type, stopped) === "Stale"
    ? <Badge tone="stale" title={`The last result was: ${formatReason(condition.reason)}`}>Stale</Badge>
    : <ConditionBadge condition={condition} />;
}

/** Returns the text of a {@link ResultBadge}. */
export function formatResult(object: WithConditions, type: string, stopped: string | undefined): string {
  const condition = findCondition(object, type);
  return condition && (stopped || !isCurrent(condition, object))
    ? "Stale"
    : formatReason(condition?.reason ?? "Unknown");
}

function describe(condition: Condition | undefined, release: Release | undefined): JSX.Element | string {
  if (!condition) return "Not reported yet";
  return <ReleaseMessage release={release} text={condition.message} keepsDigests={toneOf(condition) === "bad"} />;
}

interface ConditionsProps {
  object: WithConditions;
  types: readonly string[];
  stale?: StaleCauses;
  /** Replaces the messages of these types. */
  messages?: Record<string, JSX.Element>;
  /** The object, if it is a Release. The versions in its messages are then shown as links. */
  release?: Release;
}

/** Shows a card for each of `types`, even if it is not reported yet, and then for any other condition. */
export function Conditions(
  { object, types, stale = {}, messages = {}, release }: ConditionsProps,
): JSX.Element {
  const all = new Set([...types, ...object.status?.conditions?.map(({ type }) => type) ?? []]);
  return (
    <div class="conditions">
      {[...all].map((type) => {
        const condition = findCondition(object, type);
        const title = TITLES[type] ?? formatReason(type);
        const isMain = types.includes(type);
        const isOutdated = isMain && !isCurrent(condition, object);
        return (
          <section
            key={type}
            class={`card condition ${isMain ? "" : "secondary"} tone-${stale[type] ? "stale" : toneOf(condition)}`}
            aria-label={title}
          >
            <div class="split">
              <h2>{title}</h2>
              {stale[type]
                ? <SignalBadge type={type} condition={condition} stale={stale[type]} />
                : <ConditionBadge condition={condition} />}
            </div>
            <p class="message">
              {stale[type]
                ? `This result is stale: ${formatMessage(stale[type])}`
                : messages[type] ?? describe(condition, release)}
            </p>
            {/* A condition keeps its time while it passes from one wait to the next. */}
            {condition && (condition.status !== "Unknown" || isOutdated) && (
              <p class="muted small">
                Changed <Time at={condition.lastTransitionTime} />
                {isOutdated && " · not updated since the settings changed"}
              </p>
            )}
          </section>
        );
      })}
    </div>
  );
}

/** Shows the overall state and the flags of a Release. */
export function StateBadge({ release, stale }: { release: Release; stale: StaleCauses }): JSX.Element {
  const overview = summarizeRelease(readReleaseState(release, stale));
  return (
    <Badge tone={TONES[overview.overall]} title={overview.cause && formatMessage(overview.cause.message)}>
      {listStateWords(overview).join(", ")}
    </Badge>
  );
}
