/**
 * Runs a real etcd on loopback for tests. Versions 3.7 and 3.6 are built with Go, and 3.4 comes from Debian.
 * @module
 */
import { join } from "node:path";
import { cacheDir, goProgram } from "../../external/kube/binaries.ts";
import { freePort } from "../base/ports.ts";

/** The newest and the oldest supported version. Tests that name no version use 3.7. */
export const ETCD_VERSIONS = ["3.7", "3.4"] as const;
export type EtcdVersion = typeof ETCD_VERSIONS[number] | "3.6";

export interface EtcdOptions {
  version?: EtcdVersion;
  /** Additional command-line arguments for etcd. */
  args?: string[];
  /** Serves HTTPS. The certificate flags must be passed in `args`. @default false */
  tls?: boolean;
}

/** A handle to an etcd process. */
export interface Etcd {
  url: string;
  /** The client address in the form HOST:PORT. */
  address: string;
  dir: string;
  pid(): number;
  /** Sends SIGKILL and waits for the process to exit. */
  kill(): Promise<void>;
  /** Restarts etcd with the same ports and data directory. */
  start(): Promise<void>;
  signal(signal: Deno.Signal): void;
  /** Kills etcd and deletes its data directory. */
  stop(): Promise<void>;
}

/**
 * Returns the path of the etcd binary, building or downloading it if needed.
 */
export async function findEtcdBinary(version: EtcdVersion): Promise<string> {
  if (version === "3.7") return await goProgram("etcd");
  if (version === "3.6") return await goProgram("etcd-3.6");
  // Test files run in parallel processes, and concurrent runs of `apt-get update` fail.
  await Deno.mkdir(cacheDir(), { recursive: true });
  using lock = await Deno.open(join(cacheDir(), "etcd-3.4.lock"), { create: true, write: true });
  await lock.lock(true);
  for (const program of ["/usr/bin/etcd", join(cacheDir(), "etcd-3.4")]) {
    if (await Deno.stat(program).then((s) => s.isFile, () => false)) return program;
  }
  return await unpackDebian();
}

/** Extracts the binary from Debian's package. Installing the package would start a service. */
async function unpackDebian(): Promise<string> {
  const dir = await Deno.makeTempDir({ prefix: "convoy-etcd-server-" });
  try {
    const script =
      "apt-get download -qq etcd-server >/dev/null 2>&1 || { apt-get update -qq && apt-get download -qq etcd-server; } && dpkg -x etcd-server_*.deb .";
    const { success, stderr } = await new Deno.Command("sh", { args: ["-c", script], cwd: dir, stdout: "null" })
      .output();
    if (!success) {
      throw new Error(
        `Cannot download the Debian package etcd-server for etcd 3.4: ${new TextDecoder().decode(stderr)}`,
      );
    }
    const target = join(cacheDir(), "etcd-3.4");
    await Deno.copyFile(join(dir, "usr/bin/etcd"), `${target}.${Deno.pid}`);
    await Deno.rename(`${target}.${Deno.pid}`, target);
    return target;
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
}

/** Starts a single etcd member and waits until it serves requests. */
export async function startEtcd(options: EtcdOptions = {}): Promise<Etcd> {
  const [etcd] = await startEtcdCluster(1, options);
  return etcd!;
}

/** Starts the members of one cluster. */
export async function startEtcdCluster(count: number, options: EtcdOptions = {}): Promise<Etcd[]> {
  const program = await findEtcdBinary(options.version ?? "3.7");
  const peers: string[] = [];
  for (let n = 0; n < count; n++) peers.push(`http://127.0.0.1:${await freePort()}`);
  const members = await Promise.all(peers.map((_, n) => createMember(program, n, peers, options)));
  try {
    // Start the members concurrently, because none becomes ready without a quorum.
    await Promise.all(members.map((m) => m.start()));
  } catch (error) {
    await Promise.all(members.map((m) => m.stop()));
    throw error;
  }
  return members;
}

async function createMember(binary: string, n: number, peers: string[], options: EtcdOptions): Promise<Etcd> {
  const dir = await Deno.makeTempDir({ prefix: "convoy-etcd-" });
  const program = join(dir, "etcd");
  await Deno.symlink(binary, program);
  const address = `127.0.0.1:${await freePort()}`;
  const url = `${options.tls ? "https" : "http"}://${address}`;
  const flags = {
    name: `t${n}`,
    "data-dir": join(dir, "data"),
    "listen-client-urls": url,
    "advertise-client-urls": url,
    "listen-peer-urls": peers[n]!,
    "initial-advertise-peer-urls": peers[n]!,
    "initial-cluster": peers.map((peer, i) => `t${i}=${peer}`).join(","),
    "initial-cluster-token": peers[0]!,
    logger: "zap",
    "log-outputs": join(dir, "log"),
  };
  let child: Deno.ChildProcess | undefined;
  const start = async () => {
    const from = await Deno.readTextFile(join(dir, "log")).then((text) => text.length, () => 0);
    child = new Deno.Command(program, {
      args: [
        ...Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, value]),
        ...["--unsafe-no-fsync"].filter(() => options.version !== "3.4"),
        ...(options.args ?? []),
      ],
      stdin: "null",
      stdout: "null",
      stderr: "null",
    }).spawn();
    await waitUntilReady(child, join(dir, "log"), from);
  };
  const kill = async () => {
    const running = child;
    child = undefined;
    if (!running) return;
    try {
      running.kill("SIGKILL");
    } catch {
      // The process has already exited.
    }
    await running.status;
  };
  return {
    url,
    address,
    dir,
    pid: () => child!.pid,
    kill,
    start,
    signal: (signal) => child!.kill(signal),
    async stop() {
      await kill();
      await Deno.remove(dir, { recursive: true }).catch((error) => {
        if (!(error instanceof Deno.errors.NotFound)) throw error;
      });
    },
  };
}

/** Waits for etcd to log that it is serving. An open port does not mean that it is ready. */
async function waitUntilReady(child: Deno.ChildProcess, log: string, from: number): Promise<void> {
  let ended = false;
  void child.status.then(() => ended = true);
  for (const end = Date.now() + 90_000; Date.now() < end && !ended;) {
    if ((await Deno.readTextFile(log).catch(() => "")).slice(from).includes("serving client traffic")) return;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  throw new Error(`Cannot start etcd: ${(await Deno.readTextFile(log).catch(() => "no log")).slice(-2000)}`);
}

/** Sends a request to etcd's authentication API, through its JSON gateway. */
export async function callAuthApi(etcd: Etcd, path: string, body: object, token?: string): Promise<{ token: string }> {
  const response = await fetch(`${etcd.url}/v3/auth/${path}`, {
    method: "POST",
    body: JSON.stringify(body),
    headers: token === undefined ? {} : { authorization: token },
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${text}`);
  return JSON.parse(text);
}

/** Enables authentication with the users root (password `r`) and convoy (`s3cret`), who may only use /convoy/. */
export async function restrictToPrefix(etcd: Etcd): Promise<void> {
  for (const [name, password] of [["root", "r"], ["convoy", "s3cret"]]) {
    await callAuthApi(etcd, "user/add", { name, password });
    await callAuthApi(etcd, "role/add", { name });
    await callAuthApi(etcd, "user/grant", { user: name, role: name });
  }
  const perm = { permType: "READWRITE", key: btoa("/convoy/"), range_end: btoa("/convoy0") };
  await callAuthApi(etcd, "role/grant", { name: "convoy", perm });
  await callAuthApi(etcd, "enable", {});
}
