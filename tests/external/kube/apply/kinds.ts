/** Apply tests that need real validation, controllers or kubectl. Run by {@link ./apply_test.ts}. @module */
import assert from "node:assert/strict";
import { deployment, object, release, TestTarget } from "../../../support/cluster/apply.ts";
import { diffPaths } from "../../../../shared/cluster/drift/mod.ts";
import { type JsonObject, stringifyJson } from "../../../../shared/base/json/mod.ts";
import { StatusError, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { eventually } from "../../../support/base/mod.ts";
import { kubectl } from "../binaries.ts";
import { findNodeName } from "../suite.ts";

const ENABLED = { annotations: { "convoy.kumodo.io/recreate": "Enabled" } };
const getLiveSpec = async (t: TestTarget, manifest: Unstructured) =>
  (await t.live<{ spec: JsonObject }>(manifest)).spec;
const getErrorMessage = (promise: Promise<unknown>) =>
  promise.then((v) => assert.fail(`expected an API error, got ${stringifyJson(v)}`), (e) => {
    assert.ok(e instanceof StatusError, String(e));
    return e.message;
  });

/** Registers the tests of built-in kinds. `kubeconfig` is not called until they run. */
export function testRealKinds(kubeconfig: () => string): void {
  async function kubectlApply(manifest: Unstructured): Promise<void> {
    const args = ["--kubeconfig", kubeconfig(), "apply", "-f", "-"];
    const child = new Deno.Command(await kubectl(), { args, stdin: "piped", stdout: "null", stderr: "piped" }).spawn();
    const writer = child.stdin.getWriter();
    await writer.write(new TextEncoder().encode(stringifyJson(manifest)));
    await writer.close();
    const { code, stderr } = await child.output();
    assert.equal(code, 0, new TextDecoder().decode(stderr));
  }

  Deno.test("adopting a Deployment from kubectl apply removes only the fields that the manifest dropped", async () => {
    await using t = await TestTarget.start();
    await kubectlApply(deployment("img:1", { minReadySeconds: 3 }, { env: [{ name: "OLD", value: "1" }] }));
    const before = await getLiveSpec(t, deployment());
    const desired = deployment("img:1");
    const dry = (await t.dryRun(desired))!;
    assert.deepEqual(diffPaths(dry.live, dry.result).filter((p) => p.startsWith("/spec")), [
      "/spec/minReadySeconds",
      "/spec/template/spec/containers[name=c]/env",
    ]);
    const outcome = await t.apply(desired);
    assert.ok(outcome.kind === "changed" && outcome.takenOver?.[0] === "kubectl-client-side-apply");
    const { minReadySeconds: _, ...rest } = before;
    const [container] =
      (rest as unknown as { template: { spec: { containers: JsonObject[] } } }).template.spec.containers;
    delete container!.env;
    assert.deepEqual(await getLiveSpec(t, desired), rest);
    assert.deepEqual(await t.managers(desired), ["convoy/Apply"]);
    assert.equal((await t.apply(desired)).kind, "unchanged");
  });

  Deno.test("a defaulted update strategy or volume source is removed if it is incompatible with the manifest", async () => {
    await using t = await TestTarget.start();
    const set = (spec: object) => {
      const { metadata, spec: content } = deployment("img:1", { serviceName: "x", ...spec });
      return { apiVersion: "apps/v1", kind: "StatefulSet", metadata, spec: content } as Unstructured;
    };
    await t.apply(set({}));
    await t.apply(set({ updateStrategy: { type: "OnDelete" } }));
    assert.deepEqual((await getLiveSpec(t, set({}))).updateStrategy, { type: "OnDelete" });
    const volume = (kind: object) => {
      const web = deployment("img:1");
      (web as unknown as { spec: { template: { spec: JsonObject } } }).spec.template.spec.volumes = [{
        name: "v",
        ...kind,
      }];
      return web;
    };
    await t.apply(volume({}));
    await t.apply(volume({ hostPath: { path: "/x" } }));
    const { template } = await getLiveSpec(t, deployment()) as { template: { spec: JsonObject } };
    assert.deepEqual(template.spec.volumes, [{ name: "v", hostPath: { path: "/x", type: "" } }]);
  });

  Deno.test("a Service is recreated with a new cluster IP and the same node port", async () => {
    await using t = await TestTarget.start();
    const service = (spec: object, metadata: object = {}) =>
      object("v1", "Service", "api", { spec: { selector: { app: "api" }, ports: [{ port: 80 }], ...spec } }, metadata);
    // Kubernetes allocates the lowest Service addresses last.
    const first = await getLiveSpec(t, object("v1", "Service", "kubernetes", {}, { namespace: "default" }));
    const fixedIP = String(first.clusterIP).replace(/1$/, "13");
    const ports = [{ port: 80, nodePort: 31999 }];
    await t.apply(service({ ports, type: "NodePort" }));
    assert.match(
      await getErrorMessage(t.apply(service({ ports, type: "NodePort", clusterIP: fixedIP }))),
      /annotate its manifest/,
    );
    const outcome = await t.apply(service({ ports, type: "NodePort", clusterIP: fixedIP }, ENABLED));
    assert.ok(outcome.kind === "created" && outcome.recreated);
    const { clusterIP, ports: [port] } = await getLiveSpec(t, service({})) as unknown as {
      clusterIP: string;
      ports: [JsonObject];
    };
    assert.deepEqual([clusterIP, port.nodePort], [fixedIP, 31999]);
  });

  Deno.test("a claim in use is recreated only with Convoy's annotation, and its blocking finalizer is reported", async () => {
    await using t = await TestTarget.start({ allowsPods: true });
    const claim = (storage: string, metadata: object = {}) =>
      object("v1", "PersistentVolumeClaim", "d", {
        spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage } } },
      }, metadata);
    await t.apply(claim("2Gi"));
    const pod = object("v1", "Pod", "p", {
      spec: {
        // A claim is in use once its Pod has a node.
        nodeName: await findNodeName(t.client),
        containers: [{ name: "c", image: "img:1" }],
        volumes: [{ name: "v", persistentVolumeClaim: { claimName: "d" } }],
      },
    });
    await t.client.create(t.resource(pod), pod);
    const { metadata: { uid } } = await t.live(claim(""));
    assert.match(
      await getErrorMessage(t.apply(claim("1Gi"))),
      /^spec cannot be updated in place: annotate its manifest/,
    );
    const force = { annotations: { "argocd.argoproj.io/sync-options": "Force=true" } };
    assert.match(
      await getErrorMessage(t.apply(claim("1Gi", force))),
      /does not allow recreating a PersistentVolumeClaim/,
    );
    assert.equal((await t.live(claim(""))).metadata.deletionTimestamp, undefined);
    const outcome = await t.apply(claim("1Gi", ENABLED));
    assert.ok(outcome.kind === "terminating" && outcome.live.metadata.uid === uid);
    assert.deepEqual(outcome.live.metadata.finalizers, ["kubernetes.io/pvc-protection"]);
    await t.client.delete(t.resource(pod), pod.metadata, { gracePeriodSeconds: 0 });
    const again = () => t.apply(claim("1Gi", ENABLED));
    const result = await eventually(async () => {
      const { kind } = await again();
      return kind === "created" && kind;
    }, { on: "the new claim", timeout: 20_000 });
    assert.equal(result, "created");
  });

  Deno.test("a Job is recreated even if the old Job exhausts the quota", async () => {
    await using t = await TestTarget.start();
    const job = (image: string) =>
      object("batch/v1", "Job", "once", {
        spec: { template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image }] } } },
      }, ENABLED);
    const quota = object("v1", "ResourceQuota", "q", { spec: { hard: { "count/jobs.batch": "1" } } });
    await t.client.create(t.resource(quota), quota);
    await eventually(async () => (await t.live<{ status?: { hard?: object } }>(quota)).status?.hard, {
      on: "the quota is active",
      timeout: 20_000,
    });
    await t.apply(job("job:1"));
    await eventually(() => t.apply(job("job:2")), { on: "the new Job", timeout: 20_000 });
    assert.match(stringifyJson(await getLiveSpec(t, job(""))), /"image":"job:2"/);
  });

  Deno.test("an object can be applied after the API version in its managedFields was removed", async () => {
    await using t = await TestTarget.start();
    const old = (version: string, a: number) => object(`demo.example/${version}`, "Old", "o", { spec: { a } });
    await t.define("Old", ["v1alpha1", "v1"]);
    await eventually(() => t.apply(old("v1alpha1", 1)), { on: "the old version is served", timeout: 20_000 });
    await t.define("Old", ["v1"]);
    const again = () => t.apply(old("v1alpha1", 1)).then(() => false, () => true);
    await eventually(again, { on: "the old version is no longer served", timeout: 20_000 });
    const { kind } = await t.apply(old("v1", 2));
    assert.equal(kind, "changed");
    assert.deepEqual(await getLiveSpec(t, old("v1", 2)), { a: 2 });
    assert.deepEqual((await t.live(old("v1", 2))).metadata.managedFields?.map((m) => m.apiVersion), [
      "demo.example/v1",
    ]);
  });

  Deno.test("an aggregated ClusterRole keeps its rules although its manifest has none", async () => {
    await using t = await TestTarget.start();
    const id = deployment().metadata.namespace!;
    const labels = { [`demo.example/${id}`]: "true" };
    const rules = [{ apiGroups: [""], resources: ["pods"], verbs: ["get"] }];
    const role = (name: string, content: object, metadata: object = {}) => {
      const all = object("rbac.authorization.k8s.io/v1", "ClusterRole", `${id}-${name}`, content, metadata);
      delete all.metadata.namespace;
      return all;
    };
    const part = role("part", { rules }, { labels });
    const aggregate = role("whole", {
      aggregationRule: { clusterRoleSelectors: [{ matchLabels: labels }] },
      rules: [],
    });
    await t.apply(part);
    await t.apply(aggregate);
    const hasRules = async () => (await t.live<{ rules?: unknown[] }>(aggregate)).rules?.length === 1;
    await eventually(hasRules, { on: "the aggregated rules", timeout: 20_000 });
    const dry = (await t.dryRun(aggregate))!;
    assert.deepEqual(diffPaths(dry.live, dry.result), []);
    assert.equal((await t.apply(aggregate)).kind, "unchanged");
    assert.ok(await hasRules());
    for (const manifest of [part, aggregate]) await t.client.delete(t.resource(manifest), manifest.metadata);
  });

  Deno.test("applyObject() returns admission warnings from kube-apiserver", async () => {
    await using t = await TestTarget.start();
    const namespace = object("v1", "Namespace", deployment().metadata.namespace!);
    delete namespace.metadata.namespace;
    await t.edit(namespace, { metadata: { labels: { "pod-security.kubernetes.io/warn": "restricted" } } });
    // Retry, because admission reads namespaces from a cache.
    const warning = await eventually(async () => {
      const outcome = await t.apply(deployment(`img:${crypto.randomUUID()}`, { replicas: 0 }), release());
      return "warnings" in outcome ? outcome.warnings?.[0] : undefined;
    }, { on: "a warning", timeout: 20_000 });
    assert.match(warning, /would violate PodSecurity "restricted:latest"/);
  });
}
