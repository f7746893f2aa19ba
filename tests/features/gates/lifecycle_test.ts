/** End-to-end tests of the /mutations and /lifecycle subresources. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import {
  createKubeClient,
  hasReason,
  kubeconfigFileTransport,
  type KubeObject,
} from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { parseYaml, toYaml } from "../../../shared/base/yaml/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import {
  condition,
  DEPLOYMENTS,
  hasCondition,
  NS,
  startSystem,
  type System,
  targetResource,
} from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

interface Workload extends KubeObject {
  spec: { replicas?: number; template: { metadata: { annotations?: Record<string, string> } } };
}
const CRON_JOBS = targetResource("batch", "v1", "cronjobs", "CronJob");

async function request(system: System, method: string, subresource: string, body?: object): Promise<void> {
  await system.client.raw({
    method: method as "PUT",
    path: `/apis/${RELEASES.group}/${RELEASES.version}/namespaces/${NS}/releases/web/${subresource}`,
    ...(body ? { body } : {}),
  });
}

const hasFinished = (action: string) => (r: Release) =>
  r.status?.lifecycle?.action === action && !hasCondition(r, "LifecycleSucceeded", "Unknown");

async function withWeb(
  files: Record<string, string>,
  run: (system: System, workload: (name: string) => Promise<Workload>) => Promise<void>,
  spec: object = {},
): Promise<void> {
  await using system = await startVirtualSystem();
  const target = await system.cluster().client();
  await system.repository.commit({ "web/ns.yaml": namespace(), ...files });
  await system.addRepository();
  await system.addRelease("web", { spec });
  await system.untilRolledOut("web");
  await run(system, (name) => target.get<Workload>(DEPLOYMENTS, { namespace: "apps", name }));
  target.close();
}

Deno.test("a mutation patches the render, is reported without counting as drift, and expires", () =>
  withWeb({ "web/app.yaml": deployment("web", { replicas: 1 }) }, async (system, workload) => {
    const before = await system.release("web");
    const target = { group: "apps", kind: "Deployment" };
    const expiresAt = new Date(Date.now() + 4000).toISOString();
    await request(system, "PUT", "mutations", {
      mutations: [{ name: "more", target, mergePatch: { spec: { replicas: 3 } }, reason: "a rush", expiresAt }],
    });
    const mutated = await system.until(
      "web",
      (r) => r.status?.mutations?.[0]?.objects === 1 && hasCondition(r, "InSync", "True"),
      "mutated",
    );
    assert.equal((await workload("web")).spec.replicas, 3);
    assert.equal(mutated.status!.renderRef, before.status!.renderRef);
    const path = `/apis/${RELEASES.group}/${RELEASES.version}/namespaces/${NS}/releases/web/diff`;
    const { objects } = await system.client.raw<{ objects: object[] }>({ method: "GET", path });
    const key = { ...target, namespace: "apps", name: "web" };
    assert.deepEqual(objects, [{ ...key, change: "Changed", fields: [{ path: "/spec/replicas" }] }]);
    await system.until(
      "web",
      (r) => /1 mutation active: more/.test(condition(r, "InSync")!.message),
      "InSync to report the mutation",
    );
    const after = await system.until(
      "web",
      (r) =>
        r.status?.mutations === undefined && hasCondition(r, "Applied", "True") && hasCondition(r, "InSync", "True"),
      "ended",
    );
    assert.equal((await workload("web")).spec.replicas, 1);
    assert.doesNotMatch(condition(after, "InSync")!.message, /mutation/);
  }));

Deno.test("a mutation that cannot be applied is reported with a fix and changes nothing", () =>
  withWeb({ "web/app.yaml": deployment("web") }, async (system, workload) => {
    const { metadata } = await workload("web");
    const target = { group: "apps", kind: "Deployment" };
    const mutations = [{ name: "bad", target, jsonPatch: [{ op: "remove", path: "/spec/paused" }] }];
    await request(system, "PUT", "mutations", { mutations });
    const failed = await system.until(
      "web",
      (r) => hasCondition(r, "Applied", "False", "RenderFailed"),
      "the render to fail",
    );
    assert.match(
      condition(failed, "Applied")!.message,
      /name=bad.*Deployment web.*PUT to the Release's mutations subresource/,
    );
    assert.equal((await workload("web")).metadata.generation, metadata.generation);
    await request(system, "DELETE", "mutations");
    await system.untilRolledOut("web");
  }));

const CRON = `apiVersion: batch/v1
kind: CronJob
metadata: {name: tick, namespace: apps}
spec:
  schedule: "0 0 1 1 *"
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "img:1"}]}}}}
`;

Deno.test("Suspend scales workloads to 0 and suspends CronJobs, and Resume restores them, including autoscaled replicas", () =>
  withWeb({
    "web/app.yaml": deployment("web", { replicas: 2 }),
    "web/free.yaml": deployment("free").replace("  replicas: 1\n", ""),
    "web/cron.yaml": CRON,
  }, async (system, workload) => {
    const target = await system.cluster().client();
    // Simulate an autoscaler.
    await target.patch(DEPLOYMENTS, { namespace: "apps", name: "free" }, {
      type: "merge",
      body: { spec: { replicas: 4 } },
    });
    await request(system, "POST", "lifecycle", { action: "Suspend" });
    const suspended = await system.until("web", hasFinished("Suspend"), "suspended");
    assert.equal(
      condition(suspended, "LifecycleSucceeded")!.status,
      "True",
      condition(suspended, "LifecycleSucceeded")!.message,
    );
    const state = async () => [
      (await workload("web")).spec.replicas,
      (await workload("free")).spec.replicas,
      (await target.get<KubeObject & { spec: { suspend?: boolean } }>(CRON_JOBS, { namespace: "apps", name: "tick" }))
        .spec.suspend ?? false,
    ];
    assert.deepEqual(await state(), [0, 0, true]);
    await system.until(
      "web",
      (r) => hasCondition(r, "InSync", "True") && hasCondition(r, "Healthy", "True"),
      "InSync and Healthy",
    );
    await request(system, "POST", "lifecycle", { action: "Resume" });
    const resumed = await system.until("web", hasFinished("Resume"), "resumed");
    assert.equal(
      condition(resumed, "LifecycleSucceeded")!.status,
      "True",
      condition(resumed, "LifecycleSucceeded")!.message,
    );
    assert.deepEqual(await state(), [2, 4, false]);
    target.close();
  }));

Deno.test("Restart restarts each workload once per request ID", () =>
  withWeb({
    "web/a.yaml": deployment("a"),
    "web/b.yaml": deployment("b"),
    "web/cfg.yaml": configMap("cfg", {}),
  }, async (system, workload) => {
    const readRestartAnnotations = async () =>
      [await workload("a"), await workload("b")].map((w) =>
        w.spec.template.metadata.annotations?.["convoy.kumodo.io/restart"]
      );
    assert.deepEqual(await readRestartAnnotations(), [undefined, undefined]);
    await request(system, "POST", "lifecycle", { action: "Restart", id: "one" });
    const done = await system.until("web", hasFinished("Restart"), "restarted");
    assert.equal(condition(done, "LifecycleSucceeded")!.message, "Restart: 2 workloads restarted");
    const first = await readRestartAnnotations();
    assert.match(first[0]!, / one$/);
    assert.equal(first[0], first[1]);
    await request(system, "POST", "lifecycle", { action: "Restart", id: "one" });
    await request(system, "POST", "sync");
    const later = await system.untilRolledOut("web");
    assert.deepEqual([await readRestartAnnotations(), later.status!.lifecycle], [first, done.status!.lifecycle]);
  }));

Deno.test("Rollback pins the last successful Render", () =>
  withWeb({ "web/app.yaml": deployment("web", { replicas: 2 }) }, async (system, workload) => {
    const good = (await system.release("web")).status!.renderRef;
    await assert.rejects(
      request(system, "POST", "lifecycle", { action: "Rollback" }),
      (error) =>
        hasReason(error, "Invalid") && /no earlier successful Render is retained/.test((error as Error).message),
    );
    await system.repository.commit({ "web/app.yaml": deployment("web", { image: "img:broken" }) });
    await system.until("web", (r) => hasCondition(r, "RolloutSucceeded", "False"), "broken");
    await request(system, "POST", "lifecycle", { action: "Rollback", reason: "it crashes" });
    const rolledBack = await system.until("web", hasFinished("Rollback"), "rolled back");
    assert.equal(
      condition(rolledBack, "LifecycleSucceeded")!.status,
      "True",
      condition(rolledBack, "LifecycleSucceeded")!.message,
    );
    assert.deepEqual(
      [rolledBack.status!.renderRef, rolledBack.status!.pin!.renderRef, rolledBack.status!.pin!.reason],
      [
        good,
        good,
        "it crashes",
      ],
    );
    assert.equal((await workload("web")).spec.replicas, 2);
  }, { timeout: "4s" }));
Deno.test("Retire deletes the objects but keeps the Release and its history, and Resume recreates them", () =>
  withWeb({ "web/app.yaml": deployment("web") }, async (system, workload) => {
    await request(system, "POST", "lifecycle", { action: "Retire" });
    const retired = await system.until("web", hasFinished("Retire"), "retired");
    assert.deepEqual([
      hasCondition(retired, "LifecycleSucceeded", "True"),
      hasCondition(retired, "Applied", "Unknown", "Retired"),
    ], [
      true,
      true,
    ]);
    await assert.rejects(workload("web"), (error) => hasReason(error, "NotFound"));
    assert.equal(retired.status!.history!.length, 1);
    await request(system, "POST", "lifecycle", { action: "Resume" });
    await system.until("web", hasFinished("Resume"), "resumed");
    await system.untilRolledOut("web");
    assert.equal((await workload("web")).spec.replicas, 1);
  }));

const OPERATOR = `system:serviceaccount:${NS}:operator`;

Deno.test("each subresource requires its own permission, and events and the audit log name the requester", async () => {
  const dir = await Deno.makeTempDir({ prefix: "convoy-verbs-" });
  const log = join(dir, "audit.log");
  {
    await using system = await startSystem({ flags: { auditLogPath: log } });
    await system.repository.commit({ "web/ns.yaml": namespace(), "web/app.yaml": deployment("web") });
    await system.addRepository();
    await system.addRelease("web");
    const { status } = await system.untilRolledOut("web");
    const rbac = `/apis/rbac.authorization.k8s.io/v1/namespaces/${NS}`;
    const apiGroup = "rbac.authorization.k8s.io";
    const post = <T>(path: string, body: object) => system.client.raw<T>({ method: "POST", path, body });
    const metadata = { name: "operator", namespace: NS };
    await post(`/api/v1/namespaces/${NS}/serviceaccounts`, { apiVersion: "v1", kind: "ServiceAccount", metadata });
    const rules = [{ apiGroups: [RELEASES.group], resources: ["releases/lifecycle"], verbs: ["create"] }];
    await post(`${rbac}/roles`, { metadata, rules });
    const roleRef = { apiGroup, kind: "Role", name: "operator" };
    await post(`${rbac}/rolebindings`, { metadata, roleRef, subjects: [{ kind: "ServiceAccount", ...metadata }] });
    const account = `/api/v1/namespaces/${NS}/serviceaccounts/operator/token`;
    const { token } = (await post<{ status: { token: string } }>(account, { spec: {} })).status;
    const config = parseYaml(await Deno.readTextFile(system.ready.kubeconfig!)).value as { users: { user: object }[] };
    config.users[0]!.user = { token };
    await Deno.writeTextFile(join(dir, "operator"), toYaml(config));
    const operator = createKubeClient(await kubeconfigFileTransport(join(dir, "operator")));
    const path = `/apis/${RELEASES.group}/${RELEASES.version}/namespaces/${NS}/releases/web`;
    const asOperator = (method: "POST" | "PUT" | "DELETE", subresource: string, body?: object) =>
      operator.raw({ method, path: `${path}/${subresource}`, ...(body ? { body } : {}) });
    for (
      const [method, subresource, body] of [
        ["PUT", "pin", { renderRef: status!.renderRef }],
        ["DELETE", "pin"],
        ["PUT", "mutations", { mutations: [] }],
        ["POST", "sync"],
      ] as const
    ) await assert.rejects(asOperator(method, subresource, body), (e) => hasReason(e, "Forbidden"));
    await asOperator("POST", "lifecycle", { action: "Restart", reason: "new secret" });
    operator.close();
    const done = await system.until("web", hasFinished("Restart"), "restarted");
    assert.equal(done.status!.lifecycle!.by, OPERATOR);
    const listEvents = () =>
      system.client.list<KubeObject & { reason: string; message: string }>(
        targetResource("", "v1", "events", "Event"),
        {
          namespace: NS,
        },
      );
    await eventually(async () => {
      const texts = (await listEvents()).items.map((e) => `${e.reason}: ${e.message}`);
      return texts.includes(`RestartRequested: ${OPERATOR} requested Restart: new secret`) &&
        texts.includes("LifecycleSucceeded: Restart: 1 workload restarted");
    }, { on: "both events" });
  }
  const lines = (await Deno.readTextFile(log)).trim().split("\n").map((line) => JSON.parse(line));
  const seen = lines.filter((e) => e.user.username === OPERATOR && e.objectRef?.subresource)
    .map((e) => `${e.verb} ${e.objectRef.subresource} ${e.responseStatus.code}`);
  assert.deepEqual(seen.toSorted(), [
    "create lifecycle 200",
    "create sync 403",
    "delete pin 403",
    "update mutations 403",
    "update pin 403",
  ]);
  await Deno.remove(dir, { recursive: true });
});
