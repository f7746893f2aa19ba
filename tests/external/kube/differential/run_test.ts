import assert from "node:assert/strict";
import { customKinds } from "./kinds.ts";
import { runSequences } from "./run.ts";
import { PLAIN } from "./suites.ts";

Deno.test("runSequences: reports an error during the comparison as a failure", async () => {
  const totals = await runSequences({
    kinds: customKinds().slice(0, 1),
    steps: PLAIN,
    reference: { send: () => Promise.reject(new Error("connection refused")), close: () => Promise.resolve() },
    namespaces: ["a"],
    count: 1,
    seed: 1,
    maxFailures: 1,
    repeat: (seed, kind) => `${kind} ${seed}`,
  });
  assert.equal(totals.failures.length, 1);
  assert.match(totals.failures[0]!, /^Shape: a sequence cannot be compared: Error: connection refused/);
  assert.match(totals.failures[0]!, /reproduce: Shape 1$/);
});
