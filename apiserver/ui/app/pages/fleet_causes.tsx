/** Shows the causes of the most urgent states, which the table of Releases does not contain. @module */
import type { JSX } from "preact";
import type { Release, ReleaseSet } from "../../../../shared/api/mod.ts";
import {
  formatSetHeadline,
  getRolloutCondition,
  readReleaseState,
  readSetHeadline,
  type ReleaseState,
  type ShownCondition,
  summarizeRelease,
} from "../../../../shared/api/state/mod.ts";
import { useGet, useList } from "../api/hooks.ts";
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
import { type FleetRelease, isNotable, TONES } from "../fleet/model.ts";

const SHOWN = 3;
/** The reasons of a ReleaseSet that is held back, most urgent first. */
const SET_GATES = [
  "WaitingForApproval",
  "PinOutdated",
  "WaitingForClusters",
  "ClustersUnreachable",
  "NoClusters",
  "WaitingForChecks",
  "WaitingForWindow",
  "Frozen",
  "Pinned",
  "Suspended",
];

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
  const isHeld = !cause || state === "Paused";
  const notices = data ? listNotices(data, isHeld, cause) : [];
  const message = abbreviateRevision(notices.map(({ message }) => message).join(". ") || (cause?.message ?? ""));
  const word = isHeld ? notices[0]?.title : undefined;
  const action = data && releaseActions(data, undefined).find(({ id }) => id === notices[0]?.actionId);
  const page = objectHref(RELEASES, namespace, name);
  const hasExplanation = notices.length === 0 && (cause?.type !== "InSync" || state === "Drifted");
  const explanation = hasExplanation ? causeHref(namespace, name, cause) : page;
  const label = state === "Drifted" ? "View values" : "View log and events";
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

/** Lists the ReleaseSets that have failed, or wait at a gate or in a queue. Their Releases can be ready, so the grid does not show that. */
export function StoppedSets({ namespace }: { namespace: string }): JSX.Element | null {
  const { data = [] } = useList<ReleaseSet>(RELEASE_SETS, { namespace });
  const stopped = data.flatMap((set) => {
    const deletion = findCondition(set, "DeletionBlocked");
    const rows = deletion ? [{ set, condition: deletion, gate: 0 }] : [];
    const condition = getRolloutCondition(set);
    const gate = readSetHeadline(set).step?.queuedRevision ? 0 : SET_GATES.indexOf(condition?.reason ?? "");
    return condition && (condition.status === "False" || gate >= 0) ? [...rows, { set, condition, gate }] : rows;
  }).sort((a, b) => a.gate - b.gate);
  if (stopped.length === 0) return null;
  return (
    <ul class="causes" aria-label="ReleaseSets that need attention">
      {stopped.slice(0, SHOWN).map(({ set, condition }) => (
        <StoppedSet key={`${set.metadata.uid} ${condition.type}`} set={set} condition={condition} />
      ))}
      {stopped.length > SHOWN && (
        <li>
          <a href="/ui/releasesets">{stopped.length - SHOWN} more</a>
        </li>
      )}
    </ul>
  );
}

function StoppedSet({ set, condition }: { set: ReleaseSet; condition: Condition }): JSX.Element {
  const { namespace = "", name } = set.metadata;
  const page = objectHref(RELEASE_SETS, namespace, name);
  const actions = listSetActions(set, Date.now());
  const deletion = condition.type === "DeletionBlocked" ? actions.find(({ id }) => id === "deletion") : undefined;
  const remedy = deletion ? { action: deletion, label: "Review" } : findRemedy(set, actions);
  const message = deletion
    ? `The deletion of ${formatCount(set.status!.unmatched!.count, "Release")} waits for approval`
    : abbreviateRevision(formatSetHeadline(set));
  return (
    <li>
      <ConditionBadge condition={condition} />
      <span class="subject">
        <a class="truncate" href={page}>ReleaseSet {name}</a>
      </span>
      <span class="cause muted" title={message}>{message}</span>
      {remedy ? <ActionLink page={page} {...remedy} /> : <a class="button compact" href={page}>View</a>}
    </li>
  );
}
