/** A worker thread for crash runs. The first message contains the reference runs, and each later one a task. @module */
/// <reference lib="deno.worker" />
import { type Reference, runWithFault } from "./runner.ts";
import type { ScriptName } from "./rollout.ts";
import type { Fault } from "./fault_injector.ts";

export interface Task extends Fault {
  script: ScriptName;
}

let references: readonly Reference[] = [];

self.onmessage = async ({ data }: MessageEvent<Task | readonly Reference[]>) => {
  if (!("script" in data)) {
    references = data;
    return;
  }
  try {
    self.postMessage(await runWithFault(references.find((r) => r.script === data.script)!, data));
  } catch (error) {
    const violations = [error instanceof Error ? error.stack ?? error.message : String(error)];
    self.postMessage({ hit: true, violations, slowestMs: 0 });
  }
};
