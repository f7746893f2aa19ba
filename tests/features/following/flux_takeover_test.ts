/** What a root deploys, keeps and refuses once the applications of a Flux repository are switched. */
import assert from "node:assert/strict";
import { NAMESPACES, RELEASES } from "../../../shared/api/mod.ts";
import { versioned } from "../../harness/simulated_fleet.ts";
import { CONFIG_MAPS } from "../../harness/system.ts";
import { follow } from "../../support/following/conversion.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { type Files, testFollowing } from "../../support/following/root.ts";
import { documents } from "../../support/import/argocd.ts";
import {
  CHARTS,
  configMap,
  flux,
  GIT,
  helmRelease,
  importFiles,
  kustomization,
  kustomizeController,
  SYNC,
} from "../../support/import/flux_repository.ts";

function followFlux(files: Files = {}, ...objects: object[]): ReturnType<typeof follow> {
  const { objects: entry, files: base } = FLUX_REPOSITORY;
  return follow({ ...FLUX_REPOSITORY, objects: [...entry, ...objects], files: { ...base, ...files } });
}

const cart = (spec: object, rest?: object): Files => ({
  "apps/cart.yaml": documents(kustomization("cart", spec, rest)),
});
const apps = (spec: object): Files => ({ "clusters/prod/apps.yaml": documents(kustomization("apps", spec)) });
const chart = (spec: object): Files => ({ "cart/release.yaml": fluxChart("cart", "1", spec) });
const KEEP = { metadata: { annotations: { "kustomize.toolkit.fluxcd.io/prune": "disabled" } } };

const DELETIONS: Record<string, [files: Files, policy: string, keptWithout: string[]]> = {
  "every level prunes": [{}, "Delete", []],
  "the parent orphans": [cart({ deletionPolicy: "Orphan" }), "Delete", ["cart", "apps", "flux-system"]],
  "the parent does not prune": [cart({ prune: false }), "Orphan", ["cart", "apps", "flux-system"]],
  "the parent deletes without pruning": [cart({ prune: false, deletionPolicy: "Delete" }), "Orphan", []],
  "the parent is protected": [cart({}, KEEP), "Delete", ["cart", "apps", "flux-system"]],
  "the parent is suspended": [cart({ suspend: true }), "Delete", ["cart", "apps", "flux-system"]],
  "the grandparent does not prune": [apps({ prune: false }), "Delete", ["cart", "apps", "flux-system"]],
  "the grandparent orphans": [apps({ deletionPolicy: "Orphan" }), "Delete", ["apps", "flux-system"]],
  "the chart is suspended": [chart({ suspend: true }), "Orphan", []],
};
for (const [name, [files, policy, keptWithout]] of Object.entries(DELETIONS)) {
  Deno.test(`if ${name}, a chart is deleted as by Flux`, async () => {
    const { deletionPolicy = "Delete", convertedFrom } = (await followFlux(files)()).specs["cart.default"]!;
    assert.deepEqual([deletionPolicy, convertedFrom!.keptWithout?.map((key) => key.split("/")[1]) ?? []], [
      policy,
      keptWithout,
    ]);
  });
}

Deno.test("an import orphans the charts that Flux keeps", async () => {
  const { releases } = await importFiles({
    "clusters/prod/all.yaml": [GIT, CHARTS, SYNC, kustomization("a", { deletionPolicy: "Orphan" }), kustomization("b")],
    "a/all.yaml": [helmRelease("storage")],
    "b/all.yaml": [helmRelease("paused", { suspend: true }), helmRelease("plain")],
  });
  const policies = ["storage", "paused", "plain"].map((name) =>
    Object.entries(releases).find(([key]) => key.includes(name))![1].deletionPolicy
  );
  assert.deepEqual(policies, ["Orphan", "Orphan", undefined]);
});

const signed = flux("source", "GitRepository", "signed", {
  url: GIT.spec.url,
  ref: { branch: "main" },
  verify: { secretRef: { name: "keys" } },
});
const notation = flux("source", "OCIRepository", "cart", {
  url: "oci://registry.example.com/cart",
  verify: { provider: "notation" },
});
const operator = { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "flux-operator" } };
const LOCKDOWN = kustomizeController("v1.9.0", "--no-cross-namespace-refs=true");

const BLOCKERS: Record<string, [expected: Record<string, string>, files: Files, ...external: object[]]> = {
  "an ordinary repository": [{}, chart({ install: { remediation: { retries: 3 } }, upgrade: { cleanupOnFail: true } })],
  "a chart's own ServiceAccount": [{}, chart({ serviceAccountName: "team" })],
  "Flux's own ServiceAccount": [{}, apps({ serviceAccountName: "kustomize-controller" }), LOCKDOWN],
  "a parent's ServiceAccount": [{ "cart.default": "Restricted" }, cart({ serviceAccountName: "team" })],
  "a tenant in lockdown": [{ "cart.default": "Restricted" }, chart({ serviceAccountName: "team" }), LOCKDOWN],
  "a parent's signed source": [{ "cart.default": "Restricted" }, {
    "clusters/prod/signed.yaml": documents(signed),
    ...cart({ sourceRef: { kind: "GitRepository", name: "signed" } }),
  }],
  "a signature that Convoy cannot verify": [{ "cart.default": "Restricted" }, {
    "cart/source.yaml": documents(notation),
    ...chart({ chart: undefined, chartRef: { kind: "OCIRepository", namespace: "flux-system", name: "cart" } }),
  }],
  "preserved values": [{ "cart.default": "Unsupported" }, chart({ upgrade: { preserveValues: true } })],
  "literal values": [
    { "cart.default": "Unsupported" },
    chart({ valuesFrom: [{ kind: "ConfigMap", name: "a", targetPath: "a", literal: true }] }),
  ],
  "an object that Flux does not update": [
    { cart: "Unsupported" },
    cart({}, { metadata: { annotations: { "kustomize.toolkit.fluxcd.io/ssa": "IfNotPresent" } } }),
  ],
  "the operator's chart": [
    { "flux-operator.flux-system": "InstallsTool" },
    { "pay/flux.yaml": documents(CHARTS, helmRelease("flux-operator")) },
  ],
  "the operator's manifests": [{ pay: "InstallsTool" }, { "pay/flux.yaml": documents(operator) }],
};
for (const [name, [expected, files, ...external]] of Object.entries(BLOCKERS)) {
  Deno.test(`the blockers of ${name}`, async () => {
    const { specs } = await followFlux(files, ...external)();
    const found = Object.entries(specs).map(([name, { convertedFrom }]) => [
      name,
      convertedFrom!.error ?? convertedFrom!.blockers?.map(({ reason }) => reason).join(),
    ]);
    assert.deepEqual(Object.fromEntries(found.filter(([, reasons]) => reasons)), expected);
  });
}

Deno.test("a chart waits for its parent's dependencies and for its values, but not in a cycle", async () => {
  const values = (name: string): string => documents({ ...configMap(name), metadata: { namespace: "default", name } });
  const valuesFrom = ["shared", "late"].map((name) => ({ kind: "ConfigMap", name }));
  const { specs } = await followFlux({
    "clusters/prod/more.yaml": documents(
      kustomization("db", { wait: true }),
      kustomization("shared"),
      kustomization("late", { dependsOn: [{ name: "cart" }] }),
    ),
    "db/all.yaml": values("db"),
    "shared/all.yaml": values("shared"),
    "late/all.yaml": values("late"),
    ...cart({ wait: true, dependsOn: [{ name: "db" }] }),
    ...chart({ valuesFrom }),
  })();
  assert.deepEqual(specs["cart.default"]!.dependsOn!.map(({ name, until }) => `${name} ${until ?? "Healthy"}`), [
    "cart.c1 Applied",
    "db.c1 Healthy",
    "shared.c1 Applied",
  ]);
});

const namespace = (labels: object = {}): string =>
  documents({ apiVersion: "v1", kind: "Namespace", metadata: { name: "shop", labels } });

testFollowing(
  "an object in several Kustomizations keeps its owner, and copies that differ are named",
  FLUX_REPOSITORY,
  async (root) => {
    const listCeding = async (): Promise<string[]> =>
      Object.entries(await root.listSpecs()).flatMap(([name, { render }]) =>
        render.kustomize?.patches?.some(({ target }) => target?.kind === "Namespace") ? name : []
      );
    const readDifferences = async (): Promise<string> =>
      String((await root.get("cart.c1")).spec.convertedFrom!.differences);
    await root.push({ "pay/namespace.yaml": namespace(), "cart/namespace.yaml": namespace() });
    assert.deepEqual(await listCeding(), []);
    await root.patchConvert({ finished: { except: ["Kustomization flux-system/cart"] } });
    assert.deepEqual(await listCeding(), ["cart.c1"]);
    await root.patchConvert({ finished: { except: [] } });
    assert.deepEqual([await listCeding(), await readDifferences()], [["cart.c1"], "undefined"]);
    await root.push({ "cart/namespace.yaml": namespace({ team: "cart" }) });
    assert.match(
      await readDifferences(),
      /copies of Namespace shop differ: Convoy applies that of \S+ flux-system\/pay/,
    );
  },
);

const inShop = (name: string): Files => ({
  [`clusters/prod/${name}.yaml`]: documents(kustomization(name)),
  [`${name}/namespace.yaml`]: namespace(),
  [`${name}/release.yaml`]: fluxChart(name, "1", { targetNamespace: "shop", releaseName: name }),
});

testFollowing("a Namespace in several Kustomizations stays while one has it", FLUX_REPOSITORY, async (root) => {
  const { fleet } = root;
  const { client } = fleet.platform.clusters["c1"]!;
  const list = async (): Promise<string> =>
    (await client.list(CONFIG_MAPS, { namespace: "shop" })).items.map(({ metadata }) => metadata.name).sort().join();
  await root.patchConvert({ finished: {} });
  const body = { spec: { hub: { maxDelete: 2 } } };
  await fleet.convoy.client.patch(RELEASES, { namespace: "default", name: "c1" }, { type: "merge", body });
  await root.push({ ...inShop("alerts"), ...inShop("logs"), ...inShop("metrics") });
  await fleet.until(list, /^alerts,logs,metrics$/);
  const { uid } = (await client.get(NAMESPACES, { name: "shop" })).metadata;

  await root.push({ "alerts/namespace.yaml": undefined });
  await root.push(Object.fromEntries(Object.keys(inShop("logs")).map((path) => [path, undefined])));
  await fleet.until(list, /^alerts,metrics$/);
  await fleet.run(60);
  const { metadata } = await client.get(NAMESPACES, { name: "shop" });
  assert.deepEqual([metadata.uid, metadata.deletionTimestamp], [uid, undefined]);
  assert.match(await fleet.describe(RELEASES, "metrics.c1", "Applied"), /^Applied/);
});

testFollowing("a Kustomization that is added suspended deploys nothing", FLUX_REPOSITORY, async (root) => {
  await root.patchConvert({ finished: {} });
  await root.push({
    "clusters/prod/ship.yaml": documents(kustomization("ship", { suspend: true })),
    "ship/release.yaml": fluxChart("ship", "1"),
    "cart/release.yaml": fluxChart("cart", "2"),
  });
  await root.fleet.expect({ cart: "2 -", ship: "- -" }, 30);
  await root.push({ "clusters/prod/ship.yaml": documents(kustomization("ship")) });
  await root.fleet.expect({ ship: "1 -" });
});

const PLAIN = { "clusters/prod/ship.yaml": documents(kustomization("ship")), "ship/all.yaml": versioned("ship", "1") };

testFollowing("a switched Kustomization does not lose its objects to a chart", FLUX_REPOSITORY, async (root) => {
  await root.push(PLAIN);
  await root.recordSwitched("Kustomization flux-system/ship");
  await root.fleet.expect({ ship: "1 -" });
  await root.push({ "ship/all.yaml": fluxChart("ship", "2"), "ship/other.yaml": versioned("other", "1") });
  await root.fleet.expect({ ship: "1 -" }, 30);
  assert.match(await root.fleet.describe(RELEASES, "ship.c1", "Applied"), /now has HelmRelease default\/ship/);
});
