/** Tests the dry runs of a plan against the admission, validation and RBAC of a real control plane. */
import assert from "node:assert/strict";
import { StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { assertPlan, deploy, job, mergeAndRollOut, readText } from "../../harness/fixtures/plan_apps.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { CONFIG_MAPS, DEPLOYMENTS, startSystem } from "../../harness/system.ts";
import { realCluster } from "./suite.ts";

const POLICY = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: no-debug}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: apps}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [configmaps]}]
  validations: [{expression: "!has(object.data) || !('debug' in object.data)", message: debugging is not allowed here}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: no-debug}
spec: {policyName: no-debug, validationActions: [Deny]}
`;

const ACCOUNT = `apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: deployer, namespace: apps}
rules:
- {apiGroups: ["", apps, batch], resources: [configmaps, deployments, jobs], verbs: ["*"]}
- {apiGroups: [""], resources: [services], verbs: [get, create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: deployer, namespace: apps}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: deployer}
subjects: [{kind: ServiceAccount, name: deployer, namespace: apps}]
`;

const CRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: lamps.plan.example}
spec:
  group: plan.example
  scope: Namespaced
  names: {kind: Lamp, plural: lamps}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`;

const APP_ACCOUNT = ACCOUNT.replaceAll("deployer", "app");
const limit = (kind: string, spec: object): string =>
  JSON.stringify({ apiVersion: "v1", kind, metadata: { name: "limit", namespace: "apps" }, spec });
const BASELINE = namespace().replace("apps}", "apps, labels: {pod-security.kubernetes.io/enforce: baseline}}");

const NEW_RULES: [name: string, file: string, text: string, unchecked: string[]][] = [
  ["a stricter policy", "policy", POLICY.replace("'debug'", "'trace'"), ["ConfigMap"]],
  ["a label on a policy", "policy", POLICY.replace("no-debug}", "no-debug, labels: {a: b}}"), []],
  ["a quota", "limit", limit("ResourceQuota", { hard: { "count/configmaps": "50" } }), ["ConfigMap"]],
  ["a LimitRange", "limit", limit("LimitRange", { limits: [{ type: "Pod", max: { cpu: "1" } }] }), ["Deployment"]],
  ["a Pod Security label", "namespace", BASELINE, ["Deployment"]],
  ["a narrower role", "account", ACCOUNT.replace("configmaps, ", ""), ["ConfigMap"]],
  ["a removed binding", "account", ACCOUNT.split("---")[0]!, ["ConfigMap", "Deployment"]],
  ["a wider role", "account", ACCOUNT.replace("jobs]", "jobs, secrets]"), []],
  ["a narrower role of an application", "app", APP_ACCOUNT.replace("configmaps, ", ""), []],
];

const web = (config = "first") =>
  deployment("web").replace("name: c,", `name: c, envFrom: [{configMapRef: {name: ${config}}}],`);

Deno.test("a plan predicts what a real cluster accepts", async (t) => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [] });
  await system.addCluster("c1", real.kubeconfigText);
  await system.repository.commit({
    "platform/namespace.yaml": namespace(),
    "platform/policy.yaml": POLICY,
    "platform/account.yaml": ACCOUNT,
    "platform/app.yaml": APP_ACCOUNT,
    "web/web.yaml": web(),
    "web/config.yaml": configMap("first", {}),
    "web/service.yaml": "apiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {ports: [{port: 80}]}",
  });
  await system.addRepository();
  await deploy(system, "platform");
  await deploy(system, "web", { serviceAccountName: "deployer", render: { targetNamespace: "apps" } });
  const probe = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "probe", namespace: "apps" },
    data: { debug: "" },
  };
  await eventually(
    () =>
      real.client.create(CONFIG_MAPS, probe, { dryRun: true }).then(
        () => false,
        (error) => error instanceof StatusError,
      ),
    { timeout: 60_000, on: "the policy" },
  );
  const readWeb = () => real.client.get<Unstructured>(DEPLOYMENTS, { namespace: "apps", name: "web" });
  const { uid } = (await readWeb()).metadata;

  await t.step("a policy rejects updates and creations, unless the change may lift it", async () => {
    const files = {
      "web/config.yaml": configMap("first", { debug: "1" }),
      "web/new.yaml": configMap("new", { debug: "1" }),
    };
    const plan = await planChange(system, files);
    assertPlan(plan, "Failing", ["Reject ConfigMap/first", "Reject ConfigMap/new", "Restart Deployment/web"]);
    assert.match(readText(plan), /ValidatingAdmissionPolicy 'no-debug'.*debugging is not allowed here/);
    assertPlan(
      await planChange(system, { ...files, "platform/policy.yaml": POLICY.replace("[Deny]", "[Warn]") }),
      "Incomplete",
      ["Restart Deployment/web"],
    );
  });

  await t.step("the ServiceAccount limits creations and deletions", async () => {
    const files = { "web/service.yaml": "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: extra}" };
    const plan = await planChange(system, files);
    assertPlan(plan, "Failing", ["Reject Service/web", "Reject ServiceAccount/extra"]);
    assert.match(readText(plan), /system:serviceaccount:apps:deployer" cannot delete/);
    assertPlan(
      await planChange(system, {
        ...files,
        "platform/account.yaml": ACCOUNT.replace("jobs]", "jobs, services, serviceaccounts]"),
      }),
      "Incomplete",
      [],
    );
  });

  for (const [name, file, text, unchecked] of NEW_RULES) {
    await t.step(`${name} in the same change leaves ${unchecked.join(" and ") || "nothing"} unchecked`, async () => {
      const plan = await planChange(system, {
        "web/web.yaml": web().replace("img:1", "img:2"),
        "web/new.yaml": configMap("new", {}),
        [`platform/${file}.yaml`]: text,
      });
      assert.equal(plan.result, unchecked.length > 0 ? "Incomplete" : "Changed", readText(plan));
      assert.deepEqual(plan.notChecked.map(({ object }) => object?.kind).sort(), unchecked, readText(plan));
    });
  }

  await t.step("invalid objects and hooks are rejected, and a new kind is not checked", async () => {
    const invalid = {
      "web/web.yaml": web().replace("replicas: 1", "replicas: one"),
      "web/hook.yaml": job("migrate", { "convoy.kumodo.io/hook": "PreApply" }).replace("Never", "Always"),
    };
    assertPlan(await planChange(system, invalid), "Failing", [
      "Reject Deployment/web",
      "Hook Job/migrate",
      "Reject Job/migrate",
    ]);
    const lamp = {
      "platform/lamp.yaml": "apiVersion: plan.example/v1\nkind: Lamp\nmetadata: {name: lamp, namespace: apps}",
    };
    assertPlan(await planChange(system, lamp), "Failing", ["Reject Lamp/lamp"]);
    assertPlan(await planChange(system, { ...lamp, "platform/crd.yaml": CRD }), "Incomplete", []);
  });

  await t.step("a default value restarts nothing, and a ConfigMap is deleted once its Pods are replaced", async () => {
    const explicit = web().replace("name: c,", "name: c, imagePullPolicy: IfNotPresent,");
    assertPlan(await planChange(system, { "web/web.yaml": explicit }), "Changed", []);
    assertPlan(await planChange(system, { "web/config.yaml": null }), "Changed", ["Keep ConfigMap/first"]);
    const plan = await planChange(system, {
      "web/web.yaml": web("second"),
      "web/config.yaml": configMap("second", {}),
    });
    assertPlan(plan, "Changed", ["Delete ConfigMap/first", "Restart Deployment/web"]);
    const exists = async () =>
      (await real.client.list(CONFIG_MAPS, { namespace: "apps" })).items.some(({ metadata }) =>
        metadata.name === "first"
      );
    assert.ok(await exists());
    await mergeAndRollOut(system, "web");
    await eventually(async () => !await exists(), { timeout: 60_000, on: "the deletion" });
  });

  await t.step("an immutable field is a rejection, or a recreation if the manifest allows it", async () => {
    const relabeled = web("second").replaceAll("app: web", "app: shop");
    assertPlan(await planChange(system, { "web/web.yaml": relabeled }), "Failing", ["Reject Deployment/web"]);
    const allowed = relabeled.replace("apps}", "apps, annotations: {convoy.kumodo.io/recreate: Enabled}}");
    assertPlan(await planChange(system, { "web/web.yaml": allowed }), "Changed", ["Recreate Deployment/web"]);
    assert.equal((await readWeb()).metadata.uid, uid);
    await mergeAndRollOut(system, "web");
    assert.notEqual((await readWeb()).metadata.uid, uid);
  });
});
