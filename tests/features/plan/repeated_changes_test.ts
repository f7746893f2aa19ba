/** A change that is the same in many applications. */
import assert from "node:assert/strict";
import { formatPlanMarkdown, formatPlanText } from "../../../shared/api/plan/mod.ts";
import { CHART, childRelease, deploy, startWithFiles } from "../../harness/fixtures/plan_apps.ts";
import { allowParents, planChange } from "../../harness/fixtures/plans.ts";

const APPS = ["cart", "mail", "pay", "search", "shop", "users"];
const CONFIG = `apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}-nginx, namespace: apps, labels: {helm.sh/chart: web-{{ .Chart.Version }} }}
data:
  nginx.conf: |
    server_name {{ .Release.Name }};
    timeout {{ .Values.timeout }};
`;
const WORKLOAD = `apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }}, namespace: apps}
spec:
  selector: {matchLabels: {app: {{ .Release.Name }} }}
  template:
    metadata:
      labels: {app: {{ .Release.Name }} }
      annotations: {checksum/config: {{ include (print $.Template.BasePath "/config.yaml") . | sha256sum | quote }} }
    spec:
      containers:
      - name: {{ .Release.Name }}
        image: {{ .Release.Name }}:{{ .Values.tag }}
        resources: {limits: {cpu: {{ .Values.cpu }} }}
        {{- if and (eq .Release.Name "pay") (eq .Values.cpu "200m") }}
        args: [--only-pay]
        {{- end }}
`;
const VALUES = "{cpu: 100m, timeout: 5, tag: one}";
const child = (name: string, values: object = {}, spec: object = {}): string =>
  childRelease(name, { source: { git: { repository: "apps", path: "chart" } }, render: { helm: { values } }, ...spec });
const count = (text: string, part: string): number => text.split(part).length - 1;

Deno.test("a change to a shared chart appears once, next to the object that differs", async () => {
  await using system = await startWithFiles({
    "chart/Chart.yaml": CHART,
    "chart/values.yaml": VALUES,
    "chart/templates/config.yaml": CONFIG,
    "chart/templates/web.yaml": WORKLOAD,
    ...Object.fromEntries(APPS.map((name) => [`root/${name}.json`, child(name)])),
  });
  await allowParents(system);
  await deploy(system, "root", { hub: {} });
  for (const name of APPS) await system.untilRolledOut(name);

  const limits = await planChange(system, { "chart/values.yaml": VALUES.replace("100m", "200m") });
  for (const text of [formatPlanText(limits), formatPlanMarkdown(limits)]) {
    assert.equal(count(text, "cpu: 200m"), 2, text);
    assert.match(
      text,
      /The same change.* in 5 objects \(Deployment apps\/cart, .* and 2 more\)[^]*pay on c1[^]*only-pay/,
    );
    assert.match(text, /Pods that restart:?\s+.*6 applications.*\n.*6 objects/);
  }
  assert.match(formatPlanMarkdown(limits), /All objects: .*Deployment apps\/users/);
  assert.equal(count(formatPlanText(limits, { isFull: true }), "cpu: 200m"), APPS.length);
  assert.equal(limits.diffs.length, APPS.length);

  const upgrade = formatPlanText(
    await planChange(system, {
      "chart/values.yaml": VALUES.replace("5", "9"),
      "chart/Chart.yaml": CHART.replace("1.0.0", "1.1.0"),
    }),
  );
  const parts = ["timeout 9", "+        checksum/config", "Version labels change on 6 objects"];
  assert.deepEqual(parts.map((part) => count(upgrade, part)), [1, 1, 1], upgrade);

  // The edit of a parent's manifest is shown unless the child's diff has its effect.
  const edits = formatPlanText(
    await planChange(system, {
      "root/cart.json": child("cart", { tag: "two" }),
      "root/mail.json": child("mail", { typo: "two" }),
      "root/pay.json": child("pay", { tag: "two" }, { prune: false }),
    }),
  );
  assert.deepEqual(edits.match(/(?<=^\+\+\+ Release\S*\/)\w+(?=\t)/gm), ["mail", "pay"], edits);
  assert.match(edits, /show the effect of the changes to Release\S* cart/);
});
