/** The Fleet page: every Release with its signals and its version, problems first. @module */
import type { JSX } from "preact";
import { abbreviateRevision, formatCluster, formatCount } from "./common/format.ts";
import { useEffect, useMemo, useRef } from "preact/hooks";
import { FLAGS, OVERALL_STATES, parseVersionChange, type StateWord } from "../../../../shared/api/state/mod.ts";
import { HUB_CLUSTER } from "../../../../shared/api/browser/mod.ts";
import { useList, useStale } from "../api/hooks.ts";
import { RELEASES } from "../api/resources.ts";
import { Await, Badge, type Column, Empty, Icon, PageHeader, Table } from "../components/mod.ts";
import { Causes, StoppedSets } from "./fleet_causes.tsx";
import { Grid } from "../fleet/grid.tsx";
import {
  buildGrid,
  createTableFormat,
  type FleetRelease,
  hasState,
  markStale,
  parseStateFilter,
  search,
  SIGNAL_TITLES,
  sortByUrgency,
  TONES,
} from "../fleet/model.ts";
import { useNamespace } from "../namespace.ts";
import { objectHref, useQuery, withQuery } from "../router.ts";
import { VersionText } from "./common/version_text.tsx";

const SHOWN_ROOTS = 5;
const COLUMNS: Column<FleetRelease>[] = [
  {
    title: "Release",
    width: "16%",
    cell: ({ metadata: { namespace = "", name } }) => <a href={objectHref(RELEASES, namespace, name)}>{name}</a>,
  },
  { title: "Namespace", width: "9%", isSecondary: true, cell: ({ metadata }) => metadata.namespace },
  { title: "Cluster", width: "12%", isSecondary: true, cell: ({ cluster }) => formatCluster(cluster) },
  { title: "State", width: "16%", cell: (row) => <Badge tone={TONES[row.state]}>{row.words.join(", ")}</Badge> },
  {
    title: "Version",
    cell: ({ version, chart, images }) => (
      <VersionText change={parseVersionChange(version)} title={`${chart}\n${images}`.trim()} />
    ),
  },
  ...SIGNAL_TITLES.map((title, i) => ({
    title,
    width: "64px",
    isSecondary: true,
    cell: ({ tones, statuses }: FleetRelease) => (
      <span class={`signal tone-${tones[i]}`} title={statuses[i]}>
        <Icon name={tones[i]!} />
        <span class="visually-hidden">{statuses[i]}</span>
      </span>
    ),
  })),
  {
    title: "Revision",
    width: "124px",
    isSecondary: true,
    cell: ({ revision }) => <code title={revision}>{abbreviateRevision(revision)}</code>,
  },
];

export function FleetPage(): JSX.Element {
  const namespace = useNamespace();
  const stale = useStale(namespace);
  const staleTypes = Object.keys(stale);
  const format = useMemo(createTableFormat, []);
  const list = useList(RELEASES, { namespace, format, refresh: staleTypes.join() });
  const releases = useMemo(() => sortByUrgency(markStale(list.data ?? [], staleTypes)), [list.data, stale]);
  const clusters = useMemo(() => new Set(releases.map(({ cluster }) => cluster)), [releases]);
  const targets = clusters.size - Number(clusters.has(HUB_CLUSTER));
  const subtitle = `${formatCount(releases.length, "Release")} on ${formatCount(targets, "cluster")}` +
    (list.isPartial ? " so far, loading more…" : "");
  return (
    <>
      <PageHeader title="Fleet" subtitle={list.data && subtitle} />
      {staleTypes.map((type) => (
        <p key={type} class="banner tone-warn" role="status">
          <Icon name="stale" />
          <span>
            <strong>{type} is stale:</strong> {stale[type]}
          </span>
        </p>
      ))}
      <StoppedSets namespace={namespace} />
      {list.error?.code === 403
        ? (
          <Empty icon="lock" title="You do not have access">
            <p>{list.error.message}</p>
            <p>Enter one of your namespaces at the top of the page.</p>
          </Empty>
        )
        : (
          <Await value={list}>
            {() =>
              releases.length > 0
                ? <Fleet releases={releases} />
                : (
                  <Empty title={namespace ? `No Releases in namespace ${namespace}` : "No Releases yet"}>
                    Run <code>convoy create release</code> to deploy an application. It appears here immediately.
                  </Empty>
                )}
          </Await>
        )}
    </>
  );
}

function Fleet({ releases }: { releases: FleetRelease[] }): JSX.Element {
  const [query, setQuery] = useQuery("q");
  const [stateName, setState] = useQuery("state");
  const [view, setView] = useQuery("view");
  const [cluster, setCluster] = useQuery("cluster");
  const [application, setApplication] = useQuery("application");
  const state = parseStateFilter(stateName);
  const found = search(releases, query).filter((release) =>
    (!cluster || release.cluster === cluster) && (!application || release.application === application)
  );
  const shown = state ? found.filter((release) => hasState(release, state)) : found;
  const { roots = [], deployed = [] } = Object.groupBy(
    shown,
    ({ cluster }) => cluster === HUB_CLUSTER ? "roots" : "deployed",
  );
  const isList = view === "list" || deployed.length === 0;
  const filters = [["Application", application, setApplication], ["Cluster", cluster, setCluster]] as const;
  const count = (word: StateWord) => found.filter((release) => hasState(release, word)).length;
  const toggle = (word: StateWord) => setState(word === state ? "" : word.toLowerCase());
  const flags = FLAGS.filter((flag) => flag !== "Paused" && flag !== "Drifted").map((flag) =>
    [flag, count(flag)] as const
  )
    .filter(([flag, total]) => total > 0 || flag === state);
  return (
    <>
      <div class="tiles" role="group" aria-label="Filter by state">
        {OVERALL_STATES.map((name) => {
          const tone = TONES[name];
          const total = count(name);
          return (
            <button
              key={name}
              type="button"
              class={`tile tone-${total > 0 ? tone : "unknown"}`}
              aria-pressed={name === state}
              onClick={() => toggle(name)}
            >
              <span class="signal">
                <Icon name={tone} />
              </span>
              <strong>{total.toLocaleString("en")}</strong> <span>{name}</span>
            </button>
          );
        })}
      </div>
      <Causes releases={shown} />
      <div class="toolbar">
        <SearchBox value={query} onInput={setQuery} />
        {flags.length > 0 && (
          <div class="toolbar flags" role="group" aria-label="Filter by flag">
            {flags.map(([flag, total]) => (
              <button
                key={flag}
                type="button"
                aria-pressed={flag === state}
                onClick={() => toggle(flag)}
              >
                <Icon name={TONES[flag]} /> {total.toLocaleString("en")} {flag}
              </button>
            ))}
          </div>
        )}
        {filters.map(([title, value, set]) =>
          value && (
            <button key={title} type="button" title="Remove this filter" onClick={() => set("")}>
              {title}: {formatCluster(value)} <Icon name="bad" />
            </button>
          )
        )}
        <div class="segments" role="group" aria-label="View">
          <button type="button" aria-pressed={view !== "list"} onClick={() => setView("")}>Grid</button>
          <button type="button" aria-pressed={view === "list"} onClick={() => setView("list")}>List</button>
        </div>
      </div>
      {!isList && roots.length > 0 && <Roots releases={roots} />}
      <div class="fleet-results" key={[query, state, cluster, application].join()}>
        {shown.length === 0
          ? (
            <Empty icon="search" title="No Release matches">
              <a href={withQuery({ q: "", state: "", cluster: "", application: "" })}>Clear the filters</a>
            </Empty>
          )
          : isList
          ? <Table label="Releases" columns={COLUMNS} rows={shown} rowKey={({ metadata }) => metadata.uid!} virtual />
          : <Grid {...buildGrid(deployed)} />}
      </div>
    </>
  );
}

/** Root Releases deploy to no cluster, so they have no cell in the grid. */
function Roots({ releases }: { releases: FleetRelease[] }): JSX.Element {
  return (
    <div class="toolbar" role="group" aria-label="Root Releases">
      <span class="muted">Root Releases</span>
      {releases.slice(0, SHOWN_ROOTS).map(({ metadata: { uid, namespace = "", name }, state, words }) => (
        <span key={uid}>
          <a href={objectHref(RELEASES, namespace, name)}>{name}</a>{" "}
          <Badge tone={TONES[state]}>{words.join(", ")}</Badge>
        </span>
      ))}
      {releases.length > SHOWN_ROOTS && (
        <a href={withQuery({ cluster: HUB_CLUSTER })}>{releases.length - SHOWN_ROOTS} more</a>
      )}
    </div>
  );
}

/** The `/` key focuses it. */
function SearchBox({ value, onInput }: { value: string; onInput(value: string): void }): JSX.Element {
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    function onKey(event: KeyboardEvent): void {
      if (event.key !== "/" || event.ctrlKey || event.metaKey || event.target instanceof HTMLInputElement) return;
      event.preventDefault();
      input.current?.focus();
    }
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  return (
    <div class="fleet-search">
      <Icon name="search" />
      <input
        ref={input}
        type="search"
        aria-label="Search"
        aria-keyshortcuts="/"
        placeholder="Search names, images, charts or label=value"
        value={value}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </div>
  );
}
