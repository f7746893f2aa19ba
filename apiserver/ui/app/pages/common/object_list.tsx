/** A searchable table of objects, with problems first. @module */
import type { ComponentChildren, JSX } from "preact";
import { useMemo } from "preact/hooks";
import type { Loaded } from "../../api/hooks.ts";
import type { KubeObject, Resource } from "../../api/resources.ts";
import { Await, type Column, Empty, Table, type Tone } from "../../components/mod.ts";
import { objectHref, useQuery } from "../../router.ts";
import { toneOf, type WithConditions } from "./conditions.tsx";
import { matchesSearch, SearchBox } from "./layout.tsx";

export interface ObjectListProps<T> {
  /** The plural name of the objects, such as "Clusters". */
  label: string;
  value: Loaded<T[]>;
  resourceOf(object: T): Resource;
  /** The columns after the name and namespace. */
  columns: Column<T>[];
  /** Lower ranks come first. By default, the worst condition decides. */
  rankOf?(object: T): number;
  /** The step of the promotion, which orders objects of equal rank. */
  stepOf?(object: T): number;
  /** Further text that the search matches. */
  keywordsOf?(object: T): string;
  /** Explains an empty list. */
  children: ComponentChildren;
}

const ORDER: Tone[] = ["bad", "warn", "progress", "unknown", "stale", "paused", "ok"];

function rank({ status }: WithConditions): number {
  return Math.min(...(status?.conditions ?? [undefined]).map((condition) => ORDER.indexOf(toneOf(condition))));
}

function describe({ metadata: { namespace, name, labels = {} } }: KubeObject): string {
  return `${namespace}/${name} ${Object.entries(labels).map((label) => label.join("=")).join(" ")}`;
}

export function ObjectList<T extends KubeObject & WithConditions>(props: ObjectListProps<T>): JSX.Element {
  const { label, value, resourceOf, columns, rankOf = rank, stepOf, keywordsOf, children } = props;
  const [search] = useQuery("q");
  const href = (object: T) => objectHref(resourceOf(object), object.metadata.namespace!, object.metadata.name);
  const rows = useMemo(
    () =>
      (value.data ?? []).filter((object) => matchesSearch(search, `${describe(object)} ${keywordsOf?.(object) ?? ""}`))
        .map((object) => ({ object, rank: rankOf(object), step: stepOf?.(object) ?? 0, name: object.metadata.name }))
        .sort((a, b) => a.rank - b.rank || a.step - b.step || (a.name < b.name ? -1 : 1)).map(({ object }) => object),
    [value.data, search, stepOf, rankOf],
  );
  const all: Column<T>[] = [
    {
      title: "Name",
      width: "16%",
      cell: (object) => (
        <a href={href(object)} title={object.metadata.name}>
          <strong>{object.metadata.name}</strong>
        </a>
      ),
    },
    { title: "Namespace", width: "10%", isSecondary: true, cell: ({ metadata }) => metadata.namespace },
    ...columns,
  ];
  return (
    <Await value={value}>
      {({ length }) =>
        length === 0 ? <Empty title={`No ${label}`}>{children}</Empty> : (
          <>
            <div class="toolbar">
              <SearchBox label="Search by name or label" />
              <span class="muted" role="status">{rows.length} of {length}</span>
            </div>
            {rows.length === 0
              ? <Empty icon="search" title={`No ${label} match`}>Change or clear the search.</Empty>
              : <Table virtual label={label} columns={all} rows={rows} rowKey={href} />}
          </>
        )}
    </Await>
  );
}
