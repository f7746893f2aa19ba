/** Shows the verdict, the consequences and the diffs of a finished plan. @module */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import {
  groupByScope,
  type PlanReport,
  type PlanResult,
  type SectionType,
  summarizePlan,
  type SummaryEntry,
  type SummarySection,
} from "../../../../../shared/api/plan/mod.ts";
import type { Tone } from "../../components/badge.tsx";
import { Icon, type IconName } from "../../components/icon.tsx";
import { DiffGroup } from "./diff_group.tsx";
import { Paged } from "./paged.tsx";
import { RESULT_STYLES } from "./plan_state.tsx";
import { SubjectLinks } from "./subject_links.tsx";

const EXPLANATIONS: Record<PlanResult, string> = {
  Unchanged: "The plan is complete. Merging this change deploys nothing.",
  Changed: "The plan is complete, and nothing was rejected.",
  Failing: "If this change is merged, at least one Release fails.",
  Incomplete: "The merge can have effects that this page does not show.",
};

const STYLES: Record<SectionType, [Tone, IconName]> = {
  Uninstall: ["bad", "trash"],
  Delete: ["bad", "trash"],
  Recreate: ["bad", "replicas"],
  Reject: ["bad", "bad"],
  Restart: ["warn", "progress"],
  Hook: ["progress", "job"],
  Image: ["progress", "pod"],
  Install: ["ok", "ReleaseSets"],
  Keep: ["unknown", "lock"],
  Note: ["unknown", "file"],
  Update: ["unknown", "object"],
  Hold: ["paused", "paused"],
  NotChecked: ["warn", "unknown"],
};

export function Report({ report }: { report: PlanReport }): JSX.Element {
  const { result, headline, sections, diffs } = useMemo(() => summarizePlan(report), [report]);
  return (
    <>
      <section class={`card verdict tone-${RESULT_STYLES[result].tone}`} aria-label="Verdict">
        <Icon name={RESULT_STYLES[result].icon} />
        <div>
          <h2>{headline}</h2>
          <p class="muted">{EXPLANATIONS[result]}</p>
        </div>
      </section>
      {sections.length > 0 && (
        <div class="card consequences">
          {sections.map((section) => <Consequences key={section.type} section={section} />)}
        </div>
      )}
      {diffs.length > 0 && <h2>Diffs</h2>}
      <Paged items={diffs} size={5} label="diffs">
        {(shown) => shown.map((group, i) => <DiffGroup key={i} group={group} />)}
      </Paged>
    </>
  );
}

function Consequences({ section: { type, title, entries } }: { section: SummarySection }): JSX.Element {
  const [tone, icon] = STYLES[type];
  const groups = useMemo(() => groupByScope(entries), [entries]);
  return (
    <section class={`tone-${tone}`} aria-label={title}>
      <h2>
        <Icon name={icon} />
        {title}
      </h2>
      <div class="stack">
        <Paged items={groups} size={8} label="entries">
          {(shown) => shown.map((group, i) => <Entries key={i} entries={group} />)}
        </Paged>
      </div>
    </section>
  );
}

/** Shows entries that concern the same Releases. */
function Entries({ entries }: { entries: SummaryEntry[] }): JSX.Element {
  const { scope, subjects, releases } = entries[0]!;
  return (
    <div class="plan-entries">
      <div class="message">
        <strong>{scope || "The whole plan"}</strong>
        <SubjectLinks subjects={subjects} releases={releases} />
      </div>
      <div>
        <Paged items={entries} size={10} label="objects">
          {(shown) =>
            shown.map(({ object, message }, i) => (
              <p key={i} class="message">
                {object && <code>{object}</code>}
                <span class={object && "muted"}>{message}</span>
              </p>
            ))}
        </Paged>
      </div>
    </div>
  );
}
