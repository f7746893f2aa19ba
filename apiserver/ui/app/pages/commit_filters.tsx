/** Filters and sorts the applications on the page of a commit. @module */
import type { JSX } from "preact";
import type { CommitApplication } from "../../../../shared/api/state/mod.ts";
import { Filter, type Sortable, useSorted } from "../components/mod.ts";
import { useQuery } from "../router.ts";
import { createMatcher } from "../matcher.ts";
import { formatReason } from "./common/format.ts";
import { SearchBox } from "./common/layout.tsx";

const ORDERS: Sortable<CommitApplication>[] = [
  { title: "name", sortBy: ({ title, name }) => title ?? name },
  { title: "namespace", sortBy: ({ namespace }) => namespace },
];

function listClusters({ clusters }: CommitApplication): string[] {
  return clusters.flatMap(({ names }) => names);
}

export function useShownApplications(applications: CommitApplication[]): CommitApplication[] {
  const [search] = useQuery("q");
  const [state] = useQuery("state");
  const [cluster] = useQuery("cluster");
  const matches = createMatcher(search);
  return useSorted(applications, ORDERS).filter((one) =>
    (!state || one.state === state) && (!cluster || listClusters(one).includes(cluster)) &&
    matches([`${one.namespace}/${one.name}`, one.title, ...one.clusters.map(({ version }) => version)].join(" "), {})
  );
}

export function Toolbar({ applications, count }: { applications: CommitApplication[]; count: number }): JSX.Element {
  const [sort, setSort] = useQuery("sort");
  return (
    <div class="toolbar">
      <SearchBox label="Filter by name, namespace or image" />
      <Filter
        name="state"
        all="All states"
        options={new Set(applications.map(({ state }) => state))}
        format={formatReason}
      />
      <Filter name="cluster" all="All clusters" options={new Set(applications.flatMap(listClusters))} />
      <select class="filter" aria-label="Sort" value={sort} onChange={(event) => setSort(event.currentTarget.value)}>
        <option value="">Most urgent first</option>
        {ORDERS.map(({ title }) => <option key={title} value={title}>By {title}</option>)}
      </select>
      <span class="muted" role="status">{count} of {applications.length}</span>
    </div>
  );
}
