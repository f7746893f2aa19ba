/** What a root makes of a Flux repository, without a running Convoy. */
import assert from "node:assert/strict";
import { parseYaml, toYaml } from "../../../shared/base/yaml/mod.ts";
import { type Commit, follow } from "../../support/following/conversion.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import type { Files } from "../../support/following/root.ts";
import { documents } from "../../support/import/argocd.ts";
import {
  configMap,
  flux,
  helmRelease,
  kustomization,
  kustomizeController,
} from "../../support/import/flux_repository.ts";

function followFlux(files: Files = {}, ...objects: object[]): ReturnType<typeof follow> {
  const { objects: entry, files: base } = FLUX_REPOSITORY;
  return follow({ ...FLUX_REPOSITORY, objects: [...entry, ...objects], files: { ...base, ...files } });
}

function readTags({ specs }: Commit): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(specs).flatMap(([name, { render }]) => render?.helm ? [[name, render.helm.values?.["tag"]]] : []),
  );
}

/** Returns every error, difference and warning. */
function listRemarks({ specs, notes }: Commit): string[] {
  const own = Object.entries(specs).flatMap(([name, { convertedFrom }]) =>
    [convertedFrom!.error ?? [], convertedFrom!.differences ?? []].flat().map((text) => `${name}: ${text}`)
  );
  const all = [...own, ...notes];
  assert.doesNotMatch(all.join("\n"), / -f\b|the input|import again|is fixed/);
  return all;
}

function assertRemarks(commit: Commit, ...patterns: RegExp[]): void {
  const remarks = listRemarks(commit);
  assert.equal(remarks.length, patterns.length, remarks.join("\n"));
  for (const [i, pattern] of patterns.entries()) assert.match(remarks[i]!, pattern);
}

const settings = (data: object) => ({
  ...configMap("vars"),
  metadata: { namespace: "flux-system", name: "vars" },
  data,
});
const FROM_VARS = { postBuild: { substituteFrom: [{ kind: "ConfigMap", name: "vars" }] } };
const WITH_VARIABLES = {
  "clusters/prod/vars.yaml": documents(settings({ RELEASE: "web" })),
  "apps/cart.yaml": documents(kustomization("cart", FROM_VARS)),
};
const gate = (value: boolean): string => `--feature-gates=OOMWatch=true,StrictPostBuildSubstitutions=${value}`;
const instance = (spec: object): Files => ({
  // The last folder of the tree defines the version.
  "pay/flux.yaml": fluxChart("flux", "1", { values: { instance: spec } }),
});

const INSTALLATIONS: Record<string, [isStrict: boolean, external: object[], files?: Files]> = {
  "Flux 2.9": [true, [kustomizeController("v1.9.0")]],
  "Flux 2.9 without the gate": [false, [kustomizeController("v1.9.0", gate(false))]],
  "Flux 2.8": [false, [kustomizeController("v1.8.5@sha256:0")]],
  "Flux 2.8 with the gate": [true, [kustomizeController("v1.8.5", gate(true))]],
  "an upgrade in Git": [true, [kustomizeController("v1.8.5", gate(false))], {
    "clusters/prod/flux.yaml": documents(kustomizeController("v1.10.0")),
  }],
  "an instance of Flux 2.8": [false, [], instance({ distribution: { version: "2.8.x" } })],
  "an instance of any version": [
    false,
    [kustomizeController("v1.8.5")],
    instance({ distribution: { version: "2.x" } }),
  ],
};
for (const [name, [isStrict, external, files]] of Object.entries(INSTALLATIONS)) {
  Deno.test(`with ${name}, a mistyped variable ${isStrict ? "stops its Kustomization" : "is empty"}`, async () => {
    const push = followFlux({ ...WITH_VARIABLES, ...files }, ...external);
    const before = await push();
    assertRemarks(before);
    assert.equal(before.specs["cart"]!.render.substitute!.strict, isStrict ? undefined : false);
    const after = await push({
      "cart/other.yaml": fluxChart("other", "v${RELAESE}"),
      "cart/release.yaml": fluxChart("cart", "2"),
      "pay/release.yaml": fluxChart("pay", "2"),
    });
    assert.equal(readTags(after)["pay.default"], "2");
    assert.equal(readTags(after)["cart.default"], isStrict ? "1" : "2");
    assert.equal("other.default" in after.specs, !isStrict);
    assertRemarks(
      after,
      ...isStrict ? [/^cart: .*RELAESE in spec\.values\.tag of HelmRelease other in cart\/other\.yaml/] : [],
    );
  });
}

const REFUSED: Record<string, [Files, RegExp]> = {
  "a variable in another Flux object": [
    { "cart/a.yaml": documents(kustomization("a", { path: "${NOPE}" })) },
    /NOPE in spec\.path/,
  ],
  "a variable in a manifest": [
    { "cart/a.yaml": documents({ ...configMap("a"), data: { a: "${NOPE}" } }) },
    /NOPE in data\.a/,
  ],
  "an invalid expression": [
    { "cart/a.yaml": documents({ ...configMap("a"), data: { a: "${a b}" } }) },
    /data\.a of ConfigMap a/,
  ],
  "an invalid key": [
    { "clusters/prod/vars.yaml": documents(settings({ "a-b": "1" })) },
    /"a-b" of ConfigMap flux-system\/vars/,
  ],
};
for (const [name, [files, error]] of Object.entries(REFUSED)) {
  Deno.test(`${name} that Flux refuses changes nothing of its Kustomization`, async () => {
    const push = followFlux(WITH_VARIABLES, kustomizeController("v1.9.0"));
    const before = await push();
    const after = await push({ ...files, "cart/release.yaml": fluxChart("cart", "2") });
    assertRemarks(after, error);
    assert.deepEqual({ ...after.specs, cart: 0 }, { ...before.specs, cart: 0 });
  });
}

Deno.test("without Flux's version, the assumption is named", async () => {
  const push = followFlux(WITH_VARIABLES);
  const assumption = /version is unknown, so a variable that is not set is assumed to be an error/;
  assertRemarks(
    await push({ "cart/release.yaml": fluxChart("cart", "${TAG:=1}", { releaseName: "${RELEASE}" }) }),
    assumption,
  );
  assertRemarks(await push({ "cart/release.yaml": fluxChart("cart", "${TAG}") }), assumption, assumption);
});

Deno.test("without any variable, a Flux object stays as it is written", async () => {
  const postBuild = { substituteFrom: [{ kind: "ConfigMap", name: "vars", optional: true }] };
  const push = followFlux({
    "apps/cart.yaml": documents(kustomization("cart", { postBuild })),
    "cart/release.yaml": fluxChart("cart", "$$1", { commonMetadata: { annotations: { a: "${A:=b}" } } }),
  }, kustomizeController("v1.9.0"));
  const { render } = (await push()).specs["cart.default"]!;
  assert.deepEqual([render.commonAnnotations, render.helm!.values], [{ a: "${A:=b}" }, { tag: "$$1" }]);
  assert.equal(render.substitute!.strategy, "WithVariables");
  const { specs } = await push({ "clusters/prod/vars.yaml": documents(settings({ B: "c" })) });
  assert.deepEqual(specs["cart.default"]!.render.commonAnnotations, { a: "b" });
});

Deno.test("the children of a suspended Kustomization keep their specs, and follow their own folders", async () => {
  const suspend = (name: string, suspend: boolean, spec = {}): string =>
    documents(kustomization(name, { suspend, ...spec }));
  const push = followFlux();
  const before = await push();
  const suspended = await push({
    "clusters/prod/apps.yaml": suspend("apps", true),
    "apps/kustomization.yaml": "resources: [cart.yaml]",
    "apps/cart.yaml": suspend("cart", false, { path: "./missing" }),
  });
  for (const { convertedFrom } of Object.values(suspended.specs)) delete convertedFrom!.keptWithout;
  assert.deepEqual(suspended.specs, before.specs);
  assertRemarks(suspended);
  assert.deepEqual(readTags(await push({ "pay/release.yaml": fluxChart("pay", "2") })), {
    "cart.default": "1",
    "pay.default": "2",
  });

  const resumed = await push({
    "clusters/prod/apps.yaml": suspend("apps", false),
    "apps/cart.yaml": suspend("cart", true),
    "cart/release.yaml": fluxChart("cart", "2"),
  });
  assertRemarks(resumed);
  assert.deepEqual(readTags(resumed), { "cart.default": "1" });
  assert.deepEqual([resumed.specs["cart"]!.suspend, resumed.specs["cart.default"]!.suspend], [true, undefined]);
  assert.deepEqual(readTags(await push({ "apps/cart.yaml": suspend("cart", false) })), { "cart.default": "2" });
});

Deno.test("a Kustomization that was suspended from the start says that Flux may have other specs", async () => {
  const push = followFlux({ "apps/pay.yaml": documents(kustomization("pay", { suspend: true })) });
  await push();
  const commit = await push({ "pay/release.yaml": fluxChart("pay", "2") });
  assert.equal(readTags(commit)["pay.default"], "1");
  assertRemarks(commit, /^pay\.default: Kustomization flux-system\/pay was already suspended/);
});

Deno.test("a folded text in the values has the blank line that Flux adds", async () => {
  const chart = toYaml(parseYaml(fluxChart("sum", "TEXT")).value);
  const commit = await followFlux({
    "clusters/prod/sum.yaml": chart.replace("TEXT", ">-\n      sum(\n        up\n      )"),
  })();
  assert.ok(Object.values(readTags(commit)).includes("sum(\n\n  up\n)"));
  assertRemarks(commit);
});

Deno.test("a source's failure appears in the Releases that use it", async () => {
  const source = (spec: object): string => documents(flux("source", "HelmRepository", "charts", spec));
  const push = followFlux({ "pay/release.yaml": documents(helmRelease("pay")), "pay/source.yaml": source({}) });
  assert.match(
    listRemarks(await push())[0]!,
    /HelmRepository flux-system\/charts in pay\/source\.yaml .*spec\.url is not set/,
  );
  assertRemarks(await push({ "pay/source.yaml": undefined }), /source HelmRepository flux-system\/charts is not among/);
  assertRemarks(await push({ "pay/source.yaml": source({ url: "https://charts.example.com" }) }));
});

Deno.test("a Kustomization at a tag needs its own root for Flux objects", async () => {
  const source = flux("source", "GitRepository", "tag", { url: FLUX_REPOSITORY.url, ref: { tag: "v1" } });
  const sourceRef = { kind: "GitRepository", name: "tag" };
  const commit = await followFlux({ "apps/pay.yaml": documents(source, kustomization("pay", { sourceRef })) })();
  assertRemarks(commit, /^pay: the root does not read GitRepository flux-system\/tag.*own root/);
  assert.match(commit.specs["pay"]!.render.kustomize!.patches![0]!.target!.group!, /helm\.toolkit\.fluxcd\.io/);
});

Deno.test("an entry point in an OCI artifact is read from the folder that has its path", async () => {
  const sourceRef = { kind: "OCIRepository", name: "fleet" };
  const source = flux("source", "OCIRepository", "fleet", { url: "oci://registry.example.com/fleet" });
  const commit = await follow({
    ...FLUX_REPOSITORY,
    objects: [source, kustomization("flux-system", { path: "./clusters/prod", sourceRef })],
    files: {
      "deploy/clusters/prod/web.yaml": documents(kustomization("web", { sourceRef })),
      "deploy/web/all.yaml": documents(configMap("web")),
    },
  })();
  assertRemarks(commit, /OCI artifact is taken to have the content of "deploy"/);
  const { source: { oci }, convertedFrom } = commit.specs["web"]!;
  assert.deepEqual([oci!.path, convertedFrom!.file], ["web", "deploy/clusters/prod/web.yaml"]);
});

Deno.test("a chart that installs Flux observes like any other", async () => {
  const source = flux("source", "HelmRepository", "charts", { url: "https://charts.example.com" });
  const commit = await followFlux({ "pay/flux.yaml": documents(source, helmRelease("flux-operator")) })();
  assertRemarks(commit);
  const { suspend, observeOnly, deletionPolicy } = commit.specs["flux-operator.flux-system"]!;
  assert.deepEqual([suspend, observeOnly, deletionPolicy], [undefined, true, "Orphan"]);
});

Deno.test("a commit builds only the folders whose files it changes or adds", async () => {
  const push = followFlux();
  await push();
  assert.deepEqual((await push({ "README.md": "Unrelated", "charts/app/values.yaml": "a: 1" })).builds, []);
  const edited = await push({ "pay/release.yaml": fluxChart("pay", "counted") });
  assert.deepEqual([edited.builds, readTags(edited)["pay.default"]], [["pay"], "counted"]);
  const added = await push({ "cart/added.yaml": fluxChart("added", "counted") });
  assert.deepEqual([added.builds, readTags(added)["added.default"]], [["cart"], "counted"]);
});

Deno.test("a flag in Git changes how the Releases of unchanged folders substitute", async () => {
  const push = followFlux({ ...WITH_VARIABLES, "cart/release.yaml": fluxChart("cart", "${RELEASE}") });
  for (const isStrict of [true, false]) {
    const { specs } = await push({
      "clusters/prod/flux.yaml": documents(kustomizeController("v1.9.0", gate(isStrict))),
    });
    assert.equal(specs["cart.default"]!.render.substitute!.strict, isStrict ? undefined : false);
  }
});

Deno.test("an application that uses a credential which the root does not store cannot be switched", async () => {
  const inline = kustomization("extra", { path: "./extra", postBuild: { substitute: { TOKEN: "<redacted>" } } });
  const { specs } = await followFlux(
    {
      "apps/cart.yaml": documents(kustomization("cart", FROM_VARS)),
      "cart/release.yaml": fluxChart("cart", "1", { releaseName: "${RELEASE}" }),
      "extra/map.yaml": documents({ ...configMap("extra"), data: { token: "${TOKEN}" } }),
    },
    inline,
    settings({ RELEASE: "<redacted>" }),
  )();
  const blocked = Object.entries(specs).filter(([, { convertedFrom }]) =>
    convertedFrom!.blockers || convertedFrom!.error
  );
  assert.deepEqual(blocked.map(([name]) => name).sort(), ["cart.default", "extra"]);
});
