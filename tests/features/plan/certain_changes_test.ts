/**
 * Checks which effects, such as restarts, a plan can predict with certainty for a chart with a generated password. Some
 * cases use a cluster that runs an older commit than the pull request's base.
 */
import assert from "node:assert/strict";
import { SECRETS } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { assertPlan, CHART, deploy, mergeAndRollOut, startWithFiles } from "../../harness/fixtures/plan_apps.ts";
import { assertSameReport } from "../../harness/fixtures/plan_guesses.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { hasCondition, type System, targetResource } from "../../harness/system.ts";

const STATEFUL_SETS = targetResource("apps", "v1", "statefulsets", "StatefulSet");
const KEY = { namespace: "default", name: "db" };
const PASSWORDS = {
  generated: "{{ randAlphaNum 20 | b64enc }}",
  "looked-up":
    '{{ (lookup "v1" "Secret" "default" "db").data | default dict | dig "password" (randAlphaNum 20 | b64enc) }}',
};
const checksum = (file: string): string => `"{{ include (print $.Template.BasePath "/${file}") . | sha256sum }}"`;
const LABELS = 'labels: {app.kubernetes.io/version: "{{ .Values.tag }}"}';

const createChart = (password: string): Record<string, string> => ({
  "web/Chart.yaml": CHART,
  "web/templates/secret.yaml":
    `{apiVersion: v1, kind: Secret, metadata: {name: db, ${LABELS}}, data: {password: "${password}"}}`,
  "web/templates/config.yaml":
    `{apiVersion: v1, kind: ConfigMap, metadata: {name: db, ${LABELS}}, data: {level: "{{ .Values.level }}"}}`,
  "web/templates/db.yaml": `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, ${LABELS}, annotations: {{ toJson .Values.annotations }} }
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata:
      labels: {app: db}
      annotations:
        checksum/config: {{ .Values.checksum | default (include (print $.Template.BasePath "/config.yaml") . | sha256sum) }}
        checksum/secret: ${checksum("secret.yaml")}
    spec:
      containers: [{name: db, image: "db:{{ .Values.tag }}", env: [{name: TOKEN, value: "{{ .Values.token }}"}]}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: "{{ .Values.size }}"}}}
`,
});

const values = (changes: object = {}): Record<string, string> => ({
  "web/values.yaml": JSON.stringify({
    tag: "1.1",
    size: "10Gi",
    level: "info",
    token: "a",
    annotations: {},
    ...changes,
  }),
});
const RECREATE = { "convoy.kumodo.io/recreate": "Enabled" };
const IMAGE = "Image StatefulSet/db";

async function readSet(system: System): Promise<Unstructured> {
  return await (await system.cluster().client()).get<Unstructured>(STATEFUL_SETS, KEY);
}

/** Sets the sync policy of `web` to Manual and commits `files`, so the cluster falls behind Git. */
async function hold(system: System, files: Record<string, string>): Promise<void> {
  await system.addRelease("web", { spec: { syncPolicy: "Manual" } });
  const commit = await system.repository.commit(files);
  await system.until("web", ({ status }) => status?.next?.revision.endsWith(commit) === true, "the waiting Render");
}

for (const [name, password] of Object.entries(PASSWORDS)) {
  Deno.test(`a plan is certain of a recreation next to a ${name} password`, async () => {
    await using system = await startWithFiles({ ...createChart(password), ...values() });
    await deploy(system, "web");
    const before = await readSet(system);
    const grown = { tag: "1.2", size: "20Gi" };
    const recreated = [IMAGE, "Recreate StatefulSet/db"];
    assertPlan(await planChange(system, values({ ...grown, annotations: RECREATE })), "Changed", recreated);

    await system.repository.commit(values(grown));
    await system.until("web", (release) => hasCondition(release, "Applied", "False", "ApplyFailed"), "the rejection");
    assert.equal((await planChange(system, values({ tag: "1.3", size: "30Gi" }))).result, "Failing");
    const repaired = await planChange(system, values({ ...grown, tag: "1.3", annotations: RECREATE }));
    assertPlan(repaired, "Changed", recreated);
    await mergeAndRollOut(system, "web");
    assert.notEqual((await readSet(system)).metadata.uid, before.metadata.uid);
  });

  Deno.test(`a plan is certain of a restart next to a ${name} password if the cluster is behind`, async () => {
    await using system = await startWithFiles({ ...createChart(password), ...values() });
    await deploy(system, "web");
    await hold(system, values({ tag: "1.2", size: "20Gi", level: "debug", token: "b" }));
    assertPlan(await planChange(system, values({ tag: "1.3" })), "Changed", [IMAGE, "Restart StatefulSet/db"]);

    // This change returns to the image that the cluster runs, so only a changed checksum annotation could restart the
    // Pods. A prediction would reveal whether the live checksums match, and they may derive from secrets. The plan
    // therefore predicts no restart, and reports itself as incomplete.
    const revert = await planChange(system, values());
    assertPlan(revert, "Incomplete", [IMAGE]);
    assert.deepEqual(revert.notChecked.map(({ message }) => /checksum/.test(message)), [true]);

    const { annotations } = Object((await readSet(system)).spec).template.metadata;
    const hidden = annotations["checksum/config"];
    await assertSameReport(system, hidden, (checksum) => values({ checksum }), "Incomplete");
    await assertSameReport(system, hidden, (checksum) => values({ checksum, tag: "1.3" }), "Changed");
  });

  Deno.test(`a plan confirms no guess of a ${name} password that only the deployed Pods have`, async () => {
    const chart = createChart(password);
    const inline = `{{ $password := ${password.slice(2, -2)} }}
{apiVersion: v1, kind: Secret, metadata: {name: db}, data: {password: "{{ $password }}"}}
---
${chart["web/templates/db.yaml"]!.replace(".Values.token", "b64dec $password")}`;
    await using system = await startWithFiles({
      ...chart,
      ...values(),
      "web/templates/secret.yaml": "",
      "web/templates/db.yaml": inline,
    });
    await deploy(system, "web");
    const { data } = await (await system.cluster().client()).get<Unstructured>(SECRETS, KEY);
    await hold(system, chart);
    await assertSameReport(system, atob(Object(data).password), (token) => values({ token }), "Incomplete");
  });
}

Deno.test("a plan confirms no guess of a looked-up password that the chart has as its default", async () => {
  const chart = createChart(PASSWORDS.generated);
  const password = '(lookup "v1" "Secret" "default" "login").data | default dict | dig "password" (b64enc "changeme")';
  await using system = await startWithFiles({
    ...chart,
    ...values(),
    "web/templates/db.yaml": chart["web/templates/db.yaml"]!.replace(".Values.token", `${password} | b64dec`),
  });
  const metadata = { ...KEY, name: "login" };
  const login = { apiVersion: "v1", kind: "Secret", metadata, data: { password: btoa("changeme") } };
  await (await system.cluster().client()).create(SECRETS, login);
  await deploy(system, "web");
  await hold(system, chart);
  await assertSameReport(system, "changeme", (token) => values({ token }), "Incomplete");
});
