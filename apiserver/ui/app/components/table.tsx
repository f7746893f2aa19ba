/** A table with a sticky header. @module */
import type { ComponentChildren, JSX } from "preact";
import { type Sortable, SortHeader, useSorted } from "./sorting.tsx";
import { useViewport, visibleRange } from "./virtual_list.tsx";

export interface Column<T> extends Sortable<T> {
  /** A CSS width, such as "8rem" or "30%". */
  width?: string;
  /** Hides the column on a phone. */
  isSecondary?: boolean;
  cell(row: T): ComponentChildren;
}

export interface TableProps<T> {
  label: string;
  columns: Column<T>[];
  rows: readonly T[];
  rowKey(row: T): string;
  /** Renders only the visible rows. Each row is then one line of 40 pixels, and longer text is cut off. */
  virtual?: boolean;
  /** On a phone, wraps the cells of a row and omits the headings. For cells that explain themselves. */
  stacked?: boolean;
}

const ROW_HEIGHT = 40;

export function Table<T>(
  { label, columns, rows: unsorted, rowKey, virtual = false, stacked = false }: TableProps<T>,
): JSX.Element {
  const rows = useSorted(unsorted, columns);
  const [ref, { top, height }] = useViewport();
  const [start, end] = virtual ? visibleRange(top, height, ROW_HEIGHT, rows.length) : [0, rows.length];
  const spacer = (count: number) =>
    count > 0 && <tr aria-hidden="true" style={{ height: `${count * ROW_HEIGHT}px` }} />;
  const classOf = ({ isSecondary }: Column<T>) => isSecondary ? "secondary-column" : undefined;
  return (
    <div class="scroller" ref={ref} role="region" aria-label={label} tabIndex={0}>
      <table class={virtual ? "table virtual" : stacked ? "table stacked" : "table"} aria-rowcount={rows.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            {columns.map((column) => {
              const { title, width = "auto", sortBy } = column;
              const attributes = { class: classOf(column), style: { "--width": width } };
              return sortBy
                ? <SortHeader key={title} title={title} {...attributes} />
                : <th key={title} scope="col" {...attributes}>{title}</th>;
            })}
          </tr>
        </thead>
        <tbody>
          {spacer(start)}
          {rows.slice(start, end).map((row, index) => (
            <tr key={rowKey(row)} aria-rowindex={start + index + 2}>
              {columns.map((column) => <td key={column.title} class={classOf(column)}>{column.cell(row)}</td>)}
            </tr>
          ))}
          {spacer(rows.length - end)}
        </tbody>
      </table>
    </div>
  );
}
