import assert from "node:assert/strict";
import { RENDERS, SECRETS } from "../../../shared/api/mod.ts";
import { CHART, deploy, startWithFiles } from "../../harness/fixtures/plan_apps.ts";
import { configMap } from "../../harness/manifests.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { NS, type System } from "../../harness/system.ts";

function convoy(system: System, command: string): Promise<CommandResult> {
  return runConvoy(system.ready.kubeconfig!, ...command.split(" "));
}

const FILES = {
  "web/Chart.yaml": CHART,
  "web/values.yaml": "{replicas: 1, host: default.example, removed: 1, global: {zone: eu}}",
  "web/prod.yaml": "{replicas: 3, dsn: 'db://Xq7zebra', adminPassword: Kw9quartz, existingSecret: login}",
  "web/charts/db/Chart.yaml": CHART.replace("web", "db"),
  "web/charts/db/values.yaml": "port: 5432",
  "web/charts/db/templates/NOTES.txt": "Notes of a subchart",
  "web/templates/NOTES.txt": "Open {{ .Values.host }} with {{ .Values.adminPassword }} or {{ b32enc .Values.dsn }}",
  "web/templates/all.yaml": `${configMap("web", { replicas: "{{ .Values.replicas }}" })}---
{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {url: "{{ .Values.dsn }}/shop"}}`,
  "plain/all.yaml": configMap("plain", {}),
};

function withValues(values: object): object {
  return { render: { helm: { valuesFiles: ["prod.yaml"], values: { removed: null, ...values } } } };
}

Deno.test("render --show prints the values and notes of the deployed revision", async () => {
  await using system = await startWithFiles(FILES);
  const show = async (flags: string): Promise<string> => {
    const { out, err } = await convoy(system, `render release/web --show ${flags}`);
    return out + err;
  };
  const { status } = await deploy(system, "web", withValues({}));
  const global = { zone: "eu" };
  assert.deepEqual(JSON.parse(await show("values -o json")), {
    replicas: 3,
    host: "default.example",
    dsn: "***",
    adminPassword: "***",
    existingSecret: "login",
    global,
    db: { port: 5432, global },
  });
  assert.equal(await show("notes"), "Open default.example with *** or ***");

  await deploy(system, "web", withValues({ host: "shop.example" }));
  assert.match(await show("notes"), /^Open shop.example/, "a value can change without changing an object");

  // An earlier version stored no record.
  const body = { metadata: { annotations: { "convoy.kumodo.io/chart-values": null } } };
  await system.client.patch(RENDERS, { namespace: NS, name: status!.renderRef! }, { type: "merge", body });
  assert.match(await show("notes"), /stored without them; "convoy sync web"/);
  await convoy(system, "sync web --wait");
  assert.match(await show("notes"), /^Open shop.example/);
  assert.equal((await system.release("web")).status!.history!.length, 1);

  await system.addRelease("web", { spec: { ...withValues({ replicas: 5 }), syncPolicy: "Manual" } });
  await system.until("web", (release) => release.status?.next !== undefined, "the pending Render");
  assert.match(await show("values"), /^replicas: 3$/m);
  await convoy(system, "sync web --wait");
  assert.match(await show("values"), /^replicas: 5$/m);
  assert.match(await show("values --revision previous"), /^replicas: 3$/m);
  await convoy(system, "rollback web --wait");
  assert.match(await show("values"), /^replicas: 3$/m);

  await deploy(system, "plain");
  assert.match((await convoy(system, "render release/plain --show values")).err, /is not a Helm chart/);
  const folder = `${new URL(system.repository.url).pathname}/web`;
  const local = await convoy(system, `render ${folder} -f ${folder}/prod.yaml --show notes`);
  assert.equal(local.out, "Open default.example with *** or ***");
});

Deno.test("values from a Secret are masked even if they are short, numeric or unused, and so are its own keys", async () => {
  await using system = await startWithFiles(FILES);
  const stringData = { "values.yaml": "{host: '!!', removed: [7, 0777], db: {zebra: ab, quagga: default}}" };
  await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata: { name: "s", namespace: NS }, stringData });
  const helm = { valuesFiles: ["prod.yaml"], valuesFrom: [{ kind: "Secret", name: "s" }] };
  await deploy(system, "web", { render: { helm } });
  assert.partialDeepStrictEqual(JSON.parse((await convoy(system, "render release/web --show values -o json")).out), {
    replicas: 3,
    host: "***",
    removed: ["***", "***"],
    db: { "port": 5432, "***": "***", "*** (2)": "***" },
  });
  assert.equal((await convoy(system, "render release/web --show notes")).out, "Open *** with *** or ***");
});
