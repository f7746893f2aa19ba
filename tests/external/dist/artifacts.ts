/** Builds and runs the distributed artifacts for tests. @module */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { VERSION } from "../../../shared/base/version/mod.ts";
import { run } from "../../../scripts/build/run.ts";
import { ROOT } from "../../../scripts/repository.ts";
import { eventually } from "../../support/base/eventually.ts";

/** Runs a task once for all test files of a process. They have separate modules, but share the environment. */
async function runTaskOnce(task: string, flag: string): Promise<void> {
  const marker = `CONVOY_RAN_${task.toUpperCase()}`;
  if (!Deno.env.has(marker)) await run([Deno.execPath(), "task", task, flag], ROOT);
  Deno.env.set(marker, "1");
}

/** Builds both bundles and returns the path of dist/convoy.js. */
export async function ensureBundle(): Promise<string> {
  await runTaskOnce("build", "--no-compile");
  return join(ROOT, "dist/convoy.js");
}

/** Builds the npm package and returns its path. */
export async function ensurePackage(): Promise<string> {
  await ensureBundle();
  await runTaskOnce("package", "--skip-build");
  return join(ROOT, `dist/convoy-${VERSION}.tgz`);
}

export interface Program extends AsyncDisposable {
  pid: number;
  exited: Promise<{ code: number | null; stdout: string; stderr: string }>;
  untilOutput(pattern: RegExp): Promise<void>;
}

/** Starts a command in a new process group, as an interactive shell does. `env` is its entire environment. */
export function startProgram([program, ...args]: readonly string[], cwd: string, env: Record<string, string>): Program {
  const child = spawn(program!, args, { cwd, env, detached: true, stdio: ["ignore", "pipe", "pipe"] });
  let stdout = "";
  let stderr = "";
  let hasExited = false;
  child.stdout.on("data", (chunk) => stdout += chunk);
  child.stderr.on("data", (chunk) => stderr += chunk);
  const exited = once(child, "close").then(([code]) => ({ code, stdout, stderr })).finally(() => hasExited = true);
  return {
    pid: child.pid!,
    exited,
    async untilOutput(pattern) {
      await eventually(() => hasExited || pattern.test(stdout), { timeout: 120_000 }).catch(() => {});
      if (!pattern.test(stdout)) throw new Error(`${program} did not print ${pattern}:\n${stdout}\n${stderr}`);
    },
    async [Symbol.asyncDispose]() {
      if (!hasExited) Deno.kill(-child.pid!, "SIGKILL");
      await exited;
    },
  };
}

/** Runs test steps concurrently. */
export async function runSteps(t: Deno.TestContext, steps: Record<string, () => Promise<void>>): Promise<void> {
  const options = { sanitizeOps: false, sanitizeResources: false, sanitizeExit: false };
  await Promise.all(Object.entries(steps).map(([name, fn]) => t.step({ name, fn, ...options })));
}
