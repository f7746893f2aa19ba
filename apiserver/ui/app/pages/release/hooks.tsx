/** Shows the last run of each hook. @module */
import type { JSX } from "preact";
import type { HookRecord } from "../../../../../shared/api/mod.ts";
import { type Column, Empty, Table } from "../../components/mod.ts";
import { formatObject } from "../common/format.ts";
import { formatElapsed, Time } from "../../components/time.tsx";
import { selectionHref } from "./tree_model.ts";
import { hookObject, readHookState, type Staleness } from "../../../../../shared/api/state/mod.ts";
import { ResultBadge } from "./entry_state.tsx";

export function Hooks({ hooks, stale }: { hooks: HookRecord[]; stale: Staleness }): JSX.Element {
  if (hooks.length === 0) return <Empty title="No hooks have run">Hooks run before, during or after a rollout.</Empty>;
  const columns: Column<HookRecord>[] = [
    { title: "Phase", width: "7rem", cell: (hook) => hook.phase },
    { title: "Hook", cell: (hook) => <a href={selectionHref(hookObject(hook))}>{formatObject(hook)}</a> },
    { title: "State", width: "9rem", cell: (hook) => <ResultBadge {...readHookState(hook, stale)} /> },
    { title: "Started", width: "8rem", cell: (hook) => <Time at={hook.startedAt} /> },
    {
      title: "Duration",
      width: "6rem",
      cell: (hook) => hook.assessedRun === hook.run && formatElapsed(hook.startedAt, hook.finishedAt),
    },
    { title: "Message", width: "40%", cell: (hook) => <span class="message">{readHookState(hook).message}</span> },
  ];
  const rows = hooks.toSorted((a, b) => (a.startedAt ?? "~") < (b.startedAt ?? "~") ? -1 : 1);
  return <Table label="Hooks" columns={columns} rows={rows} rowKey={(hook) => `${hook.phase} ${hook.name}`} />;
}
