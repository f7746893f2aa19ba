/** Tests that a report is the same for a right and a wrong guess of a value that no input of the base shows. */
import assert from "node:assert/strict";
import { RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { assertPlan, CHART, childRelease, deploy, job, startWithFiles } from "../../harness/fixtures/plan_apps.ts";
import { assertSameReport } from "../../harness/fixtures/plan_guesses.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, DEPLOYMENTS, hasCondition, NS, type System } from "../../harness/system.ts";

const annotated = (value: string): string =>
  deployment("web").replace("metadata: {labels", `metadata: {annotations: {token: "${value}"}, labels`);

async function readToken(system: System): Promise<string> {
  const client = await system.cluster().client();
  const { data } = await client.get<Unstructured>(CONFIG_MAPS, { namespace: "apps", name: "a" });
  return (data as { token: string }).token;
}

Deno.test("a plan confirms no guess of a field without a manager", async () => {
  await using system = await startWithFiles({ "web/web.yaml": deployment("web") });
  await deploy(system, "web");
  const client = await system.cluster().client();
  const key = { namespace: "apps", name: "web" };
  const { managedFields } = (await client.get<Unstructured>(DEPLOYMENTS, key)).metadata;
  const spec = { template: { metadata: { annotations: { token: "wombat" } } } };
  await client.patch(DEPLOYMENTS, key, { type: "merge", body: { spec } }, { fieldManager: "admission" });
  await client.patch(DEPLOYMENTS, key, { type: "merge", body: { metadata: { managedFields } } });
  await assertSameReport(system, "wombat", (guess) => ({ "web/web.yaml": annotated(guess) }), "Incomplete");
  const report = await planChange(system, { "web/web.yaml": annotated("emu") });
  assert.match(JSON.stringify(report), /edits spec\.template\.metadata\.annotations\.token, whose live value/);
  const bump = await planChange(system, { "web/web.yaml": deployment("web", { image: "img:2" }) });
  assertPlan(bump, "Changed", ["Image Deployment/web", "Restart Deployment/web"]);
});

Deno.test("a plan checks a change that spells out the kind of a volume claim template", async () => {
  const database = (image: string, type: object = {}) => {
    const labels = { app: "db" };
    const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
    const spec = {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: "db", image }] } },
      volumeClaimTemplates: [{ ...type, metadata: { name: "data" }, spec: claim }],
    };
    return {
      "web/db.yaml": JSON.stringify({ apiVersion: "apps/v1", kind: "StatefulSet", metadata: { name: "db" }, spec }),
    };
  };
  await using system = await startWithFiles(database("img:1"));
  await deploy(system, "web");
  const report = await planChange(system, database("img:2", { apiVersion: "v1", kind: "PersistentVolumeClaim" }));
  assertPlan(report, "Changed", ["Image StatefulSet/db", "Restart StatefulSet/db"]);
});

Deno.test("a plan confirms no guess of an immutable field in the hub", async (t) => {
  const child = (name: string, cluster: string) => childRelease(name, { cluster: { name: cluster }, suspend: true });
  await using system = await startWithFiles({ "hub/a.yaml": child("a", "c1"), "web/README.md": "" });
  await system.apply(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "input", namespace: NS },
    stringData: { cluster: "wombat" },
  });
  const args = ["bootstrap", "--git", system.repository.url, "--branch", "main", "--path", "hub", "-n", NS];
  await runConvoy(system.ready.kubeconfig!, ...args);
  const render = { substitute: { variablesFrom: [{ kind: "Secret", name: "input" }] } };
  await system.client.patch(RELEASES, { namespace: NS, name: "fleet" }, { type: "merge", body: { spec: { render } } });
  const commit = await system.repository.commit({ "hub/web.yaml": child("web", "${cluster}") });
  await system.until(
    "fleet",
    (release) => release.status?.source?.revision.endsWith(commit) === true && hasCondition(release, "Applied", "True"),
    "the child",
  );
  await system.addRelease("foreign", { cluster: "wombat" });
  for (const [name, result] of [["web", "Incomplete"], ["foreign", "Failing"]] as const) {
    const create = (guess: string) => ({ [`hub/${name}.yaml`]: child(name, guess) });
    await t.step(name, () => assertSameReport(system, "wombat", create, result));
  }
});

Deno.test("a plan confirms no guess of a generated value", async (t) => {
  const chart = (token: string) => ({ "web/templates/a.yaml": configMap("a", { token }) });
  await using system = await startWithFiles({
    "web/Chart.yaml": CHART,
    "web/templates/migrate.yaml": job("migrate", { "helm.sh/hook": "pre-upgrade" }),
    ...chart("x{{ randAlpha 12 | lower }}"),
  });
  await deploy(system, "web");
  const token = await readToken(system);

  await t.step("that the change renders only with fresh values", async () => {
    const { diffs } = await planChange(system, { "web/templates/b.yaml": configMap("b", { b: "{{ randAlpha 12 }}" }) });
    const fixed = diffs[0]!.text.match(/^\+ +b: (\w+)/m)![1];
    const create = (guess: string) =>
      chart(`{{ $r := randAlpha 12 }}{{ if eq $r \`${fixed}\` }}x{{ lower $r }}{{ else }}${guess}{{ end }}`);
    await assertSameReport(system, token, create, "Changed");
  });

  await t.step("if the base is not deployed", async () => {
    await system.addRelease("web", { spec: { syncPolicy: "Manual" } });
    await system.repository.commit(chart("public"));
    await system.until("web", ({ status }) => status?.next !== undefined, "the waiting Render");
    await assertSameReport(system, token, chart, "Incomplete");
  });

  await t.step("if the base cannot be rendered", async () => {
    await system.repository.commit(chart("{{ if }}"));
    await assertSameReport(system, token, chart, "Incomplete");
    assert.equal(await readToken(system), token);
  });
});
