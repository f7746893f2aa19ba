/**
 * Runs a one-node cluster with a real kubelet, containerd and kube-proxy in new Linux namespaces. It has no cluster DNS,
 * no volume provisioner and no route to other networks.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { createTestCa } from "../base/certs.ts";
import { condaBin } from "../programs/conda.ts";
import { buildBusyboxImage } from "./busybox_image.ts";
import { findProgram, run, SEARCH_PATH } from "./run.ts";

const NODE_ADDRESS = "10.200.0.1";
const UNSHARE = ["--net", "--mount", "--pid", "--uts", "--ipc", "--cgroup", "--fork", "--kill-child", "--mount-proc"];
const PROGRAMS = ["micromamba", "unshare", "nsenter", "containerd", "runc", "iptables", "conntrack", "ip"];

export interface TestNode extends AsyncDisposable {
  /** The path of an administrator's kubeconfig. */
  kubeconfig: string;
  loadImage(archive: string): Promise<unknown>;
}

/** Returns why this machine cannot run the node, or undefined if it can. */
export function localNodeSkipReason(): string | undefined {
  if (Deno.build.os !== "linux" || Deno.uid() !== 0) return "the local node needs root on Linux";
  if (!existsSync("/sys/fs/cgroup/memory")) return "the local node needs cgroup v1";
  const missing = PROGRAMS.filter((name) => !findProgram(name));
  if (!existsSync("/usr/lib/cni/ptp")) missing.push("containernetworking-plugins");
  if (missing.length > 0) return `the local node needs ${missing.join(", ")}`;
  const { success } = new Deno.Command("unshare", { args: [...UNSHARE, "true"] }).outputSync();
  return success ? undefined : "the local node needs permission to create namespaces";
}

/** Starts the node. It also stops if this process is killed. */
export async function startLocalNode(): Promise<TestNode> {
  await using cleanup = new AsyncDisposableStack();
  const dir = await Deno.makeTempDir({ prefix: "convoy-node-" });
  cleanup.defer(() => Deno.remove(dir, { recursive: true }));
  const listener = cleanup.use(Deno.listen({ hostname: "127.0.0.1", port: 0 }));
  const token = await writeCredentials(dir, listener.addr.port);
  await buildBusyboxImage("localhost/pause:test", join(dir, "pause.tar"));

  const child = new Deno.Command("unshare", {
    args: [...UNSHARE, "bash", join(import.meta.dirname!, "node.sh"), NODE_ADDRESS, token],
    cwd: dir,
    clearEnv: true,
    env: { PATH: `${await condaBin("node")}:${SEARCH_PATH}` },
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  cleanup.defer(async () => {
    await child.stdin.close();
    await child.status;
  });
  const output = child.stdout.getReader();
  if ((await output.read()).done) throw new Error("Cannot start the local node: see its output above");
  await output.cancel();
  void forwardToApiServer(listener, child.pid);

  const started = cleanup.move();
  return {
    kubeconfig: join(dir, "kubeconfig"),
    loadImage: (archive) =>
      run("ctr", ["--address", join(dir, "containerd.sock"), "--namespace=k8s.io", "images", "import", archive]),
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  };
}

/** Writes the certificates and kubeconfigs, and returns the token of Kubernetes' own components. */
async function writeCredentials(dir: string, forwardedPort: number): Promise<string> {
  const token = crypto.randomUUID();
  const authority = await createTestCa();
  const server = await authority.server("127.0.0.1", NODE_ADDRESS, "10.96.0.1");
  const proxy = await authority.client("aggregator");
  // As on kind, the administrator has a client certificate and is not in system:masters.
  const users = await createTestCa();
  const { cert, key } = await users.client("administrator");
  const kubeconfig = (port: number, user: object): string =>
    JSON.stringify({
      apiVersion: "v1",
      kind: "Config",
      clusters: [{
        name: "node",
        cluster: { server: `https://127.0.0.1:${port}`, "certificate-authority-data": btoa(authority.ca) },
      }],
      users: [{ name: "admin", user }],
      contexts: [{ name: "node", context: { cluster: "node", user: "admin" } }],
      "current-context": "node",
    });
  const files = {
    "ca.crt": authority.ca,
    "users.crt": users.ca,
    "server.crt": server.cert,
    "server.key": server.key,
    "proxy.crt": proxy.cert,
    "proxy.key": proxy.key,
    "internal.kubeconfig": kubeconfig(6443, { token }),
    kubeconfig: kubeconfig(forwardedPort, { "client-certificate-data": btoa(cert), "client-key-data": btoa(key) }),
  };
  for (const [name, text] of Object.entries(files)) await Deno.writeTextFile(join(dir, name), text, { mode: 0o600 });
  return token;
}

/** Relays each connection into the network namespace of `pid`, so that this machine's network needs no changes. */
async function forwardToApiServer(listener: Deno.Listener<Deno.TcpConn>, pid: number): Promise<void> {
  for await (const connection of listener) {
    connection.setNoDelay(true);
    const relay = new Deno.Command("nsenter", {
      args: [`--target=${pid}`, "--net", "busybox", "nc", "127.0.0.1", "6443"],
      stdin: "piped",
      stdout: "piped",
      stderr: "null",
    }).spawn();
    void Promise.allSettled([connection.readable.pipeTo(relay.stdin), relay.stdout.pipeTo(connection.writable)]);
  }
}
