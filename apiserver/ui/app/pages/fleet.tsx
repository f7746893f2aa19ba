/** The Fleet page: what needs a person, and each application with its Releases. @module */
import type { ReleaseSet } from "../../../../shared/api/mod.ts";
import { filterByState, findApplications, isRoot, useFleetReleases } from "../fleet/applications.ts";
import type { JSX } from "preact";
import { formatCount, formatReason } from "./common/format.ts";
import { useMemo } from "preact/hooks";
import { FLAGS, OVERALL_STATES, type StateWord } from "../../../../shared/api/state/mod.ts";
import type { ProblemList } from "../../../../shared/api/state/problems/mod.ts";
import { HUB_CLUSTER } from "../../../../shared/api/browser/mod.ts";
import { useList, useStale } from "../api/hooks.ts";
import { RELEASE_SETS, RELEASES } from "../api/resources.ts";
import { Await, Badge, Empty, Icon, PageHeader, Table } from "../components/mod.ts";
import { Causes } from "./fleet_causes.tsx";
import {
  filterByProblem,
  findProblems,
  isRepeatingParent,
  markFailingParents,
  type Surroundings,
  useSurroundings,
} from "../fleet/problems.ts";
import { Grid } from "../fleet/grid.tsx";
import {
  buildGrid,
  type FleetApplication,
  type FleetRelease,
  hasState,
  parseStateFilter,
  sortByUrgency,
  TONES,
} from "../fleet/model.ts";
import { useNamespace } from "../namespace.ts";
import { commitHref, isCommitHash, navigate, objectHref, useQuery, withQuery } from "../router.ts";
import { useCommitSearch } from "../api/commit_search.ts";
import { RELEASE_COLUMNS } from "./fleet_columns.tsx";
import { ListFilters } from "./common/list_filters.tsx";
import { Version } from "./common/version.tsx";

const SHOWN_ROOTS = 2;

export function FleetPage(): JSX.Element {
  const namespace = useNamespace();
  const stale = useStale(namespace);
  const list = useFleetReleases(namespace, stale);
  const sets = useList<ReleaseSet>(RELEASE_SETS, { namespace });
  const [query] = useQuery("q");
  const [label] = useQuery("label");
  const [view, setView] = useQuery("view");
  const [cluster] = useQuery("cluster");
  const [application] = useQuery("application");
  const found = useMemo(
    () => findApplications(list.data ?? [], sets.data ?? [], { query: `${query} ${label}`, cluster, application }),
    [list.data, sets.data, query, label, cluster, application],
  );
  const items = useMemo(() => [...sets.data ?? [], ...list.data ?? []], [list.data, sets.data]);
  const releases = useMemo(() => listReleases(found), [found]);
  const clusters = useMemo(() => new Set(releases.map(({ cluster }) => cluster)), [releases]);
  const surroundings = useSurroundings(namespace, list.data, sets.data, stale);
  const isFiltered = Boolean(query.trim() || label || cluster || application);
  const problems = useMemo(() => findProblems(found, surroundings, isFiltered), [found, surroundings]);
  const roots = markFailingParents(found.filter(isRoot), problems).flatMap(({ releases }) => releases);
  const subtitle = (
    <div class="toolbar">
      <span>
        {formatCount(found.length - roots.length, "application")}, {formatCount(releases.length, "Release")} on{" "}
        {formatCount(clusters.size - Number(clusters.has(HUB_CLUSTER)), "cluster")}
        {list.isPartial && " so far, loading more…"}
      </span>
      {roots.length > 0 && <Roots releases={roots} />}
    </div>
  );
  return (
    <>
      <PageHeader title="Fleet" subtitle={list.data && subtitle}>
        <SearchBox />
        <ListFilters
          items={items}
          describe={(one) => ({ clusters: "cluster" in one ? [one.cluster] : [], labels: one.metadata.labels })}
          hasStates={false}
        />
        <div class="segments" role="group" aria-label="View">
          <button type="button" aria-pressed={view !== "list"} onClick={() => setView("")}>Grid</button>
          <button type="button" aria-pressed={view === "list"} onClick={() => setView("list")}>List</button>
        </div>
      </PageHeader>
      {isCommitHash(query.trim()) && <a href={commitHref(query.trim(), namespace)}>Where is commit {query}?</a>}
      {list.error?.code === 403
        ? (
          <Empty icon="lock" title="You do not have access">
            <p>{list.error.message}</p>
            <p>Enter one of your namespaces at the top of the page.</p>
          </Empty>
        )
        : (
          <Await value={list}>
            {({ length }) =>
              length > 0 || sets.data?.length
                ? (
                  <Fleet
                    anyRelease={list.data![0]}
                    found={found}
                    problems={problems}
                    surroundings={surroundings}
                    isList={view === "list"}
                    filterKey={[query, cluster, label, application].join()}
                  />
                )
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

function listReleases(applications: readonly FleetApplication[]): FleetRelease[] {
  return applications.flatMap(({ releases }) => releases);
}

/** @param filterKey a change scrolls to the start */
function Fleet(
  { found, problems, surroundings, isList, filterKey, anyRelease }: {
    anyRelease: FleetRelease | undefined;
    found: FleetApplication[];
    problems: ProblemList;
    surroundings: Surroundings;
    isList: boolean;
    filterKey: string;
  },
): JSX.Element {
  const state = parseStateFilter(useQuery("state")[0]);
  const [id] = useQuery("problem");
  const { listed, problem, deployed, releases } = useMemo(() => {
    const select = (all: FleetApplication[]): FleetApplication[] => state ? filterByState(all, state) : all;
    const listed = (state ? findProblems(select(found), surroundings, true) : problems).problems
      .filter(({ isEffect }) => !isEffect);
    const problem = listed.find((one) => one.id === id);
    const matching = select(markFailingParents(found, problems));
    const shown = problem ? filterByProblem(matching, problem) : matching;
    return { listed, problem, deployed: shown.filter((one) => !isRoot(one)), releases: listReleases(shown) };
  }, [found, problems, state, id]);
  const results = useMemo(
    () =>
      isList || deployed.length === 0
        ? (
          <Table
            label="Releases"
            columns={RELEASE_COLUMNS}
            rows={sortByUrgency(releases)}
            rowKey={({ metadata }) => metadata.uid!}
            virtual
          />
        )
        : <Grid {...buildGrid(deployed)} />,
    [isList, releases],
  );
  return (
    <>
      <Filters found={found} state={state} problems={problems} problem={problem && formatReason(problem.reason)} />
      <Causes problems={problem ? [problem] : listed} applications={found} />
      <div class="fleet-results" key={`${filterKey} ${state} ${problem?.id}`}>
        {releases.length === 0 ? <NoMatch anyRelease={anyRelease} /> : results}
      </div>
    </>
  );
}

/** Counts the applications in each state, and the Releases with each flag. */
function Filters(
  { found, state, problems, problem = "" }: {
    found: FleetApplication[];
    state: StateWord | undefined;
    problems: ProblemList;
    problem: string | undefined;
  },
): JSX.Element {
  const [, setState] = useQuery("state");
  const filters = [["Application", ...useQuery("application")], [
    "Problem",
    problem,
    useQuery("problem")[1],
  ]] as const;
  const toggle = (word: StateWord): void => setState(word === state ? "" : word.toLowerCase());
  const { totals, flagged } = useMemo(() => {
    const applications = found.filter((one) =>
      !isRoot(one) && (one.set || !one.releases.every((release) => isRepeatingParent(release, problems)))
    );
    return {
      totals: new Map(OVERALL_STATES.map((name) => [name, filterByState(applications, name).length])),
      flagged: found.flatMap(({ releases }) => releases.filter(({ words }) => words.length > 1)),
    };
  }, [found, problems]);
  const flags = FLAGS.filter((flag) => flag !== "Paused" && flag !== "Drifted" && flag !== "Differing")
    .map((flag) => [flag, flagged.filter((release) => hasState(release, flag)).length] as const)
    .filter(([flag, total]) => total > 0 || flag === state);
  const isObserving = flagged.some((release) => hasState(release, "Observed"));
  return (
    <div class="toolbar">
      <div class="tiles" role="group" aria-label="Filter by state">
        {OVERALL_STATES.filter((name) => !["Differing", "Uncompared"].includes(name) || name === state || isObserving)
          .map((name) => {
            const tone = TONES[name];
            const total = totals.get(name)!;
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
      {flags.length > 0 && (
        <div class="toolbar flags" role="group" aria-label="Filter by flag">
          {flags.map(([flag, total]) => (
            <button
              key={flag}
              type="button"
              aria-pressed={flag === state}
              onClick={() => toggle(flag)}
            >
              {flag !== "Observed" && <Icon name={TONES[flag]} />} {total.toLocaleString("en")} {flag}
            </button>
          ))}
        </div>
      )}
      {filters.map(([title, value, set]) =>
        value && (
          <button key={title} type="button" title="Remove this filter" onClick={() => set("")}>
            {title}: {value} <Icon name="bad" />
          </button>
        )
      )}
    </div>
  );
}

/** Root Releases deploy to no cluster, so they have no cell in the grid. */
function Roots({ releases }: { releases: FleetRelease[] }): JSX.Element {
  return (
    <div class="toolbar" role="group" aria-label="Root Releases">
      <span class="muted">· managed by</span>
      {releases.slice(0, SHOWN_ROOTS).map(({ metadata: { uid, namespace = "", name }, words }) => (
        <span key={uid}>
          <a href={objectHref(RELEASES, namespace, name)}>{name}</a>{" "}
          <Badge tone={TONES[words[0]!]}>{words.join(", ")}</Badge>
        </span>
      ))}
      {releases.length > SHOWN_ROOTS && (
        <a href={withQuery({ cluster: HUB_CLUSTER })}>{releases.length - SHOWN_ROOTS} more</a>
      )}
    </div>
  );
}

/** Shows the box that filters the fleet. If it contains a commit's hash, Enter opens that commit's page. */
function SearchBox(): JSX.Element {
  const [value, setValue] = useQuery("q");
  const namespace = useNamespace();
  return (
    <div class="fleet-search">
      <Icon name="search" />
      <input
        type="search"
        aria-label="Filter the fleet"
        aria-keyshortcuts="/"
        placeholder="Filter by name, image or label"
        value={value}
        onInput={(event) => setValue(event.currentTarget.value)}
        onKeyDown={({ key }) => {
          if (key === "Enter" && isCommitHash(value.trim())) navigate(commitHref(value.trim(), namespace));
        }}
      />
    </div>
  );
}

/**
 * Says that no Release matches the search text, and lists the commits that match it. The commits are searched on the
 * server, because the page's table knows only the last commit that changed each Release.
 */
function NoMatch({ anyRelease }: { anyRelease: FleetRelease | undefined }): JSX.Element {
  const namespace = useNamespace();
  const { data: commits = [] } = useCommitSearch(useQuery("q")[0].trim(), anyRelease);
  return (
    <Empty icon="search" title="No Release matches">
      {commits.length > 0 && (
        <ul class="found-commits" aria-label="Matching commits">
          {commits.map(({ sha, subject, author }) => (
            <li key={sha}>
              <Version revision={sha} {...{ namespace, subject, author }} />
            </li>
          ))}
        </ul>
      )}
      <a href={withQuery({ q: "", state: "", cluster: "", label: "", application: "", problem: "" })}>
        Clear the filters
      </a>
    </Empty>
  );
}
