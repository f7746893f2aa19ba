/** Checks the verdict of `convoy plan --local` if it cannot list the Applications that a change may affect. */
import assert from "node:assert/strict";
import {
  argoApplication,
  deployment,
  type Files,
  LocalClone,
  REMOTE_URL,
  toDocuments,
} from "../../harness/fixtures/local_plans.ts";

const CART = { "cart/deployment.yaml": deployment("cart", "cart:1.0") };
const NEW_CART = { "cart/deployment.yaml": deployment("cart", "cart:1.1") };
const PAY = { "pay.yaml": argoApplication("pay", "pay"), "pay/deployment.yaml": deployment("pay", "pay:1.0") };
const NEW_PAY = { "pay/deployment.yaml": deployment("pay", "pay:1.1") };
const UNUSED = { "scripts/debug.yaml": deployment("debug", "debug:1.0") };
const HARMLESS = { ...NEW_PAY, "README.md": "Text", "cart/README.md": "Text", "renovate.json": "{}" };
const SHOPS = { clusters: { selector: { matchLabels: { tier: "shop" } } } };

function createSet(generator: object, ...sources: object[]) {
  const destination = { server: "{{server}}", namespace: "default" };
  const spec = { project: "default", destination, ...sources.length > 1 ? { sources } : { source: sources[0] } };
  return {
    "carts.yaml": toDocuments({
      apiVersion: "argoproj.io/v1alpha1",
      kind: "ApplicationSet",
      metadata: { name: "carts", namespace: "argocd" },
      spec: { generators: [generator], template: { metadata: { name: "cart-{{name}}" }, spec } },
    }),
  };
}

function createCluster(tier: string) {
  const labels = { "argocd.argoproj.io/secret-type": "cluster", tier };
  const metadata = { name: "eu", namespace: "argocd", labels };
  return toDocuments({ apiVersion: "v1", kind: "Secret", metadata, stringData: { name: "eu", server: "https://eu" } });
}

const folder = (path: string, repoURL = REMOTE_URL) => ({ repoURL, path });
const chart = (targetRevision: string) => ({
  repoURL: "https://charts.invalid",
  chart: "cart",
  targetRevision,
  helm: { valueFiles: ["$values/values/{{name}}.yaml"] },
});
const VALUES = { repoURL: REMOTE_URL, ref: "values" };
const CHART_SET = { ...createSet(SHOPS, chart("1.0.0"), VALUES), "values/eu.yaml": "replicas: 1\n" };
const FOLDER_SET = { ...CART, ...createSet(SHOPS, folder("cart")) };
const OVERLAYS = {
  ...CART,
  "cart/kustomization.yaml": "resources: [deployment.yaml]\n",
  "envs/eu/kustomization.yaml": "resources: [../../cart]\n",
};
const OFFICE_IN_GIT = { "root.yaml": argoApplication("root", "root"), "root/eu.yaml": createCluster("office") };
const DIRECTORIES = { git: { repoURL: REMOTE_URL, revision: "HEAD", directories: [{ path: "c*" }] } };

const MISSING_CLUSTERS: Record<string, [files: Files, change: Files]> = {
  "a manifest in its folder": [FOLDER_SET, NEW_CART],
  "a removed manifest": [FOLDER_SET, { "cart/deployment.yaml": null }],
  "the base of its overlays": [{ ...OVERLAYS, ...createSet(SHOPS, folder("envs/{{name}}")) }, NEW_CART],
  "a folder that its Git generator selects": [
    { ...CART, ...createSet({ matrix: { generators: [DIRECTORIES, SHOPS] } }, folder("{{path}}")) },
    NEW_CART,
  ],
  "a repository that a cluster's annotation names": [
    { ...CART, ...createSet(SHOPS, folder("{{metadata.annotations.base}}cart", "{{metadata.annotations.url}}")) },
    NEW_CART,
  ],
  "the overlay of another cluster than Argo CD's own": [
    {
      ...OVERLAYS,
      "envs/in-cluster/kustomization.yaml": "resources: [../../cart]\n",
      ...createSet({ clusters: {} }, folder("envs/{{name}}")),
    },
    { "envs/eu/kustomization.yaml": "resources: [../../cart]\nnamePrefix: eu-\n" },
  ],
  "a repository with an example of such a Secret": [
    { ...FOLDER_SET, "clusters/secret.example.yaml": createCluster("office") },
    NEW_CART,
  ],
  "a cluster other than those in Git": [
    {
      ...OVERLAYS,
      ...createSet(SHOPS, folder("envs/{{name}}")),
      "eu.yaml": createCluster("shop"),
      "envs/us/kustomization.yaml": "resources: [../../cart]\n",
    },
    { "envs/us/kustomization.yaml": "resources: [../../typo]\n" },
  ],
  "a repository whose Secrets match no selector": [{ ...FOLDER_SET, ...OFFICE_IN_GIT }, NEW_CART],
  "a folder below examples": [
    { "examples/cart/app.yaml": deployment("cart", "cart:1.0"), ...createSet(SHOPS, folder("examples/cart")) },
    { "examples/cart/app.yaml": deployment("cart", "cart:1.1") },
  ],
  "a values file": [CHART_SET, { "values/eu.yaml": "replicas: 2\n" }],
  "its chart version": [CHART_SET, createSet(SHOPS, chart("1.1.0"), VALUES)],
};

for (const [name, [files, change]] of Object.entries(MISSING_CLUSTERS)) {
  Deno.test(`without the cluster Secrets of an ApplicationSet, the check does not pass for ${name}`, async () => {
    await using clone = await LocalClone.open({ ...PAY, ...files });
    await clone.write({ ...HARMLESS, ...UNUSED });
    const harmless = await clone.plan("--check");
    assert.equal(harmless.code, 0, harmless.out + harmless.err);
    await clone.write(change);
    const { code, out } = await clone.plan("--check");
    assert.equal(code, 2, out);
    assert.match(out, /ApplicationSet carts .*cluster Secrets.*--with FILE.*--exclude NAME/);
    assert.equal((await clone.plan("--check", "--exclude", "argocd/carts")).code, 0);
  });
}

Deno.test("without cluster Secrets, a path from a cluster's annotation can mean only manifests", async () => {
  await using clone = await LocalClone.open({ ...CART, ...createSet(SHOPS, folder("{{metadata.annotations.path}}")) });
  await clone.write({ "renovate.json": "{}", "terraform/main.tf": "", "ansible/site.yaml": "- hosts: all\n" });
  assert.equal((await clone.report()).verdict, "PassedWithNotes");
  await clone.write(NEW_CART);
  assert.equal((await clone.report()).verdict, "Unavailable");
});

Deno.test("the check passes once the clusters are known, even if the ApplicationSet selects none", async () => {
  await using clone = await LocalClone.open(FOLDER_SET);
  await clone.write(NEW_CART);
  for (const tier of ["shop", "office"]) {
    const { code, out } = await clone.plan(
      "--check",
      "--with",
      await clone.writeOutside("eu.yaml", createCluster(tier)),
    );
    assert.equal(/ApplicationSet carts .* --with has none that match/.test(out), tier === "office", out);
    assert.equal(code, 0, out);
  }
  await using inGit = await LocalClone.open({ ...FOLDER_SET, ...OFFICE_IN_GIT });
  await inGit.write(NEW_CART);
  const { code, out } = await inGit.plan("--check", "--with", `${inGit.folder}/root/eu.yaml`);
  assert.equal(code, 0, out);
});

Deno.test("without cluster Secrets, the check passes if Argo CD's own cluster gets the change", async () => {
  await using clone = await LocalClone.open({ ...CART, ...createSet({ clusters: {} }, folder("cart")) });
  await clone.write(NEW_CART);
  assert.equal((await clone.report()).verdict, "PassedWithNotes");
});

const BROKEN_CHART = {
  "apps/Chart.yaml": "apiVersion: v2\nname: apps\nversion: 1.0.0\n",
  "apps/templates/apps.yaml": argoApplication("cart", "{{ .Values.missing.path }}"),
};
const BROKEN_PARENTS: Record<string, [files: Files, name: string]> = {
  "a chart that is applied by hand": [BROKEN_CHART, "apps"],
  "an app of apps": [{ ...BROKEN_CHART, "root.yaml": argoApplication("root", "apps") }, "root"],
  "an ApplicationSet": [createSet({ list: { elements: [{ name: 1 }] } }, folder("cart")), "carts"],
};

for (const [kind, [files, name]] of Object.entries(BROKEN_PARENTS)) {
  Deno.test(`the check does not pass for a file that may belong to ${kind} and is already broken`, async () => {
    await using clone = await LocalClone.open({ ...CART, ...PAY, ...files });
    await clone.write(HARMLESS);
    const harmless = await clone.plan("--check");
    assert.equal(harmless.code, 0, harmless.out + harmless.err);
    for (const change of [NEW_CART, { "cart/deployment.yaml": null }]) {
      await clone.write(change);
      const { code, out } = await clone.plan("--check");
      assert.equal(code, 2, out);
      assert.match(out, /No application that the plan covers reads cart\/deployment\.yaml/);
      assert.match(out, new RegExp(`is already broken: .*Repair ${name}, or exclude it with --exclude ${name}`));
      assert.equal((await clone.plan("--check", "--exclude", name)).code, 0);
    }
  });
}

Deno.test("a change that only some Applications of a broken ApplicationSet get passes with a note", async () => {
  const elements = ["eu", "us", "us"].map((name) => ({ name, server: "https://kubernetes.default.svc" }));
  await using clone = await LocalClone.open({ ...CART, ...PAY, ...createSet({ list: { elements } }, folder("cart")) });
  await clone.write(NEW_PAY);
  assert.doesNotMatch((await clone.plan("--check")).out, /already broken/);
  await clone.write(NEW_CART);
  const { code, out } = await clone.plan("--check");
  assert.equal(code, 0, out);
  assert.match(out, /already broken: .*generates the Application cart-us twice/);
});

Deno.test("a typo in an ApplicationSet's template is not blamed on the cluster Secrets in Git", async () => {
  await using clone = await LocalClone.open({ ...FOLDER_SET, "eu.yaml": createCluster("shop") });
  await clone.write({ "carts.yaml": FOLDER_SET["carts.yaml"].replace("{{name}}", "{{nmae}}") });
  const { code, out } = await clone.plan("--check");
  assert.equal(code, 1, out);
  assert.doesNotMatch(out, /cluster Secrets/);
});

Deno.test("a broken Application without children does not stop the change of an unused manifest", async () => {
  const application = argoApplication("cart", "cart").replace(/^( +)path:/m, "$1plugin: {name: jsonnet}\n$&");
  await using clone = await LocalClone.open({ ...CART, ...PAY, "cart.yaml": application });
  await clone.write(UNUSED);
  const { code, out } = await clone.plan("--check");
  assert.equal(code, 0, out);
  assert.match(out, /No application that the plan covers reads scripts\/debug\.yaml/);
  assert.match(out, /already broken/);
});
