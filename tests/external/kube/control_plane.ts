/**
 * Runs a Kubernetes control plane on loopback for tests: etcd, kube-apiserver, kube-controller-manager,
 * kube-scheduler, and kwok instead of kubelets.
 * @module
 */
import { generateKeyPairSync, randomBytes } from "node:crypto";
import { request } from "node:https";
import { join } from "node:path";
import { freePort } from "../../support/base/ports.ts";
import { controlPlaneProgram, goProgram, type KubernetesVersion } from "./binaries.ts";
import { isRunning, killPrograms, type Program, startProgram } from "./processes.ts";

/** A running control plane. */
export interface ControlPlane {
  /** URL of kube-apiserver: `https://127.0.0.1:PORT`. */
  url: string;
  /** Path of an admin kubeconfig. */
  kubeconfig: string;
  /** Bearer token of the admin. */
  token: string;
  /** URL of etcd, which requires no credentials: `http://127.0.0.1:PORT`. */
  etcdUrl: string;
  /** Directory that holds the control plane's data and logs. */
  dir: string;
  /** Kills the control plane's processes and removes its directory. */
  stop(): Promise<void>;
}

/** The content of `DIR/cluster.json`, which lets other processes find a control plane. */
export interface ClusterState {
  url: string;
  token: string;
  etcdUrl: string;
  programs: Program[];
  /** Whether the control plane finished starting. */
  ready: boolean;
}

export interface ControlPlaneOptions {
  /** Which supported version of Kubernetes to run. @default kubernetesVersion() */
  version?: KubernetesVersion | "reference";
  /** Directory for data and logs. It must be empty or not exist. @default a new temporary directory */
  dir?: string;
  /** Keeps the control plane running after this process exits. @default false */
  detached?: boolean;
  /** Also runs the controller manager, the scheduler and kwok. @default true */
  controllers?: boolean;
  /** Enables ServiceAccount admission. Without controllers, the test must create the accounts. @default controllers */
  serviceAccounts?: boolean;
  /** Whether etcd syncs its writes to disk, as it does in production. @default false: tests need no durability */
  fsync?: boolean;
  /** Rules of an audit policy. Matching requests are logged to `DIR/audit.jsonl`. @default no audit log */
  auditRules?: object[];
  /** Additional flags for kube-apiserver. */
  apiServerFlags?: string[];
  /** Additional flags for kube-controller-manager. */
  controllerManagerFlags?: string[];
}

const STATE_FILE = "cluster.json";
const START_TIMEOUT_MS = 180_000;

/** Is set in the tests of a suite that runs on a supplied cluster, where Go and the control plane's programs may be missing. */
export const SUPPLIED_CLUSTER = "CONVOY_SUPPLIED_CLUSTER";

/** Starts a control plane and waits for /readyz and, with controllers, a Ready node. Takes 3 to 15 s once built. */
export async function startControlPlane(options: ControlPlaneOptions = {}): Promise<ControlPlane> {
  if (Deno.env.get(SUPPLIED_CLUSTER)) {
    throw new Error(
      "Cannot start a control plane next to a supplied cluster: define the test with ownControlPlane.test",
    );
  }
  const { dir: requestedDir, detached = false, controllers = true, serviceAccounts = controllers, fsync = false } =
    options;
  const dir = requestedDir ?? await Deno.makeTempDir({ prefix: "convoy-kube-" });
  await Deno.mkdir(dir, { recursive: true });
  const token = randomBytes(16).toString("hex");
  const state: ClusterState = { url: "", token, etcdUrl: "", programs: [], ready: false };
  const children: Deno.ChildProcess[] = [];
  const writeState = () => Deno.writeTextFile(join(dir, STATE_FILE), JSON.stringify(state), { mode: 0o600 });
  const send = (url: string, path: string, body?: string) => sendRequest(token, url, path, body);
  const start = async (name: string, file: string, args: string[]) => {
    const child = startProgram({ dir, name, file, args, detached });
    children.push(child);
    state.programs.push({ name, pid: child.pid });
    await writeState();
  };
  const stop = async () => {
    if (detached) await killPrograms(state.programs, dir);
    // Stop in reverse order, because the API server is slow to exit without etcd.
    for (const child of children.toReversed()) {
      try {
        child.kill("SIGKILL");
      } catch { /* The process has already exited. */ }
      await child.status;
    }
    await Deno.remove(dir, { recursive: true });
  };
  try {
    await Deno.symlink(await goProgram("etcd"), join(dir, "etcd"));
    for (const name of ["kube-apiserver", "kube-controller-manager", "kube-scheduler"] as const) {
      if (!controllers && name !== "kube-apiserver") continue;
      await Deno.symlink(await controlPlaneProgram(name, options.version), join(dir, name));
    }
    const [etcdPort, peerPort, port] = await Promise.all([freePort(), freePort(), freePort()]);
    const key = join(dir, "sa.key");
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    await Deno.writeTextFile(key, privateKey.export({ type: "pkcs8", format: "pem" }) as string, { mode: 0o600 });
    await Deno.writeTextFile(join(dir, "tokens.csv"), `${token},admin,admin,system:masters\n`, { mode: 0o600 });
    state.etcdUrl = `http://127.0.0.1:${etcdPort}`;
    state.url = `https://127.0.0.1:${port}`;
    await start("etcd", join(dir, "etcd"), [
      `--data-dir=${join(dir, "etcd-data")}`,
      `--listen-client-urls=http://127.0.0.1:${etcdPort}`,
      `--advertise-client-urls=http://127.0.0.1:${etcdPort}`,
      `--listen-peer-urls=http://127.0.0.1:${peerPort}`,
      `--initial-advertise-peer-urls=http://127.0.0.1:${peerPort}`,
      `--initial-cluster=default=http://127.0.0.1:${peerPort}`,
      // A ReleaseInventory of 5,000 entries is larger than etcd's default limit of 1.5 MiB.
      "--max-request-bytes=8388608",
      ...(fsync ? [] : ["--unsafe-no-fsync"]),
    ]);
    const { url, etcdUrl } = state;
    await start("kube-apiserver", join(dir, "kube-apiserver"), [
      `--etcd-servers=http://127.0.0.1:${etcdPort}`,
      `--cert-dir=${join(dir, "certs")}`,
      `--secure-port=${port}`,
      "--bind-address=127.0.0.1",
      "--advertise-address=127.0.0.1",
      // Endpoints cannot have a loopback address, and Kubernetes 1.37 checks that when it starts.
      "--endpoint-reconciler-type=none",
      `--service-account-issuer=${url}`,
      `--service-account-key-file=${key}`,
      `--service-account-signing-key-file=${key}`,
      "--authorization-mode=RBAC",
      `--token-auth-file=${join(dir, "tokens.csv")}`,
      "--service-cluster-ip-range=10.0.0.0/16",
      "--allow-privileged=true",
      ...options.apiServerFlags ?? [],
      ...(options.auditRules ? await configureAudit(dir, options.auditRules) : []),
      // Without controllers, the default ServiceAccount that a Pod needs is never created.
      ...(serviceAccounts ? [] : ["--disable-admission-plugins=ServiceAccount"]),
    ]);
    const kubeconfig = join(dir, "kubeconfig");
    await Deno.writeTextFile(kubeconfig, kubeconfigText(url, token), { mode: 0o600 });
    const ready = async (): Promise<ControlPlane> => {
      state.ready = true;
      await writeState();
      return { url, kubeconfig, token, etcdUrl, dir, stop };
    };
    await waitUntilReady(async () => (await send(url, "/readyz")).status === 200, "kube-apiserver is not ready", dir);
    if (!controllers) return await ready();
    const kwok = await goProgram("kwok");
    await start("kube-controller-manager", join(dir, "kube-controller-manager"), [
      `--kubeconfig=${kubeconfig}`,
      `--service-account-private-key-file=${key}`,
      "--leader-elect=false",
      "--secure-port=0",
      ...options.controllerManagerFlags ?? [],
    ]);
    await start("kube-scheduler", join(dir, "kube-scheduler"), [
      `--kubeconfig=${kubeconfig}`,
      "--leader-elect=false",
      "--secure-port=0",
    ]);
    await start("kwok", kwok, [
      `--kubeconfig=${kubeconfig}`,
      "--manage-all-nodes",
      "--node-lease-duration-seconds=40",
      `--server-address=127.0.0.1:${await freePort()}`,
    ]);
    await addNode((body) => send(url, "/api/v1/nodes", body));
    await waitUntilReady(
      async () => {
        const sa = await send(url, "/api/v1/namespaces/default/serviceaccounts/default");
        const node = (await send(url, "/api/v1/nodes/node-0")).text;
        return sa.status === 200 &&
          /"type":\s*"Ready",\s*"status":\s*"True"|"status":\s*"True"[^{}]*"type":\s*"Ready"/.test(node);
      },
      "the controllers are not ready",
      dir,
    );
    return await ready();
  } catch (error) {
    await stop();
    throw error;
  }
}

/**
 * Starts the kube-apiserver whose responses Convoy's API server reproduces, without controllers. It is always the same
 * version, because others word their errors differently.
 */
export function startReferencePlane(options: ControlPlaneOptions = {}): Promise<ControlPlane> {
  return startControlPlane({ version: "reference", controllers: false, ...options });
}

/** Reads the state file of the control plane in `dir`. Returns undefined if the file does not exist. */
export async function readState(dir: string): Promise<ClusterState | undefined> {
  try {
    return JSON.parse(await Deno.readTextFile(join(dir, STATE_FILE)));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error;
  }
}

/** Returns the control plane processes that have exited, and whether the API server is ready. */
export async function inspectControlPlane(
  state: ClusterState,
  dir: string,
): Promise<{ dead: string[]; ready: boolean }> {
  const dead: string[] = [];
  for (const program of state.programs) if (!await isRunning(program, dir)) dead.push(program.name);
  const ready = state.url !== "" &&
    await sendRequest(state.token, state.url, "/readyz").then((a) => a.status === 200, () => false);
  return { dead, ready };
}

/** Sends a GET, or a POST if there is a body. The loopback server's self-signed certificate is not verified. */
function sendRequest(
  token: string,
  url: string,
  path: string,
  body?: string,
): Promise<{ status: number; text: string }> {
  return new Promise((resolve, reject) => {
    const outgoing = request(url + path, {
      method: body === undefined ? "GET" : "POST",
      rejectUnauthorized: false,
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
    }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (chunk) => text += chunk).on("error", reject)
        .on("end", () => resolve({ status: response.statusCode ?? 0, text }));
    });
    outgoing.on("error", reject).end(body);
  });
}

/** Writes the audit policy and returns the kube-apiserver flags that enable it. */
async function configureAudit(dir: string, rules: object[]): Promise<string[]> {
  const policy = { apiVersion: "audit.k8s.io/v1", kind: "Policy", omitStages: ["RequestReceived"], rules };
  const file = join(dir, "audit-policy.json");
  await Deno.writeTextFile(file, JSON.stringify(policy));
  return [`--audit-policy-file=${file}`, `--audit-log-path=${join(dir, "audit.jsonl")}`];
}

async function addNode(post: (body: string) => Promise<{ status: number }>): Promise<void> {
  const quantity = { cpu: "32", memory: "64Gi", "ephemeral-storage": "1Ti", pods: "500" };
  const node = {
    apiVersion: "v1",
    kind: "Node",
    metadata: {
      name: "node-0",
      labels: { "kubernetes.io/os": "linux", "kubernetes.io/hostname": "node-0" },
      annotations: { "kwok.x-k8s.io/node": "fake" },
    },
    status: { capacity: quantity, allocatable: quantity },
  };
  const response = await post(JSON.stringify(node));
  if (response.status !== 201) throw new Error(`Cannot create Node node-0: HTTP ${response.status}`);
}

async function waitUntilReady(ready: () => Promise<boolean>, problem: string, dir: string): Promise<void> {
  for (const end = Date.now() + START_TIMEOUT_MS; Date.now() < end;) {
    if (await ready().catch(() => false)) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  let tail = "";
  for await (const f of Deno.readDir(dir)) {
    if (f.name.endsWith(".log")) tail += `\n== ${f.name}\n${(await Deno.readTextFile(join(dir, f.name))).slice(-1500)}`;
  }
  throw new Error(`Cannot start the control plane: ${problem} after ${START_TIMEOUT_MS / 1000} s${tail}`);
}

/** Returns a kubeconfig for the control plane at `url`. */
export function kubeconfigText(url: string, token: string): string {
  return `apiVersion: v1
kind: Config
current-context: test
clusters:
- name: test
  cluster: {server: "${url}", insecure-skip-tls-verify: true}
users:
- name: admin
  user: {token: ${token}}
contexts:
- name: test
  context: {cluster: test, user: admin}
`;
}
