/** Reduces a failing script to a short one that violates the same rule. @module */
import { type RunOptions, type RunResult, runScript } from "./run.ts";
import type { Script } from "./script.ts";

const MAX_RUNS = 120;

export async function shrink(failed: RunResult, options: RunOptions = {}): Promise<RunResult> {
  let best = failed;
  let runs = 0;
  async function tryScript(script: Script): Promise<boolean> {
    if (runs++ >= MAX_RUNS || !script.some(([word]) => word === "app")) return false;
    const result = await runScript(script, options);
    if (result.failure?.rule !== failed.failure!.rule) return false;
    best = result;
    return true;
  }
  async function removeLines(size: number): Promise<void> {
    for (let end = best.script.length; end > 0; end = Math.min(end - size, best.script.length)) {
      const isKept = (words: readonly string[], index: number): boolean =>
        index < end - size || index >= end || size > 1 && words[0] === "app";
      const script = best.script.filter(isKept);
      if (script.length < best.script.length) await tryScript(script);
    }
  }
  for (const size of [8, 4, 2, 1]) await removeLines(size);
  // Traits and the edits of a commit are optional words.
  for (let line = 0; line < best.script.length; line++) {
    const first = { app: 2, commit: 1, plan: 1 }[best.script[line]![0]!] ?? Infinity;
    for (let index = best.script[line]!.length - 1; index >= first && line < best.script.length; index--) {
      await tryScript(best.script.with(line, best.script[line]!.toSpliced(index, 1)));
    }
  }
  await removeLines(1);
  return best;
}
