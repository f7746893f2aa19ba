/** Interprets the inventory's record of a hook. @module */
import type { JSX } from "preact";
import type { LiveKey } from "../../../../../shared/api/live/mod.ts";
import type { HookRecord } from "../../../../../shared/api/mod.ts";
import { Badge } from "../../components/badge.tsx";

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

export function isHookFailing(hook: HookRecord): boolean {
  return hookState(hook) === "Failed" || hookState(hook) === "Running" && hook.cause !== undefined;
}

/** An ambiguous name in a record has a prefix that ends in "/". */
export function hookKey({ name, group = "", kind = "", namespace = "" }: HookRecord): LiveKey {
  return { group, kind, namespace, name: name.slice(name.lastIndexOf("/") + 1) };
}
