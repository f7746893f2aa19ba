/** A drop-down filter for lists, which keeps its value in the URL. @module */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { useQuery } from "../router.ts";

const collator = new Intl.Collator("en", { numeric: true });

export interface FilterProps {
  /** The query parameter, such as `cluster`. */
  name: string;
  /** The label that the drop-down shows while it filters nothing, such as "All clusters". */
  all: string;
  options: ReadonlySet<string>;
  format?(value: string): string;
}

/** Shows a drop-down of the options, or nothing if there are none. */
export function Filter({ name, all, options, format = (value) => value }: FilterProps): JSX.Element | null {
  const [value, setValue] = useQuery(name);
  const children = useMemo(
    () =>
      [...value ? new Set(options).add(value) : options].sort(collator.compare)
        .map((one) => <option key={one} value={one}>{format(one)}</option>),
    [options, !value || options.has(value) || value],
  );
  if (children.length === 0) return null;
  return (
    <select
      class={value ? "filter active" : "filter"}
      aria-label={`Filter by ${name}`}
      value={value}
      onChange={(event) => setValue(event.currentTarget.value)}
    >
      <option value="">{all}</option>
      {children}
    </select>
  );
}
