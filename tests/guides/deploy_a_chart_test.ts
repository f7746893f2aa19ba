import assert from "node:assert/strict";
import { SECRETS } from "../../shared/api/mod.ts";
import { ChartRepository } from "../support/sources/chart_repository.ts";
import { DEPLOYMENTS, targetResource } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

const NAMESPACES = targetResource("", "v1", "namespaces", "Namespace", false);

const CHART = {
  "values.yaml": "replicaCount: 1\ndb: {password: unset}\n",
  "templates/secret.yaml": `apiVersion: v1
kind: Secret
metadata: {name: shop}
data:
  password: {{ .Values.db.password | b64enc }}
`,
  "templates/deployment.yaml": `apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: {{ .Values.replicaCount }}
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - name: shop
        image: shop:{{ .Chart.Version }}
`,
};

Deno.test("guide: deploy a chart", async () => {
  await using charts = await ChartRepository.start();
  for (const version of ["1.4.2", "1.5.0"]) await charts.add("shop", version, CHART);
  await using guide = await startGuide("docs/guides/deploy-a-chart.md", { clusters: ["prod"] });
  guide.replace("https://charts.example.com", charts.url);

  async function assertDeployed(version: string, password: string): Promise<void> {
    const { spec } = await guide.read("prod", DEPLOYMENTS, "shop", "shop");
    assert.equal(spec.replicas, 2);
    assert.equal(spec.template.spec.containers[0].image, `shop:${version}`);
    assert.equal(atob((await guide.read("prod", SECRETS, "shop", "shop")).data.password), password);
  }
  guide.after(["convoy wait shop", 1], () => assertDeployed("1.4.2", "correct-horse"));
  guide.after("convoy history shop", () => assertDeployed("1.5.0", "correct-horse"));
  guide.after("convoy sync shop", () => assertDeployed("1.5.0", "battery-staple"));
  await guide.run();

  assert.doesNotMatch(guide.output, /correct-horse|battery-staple/);
  assert.equal(await guide.read("prod", DEPLOYMENTS, "shop", "shop"), undefined);
  assert.equal(await guide.read("prod", SECRETS, "shop", "shop"), undefined);
  assert.ok(await guide.read("prod", NAMESPACES, "", "shop"));
});
