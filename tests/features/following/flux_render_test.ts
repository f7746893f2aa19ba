/** What the Releases of a Flux root render, and how they compare with what Flux has deployed. */
import assert from "node:assert/strict";
import { CONFIG_MAPS, NAMESPACES, RELEASES } from "../../../shared/api/mod.ts";
import { loadStoredObjects } from "../../../shared/hub/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { type Files, type Followed, type FollowingRoot, testFollowing } from "../../support/following/root.ts";
import { documents } from "../../support/import/argocd.ts";
import { configMap, flux, kustomization, kustomizeController } from "../../support/import/flux_repository.ts";

function withFiles(files: Files, ...objects: object[]): Followed {
  const all = [...FLUX_REPOSITORY.objects, kustomizeController("v1.9.4"), ...objects];
  return { ...FLUX_REPOSITORY, objects: all, files: { ...FLUX_REPOSITORY.files, ...files } };
}

async function readRender(root: FollowingRoot, name: string): Promise<readonly KubeObject[]> {
  assert.match(await root.fleet.describe(RELEASES, name, "Applied"), /^ObserveOnly/);
  const release = await root.get(name);
  assert.equal(release.status!.warnings, undefined);
  return (await loadStoredObjects(release.status!.next!.renderRef, release, root.fleet.convoy.client))!;
}

async function deploy({ fleet }: FollowingRoot, object: object, fieldManager = "user"): Promise<void> {
  const resource = (object as KubeObject).kind === "Namespace" ? NAMESPACES : CONFIG_MAPS;
  await fleet.platform.clusters["c1"]!.client.apply(resource, object as KubeObject, { fieldManager });
}

const vars = (data: object) => ({ ...configMap("vars"), metadata: { namespace: "flux-system", name: "vars" }, data });
const FROM_VARS = documents(
  kustomization("cart", { postBuild: { substituteFrom: [{ kind: "ConfigMap", name: "vars" }] } }),
);

testFollowing(
  "a variable that only the cluster can have stops its whole Kustomization until it is set",
  withFiles({ "apps/cart.yaml": FROM_VARS }, vars({ A: "1" })),
  async (root) => {
    await deploy(root, { apiVersion: "v1", kind: "Namespace", metadata: { name: "flux-system" } });
    await deploy(root, vars({ A: "1" }));
    await root.push({ "cart/other.yaml": fluxChart("other", "v${NEW}"), "cart/release.yaml": fluxChart("cart", "2") });
    const names = ["cart.c1", "cart.default.c1", "other.default.c1"];
    const describe = (name: string) => () => root.fleet.describe(RELEASES, name, "Applied");
    for (const name of names) await root.fleet.until(describe(name), /^RenderFailed: .*variable NEW is not set/);
    assert.match(await describe("pay.default.c1")(), /^ObserveOnly/);
    await deploy(root, vars({ A: "1", NEW: "3" }));
    for (const name of names) await root.fleet.until(describe(name), /^ObserveOnly/);
    assert.deepEqual((await readRender(root, "other.default.c1"))[0]!["data" as never], { version: "v3" });
  },
);

testFollowing(
  "the Releases omit what the source ignores, and Flux's objects",
  withFiles({
    "cart/.sops.yaml": "creation_rules: []",
    "cart/draft.yaml": documents(configMap("draft")),
  }),
  async (root) => {
    const list = async (name: string): Promise<string[]> =>
      (await readRender(root, name)).map(({ metadata }) => metadata.name);
    assert.deepEqual(await list("cart.c1"), ["draft", "settings"]);
    const source = { url: FLUX_REPOSITORY.url, ref: { branch: "main" }, ignore: "!/cart/kept.yaml\n*.off.yaml" };
    await root.push({
      ".sourceignore": ".sops.yaml",
      "cart/.sourceignore": "/draft.yaml\nk*.yaml",
      "cart/kept.yaml": documents(configMap("kept")),
      "cart/web.off.yaml": fluxChart("off", "1"),
      "charts/app/templates/debug.off.yaml": documents(configMap("debug")),
      "clusters/prod/flux-system.yaml": documents(
        flux("source", "GitRepository", "git", source),
        FLUX_REPOSITORY.objects[1]!,
      ),
    });
    assert.deepEqual(await list("cart.c1"), ["kept", "settings"]);
    assert.deepEqual(await list("cart.default.c1"), ["cart"]);
    assert.deepEqual(Object.keys(await root.listSpecs()).sort(), ["cart.c1", "cart.default.c1", "pay.default.c1"]);
    await root.push({ "cart/release.yaml": undefined });
    assert.deepEqual(await list("cart.c1"), ["kept", "settings"]);
  },
);

const VERSIONED = `apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {helm.sh/chart: app-{{ .Chart.Version | replace "+" "_" }}}
  annotations: {checksum/config: {{ .Chart.Version | sha256sum }}}
data: {version: {{ .Values.tag | quote }}, agent: app/{{ .Chart.Version }}}`;

testFollowing(
  "Flux's labels and its suffix of a chart's version are no difference",
  withFiles({ "charts/app/templates/app.yaml": VERSIONED }),
  async (root) => {
    const owner = (controller: string) => ({
      [`${controller}.toolkit.fluxcd.io/name`]: "cart",
      [`${controller}.toolkit.fluxcd.io/namespace`]: "default",
    });
    const metadata = { namespace: "default", name: "settings", labels: owner("kustomize") };
    await deploy(root, { ...configMap("settings"), metadata }, "kustomize-controller");
    const install = (chart: string, tag: string): Promise<void> =>
      deploy(root, {
        ...configMap("cart"),
        metadata: {
          namespace: "default",
          name: "cart",
          labels: {
            ...owner("helm"),
            "app.kubernetes.io/managed-by": "Helm",
            "helm.sh/chart": `app-${chart}_0123456789ab`,
          },
          annotations: {
            "meta.helm.sh/release-name": "cart",
            "meta.helm.sh/release-namespace": "default",
            "checksum/config": "0".repeat(64),
          },
        },
        data: { version: tag, agent: `app/${chart}+0123456789ab` },
      }, "helm-controller");
    const expect = (name: string, state: RegExp) =>
      root.fleet.until(() => root.fleet.describe(RELEASES, name, "InSync"), state);
    await expect("cart.c1", /^InSync/);
    for (const [chart, tag] of [["1.0.0", "0"], ["0.9.0", "1"]] as const) {
      await install("1.0.0", "1");
      await expect("cart.default.c1", /^InSync/);
      await install(chart, tag);
      await expect("cart.default.c1", /^Drifted/);
    }
  },
);

const sourceRef = { kind: "GitRepository", name: "git", namespace: "flux-system" };
const byVersion = (tag: string): string =>
  fluxChart("pay", tag, { chart: { spec: { chart: "charts/app", sourceRef } } });

testFollowing(
  "a chart in Git is named while its files have changed without a new version",
  withFiles({ "pay/release.yaml": byVersion("1") }),
  async (root) => {
    const stale = /files have changed, but its version is still 1\.0\.0/;
    const push = async (changes: Files): Promise<string> => {
      await root.push(changes);
      assert.equal((await root.get("cart.default.c1")).status!.warnings, undefined);
      return (await root.get("pay.default.c1")).status!.warnings?.join() ?? "";
    };
    assert.equal(await push({ "charts/app/README.md": "Text" }), "");
    const edit = { "charts/app/templates/new.yaml": documents(configMap("{{ .Release.Name }}-new")) };
    assert.match(JSON.stringify(await root.fleet.plan(edit)), stale);
    assert.match(await push(edit), stale);
    assert.match(await push({ "pay/release.yaml": byVersion("2") }), stale);
    assert.equal(await push({ "charts/app/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.1}" }), "");
  },
);

testFollowing(
  "a chart that renders Flux objects says that they are not observed",
  withFiles({ "charts/app/templates/nested.yaml": documents(kustomization("nested")) }),
  async (root) => {
    assert.match((await root.get("pay.default.c1")).status!.warnings!.join(), /Kustomization nested .*own root/);
  },
);
