/** Runs the API server under test in a child process and observes its log and resource usage. @module */
import { Buffer } from "node:buffer";
import { get as httpsGet } from "node:https";
import { join } from "node:path";
import { ROOT } from "../../../../scripts/repository.ts";
import { parseYaml } from "../../../../shared/base/yaml/mod.ts";
import { type Credentials, HttpClient } from "../../../random/faults/http.ts";
import { freePort } from "../../../support/base/ports.ts";
import { readCpuTime } from "./cpu_budget.ts";
import { measureLiveHeap } from "./inspector.ts";

/** The server's heap limit. A leak crashes the server before it exhausts the machine's memory. */
const HEAP_LIMIT_MIB = 512;

/** The identities that the fuzzer uses. "nobody" presents no client certificate. */
export type User = "admin" | "view" | "nobody";

/** A running server under test. */
export interface FuzzTarget {
  port: number;
  credentials(user: User): Partial<Credentials> & { ca: string };
  /** A well-behaved administrator client with a 30 s timeout. */
  client: HttpClient;
  /** Fetches a path as the administrator. @throws Error if the status is not 200. */
  text(path: string, accept?: string): Promise<string>;
  /** Returns the error lines that the server has logged since the last call. */
  faults(): string[];
  /** Describes how the process exited, or returns undefined if it is still running after `ms`. */
  waitForExit(ms: number): Promise<string | undefined>;
  /** Returns the size of the live heap in MiB. @throws Error if the server does not respond. */
  liveHeapMiB(): Promise<number>;
  /** Returns the resident memory in MiB, or undefined without /proc. */
  memory(): Promise<number | undefined>;
  /** Returns the CPU time of the process, which depends less on machine load than elapsed time does. */
  cpuTimeMs(): number | undefined;
  /** Returns the CPU time of the thread that handles requests. */
  mainThreadCpuTimeMs(): number | undefined;
  /** Returns the number of open file descriptors, or undefined without /proc. */
  files(): Promise<number | undefined>;
  stop(): Promise<void>;
}

/** Starts the server, optionally with a fault from planted.ts. @throws Error if it does not become ready. */
export async function startFuzzTarget(plant?: string): Promise<FuzzTarget> {
  const dir = await Deno.makeTempDir({ prefix: "convoy-fuzz-" });
  const [port, inspect] = [await freePort(), await freePort()];
  const program = plant ? [join(ROOT, "tests/external/clients/fuzz/planted.ts"), plant, dir, String(port)] : [
    join(ROOT, "mod.ts"),
    "run",
    "--role=apiserver",
    `--listen=127.0.0.1:${port}`,
    `--data-dir=${dir}`,
    `--storage=sqlite:${join(dir, "convoy.db")}`,
    // The short history makes reads of old versions run into compaction.
    "--history=500",
    `--kubeconfig-out=${join(dir, "kubeconfig")}`,
    `--issue=view=${join(dir, "view")}`,
    "--metrics-listen=none",
    "--log-format=json",
  ];
  const child = new Deno.Command(Deno.execPath(), {
    args: [
      "run",
      "-A",
      "--quiet",
      "--no-check",
      `--v8-flags=--max-old-space-size=${HEAP_LIMIT_MIB}`,
      `--inspect=127.0.0.1:${inspect}`,
      ...program,
    ],
    cwd: ROOT,
    // glibc overwrites freed memory, so that a use-after-free in the runtime crashes the server.
    env: { MALLOC_PERTURB_: "165" },
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  let log = "";
  let logOffset = 0;
  let end: string | undefined;
  const ready = Promise.withResolvers<boolean>();
  const read = async (stream: ReadableStream<Uint8Array<ArrayBuffer>>) => {
    for await (const chunk of stream.pipeThrough(new TextDecoderStream())) {
      log += chunk;
      if (chunk.includes('"ready":true')) ready.resolve(true);
    }
  };
  const output = Promise.all([read(child.stdout), read(child.stderr)]).catch(() => {});
  const status = child.status.then((s) => {
    ready.resolve(false);
    return end = s.signal ?? `exit code ${s.code}`;
  });
  const stop = async () => {
    if (!end) child.kill("SIGKILL");
    await status;
    await output;
    await Deno.remove(dir, { recursive: true });
  };
  if (!await ready.promise) {
    await stop();
    throw new Error(`Cannot start the server under test:\n${log}`);
  }
  const admin = await readCredentials(join(dir, "kubeconfig"));
  const view = await readCredentials(join(dir, "view"));
  const proc = `/proc/${child.pid}`;
  const client = new HttpClient(admin, () => port, undefined, 30_000);
  return {
    port,
    client,
    text: (path, accept = "application/json") =>
      new Promise((resolve, reject) => {
        const signal = AbortSignal.timeout(30_000);
        const options = { ...admin, host: "127.0.0.1", port, path, headers: { accept }, signal };
        httpsGet(options, (response) => {
          let text = "";
          response.setEncoding("utf8").on("data", (chunk) => text += chunk).on("error", reject).on("end", () => {
            if (response.statusCode === 200) resolve(text);
            else reject(new Error(`Cannot read ${path}: ${response.statusCode} ${text}`));
          });
        }).on("error", reject);
      }),
    credentials: (user) => user === "admin" ? admin : user === "view" ? view : { ca: admin.ca },
    faults() {
      const upTo = end ? log.length : log.lastIndexOf("\n") + 1;
      const lines = log.slice(logOffset, upTo).split("\n");
      logOffset = upTo;
      return lines.filter((l) => l !== "" && !isNormal(l));
    },
    async waitForExit(ms) {
      let timer;
      const timeout = new Promise<undefined>((resolve) => timer = setTimeout(() => resolve(undefined), ms));
      const exitStatus = await Promise.race([status, timeout]);
      clearTimeout(timer);
      // Wait for the remaining output, which may explain the exit.
      if (exitStatus) await output;
      return exitStatus;
    },
    liveHeapMiB: () => measureLiveHeap(inspect),
    memory: () =>
      Deno.readTextFile(`${proc}/status`).then((t) => Number(/VmRSS:\s+(\d+) kB/.exec(t)![1]) / 1024, () => undefined),
    cpuTimeMs: () => readCpuTime(proc),
    mainThreadCpuTimeMs: () => readCpuTime(`${proc}/task/${child.pid}`),
    files: async () => {
      try {
        let n = 0;
        for await (const _ of Deno.readDir(`${proc}/fd`)) n++;
        return n;
      } catch {
        return undefined;
      }
    },
    async stop() {
      client.close();
      await stop();
    },
  };
}

/** Reports whether a line is harmless. Output that is not a JSON log record comes from the runtime and is a fault. */
function isNormal(line: string): boolean {
  if (line.includes('"ready":true') || /^(Debugger |Visit chrome:)/.test(line)) return true;
  try {
    return JSON.parse(line).level !== "error";
  } catch {
    return false;
  }
}

async function readCredentials(file: string): Promise<Credentials> {
  // deno-lint-ignore no-explicit-any
  const config = parseYaml(await Deno.readTextFile(file), { file }).value as any;
  const decode = (base64: string) => Buffer.from(base64, "base64").toString("utf8");
  return {
    ca: decode(config.clusters[0].cluster["certificate-authority-data"]),
    cert: decode(config.users[0].user["client-certificate-data"]),
    key: decode(config.users[0].user["client-key-data"]),
  };
}
