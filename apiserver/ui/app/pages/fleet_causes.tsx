/** The list of what needs a person, in which each cause appears once. @module */
import { useState } from "preact/hooks";
import type { Child, Effects } from "../fleet/effects.ts";
import type { JSX } from "preact";
import type { Release, ReleaseSet } from "../../../../shared/api/mod.ts";
import {
  formatShortHeadline,
  getRolloutCondition,
  isExplainedBySet,
  isSetStopped,
  OVERALL_STATES,
  type OverallState,
  readApplicationState,
  readReleaseState,
  type ReleaseState,
  shortenCause,
  type ShownCondition,
  summarizeFailure,
  summarizeRelease,
} from "../../../../shared/api/state/mod.ts";
import { formatNames } from "../../../../shared/base/format/mod.ts";
import { useGet } from "../api/hooks.ts";
import { apiPath, RELEASE_SETS, RELEASES } from "../api/resources.ts";
import { Badge } from "../components/mod.ts";
import { ActionLink } from "./actions/action_bar.tsx";
import { releaseActions } from "./actions/release_actions.tsx";
import { type Condition, ConditionBadge, findCondition } from "./common/conditions.tsx";
import { abbreviateRevision, formatCount } from "./common/format.ts";
import { findBlock, listHolds, type Notice } from "./release/notices.tsx";
import { findRemedy, listSetActions } from "./release_set/set_actions.ts";
import { causeHref } from "./release/cause_link.ts";
import { objectHref, withQuery } from "../router.ts";
import { type FleetApplication, type FleetRelease, isNotable, TONES } from "../fleet/model.ts";

const SHOWN = 6;
/** Each Release of the list needs a request. */
const SHOWN_MORE = 30;

interface Entry {
  state: OverallState;
  row: JSX.Element;
}

export function Causes(
  { applications, effects }: { applications: FleetApplication[]; effects: Effects },
): JSX.Element | null {
  const [limit, setLimit] = useState(SHOWN);
  // A filter by state can hide the parent that would stand for them.
  const held = new Set(
    applications.flatMap(({ releases }) => releases.flatMap((one) => effects.waiting.get(one) ?? [])),
  );
  const entries = [
    ...applications.flatMap(({ set }) => set && !held.has(set) ? listSetEntries(set) : []),
    ...listReleaseEntries(applications, effects, held),
  ]
    .sort((a, b) => OVERALL_STATES.indexOf(a.state) - OVERALL_STATES.indexOf(b.state));
  if (entries.length === 0) return null;
  // Failures must not displace every approval, or a crash loop whose rollout has not timed out yet.
  const waiting = entries.find(({ state }) => state === "Waiting");
  const shown = entries.filter((entry, index) => index < limit || entry === waiting);
  return (
    <ul class="causes" aria-label="Needs attention">
      {shown.map(({ row }) => row)}
      {entries.length > shown.length && (
        <li>
          <button type="button" class="compact" onClick={() => setLimit(limit + SHOWN_MORE)}>
            {entries.length - shown.length} more
          </button>
        </li>
      )}
    </ul>
  );
}

function listSetEntries(set: ReleaseSet): Entry[] {
  return [findCondition(set, "DeletionBlocked"), isSetStopped(set) && getRolloutCondition(set)].flatMap((condition) =>
    condition
      ? {
        state: readApplicationState(set, []),
        row: <StoppedSet key={`${set.metadata.uid} ${condition.type}`} set={set} condition={condition} />,
      }
      : []
  );
}

/** Lists one Release for each cause: a bad revision fails on many clusters, and an outage affects many applications. */
function listReleaseEntries(
  applications: FleetApplication[],
  { parents, waiting }: Effects,
  held: ReadonlySet<Child>,
): Entry[] {
  const notable = applications.flatMap((application) =>
    application.releases.filter((release) => {
      const { state, statuses, cluster } = release;
      // The page's banner explains stale results.
      if (!isNotable(release) || (statuses.includes("Stale") && state !== "Failing")) return false;
      return !parents.has(release) && !held.has(release) && !isExplainedBySet(application.set, cluster, state);
    })
  );
  const groups = Map.groupBy(
    notable,
    (release) =>
      isUnreachable(release)
        ? release.cluster
        : `${release.metadata.namespace}/${release.origin || release.application} ${release.words} ${release.statuses}`,
  );
  return [...groups.values()].map(([release, ...others]) => ({
    state: release!.state,
    row: (
      <Cause
        key={release!.metadata.uid}
        release={release!}
        others={others.length}
        waiting={waiting.get(release!)}
      />
    ),
  }));
}

function isUnreachable({ state, statuses }: FleetRelease): boolean {
  return state === "Failing" && statuses.includes("Unknown") && !statuses.includes("False");
}

function Cause(
  { release, others, waiting = [] }: { release: FleetRelease; others: number; waiting?: Child[] | undefined },
): JSX.Element {
  const { metadata: { namespace = "", name, resourceVersion }, state, application, cluster } = release;
  const { data } = useGet<Release>(apiPath(RELEASES, namespace, name), resourceVersion);
  const model = data && readReleaseState(data);
  const cause = model && findCause(model);
  const isHeld = !cause || state === "Paused";
  const notices = data ? listNotices(data, isHeld, cause) : [];
  const message = abbreviateRevision(notices.map(({ message }) => message).join(". ") || (cause?.message ?? ""));
  const failure = data && cause && state === "Failing" ? summarizeFailure(data, cause) : undefined;
  const notes = [
    failure?.origin,
    waiting.length > 0 && `Waiting for it: ${formatNames(waiting.map(({ metadata }) => metadata.name))}`,
  ].filter(Boolean);
  const word = isHeld ? notices[0]?.title : undefined;
  const action = data && releaseActions(data, undefined).find(({ id }) => id === notices[0]?.actionId);
  const page = objectHref(RELEASES, namespace, name);
  const isDifferent = state === "Drifted" || state === "Differing";
  const hasExplanation = notices.length === 0 && (cause?.type !== "InSync" || isDifferent);
  const explanation = hasExplanation ? causeHref(namespace, name, cause) : page;
  const label = isDifferent ? "View values" : "View log and events";
  return (
    <li>
      <Badge tone={TONES[word ?? state]}>{word ?? (state === "Differing" ? state : cause?.reason) ?? state}</Badge>
      <span class="subject">
        <a class="truncate" href={page}>{name}</a>
        {others > 0 && (
          <a
            class="small"
            href={withQuery({ ...isUnreachable(release) ? { cluster } : { application }, state: state.toLowerCase() })}
          >
            and {others} more
          </a>
        )}
      </span>
      <span class="cause muted" title={cause?.status === "False" ? cause.message : message}>
        {failure?.summary ?? shortenCause(message)}
        {notes.length > 0 && <span class="origin">{notes.join(". ")}</span>}
      </span>
      {action
        ? <ActionLink page={page} action={action} />
        : <a class="button compact" href={explanation}>{explanation === page ? "View" : label}</a>}
    </li>
  );
}

function listNotices(release: Release, isHeld: boolean, cause: ShownCondition | undefined): Notice[] {
  if (isHeld) return listHolds(release);
  const block = cause?.type === "Applied" ? findBlock(release) : undefined;
  return block ? [block] : [];
}

/** While a rollout waits for an object, the health loop knows why, and `Applied` reports only the progress. */
function findCause(model: ReleaseState): ShownCondition | undefined {
  const { cause } = summarizeRelease(model);
  const health = model.conditions.Healthy.current;
  return cause?.reason === "Progressing" && cause.type === "Applied" && health?.reason === "Progressing"
    ? health
    : cause;
}

function StoppedSet({ set, condition }: { set: ReleaseSet; condition: Condition }): JSX.Element {
  const { namespace = "", name } = set.metadata;
  const page = objectHref(RELEASE_SETS, namespace, name);
  const actions = listSetActions(set, Date.now());
  const deletion = condition.type === "DeletionBlocked" ? actions.find(({ id }) => id === "deletion") : undefined;
  const remedy = deletion ? { action: deletion, label: "Review" } : findRemedy(set, actions);
  const message = deletion
    ? `The deletion of ${formatCount(set.status!.unmatched!.count, "Release")} waits for approval`
    : abbreviateRevision(formatShortHeadline(set));
  return (
    <li>
      {set.spec.suspend ? <Badge tone="paused">Paused</Badge> : <ConditionBadge condition={condition} />}
      <span class="subject">
        <a class="truncate" href={page}>{name}</a>
      </span>
      <span class="cause muted" title={message}>{message}</span>
      {remedy ? <ActionLink page={page} {...remedy} /> : <a class="button compact" href={page}>View</a>}
    </li>
  );
}
