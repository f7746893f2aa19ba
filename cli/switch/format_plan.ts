/** Prints the plan of a switch. @module */
import { formatNames } from "../../shared/base/format/mod.ts";
import type { Action, Group, Plan } from "./plan.ts";
import type { RootPlan } from "./root_plan.ts";

export function formatPlan({ action, groups, blockers, gitChanges }: Plan): string {
  let count = 0;
  const sections = groups.map((group) => {
    const steps = [
      ...group.steps.map(({ description }) => description),
      ...group.commits.map((change) => `Commit this yourself, only after the steps above: ${change}`),
    ].map((text) => `  ${++count}. ${text}`);
    const notes = group.notes.map((note) => `  Note: ${note}`);
    return [`${formatHeading(action, group)}:`, ...steps.length > 0 ? steps : ["  No steps."], ...notes];
  });
  for (const [heading, lines] of [["Change first:", gitChanges], ["Blocked:", blockers]] as const) {
    if (lines.length > 0) sections.push([heading, ...lines.map((line) => `  - ${line}`)]);
  }
  return sections.map((lines) => lines.join("\n")).join("\n\n");
}

/** Shows the steps of one task for each stage, and a text that several applications share only once. */
export function formatRootPlan({ stages, notes, skipped, blockers, gitChanges }: RootPlan): string {
  const sections = stages.map(({ title, tasks }) => [
    `${title} (${tasks.length}): ${formatTitles(tasks.map(({ title }) => title))}`,
    ...tasks.length > 1 ? [`  The steps for ${tasks[0]!.title} (-o yaml shows the steps for the others):`] : [],
    ...tasks[0]!.group.steps.map(({ description }, index) => `  ${index + 1}. ${description}`),
  ]);
  const own = stages.flatMap(({ tasks }) => tasks)
    .map(({ title, group }) => ({ object: title, releases: group.releases, texts: group.notes }));
  const lists = {
    "Notes:": [...combine(own, 3), ...notes],
    "Skipped:": combine(skipped.map((one) => ({ ...one, texts: one.causes })), Infinity),
    "Change this, and run the command again:": gitChanges,
    "Blocked:": blockers,
  };
  if (stages.length + blockers.length === 0) sections.push(["No steps."]);
  for (const [heading, lines] of Object.entries(lists)) {
    if (lines.length > 0) sections.push([heading, ...lines.map((line) => `  - ${line}`)]);
  }
  return sections.map((lines) => lines.join("\n")).join("\n\n");
}

/** Joins the texts that differ only in the name of their application. */
function combine(items: { object: string; releases: string[]; texts: string[] }[], maxNames: number): string[] {
  const entries = items.flatMap(({ object, releases, texts }) => {
    const names = [object, ...releases, ...releases.map((key) => key.split("/")[1]!)];
    return texts.map((text) => ({ object, text, form: names.reduce((form, name) => form.replaceAll(name, ""), text) }));
  });
  return [...Map.groupBy(entries, ({ form }) => form).values()].map(([first, ...others]) => {
    const names = others.filter(({ text }) => text !== first!.text).map(({ object }) => object);
    if (names.length === 0) return first!.text;
    return `${first!.text.replace(/\.$/, "")}. The same holds for ${formatTitles(names, maxNames)}.`;
  });
}

/** Names each kind and namespace only once. */
function formatTitles(titles: string[], max = Infinity): string {
  const prefixOf = (title = ""): string => title.slice(0, title.indexOf("/") + 1);
  const short = titles.toSorted().map((title, index, all) =>
    prefixOf(title) === prefixOf(all[index - 1]) ? title.slice(prefixOf(title).length) : title
  );
  return formatNames(short, max);
}

export function formatReleases({ releases }: Group): string {
  return `${releases.length === 1 ? "Release" : "Releases"} ${releases.join(", ")}`;
}

/** Returns the plan for JSON and YAML output. */
export function toReport({ stages: _, isPartial: __, failed: ___, ...plan }: Plan & Partial<RootPlan>): object {
  const groups = plan.groups.map(({ unit: _unit, ...group }) => ({
    ...group,
    tool: group.tool ?? null,
    steps: group.steps.map(({ description, isDone = false }) => ({ description, done: isDone })),
  }));
  return { ...plan, groups };
}

function formatHeading(action: Action, group: Group): string {
  const releases = formatReleases(group);
  if (!group.tool) return releases;
  const objects = `${group.tool}'s ${group.toolObjects.join(", ")}`;
  if (action === "Finish") return `Remove ${objects}, replaced by ${releases}`;
  return action === "Back" ? `From ${releases} back to ${objects}` : `From ${objects} to ${releases}`;
}
