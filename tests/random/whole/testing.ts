/** Helpers for test files that run seeds or scripts. @module */
import assert from "node:assert/strict";
import type { RunResult } from "./run.ts";
import { formatScript } from "./script.ts";

export function assertPassed({ failure, script }: RunResult): void {
  assert.equal(
    failure,
    undefined,
    `${failure?.message}\ndeno task test:whole --trace --replay '${formatScript(script)}'`,
  );
}
