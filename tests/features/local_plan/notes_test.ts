/** Tests the notes that a local plan prints in addition to its diffs, and how they affect its exit code. */
import assert from "node:assert/strict";
import {
  ARGO_INPUT,
  argoApplication,
  deployment,
  type Files,
  FLUX_INPUT,
  fluxHelmRelease,
  fluxKustomization,
  LocalClone,
  REMOTE_URL,
  toDocuments,
} from "../../harness/fixtures/local_plans.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";

async function plan(clone: LocalClone, code: number, ...args: string[]): Promise<string> {
  const result = await clone.plan(...args);
  assert.equal(result.code, code, result.out + result.err);
  return result.out;
}

Deno.test("removing an application whose chart cannot be fetched exits with 1, and names the cause", async () => {
  await using charts = await ChartRepository.start();
  charts.before = (_, response) => (response.writeHead(503).end(), true);
  const source = { repoURL: charts.url, chart: "db", targetRevision: "1.0.0" };
  await using clone = await LocalClone.open({ ...ARGO_INPUT, "root/db.yaml": argoApplication("db", "", { source }) });
  await clone.write({ "root/db.yaml": null });
  assert.match(await plan(clone, 1), /^Passed with notes: 1 part not checked[^]*deletions are unknown: .*503/);
});

Deno.test("an object that no entry point reaches exits with 0, and is not called unchanged", async () => {
  await using clone = await LocalClone.open(FLUX_INPUT);
  await clone.write({ "apps/other/release.yaml": fluxHelmRelease("other", {}) });
  const out = await plan(clone, 0);
  assert.match(out, /^Passed with notes: 1 part not checked\. No application is known to change/);
  assert.equal(out.match(/apps\/other\/release\.yaml/g)?.length, 1);
});

Deno.test("the headline of a clean change counts nothing as not checked", async () => {
  await using clone = await LocalClone.open(ARGO_INPUT);
  assert.match(await plan(clone, 0), /^No changes: no application is affected/);
  await clone.write({ "cart/deployment.yaml": deployment("cart", "cart:1.1") });
  const out = await plan(clone, 1);
  assert.match(
    out,
    /^1 application changes: 1 restart\.\nBased on commit \w+\.\n.*Nothing had a dry run.* immutable fields/,
  );
  assert.doesNotMatch(out, /not checked/i);
  assert.match(out, /cart on in-cluster/);
});

const LAYOUTS = {
  Flux: { "clusters/dev/apps.yaml": fluxKustomization("shop", "shop") },
  "Argo CD": { "shop.yaml": argoApplication("shop", "shop") },
};
for (const [tool, entry] of Object.entries(LAYOUTS)) {
  Deno.test(`the report of ${tool} names the changed manifests and chart files that no application reads`, async () => {
    await using clone = await LocalClone.open({
      ...entry,
      "shop/kustomization.yaml": "resources: [../base]",
      "base/kustomization.yaml": "resources: [cart.yaml]",
      "base/cart.yaml": deployment("cart", "cart:1.0"),
      "charts/old/Chart.yaml": "apiVersion: v2\nname: old\nversion: 1.0.0\n",
      "unused.yaml": deployment("unused", "unused:1.0"),
    });
    await clone.write({
      "charts/old/README.md": "Text",
      ".github/workflows/ci.yaml": "on: push",
      "docs/example.yaml": deployment("example", "example:1.0"),
      "mkdocs.yaml": "site_name: Shop",
      "unused.yaml": null,
    });
    assert.match(await plan(clone, 0), /^No changes/);

    await clone.write({
      "charts/old/values.yaml": "a: 1",
      "shop/whoami/deployment.yaml": deployment("whoami", "whoami:1.0"),
      "shop/whoami/kustomization.yaml": "resources: [deployment.yaml]",
    });
    const out = await plan(clone, 0);
    assert.match(out, /reads charts\/old\/values\.yaml, shop\/whoami\/deployment\.yaml.* shop\/whoami\/kustomization/);
    assert.doesNotMatch(out, /No changes/);

    await clone.write({
      "shop/kustomization.yaml": "resources: [../base, whoami]",
      "base/cart.yaml": deployment("cart", "cart:1.1"),
    });
    assert.match(await plan(clone, 1), /reads charts\/old\/values\.yaml$/m);
  });
}

Deno.test("a broken file of a loose Application is named by its path", async () => {
  const file = "apps/application.yml";
  await using clone = await LocalClone.open({
    [file]: argoApplication("cart", "cart"),
    "cart/deployment.yaml": deployment("cart", "cart:1.0"),
  });
  await clone.write({ [file]: `${argoApplication("cart", "cart")}  : [` });
  const out = await plan(clone, 2);
  assert.match(out, /Rejected:\n {2}apps\/application\.yml on /);
  assert.doesNotMatch(out + await plan(clone, 2, "-o", "json"), /application-yml|install|Cannot convert/i);

  await clone.push({});
  await clone.write({ [file]: `${argoApplication("cart", "cart")}  : [\n# Edited` });
  assert.match(await plan(clone, 2), /--exclude apps\/application\.yml/);
  assert.doesNotMatch(await plan(clone, 0, "--check", "--exclude", file), /application-yml/);
});

Deno.test("a new object that another rendered application has gets a note, and one that moves does not", async () => {
  await using clone = await LocalClone.open(ARGO_INPUT);
  await clone.write({
    "root/copy.yaml": argoApplication("copy", "copy"),
    "copy/deployment.yaml": deployment("cart", "cart:1.0"),
    "cart/deployment.yaml": deployment("cart", "cart:1.1"),
  });
  assert.match(await plan(clone, 1), /Notes:\n {2}copy on .*\n.*Deployment default\/cart: cart also deploys it.*\n\n/);
  await clone.write({ "cart/deployment.yaml": deployment("basket", "cart:1.0") });
  assert.doesNotMatch(await plan(clone, 1), /also deploys/);
});

Deno.test("a custom resource that starts to read a Secret does not change its values", async () => {
  const custom = (kind: string, spec: object) =>
    toDocuments({ apiVersion: "example.com/v1", kind, metadata: { name: kind.toLowerCase() }, spec });
  const request = (path: string) => custom("VaultStaticSecret", { path, destination: { name: "env" } });
  await using clone = await LocalClone.open({
    ...ARGO_INPUT,
    "cart/deployment.yaml": `${deployment("cart", "cart:1.0")}          envFrom: [{secretRef: {name: env}}]\n`,
    "cart/vault.yaml": request("old"),
  });
  await clone.write({ "cart/a.yaml": custom("User", { importCredentialsSecret: { name: "env" } }) });
  assert.doesNotMatch(await plan(clone, 1), /old values/);
  await clone.push({});
  await clone.write({ "cart/vault.yaml": request("new") });
  assert.match(await plan(clone, 1), /may keep the old values of Secret env/);
});

Deno.test("the advice for a SOPS file names the field of the Flux Kustomization", async () => {
  await using clone = await LocalClone.open(FLUX_INPUT);
  const value = `ENC[AES256_GCM,data:${btoa("a")},iv:${btoa("i".repeat(32))},tag:${btoa("t".repeat(16))},type:str]`;
  const sops = { age: [{ recipient: "age1", enc: "a" }], lastmodified: "2024-01-01T00:00:00Z", mac: value };
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "a" }, stringData: { a: value } };
  await clone.write({ "apps/web/secret.yaml": toDocuments({ ...secret, sops: { ...sops, version: "3.9.0" } }) });
  const out = await plan(clone, 2);
  assert.match(out, /encrypted by SOPS: set spec\.decryption in the Kustomization/);
  assert.doesNotMatch(out, /spec\.render|convoy/);
});

Deno.test("a chart that fails on both sides passes only if a placeholder can be the cause", async () => {
  const spec = { valuesFrom: [{ kind: "Secret", name: "values", valuesKey: "token", targetPath: "token" }] };
  const check = "charts/web/templates/check.yaml";
  await using clone = await LocalClone.open(FLUX_INPUT);
  const cases: [template: string, code: number][] = [
    ['# {{ .Values.token }} {{ required "set a host" .Values.host }}', 2],
    ['# {{ if ne (len .Values.token) 64 }}{{ fail "too short" }}{{ end }}', 0],
    ["# {{ .Values.token.id }}", 0],
  ];
  for (const [template, code] of cases) {
    await clone.push({ [check]: template, "apps/web/release.yaml": fluxHelmRelease("web", { tag: "1" }, spec) });
    await clone.write({ "apps/web/release.yaml": fluxHelmRelease("web", { tag: "2" }, spec) });
    await plan(clone, code, "--check");
  }
});

Deno.test("a missing values file excuses only a failure that values can cause", async () => {
  const spec = { valuesFrom: [{ kind: "Secret", name: "values" }] };
  const chart = FLUX_INPUT["charts/web/Chart.yaml"];
  await using clone = await LocalClone.open(FLUX_INPUT);
  const cases: [file: string, text: string, code: number][] = [
    ["Chart.yaml", `${chart}dependencies: [{name: db, version: 1.0.0}]`, 2],
    ["Chart.yaml", "apiVersion: v2\nname: web", 2],
    ["values.yaml", "a: [", 2],
    ["values.schema.json", "{", 2],
    ["values.schema.json", '{"required": ["host"]}', 0],
    ["templates/check.yaml", "a: {{ .Values.db.host }}", 0],
    ["templates/check.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ .Values.name }} } }", 0],
  ];
  for (const [file, text, code] of cases) {
    const path = `charts/web/${file}`;
    await clone.push({ [path]: text, "apps/web/release.yaml": fluxHelmRelease("web", { tag: "1" }, spec) });
    await clone.write({ "apps/web/release.yaml": fluxHelmRelease("web", { tag: "2" }, spec) });
    assert.match(await plan(clone, code, "--check"), /fails with and without the change/);
    await clone.write({ [path]: FLUX_INPUT[path] ?? null });
  }
});

Deno.test("a parent chart that gains its first own object keeps its version", async () => {
  const cart = argoApplication("cart", "cart");
  await using clone = await LocalClone.open({
    "root.yaml": ARGO_INPUT["root.yaml"]!,
    "root/Chart.yaml": "apiVersion: v2\nname: root\nversion: 1.0.0\n",
    "root/templates/cart.yaml": cart,
    "root/templates/pay.yaml": argoApplication("pay", "cart"),
    "cart/deployment.yaml": deployment("cart", "cart:1.0"),
  });
  await clone.write({ "root/templates/cart.yaml": cart.replace("kind: Application", "kind: Aplication") });
  const out = await plan(clone, 1);
  assert.match(out, /=== root on in-cluster: 1 added/);
  assert.doesNotMatch(out, /Charts:/);

  await clone.push({});
  await clone.write({
    "root/Chart.yaml": "apiVersion: v2\nname: root\nversion: 1.1.0\n",
    "root/templates/a.yaml": deployment("a", "a:1"),
  });
  assert.match(await plan(clone, 1), /root: 1\.0\.0 -> 1\.1\.0/);
});

Deno.test("an AppProject that the change leaves missing gets a note", async () => {
  const project = toDocuments({
    apiVersion: "argoproj.io/v1alpha1",
    kind: "AppProject",
    metadata: { name: "shop", namespace: "argocd" },
    spec: { sourceRepos: ["*"], destinations: [{ server: "*", namespace: "*" }] },
  });
  const inProject = (project: string): Files => ({ "root/cart.yaml": argoApplication("cart", "cart", { project }) });
  await using clone = await LocalClone.open({
    ...ARGO_INPUT,
    "root/project.yaml": project,
    "root/pay.yaml": argoApplication("pay", "pay", { project: "outside" }),
  });
  await clone.write(inProject("typo"));
  assert.match(
    await plan(clone, 0, "--check"),
    /Application argocd\/cart needs AppProject typo, which the plan did not/,
  );
  for (const known of ["outside", "shop"]) {
    await clone.write(inProject(known));
    assert.doesNotMatch(await plan(clone, 0, "--check"), /needs AppProject/);
  }
  await clone.push({});
  await clone.write({ "root/project.yaml": null });
  assert.match(await plan(clone, 0, "--check"), /Application argocd\/cart needs AppProject shop/);
});

for (const [role, child] of Object.entries({ "an application": "", "a parent": argoApplication("pay", "pay") })) {
  Deno.test(`values from outside Git excuse a failure of ${role} that the base has too, and no other`, async () => {
    const chart = (name: string): string => `apiVersion: v2\nname: ${name}\nversion: 1.0.0\n`;
    const source = { repoURL: REMOTE_URL, path: "cart", helm: { values: "VALUES" } };
    const cart = (name: string, image: string): Files => ({ "cart/templates/a.yaml": deployment(name, image) });
    await using clone = await LocalClone.open({
      "start/Chart.yaml": chart("start"),
      "start/templates/cart.yaml": argoApplication("cart", "cart", { source })
        .replace("VALUES", "{{ toYaml .Values | quote }}"),
      "cart/Chart.yaml": chart("cart"),
      "cart/templates/child.yaml": child,
      "pay/deployment.yaml": deployment("pay", "pay:1.0"),
      ...cart("cart", "cart:1.0"),
    });
    await clone.write(cart("cart", "cart:1.1"));
    assert.match(await plan(clone, 1), /^1 application changes: 1 restart/);
    await clone.write(cart("cart", '{{ fail "no" }}'));
    await plan(clone, 1, "--check");

    const cases: [image: string, values: string, code: number][] = [
      ["{{ upper .Values.stage }}", "", 0],
      ['{{ required "set a stage" .Values.stage }}', "stage:", 0],
      ["{{ upper .Values.stage }}", "region: eu", 2],
      ["{{ end }}", "", 2],
    ];
    for (const [image, values, code] of cases) {
      await clone.push({ ...cart("cart", image), "start/values.yaml": values });
      await clone.write(cart("basket", image));
      assert.match(await plan(clone, code, "--check"), /fails with and without the change/);
    }
  });
}
