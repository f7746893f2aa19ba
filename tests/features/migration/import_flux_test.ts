// deno-lint-ignore-file no-explicit-any
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { join } from "node:path";
import { startSimClusters } from "../../../apiserver/simcluster/mod.ts";
import { DiskCheckout } from "../../../cli/import/disk_checkout.ts";
import { createEngines } from "../../../shared/render/pipeline/mod.ts";
import { FLUX_DIR } from "../../inputs/mod.ts";
import { withServer, withTempDir } from "../../support/apiserver/server.ts";
import { eventually } from "../../support/base/mod.ts";
import {
  CHARTS,
  configMap,
  flux,
  GIT,
  helmRelease,
  importFiles,
  importFlux,
  kustomization,
  kustomizeController,
  type Result,
  SYNC,
} from "../../support/import/flux_repository.ts";

async function assertAccepted(objects: readonly any[]): Promise<void> {
  await withServer({}, async (_, as) => {
    const client = await as("admin", "system:masters");
    for (const body of objects) {
      const plural = `${body.kind.toLowerCase().replace(/y$/, "ie")}s`;
      const path = `/apis/${body.apiVersion}/namespaces/default/${plural}?fieldValidation=Strict`;
      await client.raw({ method: "POST", path, body });
    }
  });
}

Deno.test("import flux: follows each cluster's tree, and the Releases render what Flux applies", async () => {
  const { code, err, objects, releases } = await importFlux("-f", FLUX_DIR);
  assert.equal(code, 0, err);
  assert.deepEqual(Object.keys(releases), [
    "prod-database-chart",
    "prod-flux-system",
    "prod-shop",
    "prod-shop-web-chart",
    "staging-shop",
    "staging-shop-staging-web-chart",
    "unassigned-shop-retired-chart",
  ]);
  await assertAccepted(objects);
  assert.equal(objects.filter(({ kind }) => kind === "HelmRegistry").length, 1);

  const web = releases["prod-shop-web-chart"];
  assert.deepEqual(web.remediation, { retries: 2, rollback: true });
  assert.equal(web.source.chart.version, "1.2.3");
  assert.deepEqual(web.render.helm, {
    releaseName: "web",
    upgradeCRDs: true,
    values: { host: "web.${DOMAIN}", stage: "${STAGE}" },
  });
  assert.deepEqual(web.render.substitute, {
    target: "Values",
    strict: false,
    variables: { STAGE: "prod" },
    variablesFrom: [
      { kind: "ConfigMap", name: "settings", clusterNamespace: "flux-system" },
      { kind: "Secret", name: "secrets", clusterNamespace: "flux-system" },
    ],
  });
  assert.deepEqual([web.drift.mode, releases["prod-shop"].drift.mode], ["Report", "Correct"]);
  assert.deepEqual(web.dependsOn, [{ name: "prod-shop", until: "Applied" }]);
  // The Kustomization "operators" is omitted, and waits for its chart.
  assert.deepEqual(releases["prod-shop"].dependsOn, [
    { name: "prod-database-chart" },
    { name: "prod-flux-system", until: "Applied" },
  ]);
  assert.equal(releases["prod-database-chart"].render.helm.releaseName, "data-database");
  assert.deepEqual(releases["staging-shop-staging-web-chart"].render.helm.values, {
    host: "web.staging.example.com",
    stage: "staging",
  });
  assert.deepEqual([releases["staging-shop"].prune, releases["staging-shop"].deletionPolicy], [false, "Orphan"]);
  assert.equal(releases["unassigned-shop-retired-chart"].suspend, true);
  assert.match(err, /patch\.yaml:1: HelmRelease shop\/retired: note: it was skipped/);
  assert.match(err, /Secret prod-flux-system-age is needed: .*kubectl get secret -n flux-system age /);

  const engines = createEngines({ workers: 1 });
  try {
    const render = async ({ source, render }: any) =>
      (await new DiskCheckout(FLUX_DIR, () => engines).build(source.git.path, render)).objects
        .map(({ object }: any) => `${object.kind} ${object.metadata.name}`).sort();
    assert.deepEqual(await render(releases["prod-flux-system"]), ["ConfigMap settings"]);
    assert.deepEqual(await render(releases["prod-shop"]), [
      "ConfigMap shop",
      "Namespace shop",
      "ResourceQuota pods",
      "Secret login",
    ]);
  } finally {
    engines.close();
  }
});

Deno.test("import flux: --cluster selects a cluster without changing names, and --observe marks each Release", async () => {
  const { releases, objects } = await importFlux("-f", FLUX_DIR, "--cluster", "ops/staging", "--observe", "-n", "team");
  assert.deepEqual(Object.keys(releases), ["staging-shop", "staging-shop-staging-web-chart"]);
  for (const spec of Object.values(releases)) {
    assert.deepEqual([spec.observeOnly, spec.cluster], [true, { namespace: "ops", name: "staging" }]);
  }
  assert.ok(objects.every(({ metadata }) => metadata.namespace === "team"));
  const { code, err } = await importFlux("-f", FLUX_DIR, "--cluster", "test");
  assert.deepEqual([code, /\(prod, staging\)/.test(err)], [2, true]);
});

Deno.test("import flux: reports unknown fields and unreadable files, and converts the rest", async () => {
  const { code, err, releases } = await importFiles({
    "broken.yaml": "apiVersion: helm.toolkit.fluxcd.io/v2\nspec: [",
    "sources.yaml": Buffer.from(`\ufeff${JSON.stringify(CHARTS)}`, "utf16le"),
    "all.yaml": [
      helmRelease("web", {
        future: { option: 1 },
        upgrade: { force: true },
        test: { enable: true, ignoreFailures: true },
      }),
      helmRelease("typo", { suspend: "yes" }),
      helmRelease("invalid", { targetNamespace: "Not_Valid" }),
      flux("source", "Bucket", "s3", {}),
      kustomization("files", { sourceRef: { kind: "Bucket", name: "s3" } }),
      flux("image", "ImagePolicy", "web", {}),
    ],
  });
  assert.equal(code, 1);
  assert.deepEqual(Object.keys(releases), ["web-chart"]);
  for (const field of ["spec.future", "spec.upgrade.force", "spec.test"]) {
    assert.ok(err.includes(`all.yaml:1: HelmRelease flux-system/web: not carried over: ${field}: `), err);
  }
  assert.match(err, /broken\.yaml:\d/);
  assert.match(err, /typo: not converted: spec\.suspend must be true or false/);
  assert.match(err, /invalid: not converted: the result is invalid: .*targetNamespace/);
  assert.match(err, /files: not converted: its source Bucket flux-system\/s3 was not converted/);
  assert.equal(
    err.split("\n").at(-1),
    "7 objects: 1 converted, 1 converted with 3 fields not carried over, 4 not converted, 1 out of scope; " +
      "1 input could not be read",
  );
  assert.equal((await importFiles({ "a.yaml": [configMap("a")] })).code, 1);
  assert.match((await importFiles({ "a.yaml": [{ ...CHARTS, kind: null }] })).err, /a\.yaml:1: the object has no kind/);
});

Deno.test("import flux: prints no credential, and does not replace a cluster's variable with empty text", async () => {
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "vars", namespace: "flux-system" } };
  const { out, err, releases } = await importFiles({
    "flux.yaml": [
      flux("source", "GitRepository", "git", { url: "https://user:hunter2@git.example.com/apps?token=hunter2" }),
      flux("source", "OCIRepository", "oci", { url: "oci://user:hunter2@registry.example.com/app" }),
      CHARTS,
      { ...secret, stringData: { VERSION: "hunter2" } },
      kustomization("apps", { postBuild: { substituteFrom: [{ kind: "Secret", name: "vars" }] } }),
      kustomization("patched", { patches: [{ patch: JSON.stringify({ ...secret, stringData: { a: "hunter2" } }) }] }),
      kustomization("broken"),
      helmRelease("url", { values: { db: "postgres://app:hunter2@db/app" } }),
    ],
    "apps/all.yaml": [
      helmRelease("name", { releaseName: "${VERSION}" }),
      helmRelease("ok", { values: { a: "${VERSION}" } }),
    ],
    "broken/secret.yaml": [{ apiVersion: "v1", kind: "Secret", stringData: { a: "hunter2" } }],
  });
  assert.doesNotMatch(out + err, /hunter2/);
  assert.deepEqual(Object.keys(releases), ["ok-chart"]);
  assert.match(err, /name: not converted: spec\.releaseName needs the variable VERSION from Secret flux-system\/vars/);
  assert.match(err, /git: not carried over: url: the credentials/);
});

Deno.test("import flux: carries over the settings of a HelmRelease", async () => {
  const remediation = { remediation: { retries: 3 } };
  const { err, objects, releases } = await importFiles({
    "all.yaml": [
      CHARTS,
      GIT,
      flux("source", "HelmChart", "shared", {
        chart: "db",
        version: "1.x",
        sourceRef: { kind: CHARTS.kind, name: "charts" },
      }),
      helmRelease("db", { chart: null, chartRef: { kind: "HelmChart", name: "shared" }, install: { crds: "Skip" } }),
      helmRelease("nowait", { upgrade: { disableWait: true, ...remediation } }),
      helmRelease("a".repeat(50), { targetNamespace: "shop" }),
      helmRelease("tenant", { targetNamespace: "shop", serviceAccountName: "deployer" }),
      helmRelease("flux2"),
      helmRelease("remote", {
        kubeConfig: { secretRef: { name: "edge" } },
        valuesFrom: [{ kind: "Secret", name: "v" }],
      }),
      helmRelease("web", {
        chart: {
          spec: {
            chart: "./charts/web",
            reconcileStrategy: "Revision",
            valuesFiles: ["charts/web/values.yaml", "./env/prod.yaml"],
            sourceRef: { kind: "GitRepository", name: "git" },
          },
        },
        dependsOn: [{ name: "nowait" }, { name: "db" }, { name: "flux2" }],
        valuesFrom: [{ kind: "Secret", name: "db", valuesKey: "password", targetPath: "db.password" }],
        driftDetection: { mode: "enabled", ignore: [{ paths: ["/spec/replicas"], target: { kind: "Deployment" } }] },
        postRenderers: [{ kustomize: { patchesStrategicMerge: [configMap("web")] } }],
        upgrade: { strategy: { name: "RetryOnFailure" } },
      }),
    ],
  });
  await assertAccepted(objects);
  const web = releases["web-chart"];
  assert.deepEqual(web.render.helm.valuesFiles, ["values.yaml", "../../env/prod.yaml"]);
  assert.deepEqual(web.render.helm.valuesFrom, [
    { kind: "Secret", name: "db", clusterNamespace: "flux-system", key: "password", targetPath: "db.password" },
  ]);
  assert.deepEqual(web.render.kustomize.patches, [{ patch: JSON.stringify(configMap("web")) }]);
  assert.deepEqual(web.drift, {
    mode: "Correct",
    ignore: [{ kind: "Deployment", paths: ["/spec/replicas"], applyChanges: true }],
  });
  assert.deepEqual(web.remediation, { retries: -1 });
  assert.deepEqual(web.dependsOn, [{ name: "db-chart" }, { name: "nowait-chart", until: "Applied" }]);
  assert.deepEqual(objects.find(({ kind }) => kind === "GitRepository").spec.ref, { branch: "master" });
  assert.deepEqual([releases["nowait-chart"].remediation, releases["nowait-chart"].postHooks], [
    undefined,
    "AfterApply",
  ]);
  assert.deepEqual([releases["db-chart"].source.chart.version, releases["db-chart"].render.helm.includeCRDs], [
    "1.x",
    false,
  ]);
  assert.match(releases[`${"a".repeat(50)}-chart`].render.helm.releaseName, /^shop-a{35}-[0-9a-f]{12}$/);
  assert.deepEqual([releases["flux2-chart"].suspend, releases["flux2-chart"].deletionPolicy], [true, "Orphan"]);
  assert.deepEqual(releases["remote-chart"].cluster, { name: "flux-system-edge" });
  assert.deepEqual(releases["remote-chart"].render.helm.valuesFrom, [{ kind: "Secret", name: "flux-system-v" }]);
  assert.match(err, /tenant: not converted: spec\.serviceAccountName/);
});

Deno.test("import flux: handles health checks, artifacts, remote resources and overlays that differ", async () => {
  const from = (copy: string) => [{ from: `@repo/${copy}/**`, to: "@artifact/" }];
  const { err, releases } = await importFiles({
    "flux.yaml": [
      GIT,
      CHARTS,
      {
        apiVersion: "source.extensions.fluxcd.io/v1beta1",
        kind: "ArtifactGenerator",
        metadata: { name: "split", namespace: "flux-system" },
        spec: {
          sources: [{ alias: "repo", kind: "GitRepository", name: "git" }],
          artifacts: [{ name: "team", copy: from("teams/a") }],
        },
      },
      kustomization("team", {
        path: "./web",
        sourceRef: { kind: "ExternalArtifact", name: "team" },
        dependsOn: [{ name: "storage" }],
        force: true,
      }),
      kustomization("storage", {
        healthChecks: [{ kind: "Pool", name: "main" }],
        healthCheckExprs: [{
          apiVersion: "example.com/v1",
          kind: "Pool",
          current: "status.?spec.orValue('') == 'status'",
        }],
      }),
      kustomization("remote"),
      kustomization("prefix", { namePrefix: "b-" }),
    ],
    "teams/a/web/a.yaml": [configMap("a")],
    "teams/a/web/renovate.json": "{}",
    "storage/all.yaml": [helmRelease("pool")],
    "remote/kustomization.yaml": "{resources: [a.yaml, 'https://example.invalid/all.yaml'], patches: [{path: p.yaml}]}",
    "remote/a.yaml": [helmRelease("nested")],
    "remote/p.yaml": [configMap("upstream")],
    "prefix/kustomization.yaml": "{resources: [a.yaml], namePrefix: a-}",
    "prefix/a.yaml": [configMap("a")],
  });
  assert.deepEqual(Object.keys(releases), ["nested-chart", "pool-chart", "prefix", "remote", "team"], err);
  assert.equal(releases.team.source.git.path, "teams/a/web");
  assert.deepEqual(releases.team.render, {
    restartOnConfigChange: false,
    exclude: ["*.json"],
    commonAnnotations: { "kustomize.toolkit.fluxcd.io/force": "enabled" },
  });
  assert.deepEqual(releases.team.dependsOn, [{ name: "pool-chart" }]);
  assert.deepEqual(releases["pool-chart"].healthRules, [
    { group: "example.com", kind: "Pool", healthy: "object.status.?spec.orValue('') == 'status'" },
  ]);
  assert.deepEqual(releases.prefix.render.kustomize, { mode: "Edit", namePrefix: "b-" });
});

Deno.test("import flux: a Release applies the ignore rules that its source cannot express", async () => {
  const { releases, err } = await importFiles({
    "clusters/prod/all.yaml": [GIT, SYNC, kustomization("apps")],
    "apps/.sourceignore": "*.yaml\n!/b.yaml",
    "apps/a.yaml": [helmRelease("ignored")],
    "apps/b.yaml": [configMap("b")],
  });
  assert.deepEqual(Object.keys(releases), ["prod-apps"], err);
  assert.deepEqual(releases["prod-apps"].render, {
    ignore: ["/apps/**/*.yaml", "!/apps/b.yaml"],
    restartOnConfigChange: false,
  });
});

Deno.test("import flux: an unset variable is refused as by Flux's version, or the assumption is named", async () => {
  const run = (...controllers: object[]) =>
    importFiles({
      "clusters/prod/all.yaml": [GIT, CHARTS, SYNC, ...controllers, kustomization("apps", { postBuild })],
      "apps/all.yaml": [configMap("a"), helmRelease("web", { values: { host: "${DOMIAN}" } })],
    });
  const postBuild = { substitute: { DOMAIN: "shop.example" } };
  const strict = await run(kustomizeController("v1.9.0"));
  assert.match(
    strict.err,
    /apps: not converted: Flux refuses the variable DOMIAN in spec\.values\.host of HelmRelease web/,
  );
  assert.deepEqual([strict.releases["prod-apps"], strict.releases["prod-web-chart"].suspend], [undefined, true]);
  for (const controllers of [[kustomizeController("v1.8.5")], []]) {
    const { releases, err } = await run(...controllers);
    assert.equal(releases["prod-apps"].render.substitute.strict, false);
    assert.equal(/version is unknown, so a variable that is not set is assumed to be empty/.test(err), !controllers[0]);
  }
});

Deno.test("import flux: the bootstrap Kustomization never deploys Flux, even if its folder is not available", async () => {
  const { releases } = await importFiles({ "sync.yaml": [GIT, kustomization("flux-system", { path: "./elsewhere" })] });
  const targets = releases["flux-system"].render.kustomize.patches.map(({ target }: any) => target);
  assert.deepEqual(targets[1], { labelSelector: "app.kubernetes.io/part-of=flux" });
});

Deno.test("import flux: reads a live cluster without changing it or printing substituted Secret values", async () => {
  const sim = await startSimClusters({ names: ["c1"] });
  try {
    const client = await sim.cluster("c1").client();
    const post = (path: string, body: object) => client.raw<any>({ method: "POST", path, body });
    await post("/api/v1/namespaces", { apiVersion: "v1", kind: "Namespace", metadata: { name: "flux-system" } });
    await post("/api/v1/namespaces/flux-system/secrets", {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "vars" },
      data: { PASSWORD: btoa("hunter2") },
    });
    const inventory = (...ids: string[]) => ({
      status: { inventory: { entries: ids.map((id) => ({ id, v: "v1" })) } },
    });
    const labels = {
      "kustomize.toolkit.fluxcd.io/name": "apps",
      "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
    };
    const installed = [
      GIT,
      CHARTS,
      kustomization(
        "flux-system",
        {},
        inventory(
          "_flux-system__Namespace",
          "flux-system_source-controller_apps_Deployment",
          "flux-system_apps_kustomize.toolkit.fluxcd.io_Kustomization",
        ),
      ),
      kustomization(
        "apps",
        { postBuild: { substituteFrom: [{ kind: "Secret", name: "vars" }] } },
        inventory("_shop__Namespace", "flux-system_web_helm.toolkit.fluxcd.io_HelmRelease"),
      ),
      helmRelease("web", { values: { replicas: 2 } }, { metadata: { labels, finalizers: ["finalizers.fluxcd.io"] } }),
      helmRelease("db", { values: { login: "admin/hunter2" } }, { metadata: { labels } }),
    ];
    const getPlural = (kind: string) => `${kind.toLowerCase().replace(/y$/, "ie")}s`;
    for (const [kind, apiVersion] of new Map<string, string>(installed.map((o) => [o.kind, o.apiVersion]))) {
      const group = apiVersion.split("/")[0];
      const plural = getPlural(kind);
      const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
      const versions = [{ name: "v1", served: true, storage: true, schema }];
      await post("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
        apiVersion: "apiextensions.k8s.io/v1",
        kind: "CustomResourceDefinition",
        metadata: { name: `${plural}.${group}` },
        spec: { group, scope: "Namespaced", names: { kind, plural }, versions },
      });
    }
    for (const object of installed) {
      const path = `/apis/${object.apiVersion}/namespaces/flux-system/${getPlural(object.kind)}`;
      await eventually(() => client.raw({ method: "GET", path }), { timeout: 60_000 });
      await post(path, object);
    }
    const cluster = sim.cluster("c1");
    const handle = cluster.handle.bind(cluster);
    const methods = new Set<string>();
    cluster.handle = (request) => (methods.add(request.method), handle(request));
    await withTempDir(async (dir) => {
      await Deno.writeTextFile(join(dir, "kubeconfig"), cluster.kubeconfig());
      const { code, out, err, objects, releases } = await importFlux(
        "--kubeconfig",
        join(dir, "kubeconfig"),
        "--cluster",
        "c1",
      );
      assert.deepEqual([code, Object.keys(releases)], [1, ["c1-apps", "c1-web-chart"]], err);
      assert.deepEqual(releases["c1-web-chart"].dependsOn, [{ name: "c1-apps", until: "Applied" }]);
      assert.match(releases["c1-apps"].render.kustomize.patches[0].target.group, /helm\.toolkit/);
      assert.match(err, /db: not converted: it contains a value that Flux substituted from Secret flux-system\/vars/);
      assert.match(err, / 0 fields not carried over/);
      assert.doesNotMatch(out + err, /hunter2/);
      assert.deepEqual([...methods], ["GET"]);
      await assertAccepted(objects);
    });
  } finally {
    await sim.close();
  }
});

const listSuspended = ({ releases }: Result) => Object.keys(releases).filter((name) => releases[name].suspend);

Deno.test("import flux: everything below a suspended Kustomization is suspended and reported", async () => {
  const result = await importFiles({
    "clusters/prod/all.yaml": [GIT, CHARTS, SYNC, kustomization("gate", { suspend: true }), kustomization("open")],
    "gate/all.yaml": [kustomization("middle"), helmRelease("both")],
    "middle/all.yaml": [configMap("a"), helmRelease("deep", { suspend: false })],
    "open/all.yaml": [helmRelease("both")],
  });
  assert.deepEqual(listSuspended(result), ["prod-deep-chart", "prod-middle"]);
  assert.ok(result.releases["prod-both-chart"]);
  for (const name of ["deep", "middle"]) {
    assert.match(result.err, new RegExp(`/${name}: note: it is below the suspended Kustomization flux-system/gate`));
  }
  const unbuilt = await importFiles({
    "all.yaml": [GIT, CHARTS, kustomization("gate", { suspend: true })],
    "gate/kustomization.yaml": "resources: [all.yaml, missing.yaml]",
    "gate/all.yaml": [helmRelease("web")],
  });
  assert.deepEqual(listSuspended(unbuilt), ["web-chart"]);
});

Deno.test("import flux: a folder below clusters/ that another cluster applies is not a cluster", async () => {
  const { releases } = await importFiles({
    "clusters/prod/all.yaml": [GIT, CHARTS, SYNC, kustomization("extras", { path: "./clusters/extras" })],
    "clusters/prod/shared.yaml": [kustomization("shared", { path: "./clusters/edge/config" })],
    "clusters/extras/all.yaml": [helmRelease("web")],
    "clusters/edge/all.yaml": [helmRelease("cache")],
    "clusters/edge/config/a.yaml": [configMap("a")],
  });
  assert.deepEqual(Object.keys(releases), ["edge-cache-chart", "edge-flux-system", "prod-shared", "prod-web-chart"]);
});

Deno.test("import flux: resolves the copies of an ArtifactGenerator as source-watcher does", async () => {
  const cases: [path: string, expected: string | undefined, ...copies: [from: string, to: string][]][] = [
    ["./x/app", "x/app", ["x/app/", "x/app/"]],
    ["./app", "x/app", ["x/app", ""]],
    ["./", "x/app", ["x/app/**", "x/app/"]],
    ["./y/x/app", "x/app", ["x/*", "y"]],
    ["./x/app", "x/app", ["", ""]],
    ["./app", "x/app", ["x/app/", ""], ["x/base/**", "base/"]],
    ["./", undefined, ["x/app/", ""], ["x/base/", ""]],
    ["./app", undefined, ["x/app/", ""], ["x/base/a.yaml", "app/"]],
    ["./base", undefined, ["x/app/", ""]],
    ["./", undefined, ["x/app/a.yaml", ""]],
  ];
  const artifacts = cases.map(([, , ...copies], i) => ({
    name: `a${i}`,
    copy: copies.map(([from, to]) => ({ from: `@repo/${from}`, to: `@artifact/${to}` })),
  }));
  const sources = [{ alias: "repo", kind: "GitRepository", name: "git" }];
  const generator = flux("source", "ArtifactGenerator", "split", { sources, artifacts });
  const { releases } = await importFiles({
    "flux.yaml": [
      GIT,
      { ...generator, apiVersion: "source.extensions.fluxcd.io/v1beta1" },
      ...cases.map(([path], i) =>
        kustomization(`a${i}`, { path, sourceRef: { kind: "ExternalArtifact", name: `a${i}` } })
      ),
    ],
    "x/app/a.yaml": [configMap("a")],
    "x/base/a.yaml": [configMap("b")],
  });
  assert.deepEqual(cases.map((_, i) => releases[`a${i}`]?.source.git.path), cases.map(([, expected]) => expected));
});

Deno.test("import flux: finds the artifacts of a pathPattern, and those in other namespaces", async () => {
  const generator = (name: string, spec: object) => ({
    ...flux("source", "ArtifactGenerator", name, {
      sources: [{ alias: "repo", kind: "GitRepository", name: "git" }],
      ...spec,
    }),
    apiVersion: "source.extensions.fluxcd.io/v1beta1",
  });
  const artifact = (namespace: string, name: string, folder: string) => ({
    namespace,
    name,
    copy: [{ from: `@repo/${folder}/**`, to: "@artifact/" }],
  });
  const user = (name: string, namespace: string) =>
    kustomization(name, { path: "./", sourceRef: { kind: "ExternalArtifact", namespace, name } });
  const { err, releases } = await importFiles({
    "clusters/prod/all.yaml": [
      GIT,
      SYNC,
      generator("apps", {
        pathPattern: "@repo/teams/{team}/{app}/envs/{env}",
        artifacts: [artifact("{team}", "{app}-{env}", "teams/{team}/{app}/envs/{env}")],
      }),
      generator("fixed", { artifacts: [artifact("shop", "db-dev", "db")] }),
      user("my-web-eu-dev", "shop"),
      user("db-dev", "shop"),
      user("cart-dev", "other"),
    ],
    "teams/shop/My-Web/envs/eu-dev/a.yaml": [configMap("web")],
    "teams/shop/cart/envs/dev/a.yaml": [configMap("cart")],
    "db/a.yaml": [configMap("db")],
  });
  const paths = Object.values(releases).map(({ source }) => source.git.path);
  assert.deepEqual(paths.sort(), ["db", "teams/shop/My-Web/envs/eu-dev"], err);
  assert.match(err, /its source ExternalArtifact other\/cart-dev is not in the input/);
});

Deno.test("import flux: converts an inline OCIRepository like a referenced one", async () => {
  const spec = { url: "oci://registry.example.com/charts/web", ref: { tag: "1.2.0" }, secretRef: { name: "login" } };
  const { err, objects, releases } = await importFiles({
    "all.yaml": [
      flux("source", "OCIRepository", "web", { ...spec, interval: "7m" }),
      flux("helm", "HelmRelease", "referenced", { interval: "7m", chartRef: { kind: "OCIRepository", name: "web" } }),
      flux("helm", "HelmRelease", "inline", { interval: "7m", chart: { kind: "OCIRepository", spec } }),
    ],
  });
  assert.deepEqual(releases["inline-chart"]?.source, releases["referenced-chart"].source, err);
  assert.equal(objects.filter(({ kind }) => kind === "OCIRegistry").length, 1);
  assert.match(err, /3 objects: 3 converted, 0 converted with 0 fields not carried over/);
});

Deno.test("import flux: skips the files that .sourceignore excludes", async () => {
  const old = helmRelease("web", { releaseName: "old" });
  const { code, err, releases } = await importFiles({
    ".sourceignore": "/*\n!/live\n/live/more/\n!/live/more/db.yaml",
    ".archive/clusters/old/all.yaml": [old, { ...CHARTS, spec: { url: "https://old.example.com" } }],
    "live/.sourceignore": "a-*.yaml",
    "live/a-web.yaml": [old],
    "live/all.yaml": [CHARTS, helmRelease("web")],
    "live/more/db.yaml": [helmRelease("db")],
  });
  assert.equal(code, 0, err);
  assert.deepEqual(Object.values(releases).map(({ render }) => render.helm.releaseName), ["db", "web"]);
  assert.match(err, /a-web.yaml:1: HelmRelease flux-system\/web: note: it was skipped, because .sourceignore/);
});

Deno.test("import flux: follows a flux-instance chart's values to an OCI artifact of a subfolder", async () => {
  const sync = { kind: "OCIRepository", url: "oci://example.com/fleet", ref: "main", path: "./clusters/prod" };
  const values = JSON.stringify({ instance: { sync } });
  const resources = [helmRelease("flux-instance", { values: { instance: { sync } } })];
  const variants = [
    {
      "k8s/flux/kustomization.yaml": "configMapGenerator: [{name: v, files: [values.yaml=v.yaml]}]",
      "k8s/flux/v.yaml": values,
    },
    { "k8s/flux/a.yaml": [{ ...configMap("v"), data: { "values.yaml": values } }] },
    { "k8s/flux/a.yaml": [{ apiVersion: "fluxcd.controlplane.io/v1", kind: "ResourceSet", spec: { resources } }] },
  ];
  for (const variant of variants) {
    const { releases, err } = await importFiles({
      ...variant as object,
      ".git/HEAD": "",
      "k8s/clusters/prod/a.yaml": [
        kustomization("apps", { sourceRef: { kind: "OCIRepository", name: "flux-system" } }),
      ],
      "k8s/apps/all.yaml": [CHARTS, helmRelease("web"), configMap("a")],
    });
    assert.deepEqual(Object.keys(releases), ["prod-apps", "prod-web-chart"], err);
    assert.equal(releases["prod-apps"].source.oci.path, "apps");
  }
});

Deno.test("import flux: reports a value that is set both inline and by a targetPath", async () => {
  const valuesFrom = ["db.user", "db.password", "env[0].value", "a\\.b"]
    .map((targetPath) => ({ kind: "Secret", name: "db", targetPath }));
  const values = { db: { password: "x" }, env: [{ value: "x" }], "a.b": 1 };
  const { err } = await importFiles({ "all.yaml": [CHARTS, helmRelease("web", { valuesFrom, values })] });
  assert.deepEqual(err.match(/\d(?=\].targetPath: spec.values also sets)/g), ["1", "2", "3"]);
});

Deno.test("import flux: runs a chart's tests if they can fail the HelmRelease", async () => {
  const ignoring = (ignoreTestFailures: boolean) => ({ upgrade: { remediation: { ignoreTestFailures } } });
  const { err, releases } = await importFiles({
    "all.yaml": [
      CHARTS,
      helmRelease("enabled", { test: { enable: true } }),
      helmRelease("strict", { test: { enable: true, ignoreFailures: true }, ...ignoring(false) }),
      helmRelease("disabled", { test: { enable: false, timeout: "1m" } }),
      helmRelease("lenient", { test: { enable: true }, ...ignoring(true) }),
      helmRelease("filtered", { test: { enable: true, filters: [{ name: "slow", exclude: true }] } }),
    ],
  });
  const tested = Object.keys(releases).filter((name) => JSON.stringify(releases[name]).includes('"runTests":true'));
  assert.deepEqual(tested.sort(), ["enabled-chart", "strict-chart"]);
  assert.deepEqual(err.match(/\w+(?=: not carried over: spec\.test)/g)?.sort(), ["filtered", "lenient"]);
});
