/** Shows the causes of the most urgent states, which the table of Releases does not contain. @module */
import type { JSX } from "preact";
import type { Release, ReleaseSet } from "../../../../shared/api/mod.ts";
import { explainHolds, readReleaseState, summarizeRelease } from "../../../../shared/api/state/mod.ts";
import { useGet, useList } from "../api/hooks.ts";
import { apiPath, RELEASE_SETS, RELEASES } from "../api/resources.ts";
import { Badge, conditionTone } from "../components/badge.tsx";
import { objectHref } from "../router.ts";
import { type FleetRelease, isNotable, TONES } from "./model.ts";

const SHOWN = 3;
/** The reasons of a ReleaseSet that is held back, most urgent first. */
const SET_GATES = ["WaitingForApproval", "PinOutdated", "WaitingForClusters", "WaitingForChecks", "Frozen", "Pinned"];

export function Causes({ releases }: { releases: FleetRelease[] }): JSX.Element | null {
  // The page's banner explains stale results.
  const shown = releases.filter((release) =>
    isNotable(release) && !release.statuses.includes("Stale") || release.state === "Failing"
  ).slice(0, SHOWN);
  if (shown.length === 0) return null;
  return (
    <ul class="causes" aria-label="Most urgent problems">
      {shown.map((release) => <Cause key={release.metadata.uid} release={release} />)}
    </ul>
  );
}

function Cause({ release: { metadata, state } }: { release: FleetRelease }): JSX.Element {
  const { namespace = "", name, resourceVersion } = metadata;
  const { data } = useGet<Release>(apiPath(RELEASES, namespace, name), resourceVersion);
  const model = data && readReleaseState(data);
  const cause = model && summarizeRelease(model).cause;
  const holds = model && (!cause || state === "Paused") ? explainHolds(model) : [];
  const message = holds.map(({ message }) => message).join(". ") || cause?.message;
  const word = holds[0]?.hold ?? (cause?.type === "InSync" && state === "Failing" ? "Drifted" : undefined);
  return (
    <li>
      <Badge tone={TONES[word ?? state]}>{word ?? cause?.reason ?? state}</Badge>
      <a class="truncate" href={objectHref(RELEASES, namespace, name)}>{name}</a>
      <span class="cause muted" title={message}>{message}</span>
    </li>
  );
}

/** Lists the ReleaseSets that have failed or wait at a gate. Their Releases can be ready, so the grid does not show that. */
export function StoppedSets({ namespace }: { namespace: string }): JSX.Element | null {
  const { data = [] } = useList<ReleaseSet>(RELEASE_SETS, { namespace });
  const stopped = data.flatMap(({ metadata, status }) => {
    const condition = status?.conditions?.find(({ type }) => type === "RolloutSucceeded");
    const gate = SET_GATES.indexOf(condition?.reason ?? "");
    return condition && (condition.status === "False" || gate >= 0) ? [{ metadata, condition, gate }] : [];
  }).sort((a, b) => a.gate - b.gate);
  if (stopped.length === 0) return null;
  return (
    <ul class="causes" aria-label="ReleaseSets that need attention">
      {stopped.slice(0, SHOWN).map(({ metadata: { uid, namespace = "", name }, condition }) => (
        <li key={uid}>
          <Badge tone={conditionTone(condition.type, condition)}>{condition.reason}</Badge>
          <a class="truncate" href={objectHref(RELEASE_SETS, namespace, name)}>ReleaseSet {name}</a>
          <span class="cause muted" title={condition.message}>{condition.message}</span>
        </li>
      ))}
      {stopped.length > SHOWN && (
        <li>
          <a href="/ui/releasesets">{stopped.length - SHOWN} more</a>
        </li>
      )}
    </ul>
  );
}
