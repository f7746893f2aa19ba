/** Shows which loop wrote each status field, according to `metadata.managedFields`. @module */
import type { JSX } from "preact";
import type { Release } from "../../../../../shared/api/mod.ts";
import type { StaleCauses } from "../../api/hooks.ts";
import { Badge, Empty } from "../../components/mod.ts";
import { Section } from "../common/layout.tsx";
import { Time } from "../../components/time.tsx";

interface FieldSet {
  [key: string]: FieldSet;
}

/** Each loop is recognized by the condition that it owns. */
const LOOPS = [
  { title: "Release controller", condition: "Applied" },
  { title: "Drift loop", condition: "InSync" },
  { title: "Health loop", condition: "Healthy" },
];

/** Lists the top-level fields. Conditions are listed separately, because each has its own writer. */
function listFields({ "f:conditions": conditions = {}, ...others }: FieldSet): string[] {
  const named = (set: FieldSet, prefix: string) =>
    Object.keys(set).filter((key) => key.startsWith(prefix)).map((key) => key.slice(2));
  return [...named(conditions, "k:").map((key) => `conditions[${JSON.parse(key).type}]`), ...named(others, "f:")];
}

export function FieldOwners({ release, stale }: { release: Release; stale: StaleCauses }): JSX.Element {
  const writers = (release.metadata.managedFields ?? []).flatMap(({ manager = "", time, fieldsV1 }) => {
    const fields = listFields((fieldsV1 as FieldSet | undefined)?.["f:status"] ?? {});
    const loop = LOOPS.find(({ condition }) =>
      manager.startsWith("convoy-") && fields.includes(`conditions[${condition}]`)
    );
    return fields.length > 0 ? { manager, time, fields, loop } : [];
  });
  if (writers.length === 0) return <Empty title="No status yet">No loop has written to this Release.</Empty>;
  return (
    <>
      {writers.sort((a, b) => b.fields.length - a.fields.length).map(({ manager, time, fields, loop }, i) => (
        <Section key={i} title={loop?.title ?? manager}>
          <div class="origin muted">
            <span>
              Field manager <code>{manager}</code>
            </span>
            {time && (
              <span>
                Last write <Time at={time} />
              </span>
            )}
            {loop && stale[loop.condition] && <Badge tone="stale" title={stale[loop.condition]}>Stale</Badge>}
          </div>
          <ul class="chips mono">{fields.map((field) => <li key={field}>{field}</li>)}</ul>
        </Section>
      ))}
    </>
  );
}
