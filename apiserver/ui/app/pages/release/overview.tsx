/** The first tab of a Release: its conditions, the causes of its problems, and its overrides. @module */
import type { ComponentChildren, JSX } from "preact";
import { describeRemediation } from "../../../../../shared/api/browser/mod.ts";
import type { LiveKey } from "../../../../../shared/api/live/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import {
  describeFailureOrigin,
  describeOrigin,
  type Failure as RecordedFailure,
  findVersion,
  formatDeployer,
  hasError,
  hookObject,
  isExplainedBy,
  isHookFailing,
  isMigrating,
  isRejection,
  listFailedObjects,
  listFailures,
  rankProblem,
  readChart,
  readHookState,
  readImages,
  readInventoryStaleness,
  readReleaseState,
  readRevision,
  type RenderKey,
  summarizeRelease,
  type VersionChange,
} from "../../../../../shared/api/state/mod.ts";
import type { Loaded, StaleCauses } from "../../api/hooks.ts";
import { Badge, Failure, SIGNALS } from "../../components/mod.ts";
import { RELEASE_SETS, RELEASES } from "../../api/resources.ts";
import { objectHref, withQuery } from "../../router.ts";
import { Conditions } from "../common/conditions.tsx";
import { formatObject, formatReason } from "../common/format.ts";
import { Message } from "../common/message.tsx";
import { ReleaseMessage, RenderVersion, ValuesVersion } from "../common/release_version.tsx";
import { locateVersions, Version } from "../common/version.tsx";
import { Fields, Section } from "../common/layout.tsx";
import { Time } from "../../components/time.tsx";
import { describeEntryProblem, EntryBadges, ResultBadge, Waves } from "./entry_state.tsx";
import { ImageList, VersionItems } from "./images.tsx";
import { Overrides } from "./overrides.tsx";
import { canOwnPods, type Inventory, selectionHref } from "./tree_model.ts";

const MAX_PROBLEMS = 5;

export function Overview(
  { release, inventory, stale }: { release: Release; inventory: Loaded<Inventory>; stale: StaleCauses },
): JSX.Element {
  const { spec: { source, render, drift, convertedFrom }, status = {} } = release;
  const rollout = status.history?.at(-1);
  const remediation = describeRemediation(release);
  const { lifecycle } = status;
  const state = readReleaseState(release, stale);
  const { overall, cause } = summarizeRelease(state);
  const failures = hasError(overall) ? listFailures(release, cause) : [];
  const explained = (status.conditions ?? []).filter((one) =>
    failures.some(isRejection) && isExplainedBy(failures, one)
  )
    .map(({ type }) => [type, <span key={type}>See the cause above</span>]);
  return (
    <>
      <Problems
        release={release}
        failures={failures}
        inventory={inventory.data ?? { entries: [], hooks: [] }}
        stale={readInventoryStaleness(state)}
      />
      <Conditions
        object={release}
        release={release}
        types={SIGNALS}
        stale={stale}
        messages={Object.fromEntries(explained)}
      />
      <Overrides release={release} />
      <div class="columns">
        {status.observedSince ? <ObservedVersion release={release} /> : (
          <Section title="Latest rollout">
            {!rollout
              ? <p class="muted">Nothing has been rolled out yet. The cards above say what the Release waits for.</p>
              : (
                <Fields
                  values={{
                    Version: <RenderVersion release={release} render={rollout} hasAuthor />,
                    ...listVersionFields(release, rollout),
                    Values: rollout.valuesRevision && (
                      <ValuesVersion release={release} revision={rollout.valuesRevision} />
                    ),
                    Follows: rollout.images && <ImageList lines={Object.values(rollout.images)} />,
                    Started: <Time at={rollout.startedAt} />,
                    "Requested by": rollout.by,
                    Remediation: remediation && <ReleaseMessage release={release} text={remediation} />,
                  }}
                />
              )}
            <Waves release={release} isStale={stale.Healthy !== undefined} />
          </Section>
        )}
        <Section title="Settings">
          <Fields
            values={{
              Origin: convertedFrom && describeOrigin(convertedFrom),
              "Deployed by": isMigrating(release) ? formatDeployer(release) : undefined,
              Differences: convertedFrom?.differences?.map((text) => <p key={text}>{text}</p>),
              Path: source.git?.path ?? source.oci?.path,
              Chart: source.chart && `${source.chart.name} ${source.chart.version}`,
              Artifact: source.oci?.repository,
              Format: render.type,
              "Target namespace": render.targetNamespace,
              "Drift mode": formatReason(drift.mode),
              Pruning: release.spec.prune ? "On" : "Off",
              "Prune limit": release.spec.maxPrune,
              Timeout: release.spec.timeout,
              "Cluster wave": release.spec.clusterWave || undefined,
              "Depends on": release.spec.dependsOn?.map(({ name }) => name).join(", ") || undefined,
              "Last action": lifecycle && (
                <>
                  {lifecycle.action} by {lifecycle.by ?? "an unknown user"}, <Time at={lifecycle.requestedAt} />
                </>
              ),
            }}
          />
        </Section>
      </div>
      {!inventory.data && inventory.error && <Failure error={inventory.error} />}
    </>
  );
}

function ObservedVersion({ release }: { release: Release }): JSX.Element {
  const next = release.status?.next;
  return (
    <Section title="Version">
      {!next ? <p class="muted">There are no manifests to compare with yet. The cards above say why.</p> : (
        <Fields
          values={{
            "Compared with": <RenderVersion release={release} render={next} hasAuthor />,
            ...listVersionFields(release, next),
          }}
        />
      )}
    </Section>
  );
}

function listVersionFields(release: Release, render: RenderKey): Record<string, ComponentChildren> {
  const { status, spec } = release;
  const revision = readRevision(release);
  const isCurrent = status?.observedSince || status?.renderRef === render.renderRef;
  const isLater = spec.source.git && isCurrent && revision && revision !== findVersion(release, render).revision;
  const listItems = (change: VersionChange): ComponentChildren =>
    (change.running.length > 0 || change.rollout) && <VersionItems change={change} />;
  return {
    "Unchanged up to": isLater && <Version {...locateVersions(release)} revision={revision} />,
    Images: listItems(readImages(release)),
    Chart: listItems(readChart(release)),
  };
}

function Problems(
  { inventory: { entries, hooks }, failures, stale, release }: {
    inventory: Pick<Inventory, "entries" | "hooks">;
    failures: RecordedFailure[];
    stale: StaleCauses;
    release: Release;
  },
): JSX.Element | null {
  const objects = entries.filter((entry) => rankProblem(entry) > 0).sort((a, b) => rankProblem(b) - rankProblem(a));
  const failedHooks = hooks.filter(isHookFailing);
  const rejections = failures.filter(isRejection);
  if (objects.length + failedHooks.length + rejections.length === 0) return null;
  const findOrigin = (entry: LiveKey): RecordedFailure | undefined =>
    failures.find((one) => listFailedObjects(one).some((key) => formatObject(key) === formatObject(entry)));
  return (
    <Section title="Needs attention">
      <ul class="item-list">
        {rejections.map((failure) => <Rejection key={failure.message} failure={failure} />)}
        {failedHooks.map((hook) => (
          <li key={`${hook.phase} ${hook.name}`}>
            <div class="toolbar">
              <a class="problem-name" href={selectionHref(hookObject(hook))}>{hook.phase} hook {formatObject(hook)}</a>
              <ResultBadge {...readHookState(hook, stale)} />
              {canOwnPods(hookObject(hook), hook.cause) && <ViewLink object={hookObject(hook)} view="logs" />}
            </div>
            <p class="message">
              <Message text={hook.message} keepsDigests />
            </p>
          </li>
        ))}
        {objects.slice(0, MAX_PROBLEMS).map((entry) => (
          <li key={`${entry.group} ${formatObject(entry)}`}>
            <div class="toolbar">
              <a class="problem-name" href={selectionHref(entry)}>{formatObject(entry)}</a>
              <EntryBadges entry={entry} stale={stale} />
              {release.spec.hub && <ChildLink entry={entry} />}
              {rankProblem(entry) === 4 && canOwnPods(entry, entry.cause) && <ViewLink object={entry} view="logs" />}
              {entry.drift?.state === "Drifted" && <ViewLink object={entry} view="difference" />}
            </div>
            <p class="message">
              <Message text={describeEntryProblem(entry)} keepsDigests />
            </p>
            <Origin failure={findOrigin(entry)} />
          </li>
        ))}
      </ul>
      {objects.length > MAX_PROBLEMS && (
        <a href={withQuery({ tab: "objects", problems: "true", wave: "", q: "", object: "" })}>
          Show all {objects.length} objects with problems
        </a>
      )}
    </Section>
  );
}

/** Shows the objects that the cluster has refused for one cause. */
function Rejection({ failure }: { failure: RecordedFailure }): JSX.Element {
  return (
    <li>
      <div class="toolbar">
        {listFailedObjects(failure).map((key) => (
          <a key={formatObject(key)} class="problem-name" href={selectionHref(key)}>{formatObject(key)}</a>
        ))}
        {failure.omittedObjects && <span>and {failure.omittedObjects} more</span>}
        <Badge tone="bad">{formatReason(failure.reason)}</Badge>
      </div>
      <p class="message">
        <Message text={failure.message} keepsDigests />
      </p>
      <Origin failure={failure} />
    </li>
  );
}

function Origin({ failure }: { failure: RecordedFailure | undefined }): JSX.Element | null {
  const origin = failure && describeFailureOrigin(failure);
  return origin ? <p class="message">{origin}</p> : null;
}

function ChildLink({ entry: { group, kind, namespace, name } }: { entry: LiveKey }): JSX.Element | null {
  const resource = [RELEASES, RELEASE_SETS].find((one) => one.group === group && one.kind === kind);
  return resource ? <a class="button compact" href={objectHref(resource, namespace, name)}>Open {kind}</a> : null;
}

function ViewLink({ object, view }: { object: LiveKey; view: "logs" | "difference" }): JSX.Element {
  const label = view === "logs" ? "View log" : "View diff";
  return (
    <a class="button compact" href={selectionHref(object, view)} aria-label={`${label} of ${formatObject(object)}`}>
      {label}
    </a>
  );
}
