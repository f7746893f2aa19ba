/** Plans the next step for the hooks of one phase, and describes hooks in messages. @module */
import type { HookRecord } from "../../../shared/api/mod.ts";
import { formatList } from "../../../shared/base/format/mod.ts";

type Phase = HookRecord["phase"];

export interface HookState {
  name: string;
  phase: Phase;
  /** Hooks of one phase run in this order. Equal numbers run concurrently. */
  order: number;
  /** A hook is `pending` until it has been started for this Render. */
  state: "pending" | "running" | "succeeded" | "failed";
  message?: string | undefined;
  /** The position of a Sync hook. Kinds that workloads depend on come before the wave's objects, all others after them. */
  sync?: { wave: number; beforeObjects: boolean } | undefined;
}

export type HookStep =
  | { do: "hooks"; phase: Phase; start: readonly HookState[] }
  | { do: "wait"; for: "hooks"; phase: Phase; hooks: readonly HookState[] }
  | { do: "fail"; phase: Phase; hooks: readonly HookState[] };

/** Returns the next step for a phase's hooks, or undefined if none remain. */
export function nextHookStep(phase: Phase, all: readonly HookState[]): HookStep | undefined {
  const hooks = all.filter((h) => h.phase === phase).sort((a, b) => a.order - b.order);
  const failed = hooks.filter((h) => h.state === "failed");
  if (failed.length > 0) return { do: "fail", phase, hooks: failed };
  const first = hooks.find((h) => h.state !== "succeeded");
  if (!first) return undefined;
  const current = hooks.filter((h) => h.order === first.order && h.state !== "succeeded");
  const start = current.filter((h) => h.state === "pending");
  return start.length > 0 ? { do: "hooks", phase, start } : { do: "wait", for: "hooks", phase, hooks: current };
}

export function formatHooks(hooks: readonly HookState[]): string {
  const texts = hooks.map(({ name, phase, state, message }) =>
    `hook ${name} (${phase})${state === "failed" ? " failed" : ""}${message ? `: ${message}` : ""}`
  );
  const canRetry = hooks.some((hook) => hook.state === "failed" && hook.phase !== "PostDelete");
  return formatList(texts) + (canRetry ? "; convoy sync runs it again" : "");
}
