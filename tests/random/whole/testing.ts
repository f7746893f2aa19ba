/** Helpers for test files that run seeds or scripts. @module */
import assert from "node:assert/strict";
import { closeEngines } from "../../harness/platform/virtual_time.ts";
import type { RunResult } from "./run.ts";
import { formatScript } from "./script.ts";

export function test(name: string, run: () => Promise<void>): void {
  Deno.test(name, () => run().finally(closeEngines));
}

export function assertPassed({ failure, script }: RunResult): void {
  assert.equal(
    failure,
    undefined,
    `${failure?.message}\ndeno task test:whole --trace --replay '${formatScript(script)}'`,
  );
}
