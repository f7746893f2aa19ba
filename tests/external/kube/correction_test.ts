/** Drift correction with Kubernetes' own controllers: deletions, autoscalers and CA injection. */
import assert from "node:assert/strict";
import { NAMESPACES } from "../../../shared/api/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { inWave } from "../../harness/simulated_release.ts";
import {
  condition,
  CONFIG_MAPS,
  DEPLOYMENTS,
  hasCondition,
  startSystem,
  targetResource,
} from "../../harness/system.ts";
import { realCluster } from "./suite.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";

const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);
const WEBHOOKS = targetResource(
  "admissionregistration.k8s.io",
  "v1",
  "validatingwebhookconfigurations",
  "ValidatingWebhookConfiguration",
  false,
);
const TIMEOUT_MS = 90_000;
const RUN = crypto.randomUUID().slice(0, 8);
const json = JSON.stringify;

const widgets = (id: string, namespaced = true) =>
  targetResource(`${id}.example`, "v1", "widgets", "Widget", namespaced);
const crd = ({ group, version, plural, kind, namespaced }: Resource): Unstructured => ({
  apiVersion: "apiextensions.k8s.io/v1",
  kind: CRDS.kind,
  metadata: { name: `${plural}.${group}` },
  spec: {
    group,
    scope: namespaced ? "Namespaced" : "Cluster",
    names: { kind, plural },
    versions: [{
      name: version,
      served: true,
      storage: true,
      subresources: { scale: { specReplicasPath: ".spec.size", statusReplicasPath: ".status.size" } },
      schema: { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } },
    }],
  },
});
const widget = (id: string) => `apiVersion: ${id}.example/v1\nkind: Widget\nmetadata: {name: web}\nspec: {size: 1}\n`;
const autoscaler = (minReplicas: number) =>
  json({
    apiVersion: "autoscaling/v2",
    kind: "HorizontalPodAutoscaler",
    metadata: { name: "web" },
    spec: { scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "web" }, minReplicas, maxReplicas: 5 },
  });

Deno.test("drift correction on a real cluster", async (t) => {
  await using real = await realCluster({ changes: "extensions" });
  await using system = await startSystem({ clusters: [] });
  const { client } = real;
  const steps: Promise<boolean>[] = [];
  await system.addCluster("real", real.kubeconfigText);
  let head = system.repository.commit({ "README.md": "" });
  await head;
  await system.addRepository();

  /** Runs a concurrent step. `id` names its Release, its namespace and its API group. */
  function step(name: string, run: (id: string) => Promise<void>): void {
    const id = `correct-${RUN}-${steps.length}`;
    steps.push(t.step({ name, fn: () => run(id), sanitizeOps: false, sanitizeResources: false, sanitizeExit: false }));
  }
  const configure = (id: string, spec: object = {}) =>
    system.addRelease(id, {
      cluster: "real",
      spec: { drift: { mode: "Correct" }, render: { targetNamespace: id }, createNamespace: {}, ...spec },
    });
  async function deploy(id: string, files: Record<string, string | null>, spec: object = {}): Promise<void> {
    const before = await system.release(id).then(({ status }) => status?.renderRef, () => undefined);
    const paths = Object.fromEntries(Object.entries(files).map(([name, text]) => [`${id}/${name}.yaml`, text]));
    await (head = head.then(() => system.repository.commit(paths)));
    await configure(id, spec);
    await system.until(id, ({ status }) => status?.renderRef !== before, "the new Render", TIMEOUT_MS);
    const isChecked = async () =>
      (await system.inventory(id)).inventory!.every((e) => e.drift?.checkedRenderRef === e.renderRef);
    await until(isChecked);
    await system.until(id, (release) => hasCondition(release, "InSync", "True"), "InSync", TIMEOUT_MS);
  }
  const until = (check: () => Promise<boolean>) =>
    eventually(check, { on: String(check), timeout: TIMEOUT_MS, every: 200 });
  const key = (resource: Resource, id: string) => ({ name: "web", ...(resource.namespaced ? { namespace: id } : {}) });
  const read = async (resource: Resource, id: string, ...path: string[]) =>
    getField(await client.get(resource, key(resource, id)), ...path);
  const scale = (resource: Resource, id: string, replicas: number, fieldManager: string) =>
    client.patch(resource, key(resource, id), { type: "merge", body: { spec: { replicas } } }, {
      fieldManager,
      subresource: "scale",
    });
  async function expectRecovery(id: string, resource: Resource, remove: () => Promise<unknown>): Promise<void> {
    await system.untilRolledOut(id, TIMEOUT_MS);
    const uid = await read(resource, id, "metadata", "uid");
    await remove();
    await until(async () => await read(resource, id, "metadata", "uid") !== uid);
    await system.untilRolledOut(id, TIMEOUT_MS);
  }

  for (const namespaced of [true, false]) {
    step(`a ${namespaced ? "namespaced" : "cluster-scoped"} object returns with its external CRD`, async (id) => {
      const resource = widgets(id, namespaced);
      const definition = crd(resource);
      await client.create(CRDS, definition);
      await deploy(id, { widget: widget(id) });
      await expectRecovery(id, resource, async () => {
        await client.delete(CRDS, definition.metadata);
        const message = new RegExp(` ${namespaced ? `${id}/` : ""}web failed: kind Widget in .* is not served`);
        await system.until(id, (r) => message.test(condition(r, "Applied")?.message ?? ""), "not served", TIMEOUT_MS);
        await client.create(CRDS, definition);
      });
    });
  }

  step("a Namespace, a CRD and their objects in several waves are recreated", async (id) => {
    await deploy(id, {
      namespace: namespace(id),
      crd: json(crd(widgets(id))),
      account: "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: web}\n",
      pod: "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\n" +
        "spec: {serviceAccountName: web, terminationGracePeriodSeconds: 0, containers: [{name: c, image: img:1}]}\n",
      widget: inWave(widget(id), 1),
    }, { createNamespace: undefined });
    await expectRecovery(id, widgets(id), async () => {
      await client.delete(NAMESPACES, { name: id });
      await client.delete(CRDS, crd(widgets(id)).metadata);
    });
  });

  const chart = (id: string) => ({
    Chart: "apiVersion: v2\nname: app\nversion: 1.0.0\n",
    "crds/crd": json(crd(widgets(id))),
  });
  step("a chart's crds/ and the namespace from createNamespace are recreated with their objects", async (id) => {
    await deploy(id, { ...chart(id), "templates/widget": widget(id) });
    await expectRecovery(id, widgets(id), async () => {
      await client.delete(NAMESPACES, { name: id });
      await client.delete(CRDS, crd(widgets(id)).metadata);
    });
  });

  step("a CRD from crds/ without objects is recreated at the interval", async (id) => {
    await deploy(id, { ...chart(id), "templates/config": configMap("web", {}, id) }, { interval: "3s" });
    const { metadata: { name, uid } } = await client.get(CRDS, crd(widgets(id)).metadata);
    await client.delete(CRDS, { name });
    await until(async () => (await client.get(CRDS, { name })).metadata.uid !== uid);
  });

  const web = (id: string, image: string) => deployment("web", { namespace: id, image });
  step("a HorizontalPodAutoscaler controls the replicas until it is removed", async (id) => {
    const replicas = () => read(DEPLOYMENTS, id, "spec", "replicas");
    await deploy(id, { web: web(id, "img:1"), hpa: autoscaler(3) });
    await until(async () => await replicas() === 3);
    // The autoscaler has no metrics here, so it would not restore a count above its minimum.
    await scale(DEPLOYMENTS, id, 4, "kube-controller-manager");
    await deploy(id, { web: web(id, "img:2"), hpa: autoscaler(1) });
    assert.equal(await replicas(), 4);
    await configure(id, { desiredState: "Suspended" });
    await until(async () => await replicas() === 0);
    await configure(id);
    await until(async () => await replicas() === 4);
    await deploy(id, { hpa: null });
    await system.untilRolledOut(id, TIMEOUT_MS);
    assert.equal(await replicas(), 1);
    await scale(DEPLOYMENTS, id, 2, "kubectl");
    await until(async () => await replicas() === 1);
  });

  step("KEDA scales a custom kind, also to 0", async (id) => {
    const definition = crd(targetResource("keda.sh", "v1alpha1", "scaledobjects", "ScaledObject"));
    await client.apply(CRDS, definition, { fieldManager: "test" });
    const scaler = json({
      apiVersion: "keda.sh/v1alpha1",
      kind: "ScaledObject",
      metadata: { name: "web" },
      spec: { scaleTargetRef: { apiVersion: `${id}.example/v1`, kind: "Widget", name: "web" } },
    });
    await deploy(id, { crd: json(crd(widgets(id))), widget: widget(id), scaler });
    for (const size of [4, 0]) {
      await scale(widgets(id), id, size, "keda");
      await deploy(id, { widget: widget(id).replace("size: 1", `size: 1, version: v${size}`) });
      assert.deepEqual(await read(widgets(id), id, "spec"), { size, version: `v${size}` });
    }
  });

  for (
    const [fieldManager, placeholder] of [["cert-manager-cainjector", "Cg=="], ["kube-webhook-certgen", ""], [
      "kubectl-client-side-apply",
      undefined,
    ]] as const
  ) {
    step(
      `a CA bundle from ${fieldManager} survives corrections and rollouts, unless the manifest has one`,
      async (id) => {
        const injected = btoa("-----BEGIN CERTIFICATE-----a");
        const own = btoa("-----BEGIN CERTIFICATE-----b");
        // The webhook has no rules, so it is never called.
        const manifest = (caBundle: string | undefined, timeoutSeconds: number) => ({
          apiVersion: `${WEBHOOKS.group}/v1`,
          kind: WEBHOOKS.kind,
          metadata: { name: id },
          webhooks: [{
            name: "check.demo.example",
            admissionReviewVersions: ["v1"],
            sideEffects: "None",
            timeoutSeconds,
            clientConfig: { service: { namespace: id, name: "none" }, caBundle },
          }],
        });
        const live = async () => (await client.get<ReturnType<typeof manifest>>(WEBHOOKS, { name: id })).webhooks[0]!;
        const inject = () =>
          client.patch(WEBHOOKS, { name: id }, { type: "merge", body: manifest(injected, 9) }, { fieldManager });
        await deploy(id, { webhook: json(manifest(placeholder, 1)) });
        await inject();
        await until(async () => (await live()).timeoutSeconds === 1);
        await deploy(id, { webhook: json(manifest(placeholder, 2)) });
        assert.equal((await live()).clientConfig.caBundle, injected);
        await deploy(id, { webhook: json(manifest(own, 2)) });
        await inject();
        await until(async () => (await live()).clientConfig.caBundle === own);
      },
    );
  }

  step("OpenShift's service CA fills in a ConfigMap", async (id) => {
    const manifest = (a: string) =>
      configMap("web", { a, "service-ca.crt": "" }, id)
        .replace("metadata: {", 'metadata: {annotations: {service.beta.openshift.io/inject-cabundle: "true"}, ');
    await deploy(id, { config: manifest("1") });
    const data = { "service-ca.crt": "-----BEGIN CERTIFICATE-----a" };
    await client.patch(CONFIG_MAPS, key(CONFIG_MAPS, id), { type: "merge", body: { data } }, {
      fieldManager: "service-ca-operator",
    });
    await deploy(id, { config: manifest("2") });
    assert.deepEqual(await read(CONFIG_MAPS, id, "data"), { ...data, a: "2" });
  });

  step("neither a correction nor a rollout repeats a Job that its TTL removed", async (id) => {
    const job = "apiVersion: batch/v1\nkind: Job\nmetadata: {name: web}\n" +
      "spec: {ttlSecondsAfterFinished: 2, template: {spec: {restartPolicy: Never, containers: [{name: c, image: job:1}]}}}\n";
    const jobs = () => client.list(targetResource("batch", "v1", "jobs", "Job"), { namespace: id });
    await deploy(id, { job, config: configMap("web", { a: "1" }, id) });
    await until(async () => (await jobs()).items.length === 0);
    await expectRecovery(id, CONFIG_MAPS, () => client.delete(CONFIG_MAPS, key(CONFIG_MAPS, id)));
    await deploy(id, { config: configMap("web", { a: "2" }, id) });
    await system.untilRolledOut(id, TIMEOUT_MS);
    const { items } = await client.list(targetResource("", "v1", "events", "Event"), {
      namespace: id,
      fieldSelector: "involvedObject.kind=Job",
    });
    assert.equal(new Set(items.map((event) => getField(event, "involvedObject", "uid"))).size, 1);
  });

  await Promise.all(steps);
});
