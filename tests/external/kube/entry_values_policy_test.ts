/**
 * Tests the admission policy in Convoy's Helm chart that limits which Secrets the controller manager can create. It
 * applies in aggregated mode, in which Convoy's API is added to the host cluster through an APIService.
 */
import assert from "node:assert/strict";
import { eventually } from "../../support/base/mod.ts";
import { renderChart } from "../../support/chart/render.ts";
import { run } from "../../support/node/run.ts";
import { kubectl as findKubectl } from "./binaries.ts";
import { realCluster } from "./suite.ts";

Deno.test("outside its namespace, the controller manager can create only the entry values of a root", async () => {
  await using real = await realCluster();
  const kubectl = async (args: string, input: object) =>
    run(await findKubectl(), [`--kubeconfig=${real.kubeconfig}`, ...args.split(" "), "-f", "-"], JSON.stringify(input));
  const objects = await renderChart(
    { mode: "aggregated" },
    "--namespace=kube-public",
    "--api-versions=admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy",
  );
  const items = objects.filter(({ metadata }) => metadata.name.endsWith("entry-values"));
  await kubectl("apply", { apiVersion: "v1", kind: "List", items });
  const create = (namespace: string, name: string, type?: string): Promise<string> => {
    const metadata = { namespace, name, annotations: { "kubernetes.io/service-account.name": "default" } };
    const user = "system:serviceaccount:kube-public:convoy-controller-manager";
    return kubectl(`create --dry-run=server --as=${user}`, { apiVersion: "v1", kind: "Secret", metadata, type })
      .catch(({ message }) => message);
  };
  const denial = /may create only the Secret/;
  await eventually(async () => denial.test(await create("default", "other")), { timeout: 60_000, on: "the policy" });
  assert.match(await create("default", "prod-entry-values", "kubernetes.io/service-account-token"), denial);
  assert.match(await create("default", "prod-entry-values"), /created/);
  assert.match(await create("kube-public", "other"), /created/);
});
