import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";

interface PagedProps<T> {
  items: readonly T[];
  /** The number of items that are shown at first. */
  size: number;
  /** The plural name of the items. */
  label: string;
  children(shown: T[]): ComponentChildren;
}

/** Renders the first items of a list, and a button that adds more. */
export function Paged<T>({ items, size, label, children }: PagedProps<T>): JSX.Element {
  const [limit, setLimit] = useState(size);
  return (
    <>
      {children(items.slice(0, limit))}
      {limit < items.length && (
        <button type="button" class="link-button show-more" onClick={() => setLimit(limit * 5)}>
          Show more {label} ({(items.length - limit).toLocaleString("en")} left)
        </button>
      )}
    </>
  );
}
