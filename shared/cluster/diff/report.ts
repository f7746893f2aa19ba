/** The one builder of diff reports, as text or as a ReleaseDiff document. It yields one object at a time. @module */
import { API_VERSION, type Release } from "../../api/mod.ts";
import { stringifyJson } from "../../base/json/mod.ts";
import { toYaml } from "../../base/yaml/mod.ts";
import { changedFields, type FieldChange } from "./fields.ts";
import { formatObjectPath, type ObjectChange } from "./objects.ts";
import { unifiedDiff } from "./unified_diff.ts";
import type { EntryKey } from "../../status/inventory/mod.ts";

/** The type of change to an object. */
type Change = "Added" | "Removed" | "Changed";

export interface ReportEntry extends EntryKey {
  change: Change | "Unknown";
  /** The changed fields. Set only if `change` is Changed. */
  fields?: FieldChange[];
  /** The reason why the object could not be compared. */
  message?: string;
}

/** The paths that were added to a live object manually. They do not count as a change. */
export interface AddedFields extends Pick<ReportEntry, "group" | "kind" | "namespace" | "name"> {
  paths: string[];
}

/** Explains how a rollout treats an object, where the compared objects do not show it. */
export interface ObjectNote extends Pick<ReportEntry, "group" | "kind" | "namespace" | "name"> {
  message: string;
  /** The consequence that the message describes. Only a review has it. */
  effect?: "Delete" | "Keep" | "Recreate" | undefined;
}

/** A hook that the rollout of the new side would run. */
export interface PlannedHook {
  phase: string;
  kind: string;
  name: string;
}

/** The parts of a diff that do not count as changes. */
export interface DiffRemarks {
  addedFields?: AddedFields[] | undefined;
  notes?: ObjectNote[] | undefined;
  /** In execution order. */
  hooks?: PlannedHook[] | undefined;
  /** Why the old side may be another revision than the cluster runs, so that the diff does not predict the rollout. */
  incomplete?: string | undefined;
  /** Why the rollout can change more than the diff shows. */
  warning?: string | undefined;
}

export interface ReleaseDiff extends DiffRemarks {
  from: object;
  to: object;
  objects: ReportEntry[];
  summary: Record<"added" | "removed" | "changed" | "unknown" | "unchanged", number>;
}

/** `origin` identifies a side in JSON and YAML, and `label` in text. */
export interface DiffSide {
  origin: object;
  label: string;
}

/** The masked result of a comparison. */
export interface DiffContent {
  from: DiffSide;
  to: DiffSide;
  changes: readonly ObjectChange[];
  /** The objects that could not be compared, or whose values are not available. */
  withheld?: readonly ReportEntry[];
  /** The number of objects on the new side, including those that could not be compared. */
  total: number;
  /** Whether the changes have passed a strict mask. */
  isStrict?: boolean;
  remarks: DiffRemarks;
}

export function toDiffSide({ renderRef, revision }: { renderRef: string; revision: string }): DiffSide {
  return { origin: { renderRef, revision }, label: `${renderRef.slice(0, 19)} ${revision}`.trimEnd() };
}

export function describeCluster({ spec: { cluster } }: Release): DiffSide {
  return { origin: { live: true, cluster: cluster.name }, label: `live on ${cluster.name}` };
}

/** Yields the text of a report without its remarks. */
export function* formatChanges(content: Omit<DiffContent, "total" | "remarks">): Generator<string> {
  const { from, to, changes, withheld = [], isStrict } = content;
  if (isStrict && changes.length > 0) {
    yield "# Values are hidden where they may come from a Secret or an encrypted file.\n";
  }
  for (const change of changes) yield unifiedDiff(change, { from: from.label, to: to.label });
  yield* withheld.map(formatChangedPaths);
}

export function* toReportEntries(changes: Iterable<ObjectChange>): Generator<ReportEntry & { change: Change }> {
  for (const { from, to, group, kind, namespace, name } of changes) {
    const change: Change = !from ? "Added" : !to ? "Removed" : "Changed";
    yield { group, kind, namespace, name, change, ...(from && to ? { fields: changedFields(from, to) } : {}) };
  }
}

/** Yields a report in chunks. @param fields further fields of the {@link ReleaseDiff} */
export function* formatDiff(
  { metadata: { name, namespace } }: Pick<Release, "metadata">,
  content: DiffContent,
  format: "text" | "json" | "yaml",
  fields: object = {},
): Generator<string> {
  const { from, to, changes, withheld = [], total, isStrict, remarks } = content;
  if (format === "text") {
    yield* formatChanges(content);
    return yield formatRemarks(remarks);
  }
  const notes = remarks.notes?.map(({ effect: _, ...note }) => note);
  const header = {
    apiVersion: API_VERSION,
    kind: "ReleaseDiff",
    metadata: { name, namespace },
    from: from.origin,
    to: to.origin,
    ...isStrict && changes.length + withheld.length > 0 && { valuesHidden: true },
    ...fields,
    ...Object.fromEntries(Object.entries({ ...remarks, notes }).filter(([, remark]) => remark?.length)),
  };
  const entries = [toReportEntries(changes), withheld].values().flatMap((list) => list);
  const isJson = format === "json";
  yield isJson ? `${stringifyJson(header).slice(0, -1)},"objects":[` : toYaml(header, { sortKeys: false });
  const count = { added: 0, removed: 0, changed: 0, unknown: 0 };
  let separator = isJson ? "" : "objects:\n";
  for (const entry of entries) {
    count[entry.change.toLowerCase() as keyof typeof count]++;
    yield separator + (isJson ? stringifyJson(entry) : toYaml([entry], { sortKeys: false }));
    separator = isJson ? "," : "";
  }
  const summary = { ...count, unchanged: total - count.added - count.changed - count.unknown };
  if (isJson) yield `],"summary":${stringifyJson(summary)}}\n`;
  else yield (separator === "" ? "" : "objects: []\n") + toYaml({ summary }, { sortKeys: false });
}

const CHANGE_DESCRIPTIONS = {
  Added: "not in the Render",
  Removed: "missing on the cluster",
  Changed: "changed on the cluster",
  Unknown: "unknown",
};

/** Formats an entry whose live values are unavailable as its name followed by the changed paths. */
export function formatChangedPaths(entry: ReportEntry): string {
  const header = `${formatObjectPath(entry)}: ${entry.message ?? CHANGE_DESCRIPTIONS[entry.change]}\n`;
  return header + (entry.fields ?? []).map(({ path }) => `  ${path}\n`).join("");
}

/** Formats the remarks as comment lines, which can follow a unified diff. */
export function formatRemarks({ addedFields = [], notes = [], hooks = [], incomplete, warning }: DiffRemarks): string {
  const lines = [
    ...addedFields.flatMap((entry) => [
      `${formatObjectPath(entry)}: added manually, not drift`,
      ...entry.paths.map((path) => `  ${path}`),
    ]),
    ...notes.map((note) => `${formatObjectPath(note)}: ${note.message}`),
    ...hooks.map(({ phase, kind, name }) =>
      `Hook ${kind}/${name} ${phase === "OnFailure" ? "runs if the rollout fails" : "will run"} (${phase})`
    ),
    ...incomplete ? [`Incomplete: ${incomplete}`] : [],
    ...warning ? [`Warning: ${warning}`] : [],
  ];
  return lines.map((line) => `# ${line.replaceAll("\n", " ")}\n`).join("");
}
