import assert from "node:assert/strict";
import type { Condition } from "../client/mod.ts";
import { findCondition, setCondition } from "./mod.ts";

const T0 = Date.UTC(2026, 0, 1);
const T1 = T0 + 60_999;
const first = { type: "A", status: "True", reason: "R", message: "m", observedGeneration: 1 } as const;

Deno.test("setCondition() appends a new condition with the current time, truncated to seconds", () => {
  const other: Condition = { type: "Z", status: "False", reason: "R", message: "", lastTransitionTime: "x" };
  assert.deepEqual(setCondition([other], first, T1), [
    other,
    { ...first, lastTransitionTime: "2026-01-01T00:01:00Z" },
  ]);
  assert.equal(setCondition(undefined, first, T0).length, 1);
});

Deno.test("setCondition() updates lastTransitionTime only when the status changes", () => {
  const list = setCondition(undefined, first, T0);
  const reworded = setCondition(list, { ...first, reason: "Other", message: "n", observedGeneration: 2 }, T1);
  assert.equal(findCondition(reworded, "A")?.lastTransitionTime, "2026-01-01T00:00:00Z");
  assert.equal(findCondition(reworded, "A")?.reason, "Other");
  const transitioned = setCondition(reworded, { ...first, status: "Unknown" }, T1);
  assert.equal(findCondition(transitioned, "A")?.lastTransitionTime, "2026-01-01T00:01:00Z");
});

Deno.test("setCondition() returns the same list when nothing changes and never mutates its argument", () => {
  const list = Object.freeze(setCondition(undefined, first, T0).map((c) => Object.freeze(c)));
  assert.equal(setCondition(list, { ...first }, T1), list);
  const next = setCondition(list, { ...first, status: "False" }, T1);
  assert.notEqual(next, list);
  assert.equal(list[0]!.status, "True");
  assert.equal(next.length, 1);
});

Deno.test("setCondition() preserves the order of conditions", () => {
  let list = setCondition(undefined, first, T0);
  list = setCondition(list, { ...first, type: "B" }, T0);
  list = setCondition(list, { ...first, status: "False" }, T1);
  assert.deepEqual(list.map((c) => c.type), ["A", "B"]);
});
