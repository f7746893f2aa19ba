import assert from "node:assert/strict";
import type { HistoryEntry } from "../../../shared/api/history/mod.ts";
import { appendRollout, setRolloutResult } from "./history.ts";

const NOW = Date.UTC(2026, 0, 1);
const row = (revision: string) => ({ revision, renderRef: `r-${revision}` });
const done = { status: "True", reason: "Succeeded", message: "" };
const results = (history: readonly HistoryEntry[] | undefined) => history?.map((r) => `${r.revision} ${r.result}`);

Deno.test("each rollout has one history entry, and an unfinished rollout is marked as superseded", () => {
  let history = appendRollout(undefined, row("a"), NOW);
  history = setRolloutResult(history, done, NOW + 1000)!;
  history = setRolloutResult(history, done, NOW + 5000)!;
  assert.equal(history[0]!.finishedAt, "2026-01-01T00:00:01Z");
  history = appendRollout(history, row("b"), NOW + 10_000);
  history = appendRollout(history, { ...row("c"), by: "ann" }, NOW + 20_000);
  assert.deepEqual(results(history), ["a Succeeded", "b Superseded", "c Progressing"]);
  assert.equal(history[2]!.by, "ann");
});

Deno.test("a failed rollout that is retried automatically or recovers reuses its history entry", () => {
  let history = appendRollout(undefined, row("a"), NOW);
  history = setRolloutResult(history, { status: "False", reason: "TimedOut", message: "too late" }, NOW)!;
  assert.equal(history[0]!.message, "too late");
  history = setRolloutResult(history, done, NOW)!;
  assert.deepEqual([results(history), history[0]!.message], [["a Succeeded"], undefined]);
  history = setRolloutResult(history, { status: "False", reason: "Failed", message: "" }, NOW)!;
  assert.deepEqual(results(appendRollout(history, row("a"), NOW, true)), ["a Progressing"]);
  assert.deepEqual(results(appendRollout(history, row("a"), NOW)), ["a Failed", "a Progressing"]);
});

Deno.test("the history keeps the last 20 entries, and an empty history gets no result", () => {
  let history: HistoryEntry[] | undefined;
  for (let i = 0; i < 25; i++) history = appendRollout(history, row(`${i}`), NOW);
  assert.deepEqual([history!.length, history![0]!.revision], [20, "5"]);
  assert.equal(setRolloutResult(undefined, done, NOW), undefined);
});

Deno.test("start times increase even if the clock does not advance", () => {
  let history = appendRollout(undefined, { ...row("a"), action: "Install" }, NOW);
  history = appendRollout(history, { ...row("a"), action: "Install" }, NOW);
  history = appendRollout(history, { ...row("b"), action: "Upgrade" }, NOW);
  assert.deepEqual(history.map((r) => [r.revision, r.action, r.startedAt]), [
    ["a", "Install", "2026-01-01T00:00:00Z"],
    ["a", "Install", "2026-01-01T00:00:01Z"],
    ["b", "Upgrade", "2026-01-01T00:00:02Z"],
  ]);
});
