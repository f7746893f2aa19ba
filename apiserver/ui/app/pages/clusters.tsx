/** The list of Clusters, and the page of one. @module */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { listSteps } from "../../../../shared/api/state/mod.ts";
import { inspectObject } from "../../../../shared/api/state/problems/mod.ts";
import type { Cluster, ClusterStatus, ReleaseSet } from "../../../../shared/api/mod.ts";
import { useList, useObject } from "../api/hooks.ts";
import { CLUSTERS, RELEASE_SETS } from "../api/resources.ts";
import { type Column, PageHeader, Table } from "../components/mod.ts";
import { useNamespace } from "../namespace.ts";
import { Conditions, formatResult, ResultBadge, useStopped } from "./common/conditions.tsx";
import { Events } from "./common/events.tsx";
import { formatObject } from "./common/format.ts";
import { Banner, Fields, type ObjectKey, ObjectPage, Section, Tabs } from "./common/layout.tsx";
import { Message } from "./common/message.tsx";
import { ObjectList } from "./common/object_list.tsx";
import { ReleaseList } from "./common/release_list.tsx";
import { Time } from "../components/time.tsx";

type Untracked = NonNullable<ClusterStatus["untracked"]>["objects"][number];

const labelsOf = ({ metadata }: Cluster): string[] =>
  Object.entries(metadata.labels ?? {}).map((label) => label.join("="));

const listColumns = (stopped: string | undefined): Column<Cluster>[] => [
  {
    title: "Status",
    width: "10rem",
    sortBy: (cluster) => formatResult(cluster, "Reachable", stopped),
    cell: (cluster) => <ResultBadge object={cluster} type="Reachable" stopped={stopped} />,
  },
  {
    title: "Version",
    width: "7rem",
    isSecondary: true,
    sortBy: ({ status }) => status?.version,
    cell: ({ status }) => status?.version,
  },
  {
    title: "Releases",
    width: "7rem",
    isSecondary: true,
    sortBy: ({ status }) => status?.releases ?? 0,
    cell: ({ status }) => status?.releases,
  },
  { title: "Labels", width: "16%", isSecondary: true, cell: (cluster) => <code>{labelsOf(cluster).join(", ")}</code> },
  {
    title: "Problem",
    isSecondary: true,
    cell(cluster) {
      const [{ summary, message } = {}] = inspectObject(cluster, Date.now());
      return message && (
        <span title={message}>
          {stopped && "Last result: "}
          <Message text={summary ?? message} />
        </span>
      );
    },
  },
];
const UNTRACKED_COLUMNS: Column<Untracked>[] = [
  { title: "Object", sortBy: formatObject, cell: formatObject },
  { title: "Applied by Release", sortBy: ({ release }) => release, cell: ({ release }) => release },
];

/** Returns a function that finds the latest step in which a set updates a Cluster. */
function indexSteps(sets: readonly ReleaseSet[]): (cluster: Cluster) => number {
  const steps = new Map<string, number>();
  for (const set of sets) {
    const recorded = (set.status?.records ?? []).map(({ step, clusters }) => ({
      step,
      clusterNames: Object.keys(clusters),
    }));
    for (const { step = 1, clusterNames = [] } of [...recorded, ...listSteps(set)]) {
      for (const name of clusterNames) steps.set(name, Math.max(step, steps.get(name) ?? 1));
    }
  }
  return ({ metadata }) => steps.get(metadata.name) ?? 1;
}

export function ClustersPage(): JSX.Element {
  const namespace = useNamespace();
  const clusters = useList<Cluster>(CLUSTERS, { namespace });
  const { data: sets } = useList<ReleaseSet>(RELEASE_SETS, { namespace });
  const stopped = useStopped(namespace);
  const stepOf = useMemo(() => indexSteps(sets ?? []), [sets]);
  return (
    <>
      <PageHeader title="Clusters" subtitle="The target clusters that Convoy deploys to" />
      {stopped && <Banner tone="stale">These results are stale: {stopped}.</Banner>}
      <ObjectList
        label="Clusters"
        value={clusters}
        resourceOf={() => CLUSTERS}
        columns={listColumns(stopped)}
        statesOf={(cluster) => [formatResult(cluster, "Reachable", stopped)]}
        stepOf={stepOf}
      >
        Add one with <code>convoy cluster add</code>.
      </ObjectList>
    </>
  );
}

export function ClusterPage({ namespace, name }: ObjectKey): JSX.Element {
  return (
    <ObjectPage name={name} value={useObject<Cluster>(CLUSTERS, namespace, name)}>
      {(cluster) => (
        <>
          <PageHeader title={name} subtitle={`Cluster in ${namespace}`} />
          {cluster.spec.suspend && <Banner tone="paused">Paused: Convoy sends no requests to this cluster.</Banner>}
          <Tabs
            tabs={{
              Overview: () => <Overview cluster={cluster} />,
              Events: () => <Events kind="Cluster" namespace={namespace} name={name} />,
            }}
          />
        </>
      )}
    </ObjectPage>
  );
}

function Overview({ cluster }: { cluster: Cluster }): JSX.Element {
  const { metadata: { namespace = "", name }, spec, status = {} } = cluster;
  const labels = labelsOf(cluster);
  const { untracked } = status;
  const stale = { Reachable: useStopped(namespace) };
  const [{ state, summary, message } = {}] = inspectObject(cluster, Date.now());
  const messages = state === "Failing" && summary ? { Reachable: <span title={message}>{summary}</span> } : {};
  return (
    <>
      <div class="columns">
        <Conditions object={cluster} types={["Reachable"]} stale={stale} messages={messages} />
        <Section title="Details">
          <Fields
            values={{
              Kubernetes: status.version,
              "Cluster ID": status.clusterID && <code>{status.clusterID}</code>,
              "Last change": status.lastProbeTime && <Time at={status.lastProbeTime} />,
              Credentials: spec.inCluster ? "Convoy's ServiceAccount" : `Secret ${spec.kubeconfigSecretRef?.name}`,
              "Rate limit": spec.qps || spec.burst
                ? `${spec.qps ?? 50} requests per second, burst ${spec.burst ?? 100}`
                : "Adaptive",
              Labels: labels.length > 0 && (
                <ul class="chips mono">{labels.map((label) => <li key={label}>{label}</li>)}</ul>
              ),
            }}
          />
        </Section>
      </div>
      <h2>Releases</h2>
      <ReleaseList
        namespace={namespace}
        fieldSelector={`spec.cluster.name=${name}`}
        filter={({ metadata, spec }) => (spec.cluster.namespace ?? metadata.namespace) === namespace}
      />
      {untracked && untracked.count > 0 && (
        <Section title={`Untracked objects (${untracked.count})`}>
          <p class="muted">These objects have Convoy's owner label, but no Release manages them.</p>
          <Table
            label="Newest untracked objects"
            columns={UNTRACKED_COLUMNS}
            rows={untracked.objects}
            rowKey={(o) => `${o.group} ${formatObject(o)}`}
          />
        </Section>
      )}
    </>
  );
}
