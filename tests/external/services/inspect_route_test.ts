/** Tests how requests for live objects and logs reach the `inspect` role, in each layout of processes. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { type RunningProcess, startProcess } from "../../../cli/run/process.ts";
import { completeRunOptions, type RunFlags } from "../../../cli/run/run_options.ts";
import type { LiveTree } from "../../../shared/api/live/mod.ts";
import { API_VERSION, clusterBucket, GROUP, SECRETS, SYSTEM_NAMESPACE } from "../../../shared/api/mod.ts";
import { silentLogger } from "../../../shared/base/runtime/mod.ts";
import {
  createKubeClient,
  httpTransport,
  type KubeClient,
  type KubeObject,
  TransportError,
} from "../../../shared/kube/client/mod.ts";
import { type Lease, LEASES } from "../../../shared/kube/controller/mod.ts";
import { INSPECT_LABEL, INSPECT_SECRET, parseAnnouncement } from "../../../shared/role/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { type FollowedLog, followLog } from "../../harness/fixtures/followed_log.ts";
import { deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { NS, startSystem, type System, targetResource } from "../../harness/system.ts";

const WAIT = { timeout: 90_000, every: 50 };
const PATH = `/apis/${API_VERSION}/namespaces/${NS}/releases/web`;
const ADDRESS = `${GROUP}/address`;
const RBAC = "rbac.authorization.k8s.io";
const ROLES = targetResource(RBAC, "v1", "roles", "Role");
const BINDINGS = targetResource(RBAC, "v1", "rolebindings", "RoleBinding");
const ACCOUNTS = targetResource("", "v1", "serviceaccounts", "ServiceAccount");

/** Starts an observer with the permissions of its group. */
async function startObserver(
  stack: AsyncDisposableStack,
  system: System,
  flags: Partial<RunFlags> = {},
): Promise<RunningProcess> {
  const dataDir = await Deno.makeTempDir({ dir: system.dir });
  const kubeconfig = join(dataDir, "kubeconfig");
  const admin = await Deno.readTextFile(system.ready.kubeconfig!);
  const identity = `$1as: system:serviceaccount:${SYSTEM_NAMESPACE}:convoy-observer\n$&`;
  await Deno.writeTextFile(kubeconfig, admin.replace(/^( +)client-key-data:/m, identity));
  const options = completeRunOptions({
    role: ["observer"],
    kubeconfig,
    dataDir,
    listen: "127.0.0.1:0",
    metricsListen: "none",
    issue: [],
    simclusters: "0",
    resync: "600",
    logFormat: "text",
    logLevel: "info",
    ...flags,
  });
  const running = await startProcess(options, { logger: silentLogger, signal: new AbortController().signal });
  stack.defer(running.stop);
  return running;
}

/** Deploys the Release `web`, and returns the name of its Pod. */
async function deploy(system: System): Promise<string> {
  await system.repository.commit({ "web/app.yaml": deployment("web", { namespace: NS }) });
  await system.addRepository();
  await system.addRelease("web");
  await system.untilRolledOut("web");
  const { items } = await (await system.cluster().client()).list(targetResource("", "v1", "pods", "Pod"), {
    namespace: NS,
  });
  return items[0]!.metadata.name;
}

async function listPods(client: KubeClient): Promise<string[]> {
  const { objects } = await client.raw<LiveTree>({ method: "GET", path: `${PATH}/objects` });
  return objects.filter(({ kind }) => kind === "Pod").map(({ name }) => name);
}

/** Connects over TLS as a new ServiceAccount, which has a built-in role or `get` on these subresources. */
async function signIn(stack: AsyncDisposableStack, system: System, name: string, role: string | string[]) {
  const metadata = { namespace: NS, name };
  await system.apply(ACCOUNTS, { apiVersion: "v1", kind: "ServiceAccount", metadata });
  if (Array.isArray(role)) {
    const rules = [{ apiGroups: [GROUP], resources: role.map((each) => `releases/${each}`), verbs: ["get"] }];
    await system.apply(ROLES, { apiVersion: `${RBAC}/v1`, kind: "Role", metadata, rules });
  }
  await system.apply(BINDINGS, {
    apiVersion: `${RBAC}/v1`,
    kind: "RoleBinding",
    metadata,
    roleRef: { apiGroup: RBAC, ...Array.isArray(role) ? { kind: "Role", name } : { kind: "ClusterRole", name: role } },
    subjects: [{ kind: "ServiceAccount", ...metadata }],
  });
  const { status: { token } } = await system.client.raw<{ status: { token: string } }>({
    method: "POST",
    path: `/api/v1/namespaces/${NS}/serviceaccounts/${name}/token`,
    body: { apiVersion: "authentication.k8s.io/v1", kind: "TokenRequest", spec: {} },
  });
  const headers = { authorization: `Bearer ${token}` };
  const transport = httpTransport({ server: system.ready.url!, tls: { insecure: true }, headers });
  stack.defer(transport.close);
  return { transport, client: createKubeClient(transport) };
}

function follow(system: System, client: KubeClient, pod: string): Promise<FollowedLog> {
  return followLog(system.cluster(), client, { namespace: NS, name: "web" }, { namespace: NS, pod });
}

async function listLeases({ client }: System): Promise<Lease[]> {
  return (await client.list<Lease>(LEASES, { namespace: SYSTEM_NAMESPACE, labelSelector: INSPECT_LABEL })).items;
}

Deno.test("live objects and logs in one process", async (t) => {
  await using stack = new AsyncDisposableStack();
  const auditLogPath = stack.adopt(await Deno.makeTempFile(), (file) => Deno.remove(file));
  const system = stack.use(await startSystem({ flags: { auditLogPath } }));
  const pod = await deploy(system);
  const log = `log?namespace=${NS}&pod=${pod}`;
  const editor = await signIn(stack, system, "editor", "edit");

  await t.step("each subresource needs its own permission, which view lacks", async () => {
    const cases: [string | string[], number[]][] = [
      ["edit", [200, 200, 200]],
      ["admin", [200, 200, 200]],
      ["view", [403, 403, 403]],
      [["objects"], [200, 403, 403]],
      [["log"], [403, 200, 403]],
      [["diff"], [403, 403, 403]],
    ];
    for (const [role, expected] of cases) {
      const { transport } = await signIn(stack, system, `with-${role}`, role);
      const codes = ["objects", log, "diff?values=true"].map(async (path) => {
        const response = await transport.request({ method: "GET", path: `${PATH}/${path}` });
        await response.text();
        return response.status;
      });
      assert.deepEqual(await Promise.all(codes), expected, String(role));
    }
  });

  await t.step("a log is plain text, and is audited without its content", async () => {
    const response = await editor.transport.request({ method: "GET", path: `${PATH}/${log}` });
    assert.match(await response.text(), /^Starting img:1/);
    assert.equal(response.headers["content-type"], "text/plain; charset=utf-8");
    assert.equal(response.headers["x-content-type-options"], "nosniff");
    const entry = await eventually(async () => {
      const lines = (await Deno.readTextFile(auditLogPath)).split("\n");
      return lines.find((line) => [":editor", log, "ResponseComplete"].every((part) => line.includes(part)));
    }, WAIT);
    assert.partialDeepStrictEqual(JSON.parse(entry).objectRef, { name: "web", subresource: "log" });
    assert.doesNotMatch(entry, /Starting/);
  });

  await t.step("a followed log breaks when its token or its permission is withdrawn", async () => {
    const deleted = await follow(system, (await signIn(stack, system, "deleted", "edit")).client, pod);
    const unbound = await follow(system, (await signIn(stack, system, "unbound", "edit")).client, pod);
    const kept = await follow(system, editor.client, pod);
    await system.client.delete(ACCOUNTS, { namespace: NS, name: "deleted" });
    await system.client.delete(BINDINGS, { namespace: NS, name: "unbound" });
    for (const { readRest, targetClosed } of [deleted, unbound]) {
      await assert.rejects(readRest(), TransportError);
      await targetClosed;
    }
    kept.writer.write("last\n");
    kept.writer.close();
    assert.equal(await kept.readRest(), "last\n");
  });
});

Deno.test("live objects and logs in separate processes", async (t) => {
  await using stack = new AsyncDisposableStack();
  const system = stack.use(await startSystem({ flags: { role: ["apiserver,controller-manager"] } }));
  await startObserver(stack, system, { role: ["drift,health"] });
  const pod = await deploy(system);
  const { client, transport } = await signIn(stack, system, "editor", "edit");
  // It occupies a port, and stands in for an address that a Lease must not redirect to.
  let connections = 0;
  const other = createServer((socket) => void (connections++, socket.destroy()));
  await once(other.listen(0, "127.0.0.1"), "listening");
  stack.defer(() => void other.close());
  const otherAddress = `127.0.0.1:${(other.address() as AddressInfo).port}`;

  await t.step("an observer without the role, or one that cannot listen, gives a 503 with the fix", async () => {
    await assert.rejects(listPods(client), { code: 503, message: /no inspect role is running.*--role=observer/ });
    const blocked = await startObserver(stack, system, { role: ["inspect"], inspectListen: otherAddress });
    await eventually(async () => (await listLeases(system)).length > 0, WAIT);
    await assert.rejects(listPods(client), { code: 503, message: /cannot listen on .*--inspect-listen/ });
    await eventually(
      async () => /cannot\s+listen/.test((await runConvoy(system.ready.kubeconfig!, "check")).out),
      WAIT,
    );
    await blocked.stop();
  });

  const observer = await startObserver(stack, system, { role: ["inspect"] });
  const lease = await eventually(
    async () => (await listLeases(system)).find(({ metadata }) => metadata.annotations?.[ADDRESS]),
    WAIT,
  );

  await t.step("the role accepts only the API server, which accepts only signed addresses", async () => {
    const stranger = httpTransport({
      server: `https://${lease.metadata.annotations![ADDRESS]}`,
      tls: { insecure: true },
    });
    stack.defer(stranger.close);
    await assert.rejects(stranger.request({ method: "GET", path: `/buckets/0/${NS}/web/objects?` }), TransportError);
    const forged = { namespace: SYSTEM_NAMESPACE, name: "forged" };
    await system.client.create<KubeObject>(LEASES, {
      ...lease,
      metadata: {
        ...forged,
        labels: lease.metadata.labels!,
        annotations: { ...lease.metadata.annotations, [ADDRESS]: otherAddress },
      },
      spec: { ...lease.spec, renewTime: "2999-01-01T00:00:00.000000Z" },
    } as Lease);
    assert.deepEqual(await listPods(client), [pod]);
    assert.equal(connections, 0);
    await system.client.delete(LEASES, forged);
  });

  await t.step("deleting the Secret rotates the keys", async () => {
    await system.client.delete(SECRETS, { namespace: SYSTEM_NAMESPACE, name: INSPECT_SECRET });
    assert.deepEqual(await listPods(client), [pod]);
  });

  await t.step("a log that breaks differs from one that ends, and a client that leaves closes it", async () => {
    const ended = await follow(system, client, pod);
    ended.writer.close();
    assert.equal(await ended.readRest(), "");
    const broken = await follow(system, client, pod);
    broken.writer.abort(new Error("The node is lost"));
    await assert.rejects(broken.readRest(), TransportError);
    const left = await follow(system, client, pod);
    left.leave();
    await left.targetClosed;
  });

  await t.step("the target is read only as fast as the client reads", async () => {
    const chunk = `${"x".repeat(1023)}\n`.repeat(64);
    const total = 128 * 2 ** 20;
    let written = 0;
    system.cluster().logSource = async function* () {
      for (; written < total; written += chunk.length) yield chunk;
    };
    const leave = new AbortController();
    const path = `${PATH}/log?namespace=${NS}&pod=${pod}&follow=true`;
    const response = await transport.request({ method: "GET", path, signal: leave.signal });
    let read = 0;
    let lead = 0;
    for await (const text of response.chunks!()) {
      read += text.length;
      lead = Math.max(lead, written - read);
      // Another request through the same processes makes the reader slow, and must not wait behind the log.
      assert.deepEqual(await listPods(client), [pod]);
      if (read > 8 * 2 ** 20) break;
    }
    leave.abort();
    assert(read > 8 * 2 ** 20 && lead < 32 * 2 ** 20, `the target was ${lead} bytes ahead`);
  });

  await t.step("stopping the observer breaks a followed log", async () => {
    const { readRest } = await follow(system, client, pod);
    await observer.stop();
    await assert.rejects(readRest(), TransportError);
  });
});

Deno.test("live objects and logs with two shards follow the Cluster to its next owner", async () => {
  await using stack = new AsyncDisposableStack();
  const system = stack.use(await startSystem({ flags: { role: ["apiserver,controller-manager"] } }));
  const shards = new Map<string, RunningProcess>();
  for (const count of [1, 2]) {
    const running = await startObserver(stack, system, { sharded: true });
    const { name } = await eventually(async () => (await listLeases(system))[count - 1]?.metadata, WAIT);
    shards.set(name, running);
  }
  const pod = await deploy(system);
  const owner = await eventually(async () => {
    const leases = await listLeases(system);
    assert.deepEqual(leases.map((lease) => parseAnnouncement(lease).buckets?.size), [128, 128]);
    return leases.find((lease) => parseAnnouncement(lease).buckets!.has(clusterBucket(`${NS}/c1`)));
  }, WAIT);
  const { client } = await signIn(stack, system, "editor", "edit");
  const { readRest } = await follow(system, client, pod);
  await shards.get(owner.metadata.name)!.stop();
  await assert.rejects(readRest(), TransportError);
  assert.deepEqual(await listPods(client), [pod]);
});
