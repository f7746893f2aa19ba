/** Shows the drop-downs that filter a list by state, cluster and label. Their options come from its items. @module */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { GROUP } from "../../api/resources.ts";
import { Filter } from "../../components/mod.ts";
import type { Labels } from "../../matcher.ts";
import { formatCluster } from "./format.ts";

/** The maximum number of labels in the drop-down. Users can filter by the other labels in the search box. */
const MAX_LABELS = 300;

interface ListFiltersProps<T> {
  /** The list's items. The options are recomputed only when the array's identity changes. */
  items: readonly T[];
  describe(item: T): { states?: readonly string[]; clusters: readonly string[]; labels: Labels };
  /** Whether to show the filter by state. Pass false on a page that has its own control for that. */
  hasStates?: boolean;
}

export function ListFilters<T>({ items, describe, hasStates = true }: ListFiltersProps<T>): JSX.Element {
  const options = useMemo(() => {
    const found = { states: new Set<string>(), clusters: new Set<string>(), labels: new Set<string>() };
    for (const item of items) {
      const { states = [], clusters, labels = {} } = describe(item);
      for (const state of states) found.states.add(state);
      for (const cluster of clusters) found.clusters.add(cluster);
      if (found.labels.size >= MAX_LABELS) continue;
      for (const key in labels) if (!key.startsWith(`${GROUP}/`)) found.labels.add(`${key}=${labels[key]}`);
    }
    return found;
  }, [items]);
  return (
    <>
      {hasStates && <Filter name="state" all="All states" options={options.states} />}
      <Filter name="cluster" all="All clusters" options={options.clusters} format={formatCluster} />
      <Filter name="label" all="All labels" options={options.labels} />
    </>
  );
}
