import assert from "node:assert/strict";
import type { HookRecord } from "../../../shared/api/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import type { StartDelay } from "../caches/hook_cache.ts";
import { selectHooks } from "../../../shared/release/diff/mod.ts";
import { computeHookStates, type HookOperation } from "./state.ts";

const NOW = Date.UTC(2026, 0, 1, 12);
const MINUTE = 60_000;
const run: HookOperation = {
  renderRef: "A",
  startedAt: NOW - 10 * MINUTE,
  attemptedAt: NOW - 10 * MINUTE,
  now: NOW,
  timeout: 5 * MINUTE,
};
const at = (minutes: number) => rfc3339(NOW + minutes * MINUTE);
const started = { renderRef: "A", run: at(-10), startedAt: at(-1) };
const assessed = { ...started, assessedRun: at(-10) };
const delay = (overrides: Partial<StartDelay> = {}): StartDelay => ({
  cause: "Transient",
  message: "waits",
  retryAt: NOW + 500,
  attempts: 1,
  attemptedAt: run.attemptedAt,
  ...overrides,
});

const CASES: {
  name: string;
  record?: Partial<HookRecord>;
  run?: Partial<HookOperation>;
  delay?: StartDelay;
  kind?: string;
  timeout?: string;
  want: [state: string, message?: string | undefined, due?: number];
}[] = [
  { name: "no record", want: ["pending"] },
  {
    name: "recorded, but possibly not created",
    record: { renderRef: "A", run: at(-10) },
    want: ["pending"],
  },
  { name: "created, but not assessed", record: started, want: ["running", undefined, 4 * MINUTE] },
  {
    name: "running",
    record: { ...assessed, state: "Running", message: "1 active" },
    want: ["running", "1 active", 4 * MINUTE],
  },
  { name: "succeeded", record: { ...assessed, state: "Succeeded", finishedAt: at(0) }, want: ["succeeded"] },
  { name: "failed", record: { ...assessed, state: "Failed", message: "cause" }, want: ["failed", "cause"] },
  {
    name: "assessed for an earlier run",
    record: { ...started, state: "Succeeded", assessedRun: at(-20) },
    want: ["running", undefined, 4 * MINUTE],
  },
  { name: "ran for another Render", record: { ...assessed, renderRef: "B", state: "Succeeded" }, want: ["pending"] },
  {
    name: "ran for an earlier rollout of this Render",
    record: { ...assessed, run: at(-30), assessedRun: at(-30), state: "Succeeded" },
    want: ["pending"],
  },
  {
    name: "timed out without a status",
    record: { ...started, startedAt: at(-5) },
    want: ["failed", "timed out after 300s with no status reported; check that the health role is running"],
  },
  {
    name: "timed out",
    record: { ...assessed, startedAt: at(-6), state: "Running", message: "1 active" },
    want: ["failed", "timed out after 300s (1 active)"],
  },
  {
    name: "succeeded after its timeout",
    record: { ...assessed, startedAt: at(-9), state: "Succeeded" },
    want: ["succeeded"],
  },
  {
    name: "has its own timeout",
    record: { ...started, startedAt: at(-6) },
    timeout: "8m",
    want: ["running", undefined, 2 * MINUTE],
  },
  {
    name: "failed in an earlier attempt",
    record: { ...assessed, state: "Failed" },
    run: { attemptedAt: NOW },
    want: ["pending"],
  },
  {
    name: "timed out in an earlier attempt",
    record: { ...started, startedAt: at(-8) },
    run: { attemptedAt: NOW },
    want: ["pending"],
  },
  {
    name: "still running from an earlier attempt",
    record: started,
    run: { attemptedAt: NOW },
    want: ["running", undefined, 4 * MINUTE],
  },
  {
    name: "succeeded in an earlier attempt",
    record: { ...assessed, state: "Succeeded" },
    run: { attemptedAt: NOW },
    want: ["succeeded"],
  },
  { name: "an applied ConfigMap", kind: "ConfigMap", record: started, want: ["succeeded"] },
  { name: "delayed", delay: delay(), want: ["running", "waits", 500] },
  { name: "rejected", delay: delay({ cause: "Rejected" }), want: ["failed", "waits", 500] },
  { name: "backoff has expired", delay: delay({ cause: "Rejected", retryAt: NOW }), want: ["pending"] },
  {
    name: "a new attempt ignores the backoff",
    delay: delay({ cause: "Rejected", attemptedAt: NOW - 20 * MINUTE }),
    want: ["pending"],
  },
  {
    name: "missed its start deadline",
    delay: delay(),
    record: { waitingSince: at(-5) },
    want: ["failed", "did not start within 300s: waits", 500],
  },
];

Deno.test("the state of a hook follows from its record", () => {
  for (const testCase of CASES) {
    const kind = testCase.kind ?? "Job";
    const annotations = {
      "convoy.kumodo.io/hook": "PreApply",
      ...(testCase.timeout ? { "convoy.kumodo.io/hook-timeout": testCase.timeout } : {}),
    };
    const object = { apiVersion: kind === "Job" ? "batch/v1" : "v1", kind, metadata: { name: "h", annotations } };
    const hooks = selectHooks([object], ["PreApply"], { action: "Upgrade" });
    const { name } = hooks[0]!;
    const records = testCase.record ? [{ name, phase: "PreApply" as const, ...testCase.record }] : [];
    const delays = new Map(testCase.delay ? [[`PreApply|${name}`, testCase.delay]] : []);
    const [found] = computeHookStates(hooks, records, { ...run, ...testCase.run }, delays);
    const [state, message, due] = testCase.want;
    assert.deepEqual([found!.state, found!.message, found!.requeueAfter], [state, message, due], testCase.name);
  }
});
