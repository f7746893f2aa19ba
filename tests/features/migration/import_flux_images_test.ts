/** Tests how `convoy import flux` converts and reports the markers of update tools. */
import assert from "node:assert/strict";
import { toYaml } from "../../../shared/base/yaml/mod.ts";
import {
  CHARTS,
  flux,
  GIT,
  helmRelease,
  importFiles,
  kustomization,
  readSection,
  type Result,
  SYNC,
} from "../../support/import/flux_repository.ts";

const WEB = "registry.example.com/team/web";
const FOLLOWED = { name: "web", registry: "", repository: "team/web", semver: "1.x", useDigest: false };

/** Returns YAML in which the suffix `<POLICY>` of a value has become a marker. */
const marked = (...objects: object[]): string =>
  objects.map((object) => toYaml(object)).join("---\n")
    .replace(/<([\w:-]+)>(["']?)/g, '$2 # {"$$imagepolicy": "flux-system:$1"}');
const deployment = (name: string, image: string, rest: object = {}) => ({
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name },
  spec: { template: { spec: { containers: [{ name: "app", image, ...rest }] } } },
});

interface Options {
  apps?: object;
  automation?: object;
  policy?: object;
  repository?: object;
}

function importApps(files: Record<string, string>, options: Options = {}): Promise<Result> {
  return importFiles({
    "clusters/prod/sync.yaml": [SYNC, { ...GIT, spec: { ...GIT.spec, ref: { branch: "main" } } }, CHARTS],
    "clusters/prod/apps.yaml": marked(kustomization("apps", options.apps)),
    "clusters/prod/images.yaml": [
      flux("image", "ImageRepository", "web", { image: WEB, interval: "5m", ...options.repository }),
      flux("image", "ImagePolicy", "web", {
        imageRepositoryRef: { name: "web" },
        policy: { semver: { range: "1.x" } },
        ...options.policy,
      }),
      flux("image", "ImageUpdateAutomation", "all", {
        sourceRef: { kind: "GitRepository", name: "git" },
        git: { push: { branch: "main" } },
        ...options.automation,
      }),
    ],
    ...files,
  });
}

function listImages({ releases }: Result, name = "prod-apps"): object[] | undefined {
  return releases[name].images?.map((image: object) => ({ ...image, registry: "" }));
}

const MANIFEST = { "apps/web.yaml": marked(deployment("web", `${WEB}:1.0.0<web>`)) };
const BASE = { "base/web.yaml": marked(deployment("web", WEB)), "base/kustomization.yaml": "resources: [web.yaml]" };
const overlay = (settings: object) => ({ "apps/kustomization.yaml": marked({ resources: ["../base"], ...settings }) });

Deno.test("a marker in a manifest becomes a followed image with its registry", async () => {
  const result = await importApps(MANIFEST, {
    repository: { secretRef: { name: "pull" } },
    policy: { policy: { numerical: { order: "desc" } }, filterTags: { pattern: "^b(?P<n>\\d+)$", extract: "$n" } },
  });
  const { semver: _, ...rest } = FOLLOWED;
  assert.deepEqual(listImages(result), [
    { ...rest, order: "Numerical", descending: true, pattern: "^b(?P<n>\\d+)$", extract: "$n" },
  ], result.err);
  const registry = result.objects.find(({ kind }) => kind === "OCIRegistry");
  assert.equal(registry.metadata.name, result.releases["prod-apps"].images[0].registry);
  assert.deepEqual(registry.spec, {
    url: "oci://registry.example.com",
    interval: "5m",
    secretRef: { name: "prod-flux-system-pull" },
  });
  assert.match(result.err, / 0 fields not carried over, 0 not converted, 0 out of scope/);
});

const CONVERTED: Record<string, [Record<string, string>, Options?, object?]> = {
  "a kustomization's images": [{ ...BASE, ...overlay({ images: [{ name: WEB, newTag: "1.0.0<web:tag>" }] }) }],
  "the patch of an overlay": [{
    ...BASE,
    ...overlay({ patches: [{ path: "patch.yaml" }] }),
    "apps/patch.yaml": marked(deployment("web", `${WEB}:1.0.0<web>`)),
  }],
  "a Kustomization's images": [{ "apps/web.yaml": marked(deployment("web", "app")) }, {
    apps: { images: [{ name: "app", newName: `${WEB}<web:name>`, newTag: "1.0.0<web:tag>" }] },
  }],
  "a Kustomization's structured patch": [{ ...BASE, ...overlay({}) }, {
    apps: { patchesStrategicMerge: [deployment("web", `${WEB}:1.0.0<web>`)] },
  }],
  "a reference with a digest": [MANIFEST, { policy: { digestReflectionPolicy: "Always" } }, { useDigest: true }],
  "a variable": [{ "apps/web.yaml": marked(deployment("web", `${WEB}:\${TAG}`)) }, {
    apps: { postBuild: { substitute: { TAG: "1.0.0<web:tag>" } } },
  }, { assign: [{ variable: "TAG" }] }],
};
for (const [name, [files, options, fields]] of Object.entries(CONVERTED)) {
  Deno.test(`converts a marker in ${name}`, async () => {
    const result = await importApps(files, options);
    assert.deepEqual(listImages(result), [{ ...FOLLOWED, ...fields }], result.err);
    assert.doesNotMatch(result.err, /is not converted/);
    assert.doesNotMatch(result.out, /marker/i);
  });
}

Deno.test("converts markers in a HelmRelease's values, also through a parent's variable", async () => {
  const values = { image: { tag: "1.0.0<web:tag>" }, "a.b": [{ image: `${WEB}:1.0.0<web>` }], label: "v${TAG}" };
  const result = await importApps({ "apps/web.yaml": marked(helmRelease("web", { values })) }, {
    apps: { postBuild: { substitute: { TAG: "1.0.0<web:tag>" } } },
  });
  const assign = [
    { value: "a\\.b[0].image", format: `${WEB}:{tag}` },
    { value: "image.tag" },
    { value: "label", format: "v{tag}" },
  ];
  assert.deepEqual(listImages(result, "prod-web-chart"), [{ ...FOLLOWED, assign }], result.err);
  assert.equal(result.releases["prod-web-chart"].render.helm.values.label, "v1.0.0");
});

Deno.test("the marker of a chart version or an artifact's tag becomes a range, if the policy scans it", async () => {
  const sourceRef = { kind: "HelmRepository", name: "oci" };
  const result = await importApps({
    "apps/all.yaml": marked(
      flux("source", "HelmRepository", "oci", { type: "oci", url: "oci://registry.example.com/team" }),
      flux("source", "OCIRepository", "web", { url: `oci://${WEB}`, ref: { tag: "${VERSION}" } }),
      helmRelease("ref", { chart: null, chartRef: { kind: "OCIRepository", name: "web" } }),
      ...["web", "other"].map((chart) =>
        helmRelease(chart, { chart: { spec: { chart, version: "1.0.0<web:tag>", sourceRef } } })
      ),
    ),
  }, { apps: { postBuild: { substitute: { VERSION: "1.0.0<web:tag>" } } } });
  const { releases, err } = result;
  assert.equal(releases["prod-web-chart"].source.chart.version, "1.x", err);
  assert.equal(releases["prod-ref-chart"].source.oci.semver, "1.x");
  assert.equal(releases["prod-other-chart"].source.chart.version, "1.0.0");
  assert.match(err, /HelmRelease flux-system\/other: note: .*Updates stop.*"spec\.chart\.spec\.version"/);
});

Deno.test("an image field that a Release would not replace is not another use", async () => {
  const result = await importApps({
    ...MANIFEST,
    "apps/scan.yaml": marked(
      flux("image", "ImageRepository", "second", { image: WEB }),
      { apiVersion: "example.com/v1", kind: "Scan", metadata: { name: "web" }, spec: { image: WEB } },
    ),
  });
  assert.deepEqual(listImages(result), [FOLLOWED], result.err);
});

const KEPT: Record<string, [RegExp, Record<string, string>, Options?]> = {
  "a push branch": [/pushes to another branch/, {}, { automation: { git: { push: { branch: "review" } } } }],
  "a refspec": [/pushes to another branch/, {}, { automation: { git: { push: { refspec: "HEAD:refs/for/main" } } } }],
  "a suspended automation": [/is suspended/, {}, { automation: { suspend: true } }],
  "another path": [/no ImageUpdateAutomation/, {}, { automation: { update: { path: "./app" } } }],
  "a policy selector": [/no ImageUpdateAutomation/, {}, {
    automation: { policySelector: { matchLabels: { a: "b" } } },
  }],
  "an automation that needs a variable from the cluster": [/cannot be read/, {
    "clusters/prod/sync.yaml": marked({
      ...SYNC,
      spec: { ...SYNC.spec, postBuild: { substituteFrom: [{ kind: "Secret", name: "vars" }] } },
    }, GIT),
  }, { automation: { git: { push: { branch: "${BRANCH}" } } } }],
  "excluded tags": [/exclusionList/, {}, { repository: { exclusionList: ["1.0.1"] } }],
  "a mirror": [/scans an image other than/, {
    "apps/web.yaml": marked(deployment("web", "mirror.io/web:1.0.0<web:tag>")),
  }],
  "an unmarked use": [/would start to follow/, { "apps/old.yaml": marked(deployment("old", `${WEB}:0.9.0`)) }],
  "an unmarked container without a tag": [/would start to follow/, { "apps/old.yaml": marked(deployment("old", WEB)) }],
  "a use outside an image field": [/only to images/, {
    "apps/web.yaml": marked(deployment("web", "other:1", { args: [`${WEB}:1.0.0<web>`] })),
  }],
};
for (const [name, [cause, files, options]] of Object.entries(KEPT)) {
  Deno.test(`keeps a marker with ${name}, and reports it`, async () => {
    const result = await importApps({ ...MANIFEST, ...files }, options);
    assert.equal(listImages(result), undefined);
    assert.match(readSection(result, "Can change"), cause, result.err);
    const isIdle = /suspended|no ImageUpdateAutomation/.test(cause.source);
    assert.equal(/Flux's image controllers can still update it.* of Deployment web/.test(result.err), !isIdle);
    assert.equal(/does not update it either.* of Deployment web/.test(result.err), isIdle);
  });
}

Deno.test("a marker that an overlay overrides, or that is inside a string, follows nothing", async () => {
  const result = await importApps({
    ...BASE,
    "base/web.yaml": MANIFEST["apps/web.yaml"],
    ...overlay({ images: [{ name: WEB, newTag: "0.9.0" }] }),
  }, { apps: { patches: [{ patch: marked({ ...deployment("web", ""), spec: { tag: "1.0.0<web:tag>" } }) }] } });
  assert.equal(listImages(result), undefined);
  assert.match(result.err, /is not used by anything that is deployed.*base\/web\.yaml/);
  assert.match(result.err, /Flux does not update a marker inside a string/);
});

Deno.test("reports the markers that are lost with a Flux object", async () => {
  const release = toYaml(helmRelease("web", { values: { a: "1", b: "2" } })).replace(/a: .*/, "$& # renovate: x=y");
  const patch = "- op: add\n  path: /spec/values/c\n  # renovate: x=y\n  value: v3\n";
  const result = await importApps({
    "apps/web.yaml": release.replace(/b: .*/, '$& # {"$$imagepolicy": "flux-system:web:tag"}'),
    "apps/plain.yaml": toYaml(deployment("a", "a:1")).replace("a:1", "a:1 # renovate: x=y"),
    "apps/kustomization.yaml": toYaml({
      resources: ["web.yaml", "plain.yaml"],
      patches: [{ patch, target: { kind: "HelmRelease" } }],
    }),
    "renovate.json": "{}",
  }, { automation: { git: { push: { branch: "review" } } } });
  const lines = result.err.split("\n").filter((line) => /HelmRelease flux-system\/web: .*Updates stop/.test(line));
  assert.deepEqual(lines.map((line) => /a (\w+) marker.*"spec\.values\.(\w)"/.exec(line)!.slice(1).join(" ")).sort(), [
    "Flux b",
    "Renovate a",
    "Renovate c",
  ], result.err);
  assert.doesNotMatch(result.err, /plain\.yaml/);
  assert.match(readSection(result, "Can change"), /configures Renovate/);
});

Deno.test("follows a short image name on Docker Hub", async () => {
  const result = await importApps({ "apps/web.yaml": marked(deployment("web", "nginx:1.0.0<web>")) }, {
    repository: { image: "nginx" },
  });
  assert.deepEqual(listImages(result), [{ ...FOLLOWED, repository: "library/nginx" }], result.err);
});

Deno.test("reports a marker in the values of a chart in Git", async () => {
  const chart = { spec: { chart: "./charts/web", sourceRef: { kind: "GitRepository", name: "git" } } };
  const result = await importApps({
    "apps/web.yaml": marked(helmRelease("web", { chart })),
    "charts/web/values.yaml": marked({ tag: "1.0.0<web:tag>" }),
  });
  assert.match(result.err, /HelmRelease flux-system\/web: note: .*can still update it.*charts\/web\/values\.yaml:1/);
});

Deno.test("reports a marker whose field is unknown because of nonstandard YAML", async () => {
  const release = `${
    marked(helmRelease("web", { values: { tag: "1.0.0<web:tag>" } }))
  }  suspend: false\n  dependsOn: [\n]\n`;
  const result = await importApps({ "apps/web.yaml": release.replace("tag:", 'text: "a\nb"\n    tag:') });
  assert.ok(result.releases["prod-web-chart"], result.err);
  assert.match(readSection(result, "Can change"), /cannot tell which field a Flux marker updates/, result.err);
});
