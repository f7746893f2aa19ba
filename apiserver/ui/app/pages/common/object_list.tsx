/** A table of objects that can be searched, filtered and sorted. By default, problems come first. @module */
import type { ComponentChildren, JSX } from "preact";
import { useMemo } from "preact/hooks";
import type { Loaded } from "../../api/hooks.ts";
import type { KubeObject, Resource } from "../../api/resources.ts";
import { Await, type Column, Empty, NameLink, Table, type Tone } from "../../components/mod.ts";
import { objectHref, useQuery, withQuery } from "../../router.ts";
import { createMatcher } from "../../matcher.ts";
import { toneOf, type WithConditions } from "./conditions.tsx";
import { SearchBox } from "./layout.tsx";
import { ListFilters } from "./list_filters.tsx";

export interface ObjectListProps<T> {
  /** The plural name of the objects, such as "Clusters". */
  label: string;
  value: Loaded<T[]>;
  resourceOf(object: T): Resource;
  /** The columns after the name and namespace. */
  columns: Column<T>[];
  /** Returns the states that the object's row shows. The drop-down that filters by state offers and matches these. */
  statesOf?(object: T): string[];
  clustersOf?(object: T): string[];
  /** Lower ranks come first. By default, the worst condition decides. */
  rankOf?(object: T): number;
  /** The step of the promotion, which orders objects of equal rank. */
  stepOf?(object: T): number;
  /** Further text that the search matches. */
  keywordsOf?(object: T): string;
  /**
   * Whether long text wraps and makes its row taller. This is ignored above {@link MAX_WRAPPED_ROWS} rows, where the
   * table uses virtual scrolling, which needs a fixed row height.
   */
  wraps?: boolean;
  /** Explains an empty list. */
  children: ComponentChildren;
}

const MAX_WRAPPED_ROWS = 100;
const ORDER: Tone[] = ["bad", "warn", "progress", "unknown", "stale", "paused", "ok"];

function rank({ status }: WithConditions): number {
  return Math.min(...(status?.conditions ?? [undefined]).map((condition) => ORDER.indexOf(toneOf(condition))));
}

export function ObjectList<T extends KubeObject & WithConditions>(props: ObjectListProps<T>): JSX.Element {
  const { label, value, resourceOf, columns, statesOf, clustersOf, rankOf = rank, stepOf, keywordsOf, children } =
    props;
  const [search, state, cluster, selector] = ["q", "state", "cluster", "label"].map((name) => useQuery(name)[0]);
  const href = (object: T): string => objectHref(resourceOf(object), object.metadata.namespace!, object.metadata.name);
  const entries = useMemo(
    () =>
      (value.data ?? []).map((object) => {
        const { namespace, name, labels = {} } = object.metadata;
        const clusters = clustersOf?.(object) ?? [];
        const text = [`${namespace}/${name}`, ...clusters, ...Object.entries(labels).flat(), keywordsOf?.(object)];
        const order = { rank: rankOf(object), step: stepOf?.(object) ?? 0 };
        return { object, name, labels, clusters, states: statesOf?.(object) ?? [], text: text.join(" "), ...order };
      }).sort((a, b) => a.rank - b.rank || a.step - b.step || (a.name < b.name ? -1 : 1)),
    [value.data, statesOf, stepOf, rankOf],
  );
  const rows = useMemo(() => {
    const matches = createMatcher(`${search} ${selector}`);
    return entries.filter(({ text, labels, states, clusters }) =>
      matches(text, labels) && (!state || states.includes(state)) && (!cluster || clusters.includes(cluster))
    ).map(({ object }) => object);
  }, [entries, search, state, cluster, selector]);
  const all: Column<T>[] = [
    {
      title: "Name",
      width: "20%",
      sortBy: ({ metadata }) => metadata.name,
      cell: (object) => (
        <strong>
          <NameLink href={href(object)} name={object.metadata.name} />
        </strong>
      ),
    },
    {
      title: "Namespace",
      width: "8rem",
      isSecondary: true,
      sortBy: ({ metadata }) => metadata.namespace,
      cell: ({ metadata }) => metadata.namespace,
    },
    ...columns,
  ];
  return (
    <Await value={value}>
      {({ length }) =>
        length === 0 ? <Empty title={`No ${label}`}>{children}</Empty> : (
          <>
            <div class="toolbar">
              <SearchBox label="Filter by name or label" />
              <ListFilters items={entries} describe={(entry) => entry} />
              <span class="muted" role="status">{rows.length} of {length}</span>
            </div>
            {rows.length === 0
              ? (
                <Empty icon="search" title={`No ${label} match`}>
                  <a href={withQuery({ q: "", state: "", cluster: "", label: "" })}>Clear the filters</a>
                </Empty>
              )
              : (
                <Table
                  stacked
                  virtual={!props.wraps || rows.length > MAX_WRAPPED_ROWS}
                  label={label}
                  columns={all}
                  rows={rows}
                  rowKey={href}
                />
              )}
          </>
        )}
    </Await>
  );
}
