/** Shows the notes and the effective values of a Release's chart. @module */
import type { JSX } from "preact";
import type { Release } from "../../../../../shared/api/mod.ts";
import type { JsonObject } from "../../../../../shared/base/json/mod.ts";
import { useGet } from "../../api/hooks.ts";
import { apiPath, RELEASES } from "../../api/resources.ts";
import { Await } from "../../components/mod.ts";
import { useQuery } from "../../router.ts";
import { Section } from "../common/layout.tsx";
import { describeRender } from "../common/renders.ts";
import { Manifest } from "./object_panel.tsx";

export function ChartValues({ release }: { release: Release }): JSX.Element {
  const { metadata: { namespace, name }, status: { renders = [], renderRef, handledSyncRequest } = {} } = release;
  const [query, setQuery] = useQuery("render");
  const selected = renders.find((row) => row.renderRef === (query || renderRef)) ?? renders.at(-1);
  const chart = useGet<{ values: JsonObject; notes: string }>(
    selected && `${apiPath(RELEASES, namespace, name, "values")}?ref=${selected.renderRef}`,
    `${selected?.inputs?.source} ${handledSyncRequest}`,
  );
  return (
    <>
      <div class="form-row">
        <label>
          Version
          <select value={selected?.renderRef} onChange={(event) => setQuery(event.currentTarget.value)}>
            {renders.toReversed().map((row) => (
              <option key={row.renderRef} value={row.renderRef}>{describeRender(release, row, true)}</option>
            ))}
          </select>
        </label>
      </div>
      <Await value={chart}>
        {({ values, notes }) => (
          <>
            {notes.trim() && (
              <Section title="Notes">
                <pre class="manifest">{notes.trim()}</pre>
              </Section>
            )}
            <Section title="Values">
              <p class="muted small">
                The chart's defaults are included. Text that may be Secret data is shown as ***.
              </p>
              <Manifest label="Effective values" manifest={values} />
            </Section>
          </>
        )}
      </Await>
    </>
  );
}
