/** End-to-end tests of Releases on a real cluster. Run by {@link ./apply_test.ts}. @module */
import assert from "node:assert/strict";
import { API_SERVICES, type Release, RELEASES } from "../../../../shared/api/mod.ts";
import { hasReason, type KubeObject, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { eventually } from "../../../support/base/mod.ts";
import { configMap, namespace } from "../../../harness/manifests.ts";
import { condition, CONFIG_MAPS, hasCondition, NS, startSystem, targetResource } from "../../../harness/system.ts";
import type { RealCluster } from "../suite.ts";

const QUEUES = targetResource("bus.vendor.example", "v1", "namespaces", "Namespace");
const SECRETS = targetResource("", "v1", "secrets", "Secret");
const EVENTS = targetResource("", "v1", "events", "Event");

// A custom resource whose kind is also named Namespace, listed before the namespace and CRD that it depends on.
const VENDOR = {
  "app/a-queue.yaml": `apiVersion: bus.vendor.example/v1
kind: Namespace
metadata: {name: queue, namespace: apply-team}
`,
  "app/b-team.yaml": namespace("apply-team"),
  "app/c-crd.yaml": `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: namespaces.bus.vendor.example}
spec:
  group: bus.vendor.example
  scope: Namespaced
  names: {kind: Namespace, plural: namespaces}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`,
  "app/d-late.yaml": configMap("late", { a: "b" }, "apply-made-by-others"),
};

/** Registers the Release tests. `real` is not called until they run. */
export function testReleases(real: () => RealCluster): void {
  async function start(files: Record<string, string>, spec: object = {}) {
    const system = await startSystem({ clusters: [] });
    await system.addCluster("real", real().kubeconfigText);
    await system.repository.commit(files);
    await system.addRepository();
    await system.addRelease("app", { cluster: "real", spec });
    return system;
  }

  Deno.test("objects are applied and deleted in dependency order, and a missing namespace blocks only its own objects", async () => {
    const { client } = real();
    const late = { namespace: "apply-made-by-others", name: "late" };
    await using system = await start(VENDOR);
    const waits = await system.until(
      "app",
      (r) => /late waits/.test(condition(r, "Applied")?.message ?? ""),
      "late waits",
      60_000,
    );
    assert.match(
      condition(waits, "Applied")!.message,
      /^1 of 4 objects .* ConfigMap apply-made-by-others\/late waits for namespace apply-made-by-others, which does not exist$/,
    );
    await client.get(QUEUES, { namespace: "apply-team", name: "queue" });
    const theirs = { apiVersion: "v1", kind: "Namespace", metadata: { name: late.namespace } };
    const namespaces = targetResource("", "v1", "namespaces", "Namespace", false);
    await client.create(namespaces, theirs);
    await eventually(() => client.get(CONFIG_MAPS, late), { on: "ConfigMap late exists", timeout: 60_000 });
    await system.client.delete(RELEASES, { namespace: NS, name: "app" });
    await eventually(() => system.release("app").then(() => false, (e) => hasReason(e, "NotFound")), {
      on: "the Release is deleted",
      timeout: 90_000,
    });
    await client.get(namespaces, { name: late.namespace });
    await client.delete(namespaces, { name: late.namespace });
  });

  Deno.test("an unavailable APIService blocks only the objects that it serves", async () => {
    const ns = "apply-down";
    const group = "down.convoy.example";
    await using system = await start({
      "app/ns.yaml": namespace(ns),
      "app/cfg.yaml": configMap("cfg", { a: "1" }, ns),
      "app/thing.yaml": `apiVersion: ${group}/v1\nkind: Thing\nmetadata: {name: x, namespace: ${ns}}\n`,
      // A headless Service has no address that kube-apiserver could dial.
      "app/service.yaml":
        `apiVersion: v1\nkind: Service\nmetadata: {name: api, namespace: ${ns}}\nspec: {clusterIP: None, ports: [{port: 443}]}\n`,
      "app/api.yaml": `apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1.${group}}
spec: {group: ${group}, version: v1, groupPriorityMinimum: 100, versionPriority: 100, insecureSkipTLSVerify: true, service: {name: api, namespace: ${ns}}}
`,
    });
    const waits = new RegExp(`Thing.* waits for the API service of ${group}/v1, which is unavailable`);
    const isWaiting = (r: Release) => waits.test(condition(r, "Applied")?.message ?? "");
    await system.until("app", isWaiting, "the thing waits", 60_000);
    await system.repository.commit({ "app/cfg.yaml": configMap("cfg", { a: "2" }, ns) });
    const { client } = real();
    await eventually(async () => {
      const { data } = await client.get<Unstructured>(CONFIG_MAPS, { namespace: ns, name: "cfg" });
      return JSON.stringify(data) === '{"a":"2"}';
    }, { on: "the next commit is applied", timeout: 60_000 });
    await system.client.patch(RELEASES, { namespace: NS, name: "app" }, {
      type: "merge",
      body: { spec: { suspend: true } },
    });
    await system.until("app", (r) => hasCondition(r, "Applied", "Unknown", "Suspended"), "suspended", 60_000);
    // An unavailable APIService blocks the deletion of every namespace in the cluster.
    await client.delete(API_SERVICES, {
      name: `v1.${group}`,
    });
    await client.delete(targetResource("", "v1", "namespaces", "Namespace", false), { name: ns });
  });

  Deno.test("Releases share a created namespace, which exists before their hooks and outlives them", async () => {
    const { client } = real();
    const name = `apply-${crypto.randomUUID()}`;
    const namespaces = targetResource("", "v1", "namespaces", "Namespace", false);
    const specWith = (labels: object) => ({ render: { targetNamespace: name }, createNamespace: { labels } });
    const metadata = async () => (await client.get<Unstructured>(namespaces, { name })).metadata;
    await using system = await start({
      "app/cfg.yaml": configMap("a", {}, name),
      "app/hook.yaml": `apiVersion: batch/v1
kind: Job
metadata: {name: init, annotations: {convoy.kumodo.io/hook: PreApply}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: job:1}]}}}
`,
      "other/ns.yaml": namespace(name),
    }, specWith({ a: "1" }));
    await system.untilRolledOut("app", 60_000);
    await system.addRelease("other", { cluster: "real", spec: specWith({ b: "1" }) });
    await system.untilRolledOut("other", 60_000);
    await system.addRelease("app", { cluster: "real", spec: specWith({ a: "2" }) });
    await eventually(async () => (await metadata()).labels?.a === "2", { on: "the changed label", timeout: 60_000 });

    const unauthorized = { ...specWith({ c: "1" }), serviceAccountName: "default" };
    await system.addRelease("app", { cluster: "real", spec: unauthorized });
    const denied = await system.until(
      "app",
      (r) => hasCondition(r, "Applied", "False", "ApplyFailed"),
      "denied",
      60_000,
    );
    assert.match(condition(denied, "Applied")!.message, /cannot patch resource "namespaces"/);
    await system.addRelease("app", { cluster: "real", spec: specWith({ a: "2" }) });

    for (const release of ["app", "other"]) {
      await system.client.delete(RELEASES, { namespace: NS, name: release });
      const isDeleted = () => system.release(release).then(() => false, (e) => hasReason(e, "NotFound"));
      await eventually(isDeleted, { on: `${release} is deleted`, timeout: 60_000 });
    }
    const { labels = {}, deletionTimestamp } = await metadata();
    assert.deepEqual([labels.a, labels.b, labels.c, deletionTimestamp], ["2", "1", undefined, undefined]);
    await client.delete(namespaces, { name });
  });

  Deno.test("drift correction restores the manifest's values without revealing Secret data", async () => {
    const { client } = real();
    const ns = "apply-c16";
    const text = "period: 12h\n";
    const edited = "period: 6h\n";
    const secret = `apiVersion: v1\nkind: Secret\nmetadata: {name: cfg, namespace: ${ns}}\ndata: {app.yaml: ${
      btoa(text)
    }}\n`;
    await using system = await start({
      "app/ns.yaml": namespace(ns),
      "app/cfg.yaml": configMap("cfg", { "app.yaml": text }, ns),
      "app/secret.yaml": secret,
    }, { drift: { mode: "Correct" } });
    await system.untilRolledOut("app", 60_000);
    const data = async () =>
      await Promise.all(
        [CONFIG_MAPS, SECRETS].map(async (r) =>
          (await client.get<Unstructured>(r, { namespace: ns, name: "cfg" })).data
        ),
      );
    const before = await data();
    const change = (r: typeof SECRETS, value: string) =>
      client.patch(r, { namespace: ns, name: "cfg" }, { type: "merge", body: { data: { "app.yaml": value } } });
    await change(CONFIG_MAPS, edited);
    await change(SECRETS, btoa(edited));
    await eventually(async () => JSON.stringify(await data()) === JSON.stringify(before), {
      on: "both are corrected",
      timeout: 60_000,
    });
    assert.deepEqual(before, [{ "app.yaml": text }, { "app.yaml": btoa(text) }]);
    await system.until("app", (r) => hasCondition(r, "InSync", "True"), "InSync again", 60_000);
    const events = await system.client.list<KubeObject & { reason: string }>(EVENTS);
    assert.ok(events.items.some((e) => e.reason === "Corrected"));
    const reported = JSON.stringify([await system.release("app"), await system.inventory("app"), events]);
    for (const value of [text, edited]) {
      assert.ok(!reported.includes(btoa(value)) && !reported.includes(value.trim()), "Secret data was revealed");
    }
  });
}
