/** Compares any two Renders of a Release. @module */
import type { JSX } from "preact";
import type { Release } from "../../../../../shared/api/mod.ts";
import { Await, Empty } from "../../components/states.tsx";
import { useQuery } from "../../router.ts";
import { DiffView, useDiff } from "../common/diff.tsx";
import { describeRender } from "../common/renders.ts";

export function CompareRenders({ release }: { release: Release }): JSX.Element {
  const { metadata: { namespace = "", name }, status: { renders = [], next } = {} } = release;
  const all = [...renders.filter((row) => row.renderRef !== next?.renderRef), ...next ? [next] : []].reverse();
  const [fromQuery, setFrom] = useQuery("from");
  const [toQuery, setTo] = useQuery("to");
  const from = fromQuery || (all[1]?.renderRef ?? (next && "none"));
  const to = toQuery || all[0]?.renderRef;
  const diff = useDiff(from && to ? { namespace, name, from, to } : undefined);
  if (!from || !to) {
    return <Empty title="Nothing to compare">A diff needs two Renders. The next change creates another one.</Empty>;
  }
  const select = (label: string, value: string, onChange: (value: string) => void) => (
    <label>
      {label}
      <select value={value} onChange={(event) => onChange(event.currentTarget.value)}>
        {value === "none" && <option value="none">Nothing deployed</option>}
        {all.map((row) => (
          <option key={row.renderRef} value={row.renderRef}>{describeRender(release, row, true)}</option>
        ))}
      </select>
    </label>
  );
  return (
    <>
      <div class="form-row">{select("From", from, setFrom)}{select("To", to, setTo)}</div>
      <Await value={diff}>{(data) => <DiffView diff={data} />}</Await>
    </>
  );
}
