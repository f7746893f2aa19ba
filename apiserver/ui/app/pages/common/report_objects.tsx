/** Shows the objects of a plan or of an approval in the diff viewer. @module */
import type { JSX } from "preact";
import { listPlannedObjects, type PlanReport, type SelectedText } from "../../../../../shared/api/plan/mod.ts";
import { formatObjectRef } from "../../../../../shared/base/format/mod.ts";
import { type Diff, HiddenValues, parseDiff } from "./diff.tsx";
import type { DiffChoices } from "./diff_hooks.ts";
import { type DiffItem, DiffList } from "./diff_list.tsx";
import { Banner } from "./layout.tsx";
import { Paged, SubjectLinks } from "./report_links.tsx";

export interface ReportObjects {
  items: DiffItem[];
  /** Notes that describe the changes that only update a version label. The diffs in `items` omit these changes. */
  labels: string[];
  truncations: string[];
  valuesHidden: boolean;
}

export function readReportObjects(report: PlanReport, withLabels: boolean): ReportObjects {
  const objects = listPlannedObjects(report, withLabels);
  const texts = [...new Set(objects.flatMap(({ diff }) => diff ?? []))];
  const parsed = new Map(texts.map((diff) => [diff, parseCompleteObjects(diff)]));
  const byTitle = new Map(
    texts.map((diff) => [diff, Map.groupBy(parsed.get(diff)?.objects ?? [], ({ title }) => title)]),
  );
  const items = objects.map(({ object, namesake, change, messages, diff, scope, subjects, releases }): DiffItem => {
    const title = object ? formatObjectRef(object) : "All objects";
    const found = diff && byTitle.get(diff)!.get(title)?.[namesake];
    const isCut = diff?.truncation && (!found || found === parsed.get(diff)?.objects.at(-1));
    const omission = isCut ? "This diff is not shown in full" : diff && !found &&
      (diff.labels && change === "Changed" ? "Only version labels change" : "The manifest stays the same");
    return {
      title: object?.file ? `${title} in ${object.file}` : title,
      change,
      scope,
      count: releases.length,
      keywords: releases.map(({ name, cluster }) => `${name} ${cluster}`).join(" "),
      hunks: found?.hunks ?? [],
      messages: [...messages, ...omission ? [omission] : []],
      links: <SubjectLinks subjects={subjects} releases={releases} />,
    };
  });
  const listUnique = (key: "labels" | "truncation"): string[] => [...new Set(texts.flatMap((diff) => diff[key] ?? []))];
  return {
    items,
    labels: listUnique("labels"),
    truncations: listUnique("truncation"),
    valuesHidden: parsed.values().some((diff) => diff?.valuesHidden),
  };
}

/**
 * Parses a diff that may be truncated. The parser rejects an incomplete hunk, so this function drops the last object in
 * that case.
 */
function parseCompleteObjects({ text }: SelectedText): Diff | undefined {
  for (const end of [text.length, text.lastIndexOf("\n--- ") + 1]) {
    try {
      return parseDiff(text.slice(0, end));
    } catch {
      continue;
    }
  }
  return undefined;
}

export function ObjectList(
  { objects: { items, labels, truncations, valuesHidden }, choices }: { objects: ReportObjects; choices: DiffChoices },
): JSX.Element {
  return (
    <>
      {truncations.map((text) => <Banner key={text} tone="warn">{text}.</Banner>)}
      {valuesHidden && <HiddenValues />}
      <Paged items={labels} size={3} label="version labels">
        {(shown) => shown.map((text) => <p key={text} class="message muted">{text}.</p>)}
      </Paged>
      <DiffList items={items} choices={choices} />
    </>
  );
}
