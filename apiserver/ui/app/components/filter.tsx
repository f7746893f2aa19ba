/** The filters of lists, which keep their values in the URL. @module */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { useQuery } from "../router.ts";

const collator = new Intl.Collator("en", { numeric: true });

export interface FilterProps {
  /** The query parameter, such as `cluster`. */
  name: string;
  /** The text while nothing is selected. */
  all: string;
  options: ReadonlySet<string>;
  format?(value: string): string;
}

/** Renders nothing if there is nothing to choose. */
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
