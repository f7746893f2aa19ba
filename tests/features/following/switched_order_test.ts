/** A chart from a registry is not upgraded ahead of the rest of its commit. */
import assert from "node:assert/strict";
import { CONFIG_MAPS, GIT_REPOSITORIES, NAMESPACES, type Release, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { type Files, FollowingRoot } from "../../support/following/root.ts";
import { documents } from "../../support/import/argocd.ts";
import { flux, helmRelease, kustomization } from "../../support/import/flux_repository.ts";
import { content, deploy } from "./observed_children.ts";

const CHART = "HelmRelease default/cart";

/** Version N of the chart reads the value `keyN`. */
function chart(version: number): Files {
  const sourceRef = { kind: "HelmRepository", name: "charts", namespace: "flux-system" };
  const spec = {
    chart: { spec: { chart: "cart", version: `${version}.0.0`, sourceRef } },
    valuesFrom: [{ kind: "ConfigMap", name: "values" }],
  };
  return { "cart/release.yaml": documents(helmRelease("cart", spec, { metadata: { namespace: "default" } })) };
}

function values(version: number): Files {
  const metadata = { name: "values", namespace: "default" };
  const data = { "values.yaml": `key${version}: set` };
  return { "cart/settings.yaml": JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata, data }) };
}

function testOrder(title: string, run: (root: FollowingRoot, fleet: SimulatedFleet) => Promise<void>): void {
  const files = {
    ...FLUX_REPOSITORY.files,
    "clusters/prod/charts.yaml": documents(
      flux("source", "HelmRepository", "charts", { url: "https://charts.invalid" }),
    ),
    "apps/kustomization.yaml": "resources: [cart.yaml, db.yaml]",
    "apps/cart.yaml": documents(kustomization("cart", { dependsOn: [{ name: "db" }] })),
    "apps/db.yaml": documents(kustomization("db")),
    ...content("db", "1"),
    ...chart(1),
    ...values(1),
  };
  testFleet(
    title,
    files,
    async (fleet) => {
      for (const version of [1, 2, 3, 4]) {
        await fleet.platform.sources.publishChart("cart", `${version}.0.0`, {
          "Chart.yaml": `{apiVersion: v2, name: cart, version: ${version}.0.0}`,
          "templates/app.yaml": versioned("cart", `${version} {{ .Values.key${version} }}`),
        });
      }
      await run(await FollowingRoot.create(fleet, FLUX_REPOSITORY), fleet);
    },
    undefined,
    true,
  );
}

testOrder("a chart gets its new version together with its values", async (root, fleet) => {
  await root.patchConvert({ finished: {} });
  await fleet.expect({ cart: "1 set -" });
  for (const version of [2, 3]) {
    await root.push({ ...chart(version), ...values(version), ...content("db", `${version}`) });
    await fleet.expect({ cart: `${version} set -` });
  }
  const { status }: Release = await root.get("cart.default.c1");
  assert.equal(status!.history!.length, 3);
});

testOrder(
  "a chart waits until the other tool has applied its commit to a dependency and its values",
  async (root, fleet) => {
    const deployValues = (version: number): Promise<unknown> =>
      fleet.platform.clusters["c1"]!.client.apply(CONFIG_MAPS, JSON.parse(values(version)["cart/settings.yaml"]!), {
        fieldManager: "kustomize-controller",
      });
    await deploy(fleet, "db", "1");
    await deployValues(1);
    await root.recordSwitched(CHART);
    await fleet.expect({ cart: "1 set -" });
    await root.push({ ...chart(2), ...values(2), ...content("db", "2") });
    await fleet.expect({ cart: "1 set -" }, 60);
    await deployValues(2);
    await fleet.run(30);
    assert.match(await fleet.describe(RELEASES, "cart.default.c1", "Applied"), /db.c1.*Flux has not applied/);
    await deploy(fleet, "db", "2");
    await fleet.expect({ cart: "2 set -" });

    // The next commits do not affect the dependency, which differs, and then cannot be rendered.
    await deploy(fleet, "db", "edited");
    await root.push({ ...chart(3), ...values(3) });
    await fleet.expect({ cart: "2 set -" }, 60);
    await deployValues(3);
    await fleet.expect({ cart: "3 set -" });
    assert.equal((await root.get("cart.default.c1")).status!.history!.length, 3);
    await root.push({ "db/bad.yaml": "a: [" });
    await root.push(chart(4));
    await fleet.expect({ cart: "4  -" });
  },
);

testOrder("a chart waits for a switched dependency that its commit changes", async (root, fleet) => {
  await root.patchConvert({ finished: {} });
  await fleet.expect({ cart: "1 set -" });
  await root.push({ ...chart(2), "db/bad.yaml": versioned("Not_Valid", "1") });
  await fleet.expect({ cart: "1 set -" }, 30);
  await root.push({ "db/bad.yaml": undefined });
  await fleet.expect({ cart: "2  -" });
});

testOrder("a folder waits for the other tool too", async (root, fleet) => {
  await deploy(fleet, "db", "1");
  const api = documents(kustomization("api", { dependsOn: [{ name: "db" }] }));
  await root.push({ "clusters/prod/api.yaml": api, ...content("api", "1") });
  await root.recordSwitched("Kustomization flux-system/api");
  await root.push({ ...content("api", "2"), ...content("db", "2") });
  await fleet.expect({ api: "1 -" }, 30);
  await deploy(fleet, "db", "2");
  await fleet.expect({ api: "2 -" });
  await root.push(content("api", "3"));
  assert.equal(await fleet.read("api"), "3 -");

  // Flux waits for a dependency to be healthy only if the dependency sets `wait`.
  await fleet.platform.clusters["c1"]!.client.delete(CONFIG_MAPS, { namespace: "default", name: "db" });
  await fleet.until(() => fleet.describe(RELEASES, "db.c1", "Healthy"), /^Degraded/);
  await root.push(content("api", "4"));
  await fleet.expect({ api: "4 -" });
  await root.push({ "apps/db.yaml": documents(kustomization("db", { wait: true })), ...content("api", "5") });
  await fleet.expect({ api: "4 -" }, 30);
  await deploy(fleet, "db", "2");
  await fleet.expect({ api: "5 -" });
});

testOrder("the sync of a chart waits for the version that Git has now", async (root, fleet) => {
  await root.patchConvert({ finished: {} });
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "1h" } });
  await fleet.run(10);
  await fleet.commit({ ...chart(2), ...values(2) });
  const sync = fleet.begin("sync cart.default.c1 --wait");
  await fleet.until(() => Promise.resolve(sync.output ?? ""), /revision: 2\.0\.0/);
  await fleet.expect({ cart: "2 set -" });
});

testOrder("a commit's report has the applications that read a Secret which Flux applies", async (root, fleet) => {
  const listSecrets = (text: string) =>
    Object.entries({
      default: { "values.yaml": btoa(`key1: ${text}`) },
      "flux-system": { TAG: btoa("1"), X: btoa(text) },
    })
      .map(([namespace, data]) => ({ apiVersion: "v1", kind: "Secret", metadata: { name: "vars", namespace }, data }));
  const files = (text: string): Files => ({ "db/vars.yaml": documents(...listSecrets(text)) });
  const { client } = fleet.platform.clusters["c1"]!;
  const apply = async (text: string): Promise<void> => {
    for (const one of listSecrets(text)) await client.apply(SECRETS, one, { fieldManager: "kustomize-controller" });
    await fleet.run(20);
  };
  const report = (commit: string): Promise<string> => fleet.output(`status --revision ${commit}`);
  await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "flux-system" } });
  await deploy(fleet, "db", "1");
  await apply("a");
  const postBuild = { substituteFrom: [{ kind: "Secret", name: "vars" }] };
  await root.push({
    ...files("a"),
    "cart/settings.yaml": undefined,
    "cart/release.yaml": chart(1)["cart/release.yaml"]!.replace("ConfigMap", "Secret").replace(/\bvalues\b/, "vars"),
    "clusters/prod/api.yaml": documents(kustomization("api", { postBuild }), kustomization("pay", { postBuild })),
    ...content("api", "v${TAG}"),
    "pay/release.yaml": fluxChart("pay", "v${X}"),
  });
  await root.recordSwitched(CHART, "Kustomization flux-system/api", "HelmRelease default/pay");
  await fleet.expect({ cart: "1 a -", api: "v1 -", pay: "va -" }, 60);

  const first = await root.push(files("b"));
  assert.match(
    await report(first),
    /^HelmRelease default\/cart on c1: Waiting\n.*not deployed.*\n.*Secret default\/vars.*Flux/m,
  );
  assert.match(await report(first), /^Kustomization flux-system\/api on c1: Waiting/m);
  await apply("b");
  await fleet.expect({ cart: "1 b -", pay: "vb -" });
  assert.match(await report(first), /^HelmRelease default\/pay on c1: Deployed/m);
  assert.match(
    await report(first),
    /^HelmRelease default\/cart on c1: Deployed\n +c1 +deployed since[^]*^Kustomization flux-system\/api on c1: Unchanged/m,
  );
  const unrelated = await root.push(content("db", "2"));
  assert.doesNotMatch(await report(unrelated), /cart|api/);

  // The report must show `cart` as deployed even if Flux applies the new Secret before Convoy has fetched the commit.
  await deploy(fleet, "db", "2");
  await apply("c");
  const second = await root.push(files("c"));
  assert.match(
    await report(second),
    /^HelmRelease default\/cart on c1: Deployed[^]*^Kustomization flux-system\/api on c1: Unchanged/m,
  );

  const broken = await root.push(files("["));
  await apply("[");
  assert.match(await report(broken), /^HelmRelease default\/cart on c1: Failed\n.*\n.*Secret default\/vars/m);
  assert.match(await report(first), /^HelmRelease default\/cart on c1: Deployed/m);
  await fleet.cli("pause", "cart.default.c1", "api.c1");
  const held = await root.push(files("d"));
  await apply("d");
  assert.match(await report(held), /^HelmRelease default\/cart on c1: Waiting[^]*convoy unpause/m);
  assert.match(await report(held), /^Kustomization flux-system\/api on c1: Unchanged/m);
  await fleet.cli("unpause", "cart.default.c1", "api.c1");
  await fleet.until(() => report(held), /^HelmRelease default\/cart on c1: Deployed/m);
  assert.match(await report(broken), /^HelmRelease default\/cart on c1: Deployed\n.*at the later commit/m);

  await root.push(content("api", "w${TAG}"));
  await fleet.expect({ api: "w1 -" });
  assert.match(
    await report(held),
    /^HelmRelease default\/cart on c1: Deployed[^]*^Kustomization flux-system\/api on c1: Unchanged/m,
  );

  const removal = await root.push({ "db/vars.yaml": undefined });
  assert.match(
    await report(removal),
    /^HelmRelease default\/cart on c1: Waiting\n.*\n.*Secret default\/vars, which Flux has yet to delete/m,
  );
  await client.delete(SECRETS, { namespace: "default", name: "vars" });
  await fleet.until(() => report(removal), /^HelmRelease default\/cart on c1: Failed\n.*\n.*Secret default\/vars/m);
});

testOrder("a commit's report has a removed Kustomization, and the readers of its only Secret", async (root, fleet) => {
  const metadata = { name: "vars", namespace: "default" };
  const secret = { apiVersion: "v1", kind: "Secret", metadata, data: { "values.yaml": btoa("key1: a") } };
  const { client } = fleet.platform.clusters["c1"]!;
  await deploy(fleet, "db", "1");
  await client.apply(SECRETS, secret, { fieldManager: "kustomize-controller" });
  await root.push({
    "vars/secret.yaml": documents(secret),
    "clusters/prod/vars.yaml": documents(kustomization("vars")),
    "cart/settings.yaml": undefined,
    "cart/release.yaml": chart(1)["cart/release.yaml"]!.replace("ConfigMap", "Secret").replace(/\bvalues\b/, "vars"),
  });
  await root.recordSwitched(CHART);
  await fleet.expect({ cart: "1 a -" }, 30);

  const removal = await root.push({ "vars/secret.yaml": undefined, "clusters/prod/vars.yaml": undefined });
  const report = (): Promise<string> => fleet.output(`status --revision ${removal}`);
  await fleet.run(20);
  assert.match(await report(), /^vars.c1: Removed\n +The commit removes it.*up to Flux/m);
  await client.delete(SECRETS, metadata);
  await fleet.until(report, /^HelmRelease default\/cart on c1: Failed\n.*\n.*Secret.*vars/m);
});
