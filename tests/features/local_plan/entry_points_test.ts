/**
 * Checks how `convoy plan --local` finds a repository's *entry points*: the manifests that a user applies by hand to
 * start Argo CD or Flux on a cluster, such as the top Application.
 */
import assert from "node:assert/strict";
import {
  ARGO_INPUT,
  argoApplication,
  deployment,
  type Files,
  FLUX_INPUT,
  fluxKustomization,
  LocalClone,
  NEW_TAG,
  REMOTE_URL,
  toDocuments,
} from "../../harness/fixtures/local_plans.ts";

const NEW_CART = { "cart/deployment.yaml": deployment("cart", "cart:1.1") };
const CART = { "cart/deployment.yaml": deployment("cart", "cart:1.0") };
const TWO_CLUSTERS = { ...FLUX_INPUT, "clusters/prod/apps.yaml": fluxKustomization("web", "apps/web") };
const CLUSTER_SET = toDocuments({
  apiVersion: "argoproj.io/v1alpha1",
  kind: "ApplicationSet",
  metadata: { name: "carts", namespace: "argocd" },
  spec: {
    generators: [{ clusters: { selector: { matchLabels: { tier: "shop" } } } }],
    template: {
      metadata: { name: "cart-{{name}}" },
      spec: {
        project: "default",
        source: { repoURL: REMOTE_URL, path: "cart" },
        destination: { server: "{{server}}", namespace: "default" },
      },
    },
  },
});

function gitSource(url: string, branch: string): string {
  const metadata = { name: "flux-system", namespace: "flux-system" };
  const spec = { interval: "1m", url, ref: { branch } };
  return toDocuments({ apiVersion: "source.toolkit.fluxcd.io/v1", kind: "GitRepository", metadata, spec });
}

function bootstrap(folder: string, branch = "main", path = folder): Files {
  const text = `${gitSource(REMOTE_URL, branch)}---\n${fluxKustomization("flux-system", path)}`;
  return { [`${folder}/flux-system/gotk-sync.yaml`]: text };
}

/** Checks that the plan is complete, and returns the clusters on which an image changes. */
async function listClusters(clone: LocalClone, ...args: string[]): Promise<string[]> {
  const { releases, notChecked, verdict } = await clone.report(...args);
  assert.deepEqual(notChecked.filter(({ isCaveat }) => !isCaveat), []);
  assert.notEqual(verdict, "Failed");
  return releases.filter(({ consequences }) => consequences.some(({ type }) => type === "Image"))
    .map(({ cluster }) => cluster).sort();
}

/**
 * Returns a Kustomize overlay of the folder `argo/<stage>` in {@link OPTIONS}. It adds a label to the objects of one
 * kind.
 */
function option(stage: string, kind = "Namespace"): string {
  const patch = "- {op: add, path: /metadata/labels, value: {option: enabled}}";
  return toDocuments({ resources: [`../../../argo/${stage}`], patches: [{ target: { kind }, patch }] });
}

const OPTIONS: Files = {
  ...CART,
  ...Object.fromEntries(["dev", "prod"].flatMap((stage) => [
    [`argo/${stage}/cart.yaml`, argoApplication("cart", "cart")],
    [`argo/${stage}/namespace.yaml`, "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}"],
    [`argo/${stage}/kustomization.yaml`, "resources: [cart.yaml, namespace.yaml]"],
    [`options/mesh/${stage}/kustomization.yaml`, option(stage)],
    [`options/signed/${stage}/kustomization.yaml`, option(stage)],
  ])),
};

const LAYOUTS: Record<string, [files: Files, change: Files, clusters: string[]]> = {
  "Flux folders without a sync object": [TWO_CLUSTERS, NEW_TAG, ["dev", "prod"]],
  "Flux clusters in subfolders": [
    {
      ...FLUX_INPUT,
      "clusters/prod/eu/apps.yaml": fluxKustomization("web", "apps/web"),
      "clusters/prod/us/apps.yaml": fluxKustomization("web", "apps/web"),
    },
    NEW_TAG,
    ["dev", "prod-eu", "prod-us"],
  ],
  "flux bootstrap, with one cluster on another branch": [
    { ...TWO_CLUSTERS, ...bootstrap("clusters/dev"), ...bootstrap("clusters/prod", "stable") },
    { "charts/web/templates/deployment.yaml": deployment("web", "web:2") },
    ["dev"],
  ],
  "a FluxInstance": [
    {
      ...FLUX_INPUT,
      "clusters/dev/apps.yaml": null,
      "home/apps.yaml": fluxKustomization("web", "apps/web"),
      "setup/flux.yaml": toDocuments({
        apiVersion: "fluxcd.controlplane.io/v1",
        kind: "FluxInstance",
        metadata: { name: "flux", namespace: "flux-system" },
        spec: { sync: { url: "https://mirror.example/other-name", ref: "refs/heads/main", path: "home" } },
      }),
    },
    NEW_TAG,
    ["home"],
  ],
  "a Flux that reads an OCI artifact of a subfolder": [
    {
      "k8s/cart/deployment.yaml": deployment("cart", "cart:1.0"),
      "k8s/home/apps.yaml": fluxKustomization("cart", "cart", {
        sourceRef: { kind: "OCIRepository", name: "flux-system" },
      }),
      "setup/values.yaml": toDocuments({
        instance: { sync: { kind: "OCIRepository", url: "oci://registry.example/apps", ref: "latest", path: "home" } },
      }),
    },
    { "k8s/cart/deployment.yaml": deployment("cart", "cart:1.1") },
    ["home"],
  ],
  "a Flux that reads an OCI artifact of the repository": [
    {
      ...CART,
      "clusters/dev/apps.yaml": fluxKustomization("cart", "cart", {
        sourceRef: { kind: "OCIRepository", name: "flux-system" },
      }),
      "setup/values.yaml": toDocuments({
        instance: {
          sync: { kind: "OCIRepository", url: "oci://registry.example/apps", ref: "latest", path: "clusters/dev" },
        },
      }),
    },
    NEW_CART,
    ["dev"],
  ],
  "an ApplicationSet that takes the URL from its list": [
    {
      ...CART,
      "carts.yaml": CLUSTER_SET.replace(REMOTE_URL, '"{{url}}"').replace(
        /- clusters:[^]*?shop/,
        `- list: {elements: [{name: a, url: "${REMOTE_URL}", server: "https://kubernetes.default.svc"}]}`,
      ),
    },
    NEW_CART,
    ["in-cluster"],
  ],
  "a Flux tenant whose ServiceAccount is in another namespace": [
    {
      ...CART,
      "clusters/dev/apps.yaml": fluxKustomization("cart", "cart", {
        serviceAccountName: "shop",
        targetNamespace: "shop",
      }),
    },
    NEW_CART,
    ["dev"],
  ],
  "a root that addresses its cluster by a name that is not in Git": [
    {
      ...ARGO_INPUT,
      "root.yaml": argoApplication("root", "root", { destination: { name: "hub", namespace: "argocd" } }),
    },
    NEW_CART,
    ["in-cluster"],
  ],
  "an app of apps": [ARGO_INPUT, NEW_CART, ["in-cluster"]],
  "a root that applies itself": [
    { ...ARGO_INPUT, "root.yaml": null, "root/root.yaml": argoApplication("root", "root") },
    NEW_CART,
    ["in-cluster"],
  ],
  "loose Applications with the same name": [
    {
      ...CART,
      "argo/cart-dev.yaml": argoApplication("cart", "cart"),
      "argo/cart-prod.yaml": argoApplication("cart", "cart"),
    },
    NEW_CART,
    ["dev", "prod"],
  ],
  "overlays of Applications": [
    {
      ...CART,
      "argo/base/cart.yaml": argoApplication("cart", "cart"),
      "argo/base/kustomization.yaml": "resources: [cart.yaml]\n",
      "argo/dev/kustomization.yaml": "resources: [../base]\n",
      "argo/prod/kustomization.yaml": "resources: [../base]\n",
    },
    NEW_CART,
    ["dev", "prod"],
  ],
  "environments, and not their optional overlays": [OPTIONS, NEW_CART, ["dev", "prod"]],
  "overlays that patch the Applications of an environment": [
    {
      ...OPTIONS,
      "regions/eu/prod/kustomization.yaml": option("prod", "Application"),
      "regions/us/prod/kustomization.yaml": option("prod", "Application"),
    },
    NEW_CART,
    ["argo-dev", "regions-eu-prod", "regions-us-prod"],
  ],
  "an optional overlay that an Application applies": [
    { ...OPTIONS, "start/dev.yaml": argoApplication("root", "options/mesh/dev") },
    NEW_CART,
    ["argo-prod", "start-dev"],
  ],
  "a chart of Applications with values files": [
    {
      ...CART,
      "apps/Chart.yaml": "apiVersion: v2\nname: apps\nversion: 1.0.0\n",
      "apps/templates/cart.yaml": `{{ if .Values.cart }}\n${argoApplication("cart", "cart")}{{ end }}\n`,
      "apps/values-dev.yaml": "cart: true\n",
      "apps/values-prod.yaml": "cart: true\n",
      "apps/values-empty.yaml": "cart: false\n",
    },
    NEW_CART,
    ["dev", "prod"],
  ],
  "an Application of another repository with the same path": [
    { ...ARGO_INPUT, "root/other.yaml": argoApplication("other", "cart").replace("/apps", "/other") },
    NEW_CART,
    ["in-cluster"],
  ],
  "both tools": [{ ...FLUX_INPUT, ...ARGO_INPUT }, { ...NEW_TAG, ...NEW_CART }, ["dev", "in-cluster"]],
};

for (const [name, [files, change, clusters]] of Object.entries(LAYOUTS)) {
  Deno.test(`a local plan covers ${name}`, async () => {
    await using clone = await LocalClone.open(Object.fromEntries(Object.entries(files).filter(([, text]) => text)));
    await clone.write(change);
    assert.deepEqual(await listClusters(clone), clusters);
  });
}

Deno.test("an optional overlay is planned if the change edits it, or --entry names it", async () => {
  await using clone = await LocalClone.open(OPTIONS);
  await clone.write(NEW_CART);
  assert.match((await clone.plan("--entry", "options/mesh/dev")).out, /^=== cart on options-mesh-dev:/m);
  await clone.write({ "options/mesh/dev/kustomization.yaml": option("dev").replace("enabled", "strict") });
  assert.match((await clone.plan()).out, /^=== options\/mesh\/dev on [^]*option: strict/m);
  assert.equal((await listClusters(clone)).length, 2);
});

Deno.test("a fork and a clone without a remote are recognized by their paths", async () => {
  await using clone = await LocalClone.open(ARGO_INPUT);
  await clone.write(NEW_CART);
  await clone.git("remote", "set-url", "origin", "https://git.example.com/someone/fork");
  assert.deepEqual(await listClusters(clone), ["in-cluster"]);
  await clone.git("remote", "remove", "origin");
  assert.deepEqual(await listClusters(clone, "--base", "HEAD"), ["in-cluster"]);
});

Deno.test("if environments are branches, the base's branch selects them", async () => {
  const files = { ...TWO_CLUSTERS, ...bootstrap("clusters/dev"), ...bootstrap("clusters/prod", "stable") };
  await using clone = await LocalClone.open(files);
  await clone.git("update-ref", "refs/remotes/origin/stable", "HEAD");
  await clone.write({ "charts/web/templates/deployment.yaml": deployment("web", "web:2") });
  assert.deepEqual(await listClusters(clone, "--base", "origin/stable"), ["prod"]);
  for (const format of [[], ["-o", "markdown"], ["-o", "json"]]) {
    assert.match((await clone.plan(...format)).out, /prod follows .?stable.?, so this change does not reach it/);
  }
});

Deno.test("--entry selects entry points, and the report names what the others would have covered", async () => {
  await using clone = await LocalClone.open(TWO_CLUSTERS);
  await clone.write({ "clusters/prod/apps.yaml": fluxKustomization("web", "missing") });
  assert.equal((await clone.report()).verdict, "Failed");
  for (const entry of ["dev", "./clusters/dev/", "clusters/dev/apps.yaml"]) {
    const { out } = await clone.plan("--entry", entry);
    assert.match(out, /The plan covers the entry point dev\.[^]*No entry point reaches .* clusters\/prod\/apps\.yaml/);
  }
  assert.match(
    (await clone.plan("--entry", "stage")).err,
    /--entry stage.*\n +dev: clusters\/dev\n +prod: clusters\/prod/,
  );
});

Deno.test("--entry takes a file of Applications, and the name of one", async () => {
  await using clone = await LocalClone.open({ ...ARGO_INPUT, "other.yaml": argoApplication("other", "pay") });
  await clone.write(NEW_CART);
  for (const entry of ["root", "root.yaml"]) {
    assert.deepEqual(await listClusters(clone, "--entry", entry), ["in-cluster"]);
  }
  assert.match((await clone.plan("--entry", "other")).out, /No entry point reaches .* root\/cart\.yaml/);
});

Deno.test("a change can add and remove entry points", async () => {
  await using clone = await LocalClone.open({ ...FLUX_INPUT, ...CART, "cart.yaml": argoApplication("cart", "cart") });
  await clone.write({
    "clusters/dev": null,
    "clusters/prod/apps.yaml": fluxKustomization("web", "apps/web"),
    "cart.yaml": null,
    "shop.yaml": argoApplication("shop", "cart"),
  });
  const { releases, notChecked } = await clone.report();
  assert.deepEqual(notChecked.filter(({ isCaveat }) => !isCaveat), []);
  assert.deepEqual(
    releases.filter(({ action }) => action !== "Update").map(({ action, cluster }) => `${action} ${cluster}`).sort(),
    ["Install in-cluster", "Install prod", "Uninstall dev", "Uninstall in-cluster"],
  );
});

Deno.test("a parent that is already broken does not hide a change of its applications", async () => {
  await using clone = await LocalClone.open({
    ...ARGO_INPUT,
    "root/kustomization.yaml": "resources: [cart.yaml, gone.yaml]\n",
  });
  await clone.write(NEW_CART);
  assert.match((await clone.plan()).out, /No entry point reaches .* root\/cart\.yaml/);
});

Deno.test("--with supplies an entry point that is not in Git", async () => {
  await using clone = await LocalClone.open(CART);
  await clone.write(NEW_CART);
  assert.match((await clone.plan()).err, /Cannot find an entry point.*--with FILE/);
  const file = await clone.writeOutside("cart.yaml", argoApplication("cart", "cart"));
  assert.deepEqual(await listClusters(clone, "--with", file), ["in-cluster"]);
});

Deno.test("a cluster generator without Secrets is not covered, until --with supplies them", async () => {
  await using clone = await LocalClone.open({
    ...CART,
    "sets/Chart.yaml": "apiVersion: v2\nname: sets\nversion: 1.0.0\n",
    "sets/templates/carts.yaml": CLUSTER_SET.replace(/\{\{\w+\}\}/g, "{{ `$&` }}"),
  });
  await clone.write(NEW_CART);
  const { out } = await clone.plan();
  assert.match(out, /ApplicationSet carts .* cluster Secrets.*--with FILE/);
  assert.doesNotMatch(out, /No changes/);
  const labels = { "argocd.argoproj.io/secret-type": "cluster", tier: "shop" };
  const stringData = { name: "eu", server: "https://eu.example", config: '{"bearerToken": "hidden-token"}' };
  const secret = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "eu", namespace: "argocd", labels },
    stringData,
  };
  const file = await clone.writeOutside("clusters.yaml", toDocuments(secret));
  assert.deepEqual(await listClusters(clone, "--with", file), ["eu"]);
  assert.doesNotMatch((await clone.plan("--with", file, "-o", "json")).out, /hidden-token/);
});

const SELF_MANAGED = {
  ...CART,
  "root/root.yaml": argoApplication("root", "root"),
  "root/cart.yaml": argoApplication("cart", "cart"),
};
const BOOTSTRAPPED = { ...FLUX_INPUT, ...bootstrap("clusters/dev") };
const BREAKS: Record<string, [files: Files, change: Files]> = {
  "a root Application": [ARGO_INPUT, { "root.yaml": `${ARGO_INPUT["root.yaml"]}  : [` }],
  "a root Application beyond recognition": [ARGO_INPUT, { "root.yaml": "[" }],
  "the path of a root Application": [ARGO_INPUT, { "root.yaml": argoApplication("root", "missing") }],
  "a root that applies itself": [SELF_MANAGED, { "root/root.yaml": "[" }],
  "the path of a root that applies itself": [SELF_MANAGED, { "root/root.yaml": argoApplication("root", "missing") }],
  "a new Application": [ARGO_INPUT, { "other.yaml": `${argoApplication("other", "cart")}  : [` }],
  "gotk-sync.yaml": [BOOTSTRAPPED, { "clusters/dev/flux-system/gotk-sync.yaml": "[" }],
  "the path in gotk-sync.yaml": [BOOTSTRAPPED, bootstrap("clusters/dev", "main", "clusters/missing")],
  "the only file of a cluster": [FLUX_INPUT, { "clusters/dev/apps.yaml": "[" }],
  "a new cluster": [FLUX_INPUT, { "clusters/prod/apps.yaml": `${fluxKustomization("web", "apps/web")}  : [` }],
  "the name of a source": [FLUX_INPUT, {
    "clusters/dev/apps.yaml": fluxKustomization("web", "apps/web", {
      sourceRef: { kind: "GitRepository", name: "typo" },
    }),
  }],
};

for (const [name, [files, change]] of Object.entries(BREAKS)) {
  Deno.test(`a local plan fails if the change breaks ${name}`, async () => {
    await using clone = await LocalClone.open(files);
    await clone.write(change);
    assert.equal((await clone.report()).verdict, "Failed");
  });
}

Deno.test("an Application that leaves its kustomization is removed, and is no entry point afterwards", async () => {
  await using clone = await LocalClone.open({
    ...ARGO_INPUT,
    "root/kustomization.yaml": "resources: [cart.yaml, pay.yaml]\n",
  });
  const change = { "root/kustomization.yaml": "resources: [pay.yaml]\n" };
  await clone.write(change);
  const { releases } = await clone.report();
  assert.deepEqual(releases.filter(({ action }) => action !== "Update").map(({ action }) => action), ["Uninstall"]);
  await clone.push(change);
  await clone.write(NEW_CART);
  assert.match((await clone.plan()).out, /No entry point reaches .* root\/cart\.yaml, so the change of the folders/);
});
