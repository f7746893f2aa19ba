/** Shows the causes of the most urgent states, which the table of Releases does not contain. @module */
import type { JSX } from "preact";
import type { Release, ReleaseSet } from "../../../../shared/api/mod.ts";
import { explainHolds, readReleaseState, summarizeRelease } from "../../../../shared/api/state/mod.ts";
import { useGet, useList } from "../api/hooks.ts";
import { apiPath, RELEASE_SETS, RELEASES } from "../api/resources.ts";
import { Badge } from "../components/badge.tsx";
import { objectHref } from "../router.ts";
import { type FleetRelease, isNotable, TONES } from "./model.ts";

const SHOWN = 3;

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

/** Lists the ReleaseSets that wait for an approval. Their Releases are ready, so the grid does not show that. */
export function PendingApprovals({ namespace }: { namespace: string }): JSX.Element | null {
  const { data = [] } = useList<ReleaseSet>(RELEASE_SETS, { namespace });
  const waiting = data.flatMap(({ metadata, status }) => {
    const condition = status?.conditions?.find(({ reason }) => reason === "WaitingForApproval");
    return condition ? [{ metadata, message: condition.message }] : [];
  });
  if (waiting.length === 0) return null;
  return (
    <ul class="causes" aria-label="ReleaseSets that wait for approval">
      {waiting.slice(0, SHOWN).map(({ metadata: { uid, namespace = "", name }, message }) => (
        <li key={uid}>
          <Badge tone={TONES.Waiting}>WaitingForApproval</Badge>
          <a class="truncate" href={objectHref(RELEASE_SETS, namespace, name)}>ReleaseSet {name}</a>
          <span class="cause muted" title={message}>{message}</span>
        </li>
      ))}
      {waiting.length > SHOWN && <li class="muted">{waiting.length - SHOWN} more ReleaseSets wait for approval</li>}
    </ul>
  );
}
