/** Implements `convoy history` for ReleaseSets. @module */
import { isGateEdit, readChanges } from "../../../shared/api/history/mod.ts";
import { RELEASE_SETS, type ReleaseSet, type SetHistoryEntry } from "../../../shared/api/mod.ts";
import {
  describeStepEntry,
  FINAL_STEP_NAME,
  getFinalStep,
  getRevision,
  summarizeRevision,
} from "../../../shared/api/state/mod.ts";
import type { ApiConnection } from "../../common/connect.ts";
import { formatRows, serialize } from "../../common/output.ts";
import { isSingleName, listSelected, type Selection } from "../../common/targets.ts";
import { resolveStep, type StepOptions } from "../../set/selection.ts";

const HEADER = [
  "STEP",
  "STARTED",
  "FINISHED",
  "RESULT",
  "REVISION",
  "SOURCE",
  "TRIGGER",
  "BY",
  "AUTHOR",
  "SUBJECT",
  "MESSAGE",
];
const MAX_SUBJECT_LENGTH = 50;

/** A request to the whole set. */
interface Operation {
  time: string;
  trigger: string;
  by: string | undefined;
  reason: string | undefined;
}

/** Returns what each step of the selected sets has deployed, by step and then oldest first. */
export async function formatSetHistory(
  api: ApiConnection,
  selection: Selection,
  options: StepOptions,
  format: "table" | "json" | "yaml",
  warnAboutGap: (set: ReleaseSet) => void,
): Promise<string> {
  const sets = selection.named.length === 0 ? await listSelected<ReleaseSet>(api, selection) : await Promise.all(
    selection.named.map(({ name }) => api.client.get<ReleaseSet>(RELEASE_SETS, { namespace: api.namespace, name })),
  );
  sets.forEach(warnAboutGap);
  const isSingle = isSingleName(selection);
  const rows = sets.flatMap((set) => {
    const step = resolveStep(set, options);
    const entries = (set.status?.history ?? []).filter((entry) => !step || entry.step === step);
    return entries.sort((a, b) => a.step - b.step).map((entry) => ({ set, entry }));
  });
  if (format !== "table") {
    const entries = rows.map(({ set, entry }) => ({
      ...!isSingle && { namespace: set.metadata.namespace, releaseSet: set.metadata.name },
      ...entry,
      sources: entry.sources ?? getRevision(set, entry.revision)?.sources ?? [],
      change: getRevision(set, entry.revision)?.change,
      operations: listOperationsDuring(set, entry),
    }));
    return serialize(entries, format);
  }
  const lines = rows.map((
    { set, entry },
  ) => [set.metadata.namespace ?? "", set.metadata.name, ...formatCells(set, entry)]);
  for (const set of options.step === undefined ? sets : []) {
    for (const { time, trigger, by = "", reason = "" } of listOperations(set)) {
      lines.push([
        set.metadata.namespace ?? "",
        set.metadata.name,
        "",
        time,
        "",
        "",
        "",
        "",
        trigger,
        by,
        "",
        "",
        reason,
      ]);
    }
  }
  const firstColumn = isSingle ? 2 : selection.allNamespaces ? 0 : 1;
  return formatRows([["NAMESPACE", "RELEASESET", ...HEADER], ...lines].map((cells) => cells.slice(firstColumn)));
}

/** Lists the recent edits of gates, and the requests with a reason that belong to no step, oldest first. */
function listOperations(set: ReleaseSet): Operation[] {
  const deletion = set.spec.approvals?.deletion;
  const changes = readChanges(set);
  return [
    ...changes.filter(({ trigger }) => ["Sync", "Pause", "Unpause"].includes(trigger)),
    ...changes.filter(isGateEdit).map((edit) => ({
      ...edit,
      reason: [edit.detail, edit.reason].filter(Boolean).join(": "),
    })),
    ...deletion ? [{ ...deletion, trigger: "DeletionApproval" }] : [],
  ]
    .filter(({ reason }) => reason)
    .map(({ at = "", trigger, by, reason }) => ({ time: at, trigger, by, reason }))
    .sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
}

/** As in a Release's history, an operation belongs to the last entry that started before it. */
function listOperationsDuring(set: ReleaseSet, entry: SetHistoryEntry): Operation[] | undefined {
  const { history = [] } = set.status ?? {};
  const operations = listOperations(set).filter(({ time }) =>
    entry === (history.findLast(({ startedAt }) => Date.parse(startedAt) <= Date.parse(time)) ?? history[0])
  );
  return operations.length > 0 ? operations : undefined;
}

function formatCells(set: ReleaseSet, entry: SetHistoryEntry): string[] {
  const { version, author, subject } = summarizeRevision(set, entry.revision, entry);
  // Without an approval, the rollout is attributed to the user who changed the set.
  const change = entry.trigger === "Promotion" && !entry.sources ? getRevision(set, entry.revision)?.change : undefined;
  const name = entry.name ?? (entry.step === getFinalStep(set) ? FINAL_STEP_NAME : "");
  return [
    `${entry.step} ${name}`.trim(),
    entry.startedAt,
    entry.finishedAt ?? "",
    entry.result,
    entry.revision,
    version,
    entry.trigger,
    entry.by ?? change?.by ?? "",
    author,
    subject.length > MAX_SUBJECT_LENGTH ? `${subject.slice(0, MAX_SUBJECT_LENGTH - 1)}…` : subject,
    [entry.by ? entry.reason : change?.reason, describeStepEntry(entry)].filter(Boolean).join("; "),
  ];
}
