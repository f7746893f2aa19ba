/** Tests plans for a change that edits the parameter of an admission policy. */
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, namespace } from "../../harness/manifests.ts";
import { assertPlan, deploy } from "../../harness/fixtures/plan_apps.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { CONFIG_MAPS, startSystem } from "../../harness/system.ts";
import { realCluster } from "./suite.ts";

const POLICY = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: colors}
spec:
  paramKind: {apiVersion: v1, kind: ConfigMap}
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: apps}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [configmaps]}]
  validations: [{expression: "!('color' in object.data) || object.data.color != params.data.forbidden"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: colors}
spec: {policyName: colors, validationActions: [Deny], paramRef: {name: rules, parameterNotFoundAction: Allow}}
`;

Deno.test("a dry run proves neither a rejection nor a success if the change edits a policy's parameter", async () => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [] });
  await system.addCluster("c1", real.kubeconfigText);
  const rules = (forbidden: string) => ({ "rules/a.yaml": configMap("rules", { forbidden }) });
  const web = (color: string) => ({ "web/a.yaml": configMap("a", { color }) });
  await system.repository.commit({
    "platform/namespace.yaml": namespace(),
    "platform/policy.yaml": POLICY,
    ...rules("red"),
    ...web("green"),
  });
  await system.addRepository();
  for (const name of ["platform", "rules", "web"]) await deploy(system, name);
  const patch = { type: "merge", body: { data: { color: "red" } } } as const;
  await eventually(
    () =>
      real.client.patch(CONFIG_MAPS, { namespace: "apps", name: "a" }, patch, { dryRun: true })
        .then(() => false, (error) => error instanceof StatusError),
    { timeout: 60_000, on: "the policy" },
  );

  assertPlan(await planChange(system, web("red")), "Failing", ["Reject ConfigMap/a"]);
  assertPlan(await planChange(system, { ...web("blue"), ...rules("blue") }), "Incomplete", []);
  assertPlan(await planChange(system, { ...web("red"), ...rules("blue") }), "Incomplete", []);
});
