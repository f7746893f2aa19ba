/** Sorts a list by the column that the `sort` query parameter names. A leading minus reverses the order. @module */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { useQuery } from "../router.ts";

export interface Sortable<T> {
  title: string;
  /** Returns the row's sort key, and makes the column sortable. Strings sort naturally: `web-2` precedes `web-10`. */
  sortBy?(row: T): string | number | undefined;
}

const toId = (title: string): string => title.toLowerCase().replaceAll(" ", "-");

/** Returns the rows in the order that the `sort` query parameter selects. Equal rows keep their order. */
export function useSorted<T>(rows: readonly T[], columns: readonly Sortable<T>[]): readonly T[] {
  const [sort] = useQuery("sort");
  const sortBy = columns.find(({ title }) => toId(title) === sort.replace(/^-/, ""))?.sortBy;
  return useMemo(() => {
    if (!sortBy) return rows;
    const sign = sort.startsWith("-") ? -1 : 1;
    return rows.map((row) => ({ row, key: toKey(sortBy(row)) }))
      .sort((a, b) => a.key < b.key ? -sign : a.key > b.key ? sign : 0).map(({ row }) => row);
  }, [rows, sort]);
}

/**
 * Returns a sort key that ignores case and orders numbers by value. `Intl.Collator` gives nearly the same order, but
 * takes several times as long.
 */
function toKey(value: string | number = ""): string | number {
  return typeof value === "number" ? value : value.toLowerCase().replace(/\d+/g, (digits) => digits.padStart(12, "0"));
}

/** Shows a sortable column header. Pressing it cycles through ascending, descending and the list's default order. */
export function SortHeader({ title, ...attributes }: { title: string } & JSX.IntrinsicElements["th"]): JSX.Element {
  const [sort, setSort] = useQuery("sort");
  const id = toId(title);
  const order = sort === id ? "ascending" : sort === `-${id}` ? "descending" : undefined;
  const next = { ascending: `-${id}`, descending: "", none: id }[order ?? "none"];
  return (
    <th scope="col" aria-sort={order} {...attributes}>
      <button type="button" class="sort" onClick={() => setSort(next)}>
        {title}
        <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
          {order !== "descending" && <path d="m5 6.5 3-3 3 3" />}
          {order !== "ascending" && <path d="m5 9.5 3 3 3-3" />}
        </svg>
      </button>
    </th>
  );
}
