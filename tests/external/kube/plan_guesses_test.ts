/** Tests that an admission policy which reads `oldObject` lets no plan confirm a guess. */
import { SECRETS } from "../../../shared/api/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, namespace } from "../../harness/manifests.ts";
import { assertPlan, deploy } from "../../harness/fixtures/plan_apps.ts";
import { assertSameReport } from "../../harness/fixtures/plan_guesses.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { CONFIG_MAPS, NS, startSystem } from "../../harness/system.ts";
import { realCluster } from "./suite.ts";

const POLICY = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: fixed-token}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: apps}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [configmaps]}]
  validations:
  - expression: "!('token' in oldObject.data) || object.data.token.split(':')[0] == oldObject.data.token"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: fixed-token}
spec: {policyName: fixed-token, validationActions: [Deny]}
`;

Deno.test("a plan confirms no guess of a field that a policy compares with its old value", async (t) => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [] });
  await system.addCluster("c1", real.kubeconfigText);
  await system.repository.commit({
    "platform/namespace.yaml": namespace(),
    "platform/policy.yaml": POLICY,
    "web/a.yaml": configMap("a", { token: "${token}" }),
    "web/b.yaml": configMap("b", { color: "red" }),
  });
  await system.addRepository();
  const data = { token: "wombat" };
  const metadata = { name: "input", namespace: NS };
  await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: data });
  await deploy(system, "platform");
  await deploy(system, "web", { render: { substitute: { variablesFrom: [{ kind: "Secret", name: "input" }] } } });
  const key = { namespace: "apps", name: "b" };
  await real.client.patch(CONFIG_MAPS, key, { type: "merge", body: { data } }, { fieldManager: "kubectl" });
  await eventually(
    () =>
      real.client.patch(CONFIG_MAPS, key, { type: "merge", body: { data: { token: "" } } }, { dryRun: true })
        .then(() => false, (error) => error instanceof StatusError),
    { timeout: 60_000, on: "the policy" },
  );

  const cases = [["Secret data", "a", ""], ["a part of a text", "a", ":${token}"], ["a live value", "b", ""]] as const;
  for (const [title, name, suffix] of cases) {
    const create = (guess: string) => ({ [`web/${name}.yaml`]: configMap(name, { token: guess + suffix }) });
    await t.step(title, () => assertSameReport(system, data.token, create, "Incomplete"));
  }
  assertPlan(await planChange(system, { "web/a.yaml": configMap("a", { token: "${token}", b: "c" }) }), "Changed", []);
});
