/** Crash runs that the rotating sample of CI rarely selects, and that have found a fault. */
import assert from "node:assert/strict";
import { recordReference, runWithFault } from "./runner.ts";

Deno.test("Pods that are ready before the health loop learns of their apply must still stay up", async () => {
  const write = "sync the install, manager: patch releases/shop/status on convoy as convoy-release-controller #4";
  const { hit, violations } = await runWithFault(await recordReference("hold"), { kind: "stale", write });
  assert.deepEqual({ hit, violations }, { hit: true, violations: [] });
});
