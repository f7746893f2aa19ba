/** Shows the last run of each hook. @module */
import type { JSX } from "preact";
import type { HookRecord } from "../../../../../shared/api/mod.ts";
import { Badge } from "../../components/badge.tsx";
import { Empty } from "../../components/states.tsx";
import { type Column, Table } from "../../components/table.tsx";
import { formatObject } from "../common/format.ts";
import { formatElapsed, Time } from "../common/time.tsx";

const TONES = { Succeeded: "ok", Failed: "bad", Running: "progress", Pending: "progress", Unknown: "unknown" } as const;

/** A recorded state counts only if it refers to the hook's latest run. */
export function hookState({ state, run, assessedRun }: HookRecord): keyof typeof TONES {
  return state && assessedRun === run ? state : "Pending";
}

export function HookBadge({ hook, stale }: { hook: HookRecord; stale: string | undefined }): JSX.Element {
  const state = hookState(hook);
  const isFinal = state === "Succeeded" || state === "Failed";
  return stale && !isFinal
    ? <Badge tone="stale" title={stale}>Stale, was {state}</Badge>
    : <Badge tone={TONES[state]}>{state}</Badge>;
}

export function Hooks({ hooks, stale }: { hooks: HookRecord[]; stale: string | undefined }): JSX.Element {
  if (hooks.length === 0) return <Empty title="No hooks have run">Hooks run before, during or after a rollout.</Empty>;
  const isCurrent = (hook: HookRecord) => hookState(hook) !== "Pending";
  const columns: Column<HookRecord>[] = [
    { title: "Phase", width: "7rem", cell: (hook) => hook.phase },
    { title: "Hook", cell: (hook) => <strong>{formatObject(hook)}</strong> },
    { title: "State", width: "9rem", cell: (hook) => <HookBadge hook={hook} stale={stale} /> },
    { title: "Started", width: "8rem", cell: (hook) => <Time at={hook.startedAt} /> },
    {
      title: "Duration",
      width: "6rem",
      cell: (hook) => isCurrent(hook) && formatElapsed(hook.startedAt, hook.finishedAt),
    },
    { title: "Message", width: "40%", cell: (hook) => isCurrent(hook) && <span class="message">{hook.message}</span> },
  ];
  const rows = hooks.toSorted((a, b) => (a.startedAt ?? "~") < (b.startedAt ?? "~") ? -1 : 1);
  return <Table label="Hooks" columns={columns} rows={rows} rowKey={(hook) => `${hook.phase} ${hook.name}`} />;
}
