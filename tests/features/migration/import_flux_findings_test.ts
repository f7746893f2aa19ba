/** Tests that `convoy import flux` carries over or reports protections, settings and its own assumptions. */
import assert from "node:assert/strict";
import {
  CHARTS,
  configMap,
  flux,
  GIT,
  helmRelease,
  importFiles,
  kustomization,
  readSection,
  SYNC,
} from "../../support/import/flux_repository.ts";

const annotated = (key: string, value: string) => ({
  metadata: { annotations: { [`kustomize.toolkit.fluxcd.io/${key}`]: value } },
});
const controller = (name: string, ...args: string[]) => ({
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name, namespace: "flux-system", labels: { "app.kubernetes.io/part-of": "flux" } },
  spec: { template: { spec: { containers: [{ name: "manager", args }] } } },
});
const importCluster = (objects: object[], files: Record<string, string | object[]> = {}) =>
  importFiles({ "clusters/prod/all.yaml": [SYNC, GIT, CHARTS, ...objects], "apps/a.yaml": [configMap("a")], ...files });

Deno.test("a path that leaves the source is resolved inside it, as in Flux", async () => {
  const { code, err, releases } = await importFiles({
    "clusters/prod/all.yaml": [
      kustomization("flux-system", { path: "../clusters/prod" }),
      GIT,
      kustomization("apps", { path: "../../x/../apps" }),
      kustomization("next", { path: "/apps", dependsOn: [{ name: "apps" }] }),
    ],
    "apps/a.yaml": [configMap("a")],
  });
  assert.equal(code, 0, err);
  assert.equal(releases["prod-apps"].source.git.path, "apps");
  assert.deepEqual(releases["prod-next"].dependsOn, [{ name: "prod-apps", until: "Applied" }]);
});

Deno.test("import flux: a Flux object that is protected from pruning becomes a protected Release", async () => {
  const { objects } = await importCluster(
    [
      helmRelease("db", {}, annotated("prune", "disabled")),
      helmRelease("web"),
      kustomization("kept", { prune: false }),
    ],
    { "kept/a.yaml": [helmRelease("store")] },
  );
  const isProtected = objects.filter(({ metadata }) => metadata.annotations?.["convoy.kumodo.io/prune"] === "Disabled");
  assert.deepEqual(isProtected.map(({ metadata }) => metadata.name), ["prod-db-chart", "prod-store-chart"]);
});

Deno.test("import flux: carries over or reports the flags of the controllers", async () => {
  const result = await importCluster([
    controller(
      "kustomize-controller",
      "--log-level=info",
      "--no-remote-bases=true",
      "--feature-gates=StrictPostBuildSubstitutions=true",
    ),
    controller("helm-controller", "--default-service-account", "tenant", "--no-cross-namespace-refs=true"),
    kustomization("apps", { postBuild: { substitute: { A: "a" } } }),
    helmRelease("web"),
  ]);
  assert.equal(result.releases["prod-apps"].render.substitute.strict, undefined);
  assert.equal(result.releases["prod-web-chart"].serviceAccountName, "tenant");
  assert.match(
    readSection(result, "Can change what"),
    /--no-cross-namespace-refs[^]*--no-remote-bases|--no-remote-bases[^]*--no-cross/,
  );
  assert.doesNotMatch(result.err, /log-level|were not found/);
});

Deno.test("import flux: a multi-tenant FluxInstance sets the default ServiceAccount", async () => {
  const instance = { apiVersion: "fluxcd.controlplane.io/v1", kind: "FluxInstance", metadata: { name: "flux" } };
  const { releases } = await importCluster([
    { ...instance, spec: { cluster: { multitenant: true } } },
    helmRelease("a"),
  ]);
  assert.equal(releases["prod-a-chart"].serviceAccountName, "default");
});

const applied = (status: object, metadata: object = {}) => ({ status, metadata });
const FINDINGS: Record<string, [string, RegExp, object[], Record<string, string | object[]>?]> = {
  "missing controllers": ["Can change what", /flags of Flux's controllers were not found/, [helmRelease("a")]],
  "the deletion of Flux objects": ["Can delete", /not suspended/, [helmRelease("a")]],
  "a ResourceSet": ["Not converted", /ReleaseSet/, [
    { apiVersion: "fluxcd.controlplane.io/v1", kind: "ResourceSet", metadata: { name: "a" }, spec: {} },
  ]],
  "an encrypted Flux object": ["Not converted", /encrypted/, [helmRelease("a", {}, { sops: { version: "3" } })]],
  "an unknown deletion policy": ["Not converted", /deletionPolicy/, [
    kustomization("apps", { deletionPolicy: "Keep" }),
  ]],
  "an object that Flux only creates": ["Can change what", /may differ from Git/, [
    helmRelease("a", {}, annotated("ssa", "IfNotPresent")),
  ]],
  "the account of an omitted Kustomization": ["Can change what", /serviceAccountName/, [
    kustomization("team", { serviceAccountName: "team" }),
  ], { "team/a.yaml": [helmRelease("a")] }],
  "a user's object with Flux's label": ["Can change what", /ConfigMap dashboards/, [{
    ...configMap("a"),
    metadata: { name: "dashboards", labels: { "app.kubernetes.io/part-of": "flux" } },
  }]],
  "another branch in the working tree": ["Can change what", /working tree has the branch "dev"/, [], {
    ".git/HEAD": "ref: refs/heads/dev\n",
  }],
  "a retry interval": ["Without effect", /retryInterval/, [kustomization("apps", { retryInterval: "1m" })]],
};
for (const [name, [section, text, objects, files]] of Object.entries(FINDINGS)) {
  Deno.test(`import flux: the summary has a line for ${name}`, async () => {
    const result = await importCluster(objects, files);
    assert.match(readSection(result, section), text, result.err);
  });
}

Deno.test("import flux: uses the status of objects from a cluster", async () => {
  const result = await importFiles({
    "dump.yaml": [
      GIT,
      CHARTS,
      helmRelease(
        "renamed",
        {},
        applied({ history: [{ name: "old", namespace: "flux-system", chartVersion: "1.0.0" }] }),
      ),
      kustomization(
        "behind",
        {},
        applied({ lastAppliedRevision: "main@sha1:a", lastAttemptedRevision: "main@sha1:b" }),
      ),
      helmRelease(
        "failing",
        {},
        applied({ conditions: [{ type: "Ready", status: "False", reason: "UpgradeFailed" }] }),
      ),
      helmRelease("generated", {}, applied({}, { labels: { "resourceset.fluxcd.controlplane.io/name": "set" } })),
      flux("image", "ImageUpdateAutomation", "all", {}, applied({})),
    ],
  });
  assert.equal(result.releases["renamed-chart"].render.helm.releaseName, "old");
  assert.match(result.err, /behind: note: Flux has applied "main@sha1:a", not "main@sha1:b"/);
  assert.match(result.err, /failing: note: it is not ready in Flux \("UpgradeFailed"\)/);
  assert.match(result.err, /generated: not converted: ResourceSet set generates it/);
  assert.match(readSection(result, "Can change what"), /markers were not found/);
});

Deno.test("each difference from Flux has one line in the summary", async () => {
  const settings = {
    install: { remediation: { retries: 2 } },
    upgrade: { cleanupOnFail: true },
    rollback: { cleanupOnFail: true },
  };
  const result = await importCluster([kustomization("apps"), helmRelease("a", settings), helmRelease("b", settings)]);
  const lines = readSection(result, "Can change").split("\n");
  for (const pattern of [/cleanupOnFail/, /prunes only/, /JSON file/, /without uninstalling/]) {
    assert.equal(lines.filter((line) => pattern.test(line)).length, 1, `${pattern}\n${result.err}`);
  }
});

Deno.test("an object with Flux's label stays in a folder that does not install Flux", async () => {
  const monitor = { ...controller("metrics"), apiVersion: "monitoring.coreos.com/v1", kind: "PodMonitor" };
  const { releases, err } = await importCluster([kustomization("apps")], { "apps/monitor.yaml": [monitor] });
  assert.equal(releases["prod-apps"].render?.kustomize, undefined);
  assert.doesNotMatch(err, /own controllers|PodMonitor/);
});

Deno.test("the summary names a source whose files are not in the input", async () => {
  const result = await importCluster([
    flux("source", "GitRepository", "vendor", { url: "https://git.example.com/vendor" }),
    kustomization("absent", { sourceRef: { kind: "GitRepository", name: "vendor" } }),
  ], { ".git/config": `[remote "origin"]\n url = ${GIT.spec.url}\n` });
  assert.match(readSection(result, "Can change"), /flux-system\/vendor .*\.sourceignore/);
  assert.match(readSection(result, "Can change"), /flux-system\/vendor .*add a clone/);
});

Deno.test("only a Deployment of Flux's own controllers makes a folder an installation", async () => {
  const importWith = (name: string) => {
    const deployment = controller(name);
    deployment.metadata.namespace = "gitops";
    return importCluster([kustomization("apps")], { "apps/deployment.yaml": [deployment] });
  };
  const { releases, err } = await importWith("exporter");
  assert.equal(releases["prod-apps"].render?.kustomize, undefined, err);
  for (const name of ["source-controller", "helm-controller-shard1"]) {
    assert.match((await importWith(name)).err, /own controllers are left out/);
  }
});

Deno.test("retries that Flux has for only one of install and upgrade are reported", async () => {
  const retries = { remediation: { retries: 3 } };
  const summarize = async (spec: object) => readSection(await importCluster([helmRelease("a", spec)]), "Can change");
  assert.match(await summarize({ install: retries }), /also retries a failed upgrade/);
  assert.match(await summarize({ install: { strategy: { name: "RetryOnFailure" } } }), /also retries a failed upgrade/);
  assert.match(await summarize({ upgrade: retries }), /also retries a failed install/);
  assert.doesNotMatch(await summarize({ install: retries, upgrade: retries }), /also retries/);
  assert.doesNotMatch(await summarize({}), /also retries/);
});

Deno.test("import flux: the placeholder in a reftable repository's HEAD is not a branch", async () => {
  const { err } = await importCluster([], { ".git/HEAD": "ref: refs/heads/.invalid\n" });
  assert.doesNotMatch(err, /working tree has the branch/);
});

Deno.test("a folded text that Flux changes is named", async () => {
  const manifest = (name: string, text: string): string =>
    `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}}\ndata:\n  a: ${text}\n  b: c`;
  const { out, err } = await importFiles({
    "flux.yaml": [GIT, kustomization("cart")],
    "cart/a.yaml": manifest("indented", ">-\n    sum(\n      up\n    )"),
    "cart/b.yaml": manifest("flat", ">-\n    one\n    two"),
    "cart/c.yaml": manifest("literal", "|\n    nested: >\n      one\n        two"),
  });
  const named = (out + err).replaceAll(/[\s#]+/g, " ").matchAll(/folded text \(>\) in ConfigMap (\w+)/g);
  assert.deepEqual(new Set(named.map(([, name]) => name)), new Set(["indented"]));
});
