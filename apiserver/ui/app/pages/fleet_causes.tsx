/** Shows the causes of the most urgent states, which the table of Releases does not contain. @module */
import type { JSX } from "preact";
import type { Release, ReleaseSet } from "../../../../shared/api/mod.ts";
import {
  describeRevision,
  describeStep,
  explainHolds,
  getRolloutCondition,
  listSteps,
  readReleaseState,
  type ReleaseState,
  type ShownCondition,
  summarizeRelease,
} from "../../../../shared/api/state/mod.ts";
import { useGet, useList } from "../api/hooks.ts";
import { apiPath, RELEASE_SETS, RELEASES } from "../api/resources.ts";
import { Badge, conditionTone } from "../components/mod.ts";
import { formatRevision } from "./common/format.ts";
import { causeHref } from "./release/cause_link.ts";
import { objectHref, withQuery } from "../router.ts";
import { type FleetRelease, isNotable, TONES } from "../fleet/model.ts";

const SHOWN = 3;
/** The reasons of a ReleaseSet that is held back, most urgent first. */
const SET_GATES = ["WaitingForApproval", "PinOutdated", "WaitingForClusters", "WaitingForChecks", "Frozen", "Pinned"];

/** Lists one Release for each application and state, because a bad revision fails on many clusters in the same way. */
export function Causes({ releases }: { releases: FleetRelease[] }): JSX.Element | null {
  // The page's banner explains stale results.
  const notable = releases.filter((release) =>
    isNotable(release) && !release.statuses.includes("Stale") || release.state === "Failing"
  );
  const groups = Map.groupBy(
    notable,
    ({ metadata, application, words, statuses }) => `${metadata.namespace}/${application} ${words} ${statuses}`,
  );
  if (groups.size === 0) return null;
  // A crash loop leaves its Release waiting until the rollout times out, so failures must not displace all of those.
  const all = [...groups.values()];
  const waiting = all.find(([release]) => release!.state === "Waiting");
  const shown = all.filter((group, index) => index < SHOWN || group === waiting);
  return (
    <ul class="causes" aria-label="Most urgent problems">
      {shown.map(([release, ...others]) => (
        <Cause key={release!.metadata.uid} release={release!} others={others.length} />
      ))}
    </ul>
  );
}

function Cause({ release, others }: { release: FleetRelease; others: number }): JSX.Element {
  const { metadata: { namespace = "", name, resourceVersion }, state, application } = release;
  const { data } = useGet<Release>(apiPath(RELEASES, namespace, name), resourceVersion);
  const model = data && readReleaseState(data);
  const cause = model && findCause(model);
  const holds = model && (!cause || state === "Paused") ? explainHolds(model) : [];
  const message = formatRevision(holds.map(({ message }) => message).join(". ") || (cause?.message ?? ""));
  const word = holds[0]?.hold ?? (state === "Drifted" ? state : undefined);
  const page = objectHref(RELEASES, namespace, name);
  const explanation = holds.length > 0 || cause?.type === "InSync" && !word ? page : causeHref(namespace, name, cause);
  return (
    <li>
      <Badge tone={TONES[word ?? state]}>{word ?? cause?.reason ?? state}</Badge>
      <span class="subject">
        <a class="truncate" href={page}>{name}</a>
        {others > 0 && (
          <a class="small" href={withQuery({ application, state: state.toLowerCase() })}>and {others} more</a>
        )}
      </span>
      <span class="cause muted" title={message}>{message}</span>
      {explanation !== page && (
        <a class="explanation" href={explanation}>{word === "Drifted" ? "View values" : "View log and events"}</a>
      )}
    </li>
  );
}

/** While a rollout waits for an object, the health loop knows why, and `Applied` reports only the progress. */
function findCause(model: ReleaseState): ShownCondition | undefined {
  const { cause } = summarizeRelease(model);
  const health = model.conditions.Healthy.current;
  return cause?.reason === "Progressing" && cause.type === "Applied" && health?.reason === "Progressing"
    ? health
    : cause;
}

/** Lists the ReleaseSets that have failed or wait at a gate. Their Releases can be ready, so the grid does not show that. */
export function StoppedSets({ namespace }: { namespace: string }): JSX.Element | null {
  const { data = [] } = useList<ReleaseSet>(RELEASE_SETS, { namespace });
  const stopped = data.flatMap((set) => {
    const condition = getRolloutCondition(set);
    const gate = SET_GATES.indexOf(condition?.reason ?? "");
    return condition && (condition.status === "False" || gate >= 0) ? [{ set, gate }] : [];
  }).sort((a, b) => a.gate - b.gate);
  if (stopped.length === 0) return null;
  return (
    <ul class="causes" aria-label="ReleaseSets that need attention">
      {stopped.slice(0, SHOWN).map(({ set }) => <StoppedSet key={set.metadata.uid} set={set} />)}
      {stopped.length > SHOWN && (
        <li>
          <a href="/ui/releasesets">{stopped.length - SHOWN} more</a>
        </li>
      )}
    </ul>
  );
}

function StoppedSet({ set }: { set: ReleaseSet }): JSX.Element {
  const { namespace = "", name } = set.metadata;
  const condition = getRolloutCondition(set)!;
  const page = objectHref(RELEASE_SETS, namespace, name);
  const gate = listSteps(set).find(({ state, reason }) =>
    state === "WaitingForApproval" && reason === condition.reason
  );
  const message = gate?.nextRevision
    ? `Revision ${describeRevision(set, gate.nextRevision)} waits for approval of ${describeStep(set, gate.step)}`
    : condition.message;
  return (
    <li>
      <Badge tone={conditionTone(condition.type, condition)}>{condition.reason}</Badge>
      <span class="subject">
        <a class="truncate" href={page}>ReleaseSet {name}</a>
      </span>
      <span class="cause muted" title={message}>{message}</span>
      {gate && <a class="button explanation" href={page}>Review</a>}
    </li>
  );
}
