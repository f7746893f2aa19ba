/**
 * Tests the chart and a Release on the oldest supported and the selected Kubernetes. Pods are simulated, so no APIService is
 * created: kube-apiserver would connect to its Service address.
 */
import assert from "node:assert/strict";
import { NAMESPACES, RELEASES } from "../../../shared/api/mod.ts";
import { createKubeClient, kubeconfigFileTransport, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { CHART, listPodTemplates, type Manifest, readValuesExamples, renderChart } from "../../support/chart/render.ts";
import { readPage } from "../../support/docs/markdown.ts";
import { run } from "../../support/node/run.ts";
import { hasMicromamba } from "../../support/programs/conda.ts";
import { helmHook, job } from "../../support/release/hooks.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { CONFIG_MAPS, DEPLOYMENTS, hasCondition, NS, startSystem, targetResource } from "../../harness/system.ts";
import { kubectl as findKubectl, type KubernetesVersion, kubernetesVersion, pinnedProgram } from "./binaries.ts";
import { startControlPlane } from "./control_plane.ts";
import { ownControlPlane } from "./suite.ts";

const PAGE = "docs/operations/platforms.md";
const JOBS = targetResource("batch", "v1", "jobs", "Job");
const PODS = targetResource("", "v1", "pods", "Pod");
const WAIT = { timeout: 120_000, every: 200 };
const ETCD = { endpoints: ["https://etcd.invalid:2379"] };

const SCC_CRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: securitycontextconstraints.security.openshift.io}
spec:
  group: security.openshift.io
  scope: Cluster
  names: {kind: SecurityContextConstraints, plural: securitycontextconstraints}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`;

type Cluster = Awaited<ReturnType<typeof startCluster>>;

async function startCluster(stack: AsyncDisposableStack, version: KubernetesVersion) {
  const { kubeconfig, dir, stop } = await startControlPlane({ version });
  stack.defer(stop);
  const client = createKubeClient(await kubeconfigFileTransport(kubeconfig));
  stack.defer(client.close);
  const kubectl = async (args: string, input?: string) =>
    run(await findKubectl(), [`--kubeconfig=${kubeconfig}`, `--cache-dir=${dir}/cache`, ...args.split(" ")], input);
  for (const name of ["restricted", "privileged"]) {
    const labels = { "pod-security.kubernetes.io/enforce": name };
    await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name, labels } });
  }
  return {
    kubeconfig,
    client,
    kubectl,
    /** Installs or upgrades the chart in standalone mode, and returns Helm's output. */
    async install(namespace: string, values: object, ...flags: string[]): Promise<string> {
      const args = ["upgrade", "--install", "convoy", CHART, "-n", namespace, "--values=-", "--set=mode=standalone"];
      return run(
        await pinnedProgram("helm"),
        [`--kubeconfig=${kubeconfig}`, ...args, ...flags],
        JSON.stringify(values),
      );
    },
    /** Creates a Pod in a dry run. Pod Security rejects only Pods, not the workloads that create them. */
    admitPod(namespace: string, { metadata, spec }: Manifest): Promise<unknown> {
      // A StatefulSet adds the volume of its claim template.
      const claim = { name: "data", persistentVolumeClaim: { claimName: "data" } };
      const volumes = spec.volumes[0].name === "data" ? spec.volumes : [claim, ...spec.volumes];
      const pod = {
        apiVersion: "v1",
        kind: "Pod",
        metadata: { ...metadata, namespace, name: "convoy" },
        spec: { ...spec, volumes, serviceAccountName: "default" },
      };
      return client.create(PODS, pod, { dryRun: true });
    },
  };
}

async function testRelease({ client, kubeconfig }: Cluster): Promise<void> {
  await using system = await startSystem({ clusters: [] });
  await system.addCluster("real", await Deno.readTextFile(kubeconfig));
  await system.repository.commit({
    "app/config.yaml": configMap("config", { a: "1" }, NS),
    "app/hook.yaml": job("hook", helmHook("pre-install")),
    "app/web.yaml": deployment("web", { namespace: NS }),
  });
  await system.addRepository();
  await system.addRelease("app", { cluster: "real", spec: { drift: { mode: "Correct" } } });
  await system.untilRolledOut("app", WAIT.timeout);
  assert.equal((await client.get<Manifest>(JOBS, { namespace: NS, name: "hook" })).status.succeeded, 1);

  const config = { namespace: NS, name: "config" };
  await client.patch(CONFIG_MAPS, config, { type: "merge", body: { data: { a: "2" } } });
  await eventually(async () => {
    assert.deepEqual((await client.get<Unstructured>(CONFIG_MAPS, config)).data, { a: "1" });
    return true;
  }, { ...WAIT, on: "the correction" });

  const commit = await system.repository.commit({ "app/config.yaml": null });
  await system.until(
    "app",
    (release) =>
      release.status?.source?.revision.endsWith(commit) === true &&
      ["RolloutSucceeded", "Healthy", "InSync"].every((type) => hasCondition(release, type, "True")),
    "the second rollout",
    WAIT.timeout,
  );
  await assert.rejects(client.get(CONFIG_MAPS, config), { code: 404 });

  await system.client.delete(RELEASES, { namespace: NS, name: "app" });
  await eventually(() => system.release("app").then(() => false, ({ code }) => code === 404), {
    ...WAIT,
    on: "the deletion",
  });
  await assert.rejects(client.get(DEPLOYMENTS, { namespace: NS, name: "web" }), { code: 404 });
}

async function testValues({ kubectl, admitPod }: Cluster): Promise<void> {
  const examples = readValuesExamples(PAGE);
  assert.equal(examples.length, 3);
  const shared = { name: "A", value: "1" };
  const everything = {
    highAvailability: { enabled: true },
    etcd: ETCD,
    ui: { url: "https://convoy.example.com" },
    namespaceLimits: [{ namespaces: ["*"], maxReleases: 1 }],
    extraEnv: [shared],
    observer: { extraEnv: [{ ...shared, value: "2" }] },
  };
  for (const values of [{}, everything, ...examples]) {
    const objects = (await renderChart(values, "-n", "restricted")).filter(({ kind }) => kind !== "APIService");
    const list = JSON.stringify({ apiVersion: "v1", kind: "List", items: objects });
    await kubectl("apply --server-side --dry-run=server --validate=strict -f -", list);
    for (const pod of listPodTemplates(objects)) {
      if (pod.spec.hostNetwork) await assert.rejects(admitPod("restricted", pod), /violates PodSecurity.*hostNetwork/);
      await admitPod(pod.spec.hostNetwork ? "privileged" : "restricted", pod);
    }
  }
}

async function testHostNetworkUpdate({ kubectl, install }: Cluster): Promise<void> {
  for (const tag of ["old", "new"]) {
    await install("privileged", { etcd: ETCD, apiserver: { hostNetwork: true }, image: { tag } });
    await kubectl("-n privileged rollout status deployment/convoy-apiserver --timeout=2m");
  }
  const selector = "app.kubernetes.io/component=apiserver";
  const { items } = JSON.parse(await kubectl(`-n privileged get pods -l ${selector} -o json`));
  assert.deepEqual(
    items.map(({ spec: { containers: [{ image, ports }] } }: Manifest) => [image, ports.at(-1).hostPort]),
    [["localhost/convoy:new", 7443]],
  );
}

async function testOpenShift({ kubectl, install, admitPod }: Cluster): Promise<void> {
  assert.match(await install("restricted", {}, "--dry-run=server"), /65532/);
  await kubectl("create -f -", SCC_CRD);
  await eventually(() => kubectl("get --raw /apis/security.openshift.io/v1"), { ...WAIT, on: "the API group" });
  await eventually(async () => !(await install("restricted", {}, "--dry-run=server")).includes("65532"), {
    ...WAIT,
    on: "a manifest without fixed IDs",
  });
  for (const pod of listPodTemplates(await renderChart({}, "--api-versions=security.openshift.io/v1"))) {
    await admitPod("restricted", pod);
  }
}

const compatibility = readPage("docs/operations/compatibility.md");
const [, oldest, newest] = /supports Kubernetes (1\.\d+) to (1\.\d+)/.exec(compatibility)!;
const [, prebuilt] = /\| (1\.\d+) \| All tests with a real control plane/.exec(compatibility)!;

for (const version of new Set(["oldest", kubernetesVersion()] as const)) {
  const documented = { oldest, prebuilt, newest }[version];
  const ignore = version === "oldest" && !hasMicromamba;
  const name = `Kubernetes ${documented}${ignore ? " (skipped: needs micromamba)" : ""}`;
  Deno.test(ownControlPlane.options(name, ignore), async (t) => {
    await using stack = new AsyncDisposableStack();
    const cluster = await startCluster(stack, version);
    const { major, minor } = JSON.parse(await cluster.kubectl("get --raw /version"));
    assert.equal(`${major}.${minor}`, documented);
    await t.step("a Release runs a hook, corrects drift, prunes and is deleted", () => testRelease(cluster));
    await t.step("the manual's values pass validation and Pod Security", () => testValues(cluster));
    await t.step("an update on the host network completes on one node", () => testHostNetworkUpdate(cluster));
    await t.step("Helm detects OpenShift's API group and omits the IDs", () => testOpenShift(cluster));
  });
}
