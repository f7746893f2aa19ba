/** The list of sources of all kinds, and the page of one. @module */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import type { GitRepository, HelmRegistry, RegistryStatus, Release } from "../../../../shared/api/mod.ts";
import { ORIGINAL_REPOSITORY_ANNOTATION } from "../../../../shared/api/browser/mod.ts";
import { inspectObject } from "../../../../shared/api/state/problems/mod.ts";
import { useList, useObject } from "../api/hooks.ts";
import { GIT_REPOSITORIES, GROUP, type Resource, SOURCE_RESOURCES } from "../api/resources.ts";
import { Badge, type Column, PageHeader, Table } from "../components/mod.ts";
import { useNamespace } from "../namespace.ts";
import { type Action, ActionBar } from "./actions/action_bar.tsx";
import { Conditions, findCondition, formatResult, ResultBadge, useStopped } from "./common/conditions.tsx";
import { Events } from "./common/events.tsx";
import { formatCount, formatReason, formatVersion } from "./common/format.ts";
import { Banner, Fields, type ObjectKey, ObjectPage, Section, Tabs } from "./common/layout.tsx";
import { getSourceObjectRef, type ObjectRef } from "./common/links.tsx";
import { Message } from "./common/message.tsx";
import { ObjectList } from "./common/object_list.tsx";
import { ReleaseList } from "./common/release_list.tsx";
import { Version, type VersionProps } from "./common/version.tsx";
import { Time } from "../components/time.tsx";
import { planAction, PullRequests, RepositoryPlans } from "./plan/repository_plans.tsx";

/** Has the fields of all source kinds. Those of the other kinds are unset. */
type Source = GitRepository & HelmRegistry;
type Artifact = NonNullable<RegistryStatus["artifacts"]>[number];

/** Removes credentials, although the API server rejects URLs that have them. */
const formatUrl = (url: string): string => url.replace(/^(https?|oci):\/\/[^/]*@/, "$1://");

function LatestResult({ source }: { source: Source }): JSX.Element {
  const ready = findCondition(source, "Ready");
  const { artifact, artifacts = [] } = source.status ?? {};
  if (ready?.status === "False") {
    const [{ summary } = {}] = inspectObject(source, Date.now());
    return (
      <span title={ready.message}>
        <Message text={summary ?? ready.message} />
      </span>
    );
  }
  if (!artifact) return <span class="muted">{formatCount(artifacts.length, "artifact")}</span>;
  return <Version {...locate(source)} revision={artifact.revision} subject={artifact.commit?.subject} />;
}

function locate({ metadata: { namespace = "", name } }: Source): Pick<VersionProps, "namespace" | "repository"> {
  return { namespace, repository: { namespace, name } };
}

function formatState(source: Source, stopped: string | undefined): string {
  return source.spec.suspend ? "Paused" : formatResult(source, "Ready", stopped);
}

const listColumns = (stopped: string | undefined): Column<Source>[] => [
  { title: "Kind", width: "8.5rem", isSecondary: true, sortBy: ({ kind }) => kind, cell: ({ kind }) => kind },
  {
    title: "Status",
    width: "11rem",
    sortBy: (source) => formatState(source, stopped),
    cell: (source) =>
      source.spec.suspend
        ? <Badge tone="paused">Paused</Badge>
        : <ResultBadge object={source} type="Ready" stopped={stopped} />,
  },
  {
    title: "URL",
    isSecondary: true,
    sortBy: ({ spec }) => spec.url,
    cell: ({ spec }) => <code>{formatUrl(spec.url)}</code>,
  },
  { title: "Latest result", width: "28%", isSecondary: true, cell: (source) => <LatestResult source={source} /> },
];
const ARTIFACT_COLUMNS: Column<Artifact>[] = [
  { title: "Name", sortBy: ({ name }) => name, cell: ({ name }) => <strong>{name}</strong> },
  { title: "Requested", isSecondary: true, cell: ({ reference }) => <code class="message">{reference}</code> },
  { title: "Version", sortBy: ({ version }) => version, cell: ({ version }) => version },
  {
    title: "Status",
    cell: ({ reason, digest }) =>
      reason
        ? <Badge tone="bad">{formatReason(reason)}</Badge>
        : digest
        ? <Badge tone="ok">Fetched</Badge>
        : <Badge tone="progress">Pending</Badge>,
  },
  {
    title: "Details",
    width: "40%",
    cell: ({ message, lastUpdateTime }) =>
      message ? <span class="message">{message}</span> : <Time at={lastUpdateTime} />,
  },
];

/** The copies that ReleaseSets make are listed only if they fail. */
function isListed(source: Source): boolean {
  return !source.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] ||
    findCondition(source, "Ready")?.status === "False";
}

export function SourcesPage(): JSX.Element {
  const namespace = useNamespace();
  const lists = SOURCE_RESOURCES.map((resource) => useList<Source>(resource, { namespace }));
  const stopped = useStopped(namespace);
  const isLoaded = lists.every(({ data, error }) => data || error) && lists.some(({ data }) => data);
  const data = useMemo(
    () =>
      isLoaded
        ? lists.flatMap((list, i) => list.data?.map((item) => ({ ...item, kind: SOURCE_RESOURCES[i]!.kind })) ?? [])
          .filter(isListed)
        : undefined,
    [isLoaded, ...lists.map((list) => list.data)],
  );
  const error = lists.every((list) => list.error) ? lists[0]!.error : undefined;
  return (
    <>
      <PageHeader title="Sources" subtitle="Git repositories, Helm registries and OCI registries" />
      {stopped && <Banner tone="stale">These results are stale: {stopped}.</Banner>}
      {isLoaded && lists.map(({ data, error }, i) => !data && <Banner key={i} tone="warn">{error!.message}</Banner>)}
      <ObjectList
        label="sources"
        value={{ data, error }}
        resourceOf={({ kind }) => SOURCE_RESOURCES.find((r) => r.kind === kind)!}
        columns={listColumns(stopped)}
        statesOf={(source) => [formatState(source, stopped)]}
        keywordsOf={({ kind, spec }) => `${kind} ${formatUrl(spec.url)}`}
      >
        A Release reads its manifests from a GitRepository, a HelmRegistry or an OCIRegistry.
      </ObjectList>
    </>
  );
}

export function SourcePage({ resource, namespace, name }: ObjectKey & { resource: Resource }): JSX.Element {
  const isGit = resource === GIT_REPOSITORIES;
  return (
    <ObjectPage name={name} value={useObject<Source>(resource, namespace, name)}>
      {(source) => (
        <>
          <PageHeader title={name} subtitle={`${resource.kind} in ${namespace}`}>
            <ActionBar
              actions={[...isGit ? [planAction({ namespace, name })] : [], ...sourceActions(resource, source)]}
            />
          </PageHeader>
          {source.spec.suspend && (
            <Banner tone="paused">Paused: nothing is fetched. Existing artifacts remain available.</Banner>
          )}
          <Tabs
            tabs={{
              Overview: () => <Overview source={source} />,
              Releases: () => <SourceReleases resource={resource} namespace={namespace} name={name} />,
              ...source.spec.pullRequests && { "Pull requests": () => <PullRequests repository={source} /> },
              ...isGit && { Plans: () => <RepositoryPlans namespace={namespace} name={name} /> },
              Events: () => <Events kind={resource.kind} namespace={namespace} name={name} />,
            }}
          />
        </>
      )}
    </ObjectPage>
  );
}

/** Includes the Releases of sets, which read copies of a GitRepository. */
function SourceReleases({ resource, namespace, name }: ObjectRef): JSX.Element {
  const { data = [] } = useList<Source>(resource, { namespace });
  const copies = data.filter(({ metadata }) => metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] === name);
  const names = new Set([name, ...copies.map(({ metadata }) => metadata.name)]);
  function usesSource({ metadata, spec }: Release): boolean {
    const ref = getSourceObjectRef(spec.source, metadata.namespace!);
    const followsImage = resource.kind === "OCIRegistry" && !!spec.images?.some(({ registry }) => registry === name);
    return ref.namespace === namespace && (followsImage || ref.resource === resource && names.has(ref.name));
  }
  return <ReleaseList namespace={namespace} filter={usesSource} />;
}

function Overview({ source }: { source: Source }): JSX.Element {
  const stopped = useStopped(source.metadata.namespace!);
  const { spec } = source;
  const { artifact, artifacts, dependencies } = source.status ?? {};
  const table = (title: string, rows: Artifact[] | undefined) =>
    !!rows?.length && (
      <>
        <h2>{title}</h2>
        <Table label={title} columns={ARTIFACT_COLUMNS} rows={rows} rowKey={(row) => `${rows.indexOf(row)}`} />
      </>
    );
  return (
    <>
      <Conditions object={source} types={["Ready"]} stale={{ Ready: stopped }} />
      <div class="columns">
        {artifact && (
          <Section title="Latest commit">
            <Fields
              values={{
                Commit: <Version {...locate(source)} revision={artifact.revision} />,
                Subject: artifact.commit?.subject,
                Author: artifact.commit?.author,
                Fetched: <Time at={artifact.lastUpdateTime} />,
              }}
            />
          </Section>
        )}
        <Section title="Settings">
          <Fields
            values={{
              URL: <code>{formatUrl(spec.url)}</code>,
              Follows: Object.entries(spec.ref ?? {}).map((entry) => entry.join(" ")).join(),
              Interval: spec.interval,
              Credentials: spec.secretRef && `Secret ${spec.secretRef.name}`,
              Signatures: spec.verify ? "Required" : "Not checked",
            }}
          />
        </Section>
      </div>
      {table("Artifacts", artifacts)}
      {table("Dependencies", dependencies)}
    </>
  );
}

/** A paused source fetches nothing, so it has no action. */
export function sourceActions(resource: Resource, { metadata, spec, status }: GitRepository & HelmRegistry): Action[] {
  if (spec.suspend || metadata.deletionTimestamp) return [];
  const { namespace, name, generation } = metadata;
  const current = status?.artifact ? ` It is at ${formatVersion(status.artifact.revision)}.` : "";
  const items = (status?.artifacts ?? []).map(({ name, reference, version }) =>
    `${name} ${reference}${version && version !== reference ? `, now ${version}` : ""}`
  );
  return [{
    id: "fetch",
    label: "Fetch",
    style: "primary",
    access: { verb: "patch", resource, namespace, name },
    basis: generation,
    preview: () => ({
      summary: `Fetches the source now, instead of at its next interval.${current}`,
      warning:
        "A newer revision rolls out without a preview, to every Release that follows this source, unless a hold such as a pause or a pin stops it.",
      list: { title: "Artifacts", items },
    }),
    body: () => ({ metadata: { annotations: { [`${GROUP}/fetch-requested-at`]: new Date().toISOString() } } }),
  }];
}
