/** Lists what each step of a ReleaseSet has deployed, newest first. @module */
import type { JSX } from "preact";
import type { ReleaseSet, SetHistoryEntry } from "../../../../../shared/api/mod.ts";
import { describeStepEntry } from "../../../../../shared/api/state/mod.ts";
import { Badge, type Column, Empty, Table, type Tone } from "../../components/mod.ts";
import { Time } from "../../components/time.tsx";
import { ActionButtons } from "../actions/action_bar.tsx";
import { HistoryGap } from "../common/history_gap.tsx";
import { Revision } from "./revision.tsx";
import { selectActions, type SetAction } from "./set_action.ts";
import { formatStepName } from "./steps.ts";
import { rewordMessage } from "./wording.ts";

const TONES: Record<SetHistoryEntry["result"], Tone> = {
  Progressing: "progress",
  Passed: "ok",
  Deployed: "ok",
  Skipped: "warn",
  Failed: "bad",
  Superseded: "paused",
};

export function History({ set, actions }: { set: ReleaseSet; actions: SetAction[] }): JSX.Element {
  const rows = set.status?.history?.toReversed() ?? [];
  if (rows.length === 0) return <Empty title="No history">An entry appears when a step starts a version.</Empty>;
  const columns: Column<SetHistoryEntry>[] = [
    {
      title: "Step",
      sortBy: ({ step }) => step,
      width: "16%",
      cell: (entry) => <bdi>{formatStepName(set, entry)}</bdi>,
    },
    { title: "Version", cell: (entry) => <Revision set={set} id={entry.revision} step={entry.step} place={entry} /> },
    {
      title: "Result",
      sortBy: ({ result }) => result,
      width: "8.25rem",
      cell: ({ result }) => <Badge tone={TONES[result]}>{result}</Badge>,
    },
    {
      title: "Started",
      sortBy: ({ startedAt }) => startedAt,
      width: "7.5rem",
      cell: ({ startedAt }) => <Time at={startedAt} />,
    },
    { title: "Why", cell: (entry) => <Cause set={set} entry={entry} /> },
    {
      title: "Actions",
      width: "7rem",
      cell: ({ step, revision }) => <ActionButtons actions={selectActions(actions, `history/${step}/${revision}`)} />,
    },
  ];
  return (
    <div class="set-history">
      <HistoryGap object={set} />
      <Table
        stacked
        label="History"
        columns={columns}
        rows={rows}
        rowKey={({ step, revision, trigger, startedAt }) => `${step} ${revision} ${trigger} ${startedAt}`}
      />
    </div>
  );
}

function Cause({ set, entry }: { set: ReleaseSet; entry: SetHistoryEntry }): JSX.Element {
  const { trigger, by, reason } = entry;
  const message = [reason, rewordMessage(set, describeStepEntry(entry))].filter(Boolean).join("\n");
  return (
    <>
      {trigger === "Promotion" && by ? "Approved" : trigger}
      {by && " by "}
      <bdi>{by}</bdi>
      {message && <div class="message muted">{message}</div>}
    </>
  );
}
