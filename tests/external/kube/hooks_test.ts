/** Hooks on a real control plane. The hooks of charts are compared with Helm in helm_differential_test.ts. */
import assert from "node:assert/strict";
import { RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { hasReason, type KubeClient, type Resource, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { helmHook } from "../../support/release/hooks.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import {
  condition,
  CONFIG_MAPS,
  DEPLOYMENTS,
  hasCondition,
  NS,
  startSystem,
  type System,
  targetResource,
} from "../../harness/system.ts";
import { realCluster } from "./suite.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const SERVICE_ACCOUNTS = targetResource("", "v1", "serviceaccounts", "ServiceAccount");
const TARGET_NS = "kube-hooks";

const job = (name: string, phase: string, ttl?: number) =>
  `apiVersion: batch/v1
kind: Job
metadata: {name: ${name}, namespace: ${TARGET_NS}, annotations: {convoy.kumodo.io/hook: ${phase}}}
spec:
  ${ttl === undefined ? "backoffLimit: 0" : `ttlSecondsAfterFinished: ${ttl}`}
  template: {spec: {restartPolicy: Never, containers: [{name: c, image: job:1}]}}
`;

async function exists(client: KubeClient, resource: Resource, name: string, namespace = TARGET_NS): Promise<boolean> {
  try {
    await client.get(resource, { namespace, name });
    return true;
  } catch (error) {
    if (hasReason(error, "NotFound")) return false;
    throw error;
  }
}

async function listHookStates(system: System, name: string): Promise<string[]> {
  return ((await system.inventory(name)).hooks ?? []).map((h) => `${h.phase} ${h.name} ${h.state}`).sort();
}

Deno.test("hooks on a real control plane", async (t) => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [] });
  await system.addCluster("real", real.kubeconfigText);
  await t.step("the result of a Job with a TTL of 0 is recorded", () => testTtl(system, real.client));
  await t.step(
    "before-hook-creation recreates every kind without losing data",
    () => testRecreate(system, real.client),
  );
  await t.step(
    "postHooks: AfterApply runs a hook that a workload depends on",
    () => testAfterApply(system, real.client),
  );
});

async function testTtl(system: System, client: KubeClient): Promise<void> {
  await system.repository.commit({
    "app/ns.yaml": namespace(TARGET_NS),
    "app/app.yaml": deployment("web", { namespace: TARGET_NS }),
    "app/cfg.yaml": configMap("cfg", { a: "1" }, TARGET_NS),
    "app/hooks.yaml": [job("migrate", "PreApply", 0), job("check", "PostApply"), job("backup", "PreDelete", 0)]
      .join("---\n"),
  });
  await system.addRepository();
  await system.addRelease("app", { cluster: "real" });
  await system.untilRolledOut("app", 90_000);
  assert.deepEqual(await listHookStates(system, "app"), ["PostApply check Succeeded", "PreApply migrate Succeeded"]);
  await eventually(async () => !await exists(client, JOBS, "migrate"), {
    on: "the migrate Job to be deleted",
    timeout: 90_000,
  });
  assert.ok(await exists(client, JOBS, "check"));
  const getCreationTime = async (resource: Resource, name: string) =>
    (await client.get(resource, { namespace: TARGET_NS, name })).metadata.creationTimestamp!;
  assert.ok(await getCreationTime(DEPLOYMENTS, "web") <= await getCreationTime(JOBS, "check"));

  // The two watches are not ordered, so events are compared by resourceVersion.
  const completed: number[] = [];
  const deleted: number[] = [];
  const watches: Promise<void>[] = [];
  const abort = new AbortController();
  const follow = async (resource: Resource) => {
    const { metadata } = await client.list(resource, { namespace: TARGET_NS });
    const { resourceVersion = "" } = metadata as { resourceVersion?: string };
    const events = await client.watch<Unstructured>(resource, {
      namespace: TARGET_NS,
      resourceVersion,
      signal: abort.signal,
    });
    watches.push(
      (async () => {
        for await (const { type, object } of events) {
          const { status } = object as { status?: { conditions?: { type: string }[] } };
          const { name, resourceVersion } = (object as Unstructured).metadata;
          if (type === "DELETED" && name === "cfg") deleted.push(Number(resourceVersion));
          if (name === "backup" && status?.conditions?.some((c) => c.type === "Complete")) {
            completed.push(Number(resourceVersion));
          }
        }
      })().catch(() => {}),
    );
  };
  await follow(JOBS);
  await follow(CONFIG_MAPS);
  await system.client.delete(RELEASES, { namespace: NS, name: "app" });
  const isDeleted = () => system.release("app").then(() => false, (error) => hasReason(error, "NotFound"));
  await eventually(isDeleted, { on: "the Release to be deleted", timeout: 90_000 });
  await eventually(() => completed.length > 0 && deleted.length > 0, { on: "both watch events", timeout: 90_000 });
  abort.abort();
  await Promise.all(watches);
  assert.ok(completed[0]! < deleted[0]!, `backup completed at ${completed}, cfg deleted at ${deleted}`);
}

function hook({ group, version, kind }: Resource, name: string, events: string, body: object = {}, weight = 0): string {
  const metadata = { name, annotations: helmHook(events, undefined, weight) };
  return JSON.stringify({ apiVersion: group ? `${group}/${version}` : version, kind, metadata, ...body });
}

async function testRecreate(system: System, client: KubeClient): Promise<void> {
  const targetNs = `${TARGET_NS}-${crypto.randomUUID().slice(0, 8)}`;
  const group = `${targetNs}.example.com`;
  const rbac = "rbac.authorization.k8s.io";
  const schema = { openAPIV3Schema: { type: "object" } };
  const claims = targetResource("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim");
  const storage = { accessModes: ["ReadWriteOnce"], storageClassName: targetNs };
  const hooks = (n: number, key = "password"): [Resource, string, object?][] => [
    [
      targetResource("apiextensions.k8s.io", "v1", "customresourcedefinitions", "CustomResourceDefinition", false),
      `things.${group}`,
      {
        spec: {
          group,
          scope: "Namespaced",
          names: { kind: "Thing", plural: "things" },
          versions: [{ name: "v1", served: true, storage: true, schema }],
        },
      },
    ],
    [targetResource("", "v1", "persistentvolumes", "PersistentVolume", false), targetNs, {
      spec: { ...storage, capacity: { storage: "1Gi" }, hostPath: { path: "/data" } },
    }],
    [claims, "data", { spec: { ...storage, resources: { requests: { storage: "1Gi" } } } }],
    [SECRETS, "secret", { stringData: { [key]: "dummy" } }],
    [CONFIG_MAPS, "immutable", { immutable: true, data: { n: `${n}` } }],
    [SERVICE_ACCOUNTS, "account"],
    [targetResource(rbac, "v1", "rolebindings", "RoleBinding"), "binding", {
      roleRef: { apiGroup: rbac, kind: "Role", name: `role-${n}` },
    }],
    [targetResource(group, "v1", "things", "Thing"), "thing"],
  ];
  const commit = (n: number, key?: string) =>
    system.repository.commit({
      "kinds/ns.yaml": namespace(targetNs),
      "kinds/hooks.yaml": hooks(n, key).map(([resource, name, body], i) =>
        `---\n${hook(resource, name, "pre-install,pre-upgrade", body, i)}\n`
      ).join(""),
    });
  const read = () =>
    Promise.all(
      hooks(0).map(([resource, name]) =>
        client.get<Unstructured>(resource, { name, ...(resource.namespaced && { namespace: targetNs }) })
      ),
    );
  const recreatedSince = async (before: Unstructured[]) =>
    (await read()).filter(({ metadata }, i) => metadata.uid !== before[i]!.metadata.uid || metadata.deletionTimestamp)
      .map((o) => o.kind);
  await commit(1);
  await system.addRelease("kinds", { cluster: "real", spec: { render: { targetNamespace: targetNs } } });
  await system.untilRolledOut("kinds", 90_000);
  const isBound = async () =>
    ((await client.get<Unstructured>(claims, { namespace: targetNs, name: "data" })).status as { phase: string })
      .phase ===
      "Bound";
  await eventually(isBound, { on: "the claim to be bound", timeout: 90_000 });
  const installed = await read();

  await commit(2, "invalid key");
  await system.until(
    "kinds",
    (r) => hasCondition(r, "Applied", "False", "HookFailed"),
    "the Secret is rejected",
    90_000,
  );
  assert.deepEqual(await recreatedSince(installed), []);

  await commit(2);
  await system.until("kinds", (r) => hasCondition(r, "RolloutSucceeded", "True"), "the upgrade", 90_000);
  assert.deepEqual(await recreatedSince(installed), ["Secret", "ConfigMap", "ServiceAccount", "RoleBinding", "Thing"]);
}

async function testAfterApply(system: System, client: KubeClient): Promise<void> {
  const targetNs = `${TARGET_NS}-${crypto.randomUUID().slice(0, 8)}`;
  const render = { targetNamespace: targetNs };
  await system.repository.commit({
    "post/ns.yaml": namespace(targetNs),
    // Pods cannot be created until their ServiceAccount exists.
    "post/web.yaml": deployment("web", { namespace: targetNs }).replace(
      "{containers:",
      "{serviceAccountName: web, containers:",
    ),
    "post/hook.json": hook(SERVICE_ACCOUNTS, "web", "post-install"),
  });
  await system.addRelease("post", { cluster: "real", spec: { render, timeout: "2s" } });
  await system.until(
    "post",
    (r) => /spec.postHooks: AfterApply/.test(condition(r, "RolloutSucceeded")?.message ?? ""),
    "the hint",
    90_000,
  );
  assert.equal(await exists(client, SERVICE_ACCOUNTS, "web", targetNs), false);
  await system.addRelease("post", { cluster: "real", spec: { render, postHooks: "AfterApply" } });
  await system.untilRolledOut("post", 90_000);
}
