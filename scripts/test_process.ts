/** Runs a group of test files in one `deno test` process, independently of the user's setup. @module */
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { pathToFileURL } from "node:url";
import { ROOT } from "./repository.ts";
import type { Environment, Group } from "./test_suites.ts";
import type { FileTimes } from "./test_times.ts";

export interface Counts {
  passed: number;
  failed: number;
  skipped: number;
}

export interface GroupResult extends Counts {
  output: string;
  times: FileTimes;
}

/**
 * Optimizes only the hottest functions, because a test process ends before optimizing more pays off. The processes already
 * use every core, so the garbage collector runs less often and on one thread.
 */
export const V8_FLAGS = "--v8-flags=--wasm-tiering-budget=500000000,--invocation-count-for-turbofan=100000," +
  "--no-flush-bytecode,--min-semi-space-size=64,--max-semi-space-size=64,--initial-old-space-size=384,--single-threaded-gc";
const LOOPBACK = "localhost,127.0.0.0/8,127.0.0.1,::1";

/** Reads the counts from the last summary line of `deno test`; undefined when there is none. */
export function parseSummary(text: string): Counts | undefined {
  const lines = [...text.matchAll(/^(?:ok|FAILED) \| (\d+) passed(?: \(\d+ steps?\))? \| (\d+) failed(.*)$/gm)];
  const last = lines.at(-1);
  if (!last) return undefined;
  const ignored = /(\d+) ignored/.exec(last[3] ?? "");
  return { passed: Number(last[1]), failed: Number(last[2]), skipped: ignored ? Number(ignored[1]) : 0 };
}

/**
 * Removes the user's settings for git, tracing and colors.
 * @param needsService whether the tests may download programs and use the cluster in `KUBECONFIG`
 */
export function isolateEnvironment(user: Environment, needsService: boolean): Environment {
  const isKept = (name: string): boolean =>
    !/^(GIT_|OTEL_|FORCE_COLOR$)/.test(name) && (needsService || !/_proxy$|^KUBECONFIG$|^KUBERNETES_/i.test(name));
  const kept = Object.fromEntries(Object.entries(user).filter(([name]) => isKept(name)));
  if (Object.keys(kept).some((name) => /_proxy$/i.test(name))) {
    kept["NO_PROXY"] = kept["no_proxy"] = [LOOPBACK, kept["NO_PROXY"] ?? kept["no_proxy"] ?? []].flat().join();
  }
  return {
    ...kept,
    GIT_CONFIG_GLOBAL: join(ROOT, "tests/support/git/gitconfig"),
    GIT_CONFIG_NOSYSTEM: "1",
    NO_COLOR: "1",
  };
}

/** Whether `deno test` writes a report. It then gets the files themselves, so that the report names them. */
export function wantsReport(flags: readonly string[]): boolean {
  return flags.some((flag) => flag.startsWith("--junit-path"));
}

/** Writes a module that registers the tests of the files in order, and their times to the file `times` next to it. */
async function writeGroupModule(module: string, files: readonly string[]): Promise<void> {
  const quote = (file: string): string => JSON.stringify(new URL(file, pathToFileURL(`${ROOT}/`)));
  const imports = files.map((file) =>
    `await import(${quote(file)});\nendFile(${JSON.stringify(file)}, new URL("times", import.meta.url));\n`
  );
  await Deno.writeTextFile(
    module,
    `import { endFile } from ${quote("tests/support/base/timing.ts")};\n${imports.join("")}`,
  );
}

/** Runs the group with exactly its variables. A run that ends without a summary counts as one failure. */
export async function runGroup(
  { files, environment }: Group,
  flags: readonly string[],
  onLine: (line: string) => void,
): Promise<GroupResult> {
  const dir = await Deno.makeTempDir({ prefix: "convoy-tests-" });
  await using _dir = { [Symbol.asyncDispose]: () => Deno.remove(dir, { recursive: true }) };
  const module = join(dir, "group.js");
  await writeGroupModule(module, files);
  const modules = wantsReport(flags) ? files : [module];
  const preloads = ["seed", "reuse_engines"].map((name) => `--preload=./tests/support/base/${name}.ts`);
  const child = new Deno.Command(Deno.execPath(), {
    args: ["test", "-A", "--quiet", "--no-check", V8_FLAGS, "--config=deno.json", ...preloads, ...flags, ...modules],
    cwd: ROOT,
    clearEnv: true,
    env: environment,
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  let output = "";
  const addLine = (line: string): void => {
    output += `${line}\n`;
    onLine(line);
  };
  if (environment["CONVOY_RESTART"]) addLine(`CONVOY_RESTART=${environment["CONVOY_RESTART"]}`);
  await Promise.all([child.stdout, child.stderr].map(async (stream) => {
    for await (const line of createInterface(Readable.from(stream))) {
      if (!line.startsWith("(end of file)")) addLine(line);
    }
  }));
  const { success } = await child.status;
  const lines = await Deno.readTextFile(join(dir, "times")).then((text) => text.trim().split("\n"), () => []);
  const times: FileTimes = Object.fromEntries(lines.map((line) => JSON.parse(line)));
  for (const [file, [cpu, elapsed]] of Object.entries(times)) addLine(`${file}: ${cpu} s of CPU, ${elapsed} s elapsed`);
  const summary = parseSummary(output);
  if (!summary) return { passed: 0, failed: 1, skipped: 0, output, times };
  return {
    ...summary,
    passed: summary.passed - lines.length,
    failed: summary.failed || Number(!success),
    output,
    times,
  };
}
