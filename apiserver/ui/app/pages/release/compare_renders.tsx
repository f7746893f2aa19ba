/** Compares a Render of a Release with another one, or with the live objects. @module */
import type { JSX } from "preact";
import { activeRender } from "../../../../../shared/api/browser/mod.ts";
import type { InventoryEntry, Release } from "../../../../../shared/api/mod.ts";
import { Await, Empty } from "../../components/mod.ts";
import { useQuery } from "../../router.ts";
import { DiffView, useDiff } from "../common/diff.tsx";
import { describeRender } from "../common/renders.ts";
import { ReleaseDifference } from "./live_difference.tsx";
import { hasDrifted } from "../../../../../shared/api/state/mod.ts";

const LIVE = "live";

export function CompareRenders(
  { release, entries }: { release: Release; entries: InventoryEntry[] | undefined },
): JSX.Element {
  const { metadata: { namespace = "", name }, status: { renders = [], next, observedSince } = {} } = release;
  const all = [...renders.filter((row) => row.renderRef !== next?.renderRef), ...next ? [next] : []].reverse();
  const [fromQuery, setFrom] = useQuery("from");
  const [toQuery, setTo] = useQuery("to");
  const previous = all[1]?.renderRef ?? (next && "none");
  const prefersLive = !fromQuery && (entries?.some(hasDrifted) || !previous);
  const to = toQuery || (prefersLive ? LIVE : all[0]?.renderRef);
  const current = (observedSince ? next : activeRender(release.status)) ?? all[0];
  const from = fromQuery || (to === LIVE ? current?.renderRef : previous ?? current?.renderRef);
  const diff = useDiff(from && to && to !== LIVE ? { namespace, name, from, to } : undefined);
  if (!from || !to) {
    return (
      <Empty title="Nothing to compare">The Release has no manifests yet. Its Overview says what it waits for.</Empty>
    );
  }
  const select = (label: string, value: string, onChange: (value: string) => void) => (
    <label>
      {label}
      <select value={value} onChange={(event) => onChange(event.currentTarget.value)}>
        {value === "none" && <option value="none">Nothing deployed</option>}
        {label === "To" && <option value={LIVE}>Live objects</option>}
        {all.map((row) => (
          <option key={row.renderRef} value={row.renderRef}>{describeRender(release, row, true)}</option>
        ))}
      </select>
    </label>
  );
  return (
    <>
      <div class="form-row">{select("From", from, setFrom)}{select("To", to, setTo)}</div>
      {to === LIVE
        ? <ReleaseDifference release={release} from={from} entries={entries} />
        : <Await value={diff}>{(data) => <DiffView diff={data} isPage />}</Await>}
    </>
  );
}
