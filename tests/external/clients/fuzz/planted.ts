/**
 * Runs an API server with an injected fault, to prove that the fuzzer detects it. Usage: `planted.ts FAULT DIR PORT`.
 * @module
 */
import { join } from "node:path";
import { startApiServer } from "../../../../apiserver/mod.ts";
import type { Storage } from "../../../../apiserver/storage/mod.ts";
import { BUDGET_RUNS, runReferenceWorkload } from "./cpu_budget.ts";
import type { FuzzOptions } from "./run.ts";

/** A fault that can be injected into the server. */
export interface InjectedFault {
  /** Runs before each list call to the storage. A returned promise replaces the result. */
  list(...args: Parameters<Storage["list"]>): void | Promise<never>;
  /** The pattern that the fuzzer's report must match. */
  expectedReport: RegExp;
  /** Fuzzer options that speed up the detection. */
  fuzzOptions?: Partial<FuzzOptions>;
}

const leaked: unknown[] = [];

/** Limits a fault to ConfigMaps, so that only some requests trigger it. */
const isAffected = (prefix: string) => prefix.startsWith("/core/configmaps/");

/** The available faults. The keys are the values of the `--plant` flag. */
export const INJECTED_FAULTS: Record<string, InjectedFault> = {
  /** Throws an unexpected error. */
  "a 500": {
    list(prefix) {
      if (isAffected(prefix)) throw new TypeError("planted");
    },
    expectedReport: /^500: /,
  },
  /** Never completes the request. */
  "a hang": {
    list(prefix) {
      if (isAffected(prefix)) return new Promise<never>(() => {});
    },
    expectedReport: /^no response within /,
    fuzzOptions: { responseTimeoutMs: 3_000 },
  },
  /** Exits the process. */
  "a crash": {
    list(prefix) {
      if (isAffected(prefix)) Deno.exit(70);
    },
    expectedReport: /^the server ended with exit code 70/,
  },
  /** Causes an unhandled rejection, which terminates the process. */
  "a rejection that nobody handles": {
    list(prefix) {
      if (isAffected(prefix)) Promise.reject(new Error("planted"));
    },
    expectedReport: /^the server ended with exit code 1[^]*planted/,
  },
  /** Leaks 1 MiB per list call. */
  "a leak of memory": {
    list() {
      leaked.push(new Uint8Array(2 ** 20).fill(1));
    },
    expectedReport: /^the live heap grew /,
    fuzzOptions: { batch: 150 },
  },
  /** Leaks one file descriptor per list call. */
  "a leak of files": {
    list() {
      leaked.push(Deno.openSync("/dev/null"));
    },
    expectedReport: / files are open, /,
    fuzzOptions: { count: 500, leakTimeoutMs: 2_000 },
  },
  /** Blocks the main thread for three times the CPU budget of a request. */
  "a thread that is busy": {
    list(prefix) {
      for (let i = 0; isAffected(prefix) && i < 3 * BUDGET_RUNS; i++) runReferenceWorkload();
    },
    expectedReport: /^the server sent no response during /,
  },
};

/** Wraps a storage backend with a fault. */
function injectFault(store: Storage, { list }: InjectedFault): Storage {
  return new Proxy(store, {
    get(target, property) {
      if (property === "list") {
        return (...args: Parameters<Storage["list"]>) => list(...args) ?? target.list(...args);
      }
      const value = Reflect.get(target, property, target);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}

if (import.meta.main) {
  const [fault, dir, port] = Deno.args as [string, string, string];
  const server = await startApiServer({
    listen: `127.0.0.1:${port}`,
    dataDir: dir,
    storage: `sqlite:${join(dir, "convoy.db")}`,
    wrapStorage: (store) => injectFault(store, INJECTED_FAULTS[fault]!),
    logger: {
      error: (message, error) => console.error(JSON.stringify({ level: "error", message, error: String(error) })),
      info: () => {},
      debug: () => {},
      with() {
        return this;
      },
    },
  });
  await server.writeKubeconfig(join(dir, "kubeconfig"), { user: "convoy-admin", groups: ["system:masters"] });
  await server.writeKubeconfig(join(dir, "view"), { user: "view", groups: ["convoy:view"] });
  console.log(JSON.stringify({ ready: true, pid: Deno.pid }));
}
