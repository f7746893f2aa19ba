import type { Command } from "commander";
import { describeReadError, readTextFile } from "../../../shared/base/text/mod.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { UsageError } from "../../common/output.ts";
import { parseProcessFile, type ProcessSpec } from "../../run/process_file.ts";
import { convoyCommand } from "../../common/self.ts";
import type { Print } from "../common/shared.ts";
import { collect } from "../../common/flags.ts";
import { whenAborted } from "../../../shared/kube/controller/mod.ts";
import { Backoff, sleep, systemClock } from "../../../shared/base/runtime/mod.ts";
import { parseJsonObject, stringifyJson } from "../../../shared/base/json/mod.ts";
import { createDataDirectory, DEFAULT_DATA_DIR } from "../../common/data_directory.ts";

const RESTART_BACKOFF = { minMs: 500, maxMs: 30_000, jitter: 0 };
/** The restart backoff resets after a process has run this long. */
const STEADY_MS = 60_000;
/** A process that is still running this long after SIGTERM is killed. */
const STOP_MS = 12_000;

const HELP: CommandHelp = {
  group: "operate",
  summary: "Run several processes from a deployment file",
  examples: {
    "Run the roles in three processes": "convoy up -f deploy/three-processes.yaml",
  },
};

export function addUp(program: Command, print: Print): void {
  addCommand(program, "up", HELP)
    .description("Start the processes of a deployment file, restart any that exit, and stop them on SIGTERM.")
    .requiredOption("-f, --file <file>", "deployment file, such as deploy/three-processes.yaml")
    .option("--data-dir <folder>", "data directory, substituted for ${DATA} in the deployment file", DEFAULT_DATA_DIR)
    .option("--set <NAME=VALUE>", "value to substitute for ${NAME} in the deployment file (repeatable)", collect, [])
    .action(async (options: { file: string; dataDir: string; set: string[] }) => {
      const variables: Record<string, string> = { DATA: await Deno.realPath(createDataDirectory(options.dataDir)) };
      for (const s of options.set) {
        const at = s.indexOf("=");
        if (at < 1) throw new UsageError(`Cannot set "${s}": --set takes NAME=VALUE`);
        variables[s.slice(0, at)] = s.slice(at + 1);
      }
      const text = await readTextFile(options.file).catch((error) => {
        throw new UsageError(`Cannot read the deployment file "${options.file}": ${describeReadError(error)}`);
      });
      const specs = parseProcessFile(text, options.file, variables);
      const stop = new AbortController();
      const onSignal = () => stop.abort();
      for (const signal of ["SIGTERM", "SIGINT"] as const) Deno.addSignalListener(signal, onSignal);
      try {
        await superviseAll(specs, stop.signal, print);
      } finally {
        for (const signal of ["SIGTERM", "SIGINT"] as const) Deno.removeSignalListener(signal, onSignal);
      }
    });
}

/** Runs the processes until the signal aborts. Prints a JSON line whenever one starts, becomes ready or exits. */
async function superviseAll(specs: ProcessSpec[], signal: AbortSignal, print: Print): Promise<void> {
  const ready = new Map<string, PromiseWithResolvers<void>>();
  for (const s of specs) if (!ready.has(s.group)) ready.set(s.group, Promise.withResolvers<void>());
  const aborted = whenAborted(signal);
  await Promise.all(specs.map(async (spec) => {
    if (spec.after) await Promise.race([ready.get(spec.after)!.promise, aborted]);
    const backoff = new Backoff(RESTART_BACKOFF);
    while (!signal.aborted) {
      const started = performance.now();
      const code = await runOnce(spec, signal, print, () => ready.get(spec.group)!.resolve());
      if (signal.aborted) break;
      if (performance.now() - started > STEADY_MS) backoff.reset();
      const restartInMs = backoff.next();
      print(JSON.stringify({ process: spec.name, ended: code, restartInMs }));
      await sleep(systemClock, restartInMs, signal).catch(() => {});
    }
  }));
}

async function runOnce(spec: ProcessSpec, signal: AbortSignal, print: Print, onReady: () => void): Promise<number> {
  const [program, ...args] = [...convoyCommand(), ...spec.args];
  const child = new Deno.Command(program!, { args, stdout: "piped", stderr: "inherit", stdin: "null" }).spawn();
  print(JSON.stringify({ process: spec.name, pid: child.pid, started: true }));
  let killTimer: ReturnType<typeof setTimeout> | undefined;
  const onAbort = () => {
    kill(child, "SIGTERM");
    killTimer = setTimeout(() => kill(child, "SIGKILL"), STOP_MS);
  };
  signal.addEventListener("abort", onAbort, { once: true });
  if (signal.aborted) onAbort();
  const lines = child.stdout.pipeThrough(new TextDecoderStream());
  let rest = "";
  for await (const chunk of lines) {
    const parts = (rest + chunk).split("\n");
    rest = parts.pop()!.slice(-65_536);
    for (const line of parts) {
      if (!line.startsWith("{")) continue;
      print(stringifyJson({ process: spec.name, pid: child.pid, ...(parseJsonObject(line) ?? { line }) }));
      if (line.includes('"ready":true')) onReady();
    }
  }
  const { code } = await child.status;
  signal.removeEventListener("abort", onAbort);
  clearTimeout(killTimer);
  return code;
}

function kill(child: Deno.ChildProcess, signal: Deno.Signal): void {
  try {
    child.kill(signal);
  } catch { /* The process has already exited. */ }
}
