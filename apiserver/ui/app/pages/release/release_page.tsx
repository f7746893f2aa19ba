/** The page of one Release. @module */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import {
  activeRender,
  isHubOnly,
  monitoredEntries,
  ORIGINAL_REPOSITORY_ANNOTATION,
} from "../../../../../shared/api/browser/mod.ts";
import type { Release, ReleaseInventory } from "../../../../../shared/api/mod.ts";
import {
  findVersion,
  listConditions,
  readInventoryStaleness,
  readReleaseState,
} from "../../../../../shared/api/state/mod.ts";
import { type Loaded, useGet, useObject, useStale } from "../../api/hooks.ts";
import {
  apiPath,
  CLUSTERS,
  GROUP,
  type KubeObject,
  RELEASE_INVENTORIES,
  RELEASE_SETS,
  RELEASES,
} from "../../api/resources.ts";
import { Await, PageHeader, SIGNAL_TITLES, SIGNALS } from "../../components/mod.ts";
import { ActionButtons, ActionDialogs } from "../actions/action_bar.tsx";
import { releaseActions } from "../actions/release_actions.tsx";
import { findCondition, SignalBadge, StateBadge } from "../common/conditions.tsx";
import { Events } from "../common/events.tsx";
import { type ObjectKey, ObjectPage, Tabs } from "../common/layout.tsx";
import { getSourceObjectRef, ObjectLink, type ObjectRef } from "../common/links.tsx";
import { locateVersions, Version } from "../common/version.tsx";
import { ChartValues } from "./chart_values.tsx";
import { CompareRenders } from "./compare_renders.tsx";
import { History } from "./history.tsx";
import { Hooks } from "./hooks.tsx";
import { Notices } from "./notices.tsx";
import { Overview } from "./overview.tsx";
import type { Inventory } from "./tree_model.ts";
import { ObjectExplorer } from "./object_explorer.tsx";
import { ApplicationCounts, ApplicationProblems, useRootApplications } from "./root_applications.tsx";

/** Watches the inventory, without the entries that the Release no longer manages. It is empty before the first apply. */
function useInventory({ namespace, name }: ObjectKey): Loaded<Inventory> {
  const { data, error } = useObject<ReleaseInventory>(RELEASE_INVENTORIES, namespace, name);
  const isAbsent = error?.code === 404;
  const inventory = useMemo(() =>
    data || isAbsent
      ? {
        entries: monitoredEntries(data),
        hooks: (data?.hooks ?? []).filter((hook) => hook.renderRef),
      }
      : undefined, [data, isAbsent]);
  return { data: inventory, error };
}

function withShownConditions(release: Release): Release {
  return { ...release, status: { ...release.status, conditions: listConditions(release) } };
}

export function ReleasePage({ namespace, name }: ObjectKey): JSX.Element {
  const value = useObject<Release>(RELEASES, namespace, name);
  const inventory = useInventory({ namespace, name });
  const stale = useStale(namespace, name);
  const applications = useRootApplications(namespace, value.data);
  const actions = value.data ? releaseActions(value.data) : [];
  return (
    <ObjectPage name={name} value={value}>
      {(release) => (
        <ActionDialogs actions={actions}>
          <PageHeader title={name} subtitle={<Origin release={release} />}>
            <ActionButtons actions={actions} />
          </PageHeader>
          <ApplicationCounts root={release} applications={applications} />
          <ul class="signal-strip" aria-label="Signals">
            <li>
              <span class="muted">State</span>
              <StateBadge release={release} stale={stale} />
            </li>
            <CurrentVersion release={release} />
            {SIGNALS.map((type) => (
              <li key={type}>
                <span class="muted">{SIGNAL_TITLES[type]}</span>
                <SignalBadge
                  type={type}
                  condition={findCondition(withShownConditions(release), type)}
                  stale={stale[type]}
                />
              </li>
            ))}
          </ul>
          <Notices release={release} actions={actions} />
          <Tabs
            tabs={{
              "Overview": () => (
                <>
                  <ApplicationProblems root={release} applications={applications} />
                  <Overview release={withShownConditions(release)} inventory={inventory} stale={stale} />
                </>
              ),
              "Objects": () => (
                <Await value={inventory}>
                  {(data) => (
                    <ObjectExplorer release={release} inventory={data} stale={stale} applications={applications} />
                  )}
                </Await>
              ),
              "Hooks": () => (
                <Await value={inventory}>
                  {({ hooks }) => (
                    <Hooks hooks={hooks} stale={readInventoryStaleness(readReleaseState(release, stale))} />
                  )}
                </Await>
              ),
              ...release.status?.renders?.some((row) => row.inputs) &&
                { "Values": () => <ChartValues release={release} /> },
              "Diff": () => <CompareRenders release={release} entries={inventory.data?.entries} />,
              "History": () => <History release={release} />,
              "Events": () => <Events kind="Release" namespace={namespace} name={name} release={release} />,
            }}
          />
        </ActionDialogs>
      )}
    </ObjectPage>
  );
}

/**
 * Shows the version of the Release's latest rollout. A Release rolls nothing out if it only observes an application
 * that another tool deploys. For such a Release, this shows the version in Git.
 */
function CurrentVersion({ release }: { release: Release }): JSX.Element | null {
  const { status } = release;
  const render = status?.observedSince ? status.next : activeRender(status);
  if (!render) return null;
  return (
    <li>
      <span class="muted">{status?.observedSince ? "In Git" : "Version"}</span>
      <Version {...locateVersions(release)} revision={findVersion(release, render).revision} />
    </li>
  );
}

function Origin({ release: { metadata: { namespace = "", labels }, spec } }: { release: Release }): JSX.Element {
  const source = getSourceObjectRef(spec.source, namespace);
  const set = labels?.[`${GROUP}/release-set`];
  return (
    <div class="origin">
      <span>Release in {namespace}</span>
      {isHubOnly({ spec }) ? <span>Applied to Convoy's API server</span> : (
        <span>
          Cluster{" "}
          <ObjectLink resource={CLUSTERS} namespace={spec.cluster.namespace ?? namespace} name={spec.cluster.name} />
        </span>
      )}
      <SourceLink source={source} mayBeCopy={set !== undefined && spec.source.git !== undefined} />
      {set && (
        <span>
          ReleaseSet <ObjectLink resource={RELEASE_SETS} namespace={namespace} name={set} />
        </span>
      )}
    </div>
  );
}

/** A set's Release reads an internal copy of the GitRepository. The link leads to the original. */
function SourceLink({ source, mayBeCopy }: { source: ObjectRef; mayBeCopy: boolean }): JSX.Element | null {
  const { resource, namespace, name } = source;
  const { data } = useGet<KubeObject>(mayBeCopy ? apiPath(resource, namespace, name) : undefined);
  if (mayBeCopy && !data) return null;
  return (
    <span>
      {resource.kind}{" "}
      <ObjectLink {...source} name={data?.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] ?? name} />
    </span>
  );
}
