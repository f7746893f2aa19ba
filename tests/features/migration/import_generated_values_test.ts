/** Imports Flux objects that reference generated ConfigMaps and Secrets. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, type Release, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { flux, importObjects, importPath } from "../../support/import/flux_objects.ts";
import { CHART, generate, untilValue } from "../../harness/fixtures/generated_values.ts";
import { configMap } from "../../harness/manifests.ts";
import { CONFIG_MAPS, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const REMOTE = "https://git.example.com/fleet";
const sourceRef = { kind: "GitRepository", name: "git", namespace: "flux-system" };
const manifest = (...args: Parameters<typeof flux>): string => JSON.stringify(flux(...args));
const REPOSITORY = {
  ...CHART,
  ...generate("one", { resources: ["release.yaml"], configurations: ["names.yaml"] }),
  "clusters/c1/git.yaml": manifest("source", "GitRepository", "flux-system", "git", { url: REMOTE }),
  "clusters/c1/apps.yaml": manifest("kustomize", "Kustomization", "flux-system", "apps", {
    path: "./apps",
    prune: true,
    sourceRef,
  }),
  "apps/names.yaml":
    "nameReference: [{kind: ConfigMap, fieldSpecs: [{kind: HelmRelease, path: spec/valuesFrom/name}]}]",
  "apps/release.yaml": manifest("helm", "HelmRelease", NS, "web", {
    chart: { spec: { chart: "./web", sourceRef } },
    valuesFrom: [{ kind: "ConfigMap", name: "values", optional: true }],
  }),
};

async function importRepository(system: System): Promise<void> {
  await system.repository.git("remote", "add", "origin", REMOTE);
  const { objects, report } = await importPath(system.repository.folder);
  assert.equal(objects.length, 3, report);
  for (const object of objects) {
    object.metadata.namespace = NS;
    if (object.kind === "GitRepository") {
      object.spec = { url: system.repository.url, ref: { branch: "main" }, interval: "1s" };
    }
    await system.apply<Release>(object.kind === "Release" ? RELEASES : GIT_REPOSITORIES, object);
  }
}

Deno.test("after an import, an edit of a generator's values file is deployed", async () => {
  await using system = await startVirtualSystem();
  await system.repository.commit(REPOSITORY);
  await importRepository(system);
  await untilValue(system, "one");
  await system.repository.commit({ "apps/values.yaml": "value: two" });
  await untilValue(system, "two");
  await system.untilRolledOut("c1-default-web-chart");
});

function findRelease(objects: readonly object[], name: string): Release["spec"] {
  return (objects as Release[]).find(({ metadata }) => metadata.name === name)!.spec;
}

Deno.test("after an import, generated names in maps and lists of values follow Git", async () => {
  await using system = await startVirtualSystem();
  const paths = ["spec/values/config/a.b", "spec/values/volumes/configMap/name"];
  await system.repository.commit({
    ...REPOSITORY,
    "web/templates/web.yaml": configMap("web", {
      value: "{{ index .Values.config `a.b` }}{{ range .Values.volumes }} {{ .name }}={{ .configMap.name }}{{ end }}",
    }, NS),
    "apps/names.yaml": JSON.stringify({
      nameReference: [{ kind: "ConfigMap", fieldSpecs: paths.map((path) => ({ kind: "HelmRelease", path })) }],
    }),
    "apps/release.yaml": manifest("helm", "HelmRelease", NS, "web", {
      chart: { spec: { chart: "./web", sourceRef } },
      values: {
        config: { "a.b": "values" },
        volumes: ["a", "b"].map((name) => ({ name, configMap: { name: "values" } })),
      },
    }),
  });
  await importRepository(system);
  const client = await system.cluster().client();
  for (const value of ["one", "two"]) {
    if (value === "two") await system.repository.commit({ "apps/values.yaml": "value: two" });
    const name = await eventually(async () => {
      const { items } = await client.list<Unstructured>(CONFIG_MAPS, { namespace: NS });
      return items.find(({ data }) => Object(data)["values.yaml"] === `value: ${value}`)?.metadata.name;
    }, { timeout: 40_000, every: 50 });
    await untilValue(system, `${name} a=${name} b=${name}`);
  }
});

Deno.test("a child Kustomization follows the variables of a generator that SOPS has encrypted", async () => {
  const read = (name: string) =>
    Deno.readTextFile(new URL(`../../../shared/render/sops/testdata/${name}`, import.meta.url));
  await using system = await startVirtualSystem();
  await system.apply(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace: NS, name: "c1-flux-system-age" },
    stringData: { "key.agekey": await read("ours.agekey") },
  });
  const kustomization = (...literals: string[]) =>
    JSON.stringify({
      namespace: NS,
      resources: ["release.yaml"],
      configurations: ["names.yaml"],
      secretGenerator: [{ name: "variables", envs: ["app.env"], literals }],
    });
  await system.repository.commit({
    "clusters/c1/git.yaml": REPOSITORY["clusters/c1/git.yaml"],
    "clusters/c1/apps.yaml": manifest("kustomize", "Kustomization", "flux-system", "apps", {
      path: "./apps",
      prune: true,
      sourceRef,
      decryption: { provider: "sops", secretRef: { name: "age" } },
    }),
    "apps/kustomization.yaml": kustomization("VALUE=first"),
    "apps/app.env": await read("app.env"),
    "apps/names.yaml":
      "nameReference: [{kind: Secret, fieldSpecs: [{kind: Kustomization, path: spec/postBuild/substituteFrom/name}]}]",
    "apps/release.yaml": manifest("kustomize", "Kustomization", NS, "web", {
      path: "./web",
      prune: true,
      sourceRef,
      postBuild: { substituteFrom: [{ kind: "Secret", name: "variables", optional: true }] },
    }),
    "web/web.yaml": configMap("web", { value: "${VALUE:=default}" }, NS),
  });
  await importRepository(system);
  await untilValue(system, "first");
  await system.repository.commit({ "apps/kustomization.yaml": kustomization("VALUE=second") });
  await untilValue(system, "second");
});

Deno.test("an import makes a generated name in postBuild.substitute follow", async () => {
  const postBuild = { substitute: { CONFIG: "values-2g5bk8t7hm", OTHER: "fixed" } };
  const child = flux("kustomize", "Kustomization", NS, "web", { path: "./web", prune: true, sourceRef, postBuild });
  child.metadata.labels = {
    "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
    "kustomize.toolkit.fluxcd.io/name": "apps",
  };
  const { objects } = await importObjects([JSON.parse(REPOSITORY["clusters/c1/git.yaml"]), child, {
    ...JSON.parse(REPOSITORY["clusters/c1/apps.yaml"]),
    status: { inventory: { entries: [{ id: "shop_values-2g5bk8t7hm__Secret", v: "v1" }] } },
  }]);
  const { variables, variablesFrom } = findRelease(objects, "c1-default-web").render.substitute!;
  assert.deepEqual(variables, { OTHER: "fixed" });
  assert.deepEqual(variablesFrom, [
    {
      kind: "Secret",
      name: "values",
      clusterNamespace: "shop",
      generatedBy: "c1-apps",
      useName: true,
      variable: "CONFIG",
    },
  ]);
});

Deno.test("an import of live objects finds the generator in an inventory, and otherwise requires the object", async () => {
  const release = flux("helm", "HelmRelease", NS, "web", {
    chart: { spec: { chart: "./web", sourceRef } },
    values: { args: ["--config=values-2g5bk8t7hm"] },
    valuesFrom: ["values-2g5bk8t7hm", "other-2g5bk8t7hm"].map((name) => ({ kind: "ConfigMap", name, optional: true })),
  });
  release.metadata.labels = {
    "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
    "kustomize.toolkit.fluxcd.io/name": "apps",
  };
  const { objects, report } = await importObjects([JSON.parse(REPOSITORY["clusters/c1/git.yaml"]), release, {
    ...JSON.parse(REPOSITORY["clusters/c1/apps.yaml"]),
    status: { inventory: { entries: [{ id: "default_values-2g5bk8t7hm__ConfigMap", v: "v1" }] } },
  }]);
  assert.deepEqual(findRelease(objects, "c1-default-web-chart").render.helm?.valuesFrom, [
    { kind: "ConfigMap", name: "values", clusterNamespace: NS, optional: true, generatedBy: "c1-apps" },
    { kind: "ConfigMap", name: "other-2g5bk8t7hm", clusterNamespace: NS },
  ]);
  assert.match(report, /ConfigMap other-2g5bk8t7hm does not follow Git and is now required/);
  assert.match(report, /spec\.values.*the generated name of ConfigMap values-2g5bk8t7hm is fixed/);
});
