/** Starts the two servers of the benchmark, each in a separate process with its own storage. @module */
import { join } from "node:path";
import { customResourceDefinitions } from "../../../apiserver/convoy/mod.ts";
import { startEtcd } from "../../../tests/support/storage/etcd.ts";
import { readState, startControlPlane } from "../../../tests/external/kube/control_plane.ts";
import { ROOT } from "../../repository.ts";
import { readRss, runGoProgram, wait } from "../convoy_process.ts";

export interface Server {
  name: "kube" | "convoy";
  url: string;
  token: string;
  /** Returns the resident memory of the server process in MiB, excluding etcd. */
  rss(): Promise<number>;
  stop(): Promise<void>;
}

/** Input of the load generator. Mirrors `Job` in tests/external/kube/loadgen. */
export interface Job {
  work: "requests" | "pages" | "watch";
  request: { method: string; path: string; contentType?: string; body?: string };
  clients?: number;
  seconds?: number;
  total?: number;
  from?: number;
  watchers?: number;
  connections?: number;
  watchPath?: string;
  mark?: string;
  identity?: boolean;
}

/** Output of the load generator, with latencies in milliseconds. Mirrors `Result` in tests/external/kube/loadgen. */
export interface LoadResult {
  requests: number;
  seconds: number;
  perSecond: number;
  bytes: number;
  p50: number;
  p90: number;
  p99: number;
  max: number;
  next: number;
}

/** Runs one job against one server. @throws Error that describes the first failed request. */
export function runLoad(server: Server, job: Job): Promise<LoadResult> {
  const input = { ...job, url: server.url, token: server.token };
  return runGoProgram("loadgen", input, `The load generator failed against ${server.name}`);
}

/** Starts kube-apiserver with Convoy's CustomResourceDefinitions, no controllers and an etcd with fsync enabled. */
export async function startKube(): Promise<Server> {
  const plane = await startControlPlane({ controllers: false, fsync: true });
  const { pid } = (await readState(plane.dir))!.programs.find((p) => p.name === "kube-apiserver")!;
  const server: Server = {
    name: "kube",
    url: plane.url,
    token: plane.token,
    rss: () => readRss(pid),
    stop: () => plane.stop(),
  };
  try {
    for (const crd of customResourceDefinitions()) {
      await sendRequest(server, "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", crd);
    }
    return server;
  } catch (error) {
    await plane.stop();
    throw error;
  }
}

/**
 * Starts Convoy's API server in a child process. `storage` is a URL, or `sqlite` for a new database file. By default
 * the server gets a new etcd with the same binary and flags as that of kube-apiserver.
 */
export async function startConvoy(storage: string | undefined): Promise<Server> {
  if (storage !== undefined) return await startWithStorage(storage);
  const etcd = await startEtcd({ args: ["--unsafe-no-fsync=false", "--max-request-bytes=8388608"] });
  try {
    const server = await startWithStorage(`etcd:${etcd.url}`);
    const stop = async () => {
      await server.stop();
      await etcd.stop();
    };
    return { ...server, stop };
  } catch (error) {
    await etcd.stop();
    throw error;
  }
}

async function startWithStorage(storage: string): Promise<Server> {
  const dir = await Deno.makeTempDir({ prefix: "convoy-bench-" });
  const token = crypto.randomUUID();
  await Deno.writeTextFile(join(dir, "tokens.csv"), `${token},admin,admin,"system:masters"\n`, { mode: 0o600 });
  const child = new Deno.Command(Deno.execPath(), {
    args: [
      "run",
      "-A",
      "--quiet",
      join(ROOT, "mod.ts"),
      "run",
      "--role=apiserver",
      "--listen=127.0.0.1:0",
      `--data-dir=${dir}`,
      `--storage=${storage === "sqlite" ? `sqlite:${join(dir, "bench.db")}` : storage}`,
      `--token-file=${join(dir, "tokens.csv")}`,
      `--kubeconfig-out=${join(dir, "kubeconfig")}`,
    ],
    stdout: "null",
    stderr: "null",
  }).spawn();
  const stop = async () => {
    try {
      child.kill("SIGKILL");
    } catch { /* The process has already exited. */ }
    await child.status;
    await Deno.remove(dir, { recursive: true });
  };
  for (const end = Date.now() + 30_000; Date.now() < end;) {
    const text = await Deno.readTextFile(join(dir, "kubeconfig")).catch(() => "");
    const url = /server: "?(https:[^"\s]+)/.exec(text)?.[1];
    if (url) {
      const server: Server = { name: "convoy", url, token, rss: () => readRss(child.pid), stop };
      if (await sendRequest(server, "GET", "/version").then(() => true, () => false)) return server;
    }
    await wait(100);
  }
  await stop();
  throw new Error("Cannot start the API server: it wrote no kubeconfig within 30 s");
}

/** Sends one request through the load generator, which does not verify the server certificate. */
export function sendRequest(server: Server, method: string, path: string, body?: unknown): Promise<LoadResult> {
  const request = {
    method,
    path,
    ...(body === undefined ? {} : { contentType: "application/json", body: JSON.stringify(body) }),
  };
  return runLoad(server, { work: "requests", request, clients: 1, total: 1 });
}
