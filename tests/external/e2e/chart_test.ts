/** Checks what the chart renders. These tests need Helm but no cluster. @module */
import assert from "node:assert/strict";
import { CLUSTER_ROLES } from "../../../apiserver/auth/rbac/bootstrap.ts";
import { VERSION } from "../../../shared/base/version/mod.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import { findProgram, kubernetesProgram, run } from "../../support/node/run.ts";
import { hasMicromamba } from "../../support/programs/conda.ts";
import { CHART } from "./installation.ts";

// deno-lint-ignore no-explicit-any
type Manifest = any;

const ignore = !hasMicromamba && !findProgram("helm");
const endpoints = ["https://etcd:2379"];

async function render(values: object = {}, name = "convoy", namespace = "apps"): Promise<Manifest[]> {
  const args = ["template", name, CHART, "-n", namespace, "--values=-"];
  const text = await run(await kubernetesProgram("helm"), args, JSON.stringify(values));
  return parseDocuments(text).map((document) => document.value);
}

function find(objects: readonly Manifest[], kind: string, name: string): Manifest {
  return objects.find((object) => object.kind === kind && object.metadata.name === name);
}

/** Lists a role's permissions on Convoy's API group as "VERB RESOURCE". */
function permissions(role: Manifest): Set<string> {
  const rules: { apiGroups: string[]; resources: string[]; verbs: string[] }[] = role.rules;
  return new Set(
    rules.filter((rule) => rule.apiGroups.includes("convoy.kumodo.io"))
      .flatMap((rule) => rule.resources.flatMap((resource) => rule.verbs.map((verb) => `${verb} ${resource}`))),
  );
}

Deno.test("the chart passes helm lint and has Convoy's version", { ignore }, async () => {
  await run(await kubernetesProgram("helm"), ["lint", "--strict", CHART]);
  assert.equal((await render())[0].metadata.labels["app.kubernetes.io/version"], VERSION);
});

Deno.test("invalid values are rejected by name", { ignore }, async () => {
  const highAvailability = { enabled: true };
  const cases: [object, RegExp][] = [
    [{ persistence: { enable: false } }, /enable\b.* not allowed/],
    [{ mode: "crd" }, /mode.*must be one of/],
    [{ etcd: { endpoints: ["etcd:2379"] } }, /endpoints.*not match pattern/],
    [{ highAvailability }, /highAvailability.enabled requires etcd.endpoints/],
    [{ highAvailability, etcd: { endpoints }, observer: { replicas: 1 } }, /observer.replicas is 1/],
    [{ apiserver: { replicas: 2 } }, /apiserver.replicas above 1 requires etcd.endpoints/],
    [{ apiserver: { extraArgs: ["--storage=memory"] } }, /extraArgs cannot contain --storage/],
    [{ etcd: { tls: { caSecret: "ca" } } }, /require etcd.endpoints/],
    [{ etcd: { endpoints: ["http://etcd:2379"], tls: { caSecret: "ca" } } }, /use https/],
    [{ etcd: { endpoints, auth: { username: "convoy" } } }, /must be set together/],
    [{ persistence: { enabled: false, existingClaim: "data" } }, /existingClaim would be unused/],
  ];
  for (const [values, message] of cases) await assert.rejects(render(values), message);
});

Deno.test("the chart's roles match the built-in roles of standalone mode", { ignore }, async () => {
  const objects = await render();
  const inChart = (name: string) => permissions(find(objects, "ClusterRole", name));
  const builtIn = (name: string) => permissions(find(CLUSTER_ROLES, "ClusterRole", name));
  for (const name of ["controller-manager", "observer"]) {
    assert.deepEqual(inChart(`convoy:apps:${name}`), builtIn(`convoy:${name}`).add("get clusters/kubeconfig"));
  }
  const view = builtIn("convoy:aggregate-to-view");
  const edit = builtIn("convoy:aggregate-to-edit");
  assert.deepEqual(inChart("convoy:view"), view);
  assert.deepEqual(inChart("convoy:edit"), new Set([...view, ...edit]));
  assert.deepEqual(inChart("convoy:manage-grants"), builtIn("convoy:aggregate-to-admin"));
});

Deno.test("several replicas are sharded, unless sharding is false", { ignore }, async () => {
  const listSharded = async (values: object) =>
    (await render(values)).filter(({ spec }) => spec?.template?.spec.containers[0].args.includes("--sharded"))
      .map(({ metadata }) => metadata.name);
  const highlyAvailable = { highAvailability: { enabled: true }, etcd: { endpoints } };
  assert.deepEqual(await listSharded({}), []);
  assert.deepEqual(await listSharded({ observer: { replicas: 3, sharding: null } }), ["convoy-observer"]);
  assert.deepEqual(await listSharded({ ...highlyAvailable, observer: { sharding: false } }), [
    "convoy-controller-manager",
  ]);
});

Deno.test("the readers of heartbeats may get and list Leases", { ignore }, async () => {
  const objects = await render();
  for (const name of ["apiserver", "controller-manager"]) {
    const verbs = find(objects, "Role", `convoy:apps:${name}`).rules
      .flatMap((rule: Manifest) => rule.resources.includes("leases") && !rule.resourceNames ? rule.verbs : []);
    assert.ok(verbs.includes("get") && verbs.includes("list"), name);
  }
});

Deno.test("any release name gives valid object names that differ between namespaces", { ignore }, async () => {
  for (const release of ["1", "a.b", "x".repeat(53)]) {
    const objects = [...await render({ mode: "standalone" }, release, "1"), ...await render({}, release, "2")];
    const keys = objects.map(({ kind, metadata }) => `${kind}/${metadata.namespace}/${metadata.name}`);
    assert.equal(new Set(keys).size, keys.length);
    assert.match(objects.find(({ kind }) => kind === "StatefulSet").metadata.name, /^[a-z][-a-z0-9]{0,51}$/);
  }
});

Deno.test("pod settings and etcd credentials reach the pod", { ignore }, async () => {
  const tolerations = [{ operator: "Exists" }];
  const annotations = { role: "deployer" };
  const variable = { name: "HTTPS_PROXY", value: "http://proxy" };
  const volume = { name: "audit", emptyDir: {} };
  const objects = await render({
    image: { repository: "example.com/convoy", tag: 20260101 },
    etcd: { endpoints, auth: { username: "convoy", passwordSecret: "login" } },
    apiserver: {
      tolerations,
      serviceAccount: { annotations },
      extraArgs: ["--history=500"],
      extraEnv: [variable],
      extraVolumes: [volume],
    },
  });
  const pod = find(objects, "Deployment", "convoy-apiserver").spec.template.spec;
  const [container] = pod.containers;
  assert.deepEqual(find(objects, "ServiceAccount", "convoy-apiserver").metadata.annotations, annotations);
  assert.deepEqual(pod.tolerations, tolerations);
  assert.deepEqual(pod.volumes.slice(-2), [{ name: "etcd-auth", secret: { secretName: "login" } }, volume]);
  assert.equal(container.image, "example.com/convoy:20260101");
  assert.deepEqual(container.env.at(-1), variable);
  assert.deepEqual(container.args.slice(-3), [
    "--etcd-user=convoy",
    `--etcd-password-file=${container.volumeMounts.at(-1).mountPath}/password`,
    "--history=500",
  ]);
});
