/** Lists a Release's rollouts, newest first. @module */
import type { JSX } from "preact";
import {
  describeHistoryRow,
  type HistoryEntry,
  type HistoryRow,
  listHistoryRows,
  withChangingCommit,
} from "../../../../../shared/api/history/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import { shortenImage } from "../../../../../shared/api/state/mod.ts";
import { Badge, type Column, Empty, Table, type Tone } from "../../components/mod.ts";
import { withQuery } from "../../router.ts";
import { ActionButtons, ActionDialogs } from "../actions/action_bar.tsx";
import { historyActions } from "../actions/release_actions.tsx";
import { formatReason } from "../common/format.ts";
import { ReleaseMessage, ValuesVersion } from "../common/release_version.tsx";
import { formatReleaseVersion } from "../common/renders.ts";
import { locateVersions, Version } from "../common/version.tsx";
import { ImageList } from "./images.tsx";
import { HistoryGap } from "../common/history_gap.tsx";
import { formatElapsed, Time } from "../../components/time.tsx";

const TONES: Record<HistoryEntry["result"], Tone> = {
  Progressing: "progress",
  Succeeded: "ok",
  Failed: "bad",
  TimedOut: "bad",
  HookFailed: "bad",
  Superseded: "paused",
  Suspended: "paused",
};

export function History({ release }: { release: Release }): JSX.Element {
  const { renders = [] } = release.status ?? {};
  const history = listHistoryRows(release.status);
  if (history.length === 0) {
    return (
      <Empty title="No rollouts yet">
        The <a href={withQuery({ tab: "" })}>overview</a> says what the Release waits for.
      </Empty>
    );
  }
  function diffLink(rollout: HistoryRow): JSX.Element | false {
    const from = history[history.indexOf(rollout) - 1]?.renderRef ?? "";
    const to = rollout.renderRef;
    const isRetained = [from, to].every((ref) => renders.some((row) => row.renderRef === ref));
    return isRetained && from !== to && <a href={withQuery({ tab: "diff", from, to })}>Changes</a>;
  }
  const actions = historyActions(release);
  function rollbackButton({ result, renderRef }: HistoryRow): JSX.Element | undefined {
    const action = result === "Succeeded" ? actions.get(renderRef) : undefined;
    return action && <ActionButtons actions={[action]} />;
  }
  const columns: Column<HistoryRow>[] = [
    {
      title: "Result",
      sortBy: ({ result }) => result,
      width: "8.5rem",
      cell: ({ result }) => result && <Badge tone={TONES[result]}>{formatReason(result)}</Badge>,
    },
    {
      title: "Version",
      sortBy: (row) => formatReleaseVersion(release, withChangingCommit(row).revision),
      cell: (row) => <RowVersion release={release} row={row} />,
    },
    {
      title: "Trigger",
      sortBy: describeTrigger,
      cell: (row) => (
        <>
          <span class="message">{describeTrigger(row)}</span>
          <p class="message muted small">
            <ReleaseMessage release={release} text={describeHistoryRow(row)} />
          </p>
        </>
      ),
    },
    {
      title: "Started",
      sortBy: ({ startedAt }) => Date.parse(startedAt),
      width: "7.5rem",
      cell: ({ startedAt }) => <Time at={startedAt} />,
    },
    {
      title: "Duration",
      sortBy: ({ startedAt, finishedAt = startedAt }) => Date.parse(finishedAt) - Date.parse(startedAt),
      width: "6.5rem",
      isSecondary: true,
      cell: ({ startedAt, finishedAt, result }) => result && formatElapsed(startedAt, finishedAt),
    },
    {
      title: "Actions",
      width: "14rem",
      cell: (row) => <div class="row-actions">{diffLink(row)} {rollbackButton(row)}</div>,
    },
  ];
  return (
    <ActionDialogs actions={[...actions.values()]}>
      <HistoryGap object={release} />
      <div class="release-history">
        <Table
          stacked
          label="History"
          columns={columns}
          rows={history.toReversed()}
          rowKey={(row) => String(history.indexOf(row))}
        />
      </div>
    </ActionDialogs>
  );
}

function RowVersion({ release, row }: { release: Release; row: HistoryRow }): JSX.Element {
  const { revision, commit, valuesRevision, images } = withChangingCommit(row);
  return (
    <>
      <Version {...locateVersions(release)} revision={revision} subject={commit?.subject} />
      {commit?.author && <p class="message muted small">{commit.author}</p>}
      {valuesRevision && (
        <p class="muted small">
          Values <ValuesVersion release={release} revision={valuesRevision} />
        </p>
      )}
      {images && <ImageList lines={Object.values(images).map(shortenImage)} />}
    </>
  );
}

function describeTrigger({ trigger, action, by }: HistoryRow): string {
  // Earlier versions recorded no trigger.
  return `${formatReason(trigger ?? action ?? "")}${by ? ` by ${by}` : ""}`;
}
