/** A process with every kind of listener. It runs the steps that the test sends, and prints their results. @module */
import { closeSync, openSync } from "node:fs";
import { connect } from "node:net";
import process from "node:process";
import { createInterface } from "node:readline";
import { startLoopbackUi } from "../../../apiserver/ui/mod.ts";
import { startProcess } from "../../../cli/run/process.ts";
import { completeRunOptions } from "../../../cli/run/run_options.ts";
import { runGit } from "../../../controllers/sources/git/process.ts";
import { startListener } from "../../../observer/inspect/listener.ts";
import { startPolicyProxy, systemRoots } from "../../../shared/base/net/mod.ts";
import { importLazily, logFileShortages, silentLogger, stopOnSignals } from "../../../shared/base/runtime/mod.ts";
import { kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { createEngines } from "../../../shared/render/pipeline/engine/mod.ts";
import type { InspectKeys } from "../../../shared/role/mod.ts";
import { createSelfSignedServer } from "../../support/base/certs.ts";

const [dataDir = "", uiPort = "", testPort = ""] = Deno.args;
const logger = silentLogger;
const { signal } = stopOnSignals({ logger });
const HARD_LIMIT = 512;
const [library, resource] = Deno.build.os === "linux" ? ["libc.so.6", 7] : ["/usr/lib/libSystem.B.dylib", 8];
const { setrlimit } = Deno.dlopen(library, { setrlimit: { parameters: ["i32", "buffer"], result: "i32" } }).symbols;
/** The lowest free descriptors. Everything that the process opens later has a higher one. */
const reserved = Array.from({ length: 3 }, () => openSync("/dev/null", "r"));

function setSoftLimit(limit: number): void {
  const limits = BigUint64Array.of(BigInt(limit), BigInt(HARD_LIMIT));
  if (setrlimit(resource, limits) !== 0) throw new Error("Cannot set the limits");
}

async function listen(): Promise<Record<string, number>> {
  const options = completeRunOptions({
    role: ["apiserver", "simcluster"],
    listen: "127.0.0.1:0",
    uiListen: `127.0.0.1:${uiPort}`,
    metricsListen: "127.0.0.1:0",
    issue: [],
    dataDir,
    simclusters: "1",
    resync: "600",
    logFormat: "text",
    logLevel: "error",
  });
  const { ready } = await startProcess(options, { logger, signal });
  const { cert, key } = await createSelfSignedServer("127.0.0.1");
  const keys = { "ca.crt": cert, "server.crt": cert, "server.key": key } as InspectKeys;
  const findPort = (text: string): number => Number(/127\.0\.0\.1:(\d+)/.exec(text)![1]);
  return {
    api: findPort(ready.url!),
    metrics: findPort(ready.metrics!),
    ui: Number(uiPort),
    simcluster: findPort(await Deno.readTextFile(Object.values(ready.simclusters!)[0]!)),
    inspect: (await startListener("127.0.0.1:0", keys, () => Promise.reject(new Error("unused")), logger)).port,
    proxy: findPort((await startPolicyProxy(() => ({}))).url),
    loopbackUi: findPort(startLoopbackUi({ transport: await kubeconfigFileTransport(ready.kubeconfig!) }).url),
  };
}

/** Returns the highest descriptor that the process can open. */
function findHighest(): number {
  const files: number[] = [];
  try {
    while (true) files.push(openSync("/dev/null", "r"));
  } catch {
    files.forEach((file) => closeSync(file));
    return Math.max(...files);
  }
}

/** Lowers the limit. After opening files up to it, any connection that closes would end the shortage. */
function exhaust(): void {
  setSoftLimit(reserved.at(-1)! + 1);
}

async function importModule(name: string, beforeImport: () => void = () => {}): Promise<string> {
  const module = await importLazily(() => {
    beforeImport();
    return import(`${dataDir}/${name}.js`);
  });
  return module.default;
}

const steps = {
  listen,
  exhaust,
  findHighest,
  freeOne: () => closeSync(reserved.pop()!),
  freeAll: () => setSoftLimit(HARD_LIMIT),
  log: () => new Promise((resolve) => logFileShortages({ ...logger, info() {}, error: resolve })),
  git: async () =>
    String((await runGit(["version"], { cwd: dataDir, config: "/dev/null", protocols: "", signal })).stdout),
  roots: () => systemRoots({ SSL_CERT_DIR: dataDir }),
  import: () => importModule("first"),
  importWhileExhausting: () => importModule("second", exhaust),
  render: () => createEngines().kustomize({ files: [], path: "." }),
};
export type Step = keyof typeof steps;

for (const name of ["first", "second"]) Deno.writeTextFileSync(`${dataDir}/${name}.js`, 'export default "imported";');
// A compiled binary can inherit such a limit. Deno itself has already raised it.
setSoftLimit(128);
// Each read of the standard input would take a descriptor.
for await (const step of createInterface({ input: connect(Number(testPort), "127.0.0.1") })) {
  console.log(JSON.stringify(await Promise.try<unknown, []>(steps[step as Step]).catch(String) ?? null));
}
process.exit();
