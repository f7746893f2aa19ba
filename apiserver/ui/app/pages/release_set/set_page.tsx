/** The page of a ReleaseSet. @module */
import { SetSubtitle } from "./application_state.tsx";
import type { JSX } from "preact";
import type { ReleaseSet, SetHistoryEntry } from "../../../../../shared/api/mod.ts";
import { describeStepEntry } from "../../../../../shared/api/state/mod.ts";
import { useObject } from "../../api/hooks.ts";
import { GROUP, RELEASE_SETS } from "../../api/resources.ts";
import { Badge, type Column, Empty, PageHeader, Table, type Tone } from "../../components/mod.ts";
import { ActionButtons, ActionDialogs } from "../actions/action_bar.tsx";
import { Events } from "../common/events.tsx";
import { type ObjectKey, ObjectPage, Tabs } from "../common/layout.tsx";
import { ReleaseList } from "../common/release_list.tsx";
import { Overview } from "./overview.tsx";
import { CurrentSet } from "./review.tsx";
import { selectActions, type SetAction } from "./set_action.ts";
import { listSetActions } from "./set_actions.ts";
import { StaleBanner } from "./stale_banner.tsx";
import { HistoryGap } from "../common/history_gap.tsx";
import { Time } from "../../components/time.tsx";
import { Revision } from "./revision.tsx";
import { formatStepName } from "./steps.ts";

const TONES: Record<SetHistoryEntry["result"], Tone> = {
  Progressing: "progress",
  Passed: "ok",
  Deployed: "ok",
  Skipped: "warn",
  Failed: "bad",
  Superseded: "paused",
};

export function ReleaseSetPage({ namespace, name }: ObjectKey): JSX.Element {
  return (
    <ObjectPage name={name} value={useObject<ReleaseSet>(RELEASE_SETS, namespace, name)}>
      {(set) => {
        const actions = listSetActions(set, Date.now());
        return (
          <CurrentSet.Provider value={set}>
            <ActionDialogs actions={actions}>
              <PageHeader title={name} subtitle={<SetSubtitle set={set} />}>
                <ActionButtons actions={selectActions(actions, "header")} />
              </PageHeader>
              <StaleBanner namespace={namespace} />
              <Tabs
                tabs={{
                  Overview: () => <Overview set={set} actions={actions} />,
                  History: () => <History set={set} actions={actions} />,
                  Releases: () => <ReleaseList namespace={namespace} labelSelector={`${GROUP}/release-set=${name}`} />,
                  Events: () => <Events kind="ReleaseSet" namespace={namespace} name={name} />,
                }}
              />
            </ActionDialogs>
          </CurrentSet.Provider>
        );
      }}
    </ObjectPage>
  );
}

/** Lists what each step of a ReleaseSet has deployed, newest first. */
function History({ set, actions }: { set: ReleaseSet; actions: SetAction[] }): JSX.Element {
  const rows = set.status?.history?.toReversed() ?? [];
  if (rows.length === 0) return <Empty title="No history">An entry appears when a step starts a revision.</Empty>;
  const columns: Column<SetHistoryEntry>[] = [
    { title: "Step", cell: (entry) => <bdi>{formatStepName(set, entry)}</bdi> },
    { title: "Revision", width: "26%", cell: (entry) => <DeployedRevision set={set} entry={entry} /> },
    { title: "Result", cell: ({ result }) => <Badge tone={TONES[result]}>{result}</Badge> },
    { title: "Started", cell: ({ startedAt }) => <Time at={startedAt} /> },
    { title: "Trigger", cell: ({ trigger }) => trigger },
    { title: "By", width: "9rem", cell: ({ by }) => <bdi>{by}</bdi> },
    {
      title: "Message",
      width: "32%",
      cell: (entry) => <div class="message">{[entry.reason, describeStepEntry(entry)].filter(Boolean).join("\n")}</div>,
    },
    {
      title: "Actions",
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

/** An entry has its own sources if a revert has since given the revision another commit. */
function DeployedRevision({ set, entry }: { set: ReleaseSet; entry: SetHistoryEntry }): JSX.Element {
  const { revision, sources, startedAt } = entry;
  const status = sources && { revisions: [{ revision, sources, createdAt: startedAt, passedSteps: 0 }] };
  return <Revision set={{ ...set, status: { ...set.status, ...status } }} id={revision} step={entry.step} />;
}
