/** `convoy plan --local --check` passes only if it could render every application that the change affects. */
import assert from "node:assert/strict";
import {
  ARGO_INPUT,
  argoApplication,
  deployment,
  FLUX_INPUT,
  fluxHelmRelease,
  fluxKustomization,
  LocalClone,
  NEW_TAG,
  REMOTE_URL,
  toDocuments,
} from "../../harness/fixtures/local_plans.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";

async function check(clone: LocalClone, code: number, ...args: string[]): Promise<string> {
  const result = await clone.plan("--check", ...args);
  assert.equal(result.code, code, result.out + result.err);
  return result.out;
}

Deno.test("a dependency whose host is down holds the check of a change that touches its chart", async () => {
  await using charts = await ChartRepository.start();
  charts.before = (_, response) => (response.writeHead(503).end(), true);
  const dependencies = `dependencies: [{name: db, version: 1.0.0, repository: "${charts.url}"}]\n`;
  const chart = "charts/web/Chart.yaml";
  await using clone = await LocalClone.open({ ...FLUX_INPUT, [chart]: FLUX_INPUT[chart] + dependencies });
  await clone.write({ "README.md": "Text" });
  await check(clone, 0);
  await clone.write(NEW_TAG);
  assert.match(await check(clone, 2), /503.*--exclude NAME/);
  assert.match(await check(clone, 0, "--exclude", "default/web"), /web is excluded from the check/);
  await clone.write({ [chart]: FLUX_INPUT[chart]! });
  assert.match(await check(clone, 0), /web:1\.1/);
});

Deno.test("an application with a plugin passes once the plugin is declared, or it is excluded or removed", async () => {
  const source = { repoURL: REMOTE_URL, targetRevision: "HEAD", path: "web", plugin: { name: "kustomize-helm" } };
  await using clone = await LocalClone.open({
    ...ARGO_INPUT,
    "root/web.yaml": argoApplication("web", "web", { source }),
    "web/kustomization.yaml": "resources: [../base]",
    "base/kustomization.yaml": "resources: [deployment.yaml]",
    "base/deployment.yaml": deployment("web", "web:1.0"),
  });
  const declared = ["--plugin", "kustomize-helm=Kustomize"];
  await clone.write({ "cart/deployment.yaml": deployment("cart", "cart:1.1") });
  await check(clone, 0);
  await clone.write({ "base/deployment.yaml": deployment("web", "web:1.1") });
  assert.match(await check(clone, 2), /--plugin kustomize-helm=Kustomize.*--exclude web\b/);
  assert.match(await check(clone, 0, "--exclude", "web"), /web is excluded from the check/);
  assert.match(await check(clone, 0, ...declared), /web:1\.0 -> .*1\.1/);
  await clone.write({ "web/kustomization.yaml": "a: [" });
  await check(clone, 2);
  await check(clone, 1, ...declared);
  await clone.write({ "root/web.yaml": null });
  await check(clone, 0);
});

Deno.test("a parent that cannot be built holds the check of a change to its descendants, and of no other", async () => {
  await using clone = await LocalClone.open({ ...FLUX_INPUT, "clusters/dev/bad.yaml": "a: [" });
  await clone.write({ "charts/other/values.yaml": "a: 1" });
  await check(clone, 0);
  await clone.write({ "charts/web/values.yaml": "a: 1" });
  assert.match(await check(clone, 2), /1 broken application[^]*bad\.yaml/);
  await clone.write({ "charts/web/values.yaml": null, ...NEW_TAG });
  await check(clone, 2);
  await clone.write({ "clusters/dev/bad.yaml": null });
  await check(clone, 0);
});

Deno.test("a broken Flux entry point at the top holds only the changes of what it can read", async () => {
  const { "clusters/dev/apps.yaml": web, ...files } = FLUX_INPUT;
  await using clone = await LocalClone.open({
    ...files,
    "flux/gotk-sync.yaml": fluxKustomization("flux-system", ""),
    "flux/web.yaml": web!,
    "bad.yaml": "a: [",
  });
  await clone.write({ "README.md": "Text", ".github/workflows/test.yaml": "on: push" });
  await check(clone, 0);
  await clone.write({ "other/new.yaml": deployment("new", "new:1") });
  assert.match(await check(clone, 2), /bad\.yaml.*--exclude flux-system/);
  await check(clone, 0, "--exclude", "flux-system");

  await clone.push({
    "kustomization.yaml": toDocuments({
      resources: ["bad.yaml", "flux/gotk-sync.yaml", "flux/web.yaml"],
      configMapGenerator: [{ name: "settings", files: ["a=settings.txt"] }],
    }),
    "settings.txt": "1",
  });
  await clone.write({ "README.md": "More", "other/new.yaml": deployment("new", "new:2") });
  await check(clone, 0);
  await clone.write({ "settings.txt": "2" });
  await check(clone, 2);
  await clone.write({ "settings.txt": "1", ...NEW_TAG });
  await check(clone, 2);
});

Deno.test("a bootstrap chart that needs a script's values holds only its own changes and those below it", async () => {
  for (const [folder, path] of [["bootstrap/", "."], ["", "web"]] as const) {
    await using clone = await LocalClone.open({
      [`${folder}Chart.yaml`]: "apiVersion: v2\nname: bootstrap\nversion: 1.0.0\n",
      [`${folder}templates/check.yaml`]: '# {{ required "set a token" .Values.token }}',
      [`${folder}templates/web.yaml`]: argoApplication("web", path),
      [`${path}/deployment.yaml`]: deployment("web", "web:1.0"),
    });
    await clone.write({ "README.md": "Text", "tools/lint.yaml": "a: 1" });
    await check(clone, 0);
    await clone.write({ [`${path}/deployment.yaml`]: deployment("web", "web:1.1") });
    const [, name] = /set a token.*--exclude (\S+)/.exec(await check(clone, 2))!;
    await check(clone, 0, "--exclude", name!);
    await clone.push({});
    await clone.write({ [`${folder}values.yaml`]: "a: 1" });
    await check(clone, 2);
  }
});

const after = (name: string): object => ({ dependsOn: [{ name }] });

/** The Kustomization `db` depends on the Kustomization `web`. The HelmRelease `db` depends on the HelmRelease `web`. */
const ORDERED = {
  ...FLUX_INPUT,
  "clusters/dev/db.yaml": fluxKustomization("db", "apps/db", after("web")),
  "apps/db/release.yaml": fluxHelmRelease("db", {}, after("web")),
};

Deno.test("a new dependency cycle fails the check, but not an existing one or a reversed order", async () => {
  await using clone = await LocalClone.open(ORDERED);
  await clone.write({ "apps/web/release.yaml": fluxHelmRelease("web", { tag: "1.0" }, after("db")) });
  assert.match(
    await check(clone, 1),
    /each other: HelmRelease default\/web -> HelmRelease default\/db -> HelmRelease default\/web/,
  );
  await clone.write({ "apps/db/release.yaml": fluxHelmRelease("db", {}) });
  await check(clone, 0);

  await clone.push({});
  await clone.write({ "clusters/dev/apps.yaml": fluxKustomization("web", "apps/web", after("db")) });
  assert.match(await check(clone, 1), /each other: Kustomization flux-system\/web -> Kustomization flux-system\/db ->/);
  await clone.push({});
  await clone.write({ "clusters/dev/db.yaml": fluxKustomization("db", "apps/db", { ...after("web"), prune: false }) });
  await check(clone, 0);

  await clone.push({ "clusters/dev/bad.yaml": "a: [" });
  await clone.write({ "clusters/dev/bad.yaml": null });
  await check(clone, 0);
});

Deno.test("a Kustomization may depend on its parent, unless that waits for it", async () => {
  await using clone = await LocalClone.open({ ...FLUX_INPUT, "db/deployment.yaml": deployment("db", "db:1") });
  await clone.write({ "apps/web/db.yaml": fluxKustomization("db", "db", after("web")) });
  await check(clone, 0);
  await clone.push({});
  await clone.write({ "clusters/dev/apps.yaml": fluxKustomization("web", "apps/web", { wait: true }) });
  assert.match(await check(clone, 1), /each other: Kustomization flux-system\/web -> Kustomization flux-system\/db ->/);
});

Deno.test("a dependency that the change leaves missing passes with a note", async () => {
  await using clone = await LocalClone.open(ORDERED);
  await clone.write({ "clusters/dev/apps.yaml": fluxKustomization("web", "apps/web", after("typo")) });
  assert.match(
    await check(clone, 0),
    /^Passed with notes[^]*flux-system\/web depends on Kustomization flux-system\/typo, which the plan did not find.*spec\.dependsOn/,
  );
  await clone.write({ "apps/web/release.yaml": fluxHelmRelease("web", { tag: "1.0" }, after("typo")) });
  assert.doesNotMatch(await check(clone, 0), /difference/);
  await clone.push({});
  await clone.write(NEW_TAG);
  assert.doesNotMatch(await check(clone, 0), /depends on/);
  await clone.write({ "clusters/dev/apps.yaml": null });
  assert.match(await check(clone, 0), /HelmRelease default\/db depends on HelmRelease default\/web, which the plan/);
});

const inWave = (name: string, wave: number): string =>
  argoApplication(name, name).replace("metadata:\n", `$&  annotations: {argocd.argoproj.io/sync-wave: "${wave}"}\n`);

Deno.test("a broken application does not stop the addition or removal of one that it waits for", async () => {
  await using charts = await ChartRepository.start();
  charts.before = (_, response) => (response.writeHead(503).end(), true);
  const dependencies = `dependencies: [{name: db, version: 1.0.0, repository: "${charts.url}"}]\n`;
  await using argo = await LocalClone.open({
    ...ARGO_INPUT,
    "root/cart.yaml": inWave("cart", 1),
    "root/pay.yaml": inWave("pay", 2),
    "pay/kustomization.yaml": "resources: [missing.yaml]\n",
    "root/mail.yaml": inWave("mail", 2),
    "mail/Chart.yaml": `apiVersion: v2\nname: mail\nversion: 1.0.0\n${dependencies}`,
  });
  await argo.write({ "root/db.yaml": inWave("db", 1), "db/deployment.yaml": deployment("db", "db:1.0") });
  await check(argo, 0);
  await argo.write({ "root/cart.yaml": null });
  await check(argo, 0);
  await argo.write({ "pay/kustomization.yaml": "resources: [missing.yaml]\nnamePrefix: a-\n" });
  await check(argo, 2);

  await using flux = await LocalClone.open({
    ...ORDERED,
    "apps/db/release.yaml": fluxHelmRelease("db", {}).replace("charts/web", "charts/missing"),
  });
  await flux.write({ "apps/web/cache.yaml": fluxHelmRelease("cache", { tag: "1.0" }) });
  await check(flux, 0);
});
