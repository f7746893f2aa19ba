/**
 * `convoy switch` refuses to move an application to Convoy if another system depends on its Argo CD or Flux object, for
 * example if Kargo promotes the Application. It still switches the other applications.
 */
import assert from "node:assert/strict";
import { flux as followedFlux } from "../../../cli/follow/flux.ts";
import { EntryPoints } from "../../../cli/follow/settings.ts";
import { CONFIG_MAPS } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { HELM_RELEASES, KUSTOMIZATIONS, minimalCrd } from "../../external/switch/flux_resources.ts";
import { versioned } from "../../harness/simulated_fleet.ts";
import { targetResource } from "../../harness/system.ts";
import { follow } from "../../support/following/conversion.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { type Files, type FollowingRoot, testFollowing } from "../../support/following/root.ts";
import { app, testParents } from "../../support/following/simulated_parents.ts";
import { documents } from "../../support/import/argocd.ts";
import { flux, helmRelease, kustomization } from "../../support/import/flux_repository.ts";

const STAGE = "kargo.akuity.io/authorized-stage";

function withKargo(files: Files): Files {
  return Object.fromEntries(
    Object.entries(files).map(([path, text]) => {
      const object = JSON.parse(text!);
      if (object.kind === "Application") object.metadata.annotations = { [STAGE]: "shop:prod" };
      return [path, JSON.stringify(object)];
    }),
  );
}

testParents(
  "an Application that Kargo syncs is not switched, and a switched one goes on",
  app("cart", "1"),
  async (argo) => {
    const annotate = (value: string | null) =>
      argo.patchApplication("cart", { metadata: { annotations: { [STAGE]: value } } });
    await annotate("shop:prod");
    assert.match(await argo.run("switch cart.c1 --yes", 1), /Kargo's Stage shop:prod .* remove the annotation/);
    await argo.push(withKargo(app("cart", "1")));
    assert.match(await argo.fleet.output("status cart.c1"), /Cannot switch: +Kargo/);
    assert.equal((await argo.listWriters())["cart"], "Argo CD");

    await argo.push(app("cart", "1"));
    await annotate(null);
    await argo.run("switch cart.c1 --yes");
    await argo.push(withKargo(app("cart", "2")));
    await argo.fleet.expect({ cart: "2 -" });
    assert.match(await argo.fleet.output("status cart.c1"), /Kargo/);
    await argo.run("switch cart.c1 --yes");
    await argo.run("switch c1 --finish --yes");
  },
);

type HelmRelease = KubeObject & { spec: JsonObject };

const namespace = "default";
const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);
const OPEN = { type: "object", "x-kubernetes-preserve-unknown-fields": true };

/**
 * A cluster on which Flux has deployed `cart` and `pay`. Its simulated helm-controller deploys nothing, and only
 * reports each reconcile request as handled.
 */
class HelmCluster {
  constructor(private readonly root: FollowingRoot, readonly client = root.fleet.platform.clusters["c1"]!.client) {}

  /** @param upgrade the schema of `spec.upgrade` */
  async installCrd(upgrade: object = OPEN): Promise<void> {
    const crd = Object(minimalCrd(HELM_RELEASES));
    crd.spec.versions[0].schema.openAPIV3Schema.properties = { spec: { ...OPEN, properties: { upgrade } } };
    await this.client.apply(CRDS, crd, { fieldManager: "test" });
    await this.root.fleet.run(5);
  }

  async start(paySpec: object, upgrade?: object): Promise<this> {
    await this.client.create(CRDS, minimalCrd(KUSTOMIZATIONS));
    await this.installCrd(upgrade);
    for (const [name, spec] of Object.entries({ cart: {}, pay: paySpec })) {
      const metadata = { namespace, name };
      await this.client.create(HELM_RELEASES, {
        apiVersion: "helm.toolkit.fluxcd.io/v2",
        kind: "HelmRelease",
        metadata,
        spec,
      });
      await this.client.create(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata, data: { version: "1" } });
    }
    await this.client.create(CONFIG_MAPS, {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { namespace, name: "settings" },
    });
    await this.#respond();
    await this.root.fleet.run(10);
    return this;
  }

  async switch(line: string, code = 0): Promise<string> {
    const command = this.root.fleet.begin(`switch ${line.replace(/cart|pay/g, "$&.default.c1")} --yes`);
    await this.root.fleet.platform.settle();
    while (command.output === undefined) {
      await this.#respond();
      await this.root.fleet.run(1);
    }
    assert.equal(command.code, code, command.output);
    return command.output;
  }

  async listSuspended(): Promise<string[]> {
    const { items } = await this.client.list<HelmRelease>(HELM_RELEASES);
    return items.filter(({ spec }) => spec.suspend).map(({ metadata }) => metadata.name);
  }

  async #respond(): Promise<void> {
    for (const { metadata } of (await this.client.list<HelmRelease>(HELM_RELEASES)).items) {
      const status = {
        observedGeneration: metadata.generation,
        lastHandledReconcileAt: metadata.annotations?.["reconcile.fluxcd.io/requestedAt"],
        lastHandledForceAt: metadata.annotations?.["reconcile.fluxcd.io/forceAt"],
        conditions: [{ type: "Ready", status: "True" }],
        history: [{ name: metadata.name, namespace, version: 1, chartName: "app" }],
      };
      await this.client.patch(HELM_RELEASES, metadata, { type: "merge", body: { status } }, { subresource: "status" });
    }
  }
}

testFollowing("Flux never evaluates a readyExpr on a stopped object", FLUX_REPOSITORY, async (root) => {
  const readyExpr = "dep.metadata.labels['version'] == self.metadata.labels['version']";
  const cluster = await new HelmCluster(root).start({ dependsOn: [{ name: "cart", readyExpr }] });
  assert.match(await cluster.switch("cart", 1), /default\/pay would stall, because its readyExpr .* switch it first/);
  assert.deepEqual(await cluster.listSuspended(), []);
  await cluster.switch("cart pay");
  assert.match(await cluster.switch("pay --back", 1), /default\/pay would stall.* return that object to Flux first/);
  assert.deepEqual(await cluster.listSuspended(), ["cart", "pay"]);
  await cluster.switch("cart --back");
  await cluster.switch("cart");
  await cluster.switch("cart pay --back");
  assert.deepEqual(await cluster.listSuspended(), []);

  const dependsOn = (item: object): Files => ({ "pay/release.yaml": fluxChart("pay", "1", { dependsOn: [item] }) });
  const readError = async (): Promise<string | undefined> =>
    (await root.get("pay.default.c1")).spec.convertedFrom!.error;
  const body = { spec: { dependsOn: [{ name: "cart" }] } };
  await cluster.client.patch(HELM_RELEASES, { namespace, name: "pay" }, { type: "merge", body });
  await cluster.switch("cart");
  await root.push(dependsOn({ name: "cart" }));
  assert.equal(await readError(), undefined);
  const commit = await root.push(dependsOn({ name: "cart", readyExpr }));
  const cause = /readyExpr reads HelmRelease default\/cart.* "convoy switch cart.default.c1 --back"/;
  assert.match(await root.fleet.output(`wait c1 --revision ${commit}`), cause);
  await root.push({ "cart/release.yaml": fluxChart("cart", "2") });
  await root.fleet.expect({ cart: "2 -" });
  assert.match(await root.fleet.output("status pay.default.c1"), cause);
  await cluster.switch("cart --back");
  assert.equal(await readError(), undefined);
  // `pay` depends on `cart`. When both are switched together, the root Release may list `cart` as switched before
  // `pay`. That must not give `pay` a conversion error.
  await root.recordSwitched("HelmRelease default/cart");
  assert.equal(await readError(), undefined);
  assert.match(await root.fleet.output("status pay.default.c1"), cause);
});

testFollowing("a renamed chart returns only to a Flux that upgrades it in place", FLUX_REPOSITORY, async (root) => {
  const cluster = await new HelmCluster(root).start({}, { type: "object", properties: { force: { type: "boolean" } } });
  await cluster.switch("cart pay");
  await root.push({ "pay/release.yaml": fluxChart("pay", "2") });
  await cluster.switch("pay --back");

  await root.push({ "charts/app/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}" });
  assert.match(await cluster.switch("cart --back", 1), /would uninstall .* from app to shop: upgrade Flux to 2\.9/);
  assert.deepEqual(await cluster.listSuspended(), ["cart"]);
  await root.push({ "cart/release.yaml": fluxChart("cart", "3") });
  await root.fleet.expect({ cart: "3 -" });

  await cluster.installCrd();
  await cluster.switch("cart --back");
  assert.deepEqual(await cluster.listSuspended(), []);
});

const GENERATED = {
  metadata: {
    labels: {
      "resourceset.fluxcd.controlplane.io/name": "teams",
      "resourceset.fluxcd.controlplane.io/namespace": "ops",
    },
  },
};
const SET = {
  apiVersion: "fluxcd.controlplane.io/v1",
  kind: "ResourceSet",
  metadata: { namespace: "ops", name: "teams" },
};
const GENERATING = {
  ...FLUX_REPOSITORY,
  files: {
    ...FLUX_REPOSITORY.files,
    "clusters/prod/set.yaml": documents({ ...SET, spec: {} }),
    "team/release.yaml": fluxChart("shop", "1"),
    "plain/all.yaml": versioned("plain", "1"),
    "pay/pinned.yaml": documents(
      helmRelease("pinned", { chart: undefined, chartRef: { kind: "OCIRepository", name: "oci" } }),
    ),
  },
};
const LIVE = [
  ...FLUX_REPOSITORY.objects,
  helmRelease(
    "made",
    { chart: { spec: { chart: "charts/app", sourceRef: { kind: "GitRepository", name: "git" } } } },
    GENERATED,
  ),
  flux("source", "OCIRepository", "oci", { url: "oci://registry.example.com/a", ref: { tag: "1" } }, GENERATED),
  kustomization("team", {}, GENERATED),
  kustomization("plain", {}, GENERATED),
];

Deno.test("what a ResourceSet generates has no Release, or one that names it", async () => {
  const { url } = GENERATING;
  const request = { tool: followedFlux, cluster: { name: "c1" }, urls: [url], path: undefined };
  const { objects } = new EntryPoints(request, { objects: LIVE, unreadable: new Map() }).buildSettings(
    url,
    "main",
    true,
  );
  const { specs, notes } = await follow({ ...GENERATING, objects })();
  const summary = Object.entries(specs).map(([name, { convertedFrom: origin }]) => [
    name,
    origin!.error ?? (origin!.blockers ? "blocked" : /ResourceSet ops\/teams .* copy/.test(`${origin!.differences}`)),
  ]);
  assert.deepEqual(Object.fromEntries(summary), {
    "flux-system": false,
    cart: false,
    "cart.default": false,
    "pay.default": false,
    "shop.default": true,
    plain: "blocked",
    "pinned.flux-system": "blocked",
  });
  assert.match(specs["plain"]!.convertedFrom!.blockers![0]!.message, /ResourceSet ops\/teams .* apply it from Git/);
  assert.match(notes.join(), /ResourceSet ops\/teams in clusters\/prod\/set\.yaml: .*stay with the Flux Operator/);
});

testFollowing("a switched copy keeps deploying commits", { ...GENERATING, objects: LIVE }, async (root) => {
  assert.match(await root.fleet.output("status made.flux-system.c1"), /Cannot switch: +ResourceSet ops\/teams/);
  await root.recordSwitched("Kustomization flux-system/plain");
  await root.push({ "plain/all.yaml": versioned("plain", "2") });
  await root.fleet.expect({ plain: "2 -" });
});
