/** Shows the verdict, the consequences and the diffs of a plan or of an approval. @module */
import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import {
  groupByScope,
  type PlanOutcome,
  type PlanReport,
  type PlanSummary,
  type SectionType,
  summarizePlan,
  type SummaryEntry,
  type SummarySection,
} from "../../../../../shared/api/plan/mod.ts";
import { Icon, type IconName, type Tone } from "../../components/mod.ts";
import { useDiffChoices } from "./diff_hooks.ts";
import { countObjects } from "./diff_list.tsx";
import { formatCount } from "./format.ts";
import { Paged, SubjectLinks } from "./report_links.tsx";
import { ObjectList, readReportObjects } from "./report_objects.tsx";
import { Version, type VersionProps } from "./version.tsx";

/** A plan with changes or notes needs a review, so it has no check mark. */
export const OUTCOME_STYLES: Record<PlanOutcome, { tone: Tone; icon: IconName }> = {
  Unchanged: { tone: "ok", icon: "ok" },
  Changed: { tone: "progress", icon: "Plans" },
  "Passed with notes": { tone: "progress", icon: "unknown" },
  Failing: { tone: "bad", icon: "bad" },
  Incomplete: { tone: "warn", icon: "warn" },
};

/** For the reports that have no caveat. */
const EXPLANATIONS: Partial<Record<PlanOutcome, string>> = {
  Unchanged: "The plan is complete. Merging this change deploys nothing.",
  Changed: "The plan is complete, and nothing was rejected.",
  Failing: "The change needs a correction before it is merged.",
};

const STYLES: Record<SectionType, [Tone, IconName]> = {
  Unblock: ["warn", "warn"],
  Uninstall: ["bad", "trash"],
  Delete: ["bad", "trash"],
  Recreate: ["bad", "replicas"],
  Reject: ["bad", "bad"],
  Restart: ["warn", "progress"],
  Hook: ["progress", "job"],
  Chart: ["progress", "file"],
  Image: ["progress", "pod"],
  Install: ["ok", "ReleaseSets"],
  Keep: ["unknown", "lock"],
  Note: ["unknown", "file"],
  Update: ["unknown", "object"],
  Hold: ["paused", "paused"],
  Failure: ["bad", "bad"],
  Broken: ["warn", "warn"],
  Unavailable: ["warn", "warn"],
  Limitation: ["warn", "unknown"],
};

/** The sections that a reviewer must not miss. They come first and are never shortened. */
const URGENT: SectionType[] = ["Reject", "Uninstall", "Delete", "Recreate"];
const MAX_IMAGES = 100;

interface ReportProps {
  report: PlanReport;
  /** The namespace and the GitRepository of the report's commits. `Version` needs them to link to each commit. */
  origin: Pick<VersionProps, "namespace" | "repository">;
  /** Whether the report is the page's main content. The diff viewer's filters and layout are then kept in the URL. */
  isPage?: boolean;
}

export function Report({ report, origin, isPage = false }: ReportProps): JSX.Element {
  const choices = useDiffChoices(isPage);
  const [{ full, search, change }, choose] = choices;
  const { outcome, headline, commits, caveat, sections, isShortened } = useMemo(() => summarize(report, !!full), [
    report,
    full,
  ]);
  const objects = useMemo(() => readReportObjects(report, !!full), [report, full]);
  const consequences = useMemo(() => sections.map((one) => <Consequences key={one.type} section={one} />), [sections]);
  const heading = useRef<HTMLHeadingElement>(null);
  function goToObjects(): void {
    heading.current!.focus();
    heading.current!.scrollIntoView();
  }
  // If the URL has a search or a filter, scroll to the objects to which it applies.
  useLayoutEffect(() => void ((search || change) && heading.current?.scrollIntoView()), []);
  return (
    <>
      <section class={`card verdict tone-${OUTCOME_STYLES[outcome].tone}`} aria-label="Verdict">
        <Icon name={OUTCOME_STYLES[outcome].icon} />
        <div>
          <h2>{headline}</h2>
          <p class="muted">{caveat ?? EXPLANATIONS[outcome]}</p>
          {commits.map((commit) => (
            <p key={commit.revision} class="message">
              <Version {...origin} {...commit} />
            </p>
          ))}
        </div>
        {objects.items.length > 0 && sections.length > 0 && (
          <button type="button" onClick={goToObjects}>
            Go to {formatCount(countObjects(objects.items), "object")}
          </button>
        )}
      </section>
      {sections.length > 0 && <div class="card consequences">{consequences}</div>}
      <div class="split report-heading">
        {objects.items.length > 0 && <h2 ref={heading} tabIndex={-1}>Objects</h2>}
        {(full || isShortened) && (
          <label class="check">
            <input type="checkbox" checked={!!full} onChange={() => choose({ full: full ? "" : "true" })} />
            Show all details
          </label>
        )}
      </div>
      {objects.items.length > 0 && <ObjectList objects={objects} choices={choices} />}
    </>
  );
}

/**
 * Returns the summary of a plan's report. Unless `isFull` is set, a section may be shortened to a count of objects. The
 * `URGENT` sections and the section on images are never shortened.
 */
function summarize(report: PlanReport, isFull: boolean): PlanSummary & { isShortened: boolean } {
  const complete = summarizePlan(report, { isFull: true });
  const find = (type: SectionType): SummarySection[] => complete.sections.filter((section) => section.type === type);
  const others = (isFull ? complete : summarizePlan(report)).sections.filter(({ type }) => !URGENT.includes(type));
  const sections = [...URGENT.flatMap(find), ...others.flatMap((one) => one.type === "Image" ? find("Image") : one)];
  const listTexts = (all: SummarySection[]): string =>
    all.flatMap(({ entries }) => entries.map(({ object, message }) => `${object} ${message}`)).sort().join();
  const hasLabels = report.diffs.some(({ brief, truncated }) => brief?.labels && !brief.truncated && !truncated);
  return { ...complete, sections, isShortened: hasLabels || listTexts(sections) !== listTexts(complete.sections) };
}

function Consequences({ section: { type, title, entries } }: { section: SummarySection }): JSX.Element {
  const [tone, icon] = STYLES[type];
  const groups = useMemo(() => groupByScope(entries), [entries]);
  const size = URGENT.includes(type) ? Infinity : type === "Image" ? MAX_IMAGES : 5;
  return (
    <section class={`tone-${tone}`} aria-label={title}>
      <h2>
        <Icon name={icon} />
        {title}
      </h2>
      <div class="stack">
        <Paged items={groups} size={size} label="entries">
          {(shown) => shown.map((group, i) => <Entries key={i} entries={group} size={size} />)}
        </Paged>
      </div>
    </section>
  );
}

/** Shows entries that concern the same Releases. */
function Entries({ entries, size }: { entries: SummaryEntry[]; size: number }): JSX.Element {
  const { scope, subjects, releases } = entries[0]!;
  return (
    <div class="plan-entries">
      <div class="message">
        <strong>{scope || "The whole plan"}</strong>
        <SubjectLinks subjects={subjects} releases={releases} />
      </div>
      <div>
        <Paged items={entries} size={size} label="objects">
          {(shown) =>
            shown.map(({ object, message }, i) => (
              <p key={i} class="message">
                {object && <code>{object}</code>} <span class={object && "muted"}>{message}</span>
              </p>
            ))}
        </Paged>
      </div>
    </div>
  );
}
