import assert from "node:assert/strict";
import { describeStepEntry } from "../../api/state/mod.ts";
import { StepRecord } from "./record.ts";
import type { Progress } from "./types.ts";

Deno.test("a rollback's history entry accounts for every cluster that got another revision", () => {
  const entry = { step: 1, revision: "a", result: "Progressing" };
  const record = new StepRecord({ steps: [{ step: 1, revision: "a" }], history: [entry] } as Progress, 0, 0);
  const describe = (count: number) => {
    record.noteTargets(new Map(Array.from({ length: count }, (_, i) => [`c${i}`, "b"])));
    return describeStepEntry(record.entry!);
  };
  assert.match(describe(25), /c9 got b instead; 15 more got another revision$/);
  assert.match(describe(10), /c9 got b instead$/);
});
