/** What the recorded cases cannot show: errors, limits, reuse, and the generators that become ReleaseSets. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, type GitRepository, RELEASE_SETS, type ReleaseSet } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { createEngines } from "../../../shared/render/pipeline/mod.ts";
import { evaluateSet } from "../../support/following/application_sets.ts";
import { ARGO_REPOSITORY } from "../../support/following/repositories.ts";
import { testFollowing } from "../../support/following/root.ts";
import { argoObject, documents, REPO_URL } from "../../support/import/argocd.ts";

const GO = { goTemplate: true };
const ONE = { list: { elements: [{ name: "a" }] } };
const FILES = { git: { repoURL: REPO_URL, revision: "main", files: [{ path: "apps/*.yaml" }] } };

function applicationSet(generators: object[], tag = "1", spec: object = {}, name = "{{name}}"): JsonObject {
  const template = {
    metadata: { name: "goTemplate" in spec ? name.replace("{{name", "{{.name") : name },
    spec: {
      project: "default",
      destination: { name: "in-cluster", namespace: "default" },
      source: { repoURL: REPO_URL, path: "charts/app", helm: { valuesObject: { tag } } },
      syncPolicy: { automated: { prune: true } },
    },
  };
  return argoObject("ApplicationSet", "apps", { generators, template, ...spec }) as JsonObject;
}

function repeat(key: string, length: number): object {
  return { list: { elements: Array.from({ length }, (_, i) => ({ [key]: `v${i}` })) } };
}

function listNames(applications: JsonObject[]): string[] {
  return applications.map(({ metadata }) => String((metadata as JsonObject).name));
}

Deno.test("an ApplicationSet that Argo CD rejects, or that exceeds a limit, is an error with its cause", async () => {
  const engines = createEngines();
  using _ = { [Symbol.dispose]: () => engines.close() };
  const matrix = (...generators: object[]): object => ({ matrix: { generators } });
  const files = { "apps/a.yaml": "name: a", "apps/b.yaml": "name: b\nsize: 1", "text.yaml": "password" };
  const cases: [JsonObject, RegExp][] = [
    [applicationSet([ONE], '{{ lookup "v1" "Secret" "" "" }}', GO), /calls lookup, which Argo CD does not have/],
    [applicationSet([ONE], '{{ tpl "x" . }}', GO), /calls tpl/],
    [applicationSet([ONE], '{{ env "HOME" }}', GO), /'\{\{ env "HOME" \}\}': function "env" not defined/],
    [applicationSet([ONE], "{{ if .name }}", GO), /^spec\.template: cannot render '\{\{ if \.name \}\}'/],
    [applicationSet([ONE], '{{ fromYaml "[" }}', GO), /no YAML map/],
    [applicationSet([ONE], '{{ fromYamlArray "a: b" }}', GO), /no YAML list/],
    [applicationSet([FILES], "{{ upper .size }}", GO), /'\{\{ upper \.size \}\}' for apps\/.\.yaml: .*expected string/],
    [
      applicationSet([FILES], '{{ if .size }}{{ fail "too large" }}{{ end }}', GO),
      /for apps\/b\.yaml: too large$/,
    ],
    [applicationSet([ONE], "1", { ...GO, goTemplateOptions: ["strict"] }), /^spec\.goTemplateOptions/],
    [applicationSet([FILES], "1", { templatePatch: "spec: [" }), /templatePatch for apps\/a\.yaml is not valid YAML/],
    [applicationSet([ONE], "{{name}} {{"), /has no \}\}/],
    [applicationSet([{ list: { elements: [{ name: "a", size: 1 }] } }]), /elements\[0\]\.size: must be a string/],
    [applicationSet([{ git: { ...FILES.git, files: [{ path: "text.yaml" }] } }]), /^text\.yaml is not a YAML map/],
    [applicationSet([matrix(ONE, FILES)]), /different values for name for apps\/b\.yaml/],
    [applicationSet([matrix(ONE)]), /must have two entries/],
    [applicationSet([matrix(ONE, matrix(ONE, matrix(ONE, ONE)))]), /nested only once/],
    [applicationSet([{ merge: { mergeKeys: ["x"], generators: [FILES, ONE] } }]), /keys \[null\] twice for apps\/b/],
    [applicationSet([{ ...ONE, selector: { matchExpressions: [{ key: "a", operator: "in" }] } }]), /the operator/],
    [applicationSet([matrix(repeat("a", 400), repeat("b", 400))]), /more than 100000 sets/],
    [applicationSet([{ list: { elements: [{ a: "x".repeat(1e5) }] } }], "{{a}}".repeat(2000)), /exceed 128 MiB/],
  ];
  for (const [set, message] of cases) {
    await assert.rejects(evaluateSet(set, { files, engines }), { name: "ConversionError", message });
  }
});

Deno.test("what Argo CD or Convoy cannot generate is named, and the other Applications proceed", async () => {
  const cases: [object, RegExp][] = [
    [{ scmProvider: { github: {} } }, /^spec\.generators\[0\]\.scmProvider: Convoy has no such generator/],
    [{ matrix: { generators: [{ pullRequest: {} }, { plugin: {} }] } }, /generators\[1\]\.plugin: Convoy has no/],
    [{ list: { elements: [{ name: "Big" }] } }, /invalid Application name "Big"/],
    [{ list: { elements: [{ name: "b" }, { name: "b" }, { name: "b" }] } }, /the Application b twice/],
  ];
  for (const [generator, message] of cases) {
    const { applications, problem } = await evaluateSet(applicationSet([generator, ONE]));
    assert.deepEqual(listNames(applications), ["a"]);
    assert.match(problem!, message);
  }
});

Deno.test("only the parameters that a commit changes reach the engine, in one run", async () => {
  let runs = 0;
  const engines = createEngines({ onRun: () => void runs++ });
  using _ = { [Symbol.dispose]: () => engines.close() };
  const files = Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`apps/${i}.yaml`, `name: a${i}`]));
  const set = applicationSet([{ matrix: { generators: [FILES, { clusters: {} }] } }], "{{ .server }}", GO);
  assert.equal((await evaluateSet(set, { files, engines })).applications.length, 100);
  assert.equal(runs, 1);
  delete files["apps/0.yaml"];
  assert.equal((await evaluateSet(set, { files: { ...files, "apps/README": "" }, engines })).applications.length, 99);
  assert.equal(runs, 1);
  const { applications } = await evaluateSet(set, { files: { ...files, "apps/1.yaml": "name: new" }, engines });
  assert.deepEqual([listNames(applications)[0], runs], ["new", 2]);
});

Deno.test("the controller's settings select the file globbing and the policy", async () => {
  const files = { "apps/a.yaml": "name: a", "apps/deep/b.yaml": "name: b", "apps/c.json": "name: c" };
  const parameters = {
    "applicationsetcontroller.enable.new.git.file.globbing": "true",
    "applicationsetcontroller.policy": "create-only",
  };
  const cases = { "apps/*.yaml": ["a"], "apps/**/*.yaml": ["a", "b"], "apps/*.{yaml,json}": ["a", "c"], apps: [] };
  for (const [path, names] of Object.entries(cases)) {
    const set = applicationSet([{ git: { ...FILES.git, files: [{ path }] } }]);
    const { applications, notes } = await evaluateSet(set, { files, parameters });
    assert.deepEqual(listNames(applications), names, path);
    assert.match(notes.join(), /policy create-only/);
  }
});

Deno.test("clusters are listed with Argo CD's own, and without their credentials", async () => {
  const annotations = { "kubectl.kubernetes.io/last-applied-configuration": "token" };
  const metadata = { labels: { "argocd.argoproj.io/secret-type": "cluster" }, annotations };
  const clusterSecrets = [{ metadata, stringData: { name: "eu", server: "https://eu.example", config: "token" } }];
  const tag = "{{config}} {{metadata.annotations.kubectl.kubernetes.io/last-applied-configuration}}";
  const { applications } = await evaluateSet(applicationSet([{ clusters: {} }], tag), { clusterSecrets });
  assert.deepEqual(listNames(applications), ["eu", "in-cluster"]);
  assert.doesNotMatch(JSON.stringify(applications), /token/);
});

const CHART = Object.fromEntries(Object.entries(ARGO_REPOSITORY.files).filter(([path]) => path.startsWith("charts/")));

testFollowing("a set's Releases keep their identity, and name how the set is synced", {
  ...ARGO_REPOSITORY,
  files: { ...CHART, "root/apps.yaml": documents(applicationSet([FILES])), "apps/a.yaml": "name: a" },
}, async (root) => {
  const before = await root.get("a.c1");
  assert.deepEqual([before.spec.deletionPolicy, before.spec.convertedFrom!.differences], ["Delete", undefined]);
  const set = applicationSet([ONE, repeat("name", 1)], "{{ randAlpha 3 }}", {
    ...GO,
    strategy: { type: "RollingSync" },
    syncPolicy: { applicationsSync: "create-update", preserveResourcesOnDeletion: true },
    ignoreApplicationDifferences: [{ jsonPointers: ["/spec/source"] }],
  });
  await root.push({ "root/apps.yaml": documents(set) });
  const { metadata, spec } = await root.get("a.c1");
  assert.deepEqual([metadata.uid, spec.deletionPolicy], [before.metadata.uid, "Orphan"]);
  const differences = spec.convertedFrom!.differences!.join();
  assert.match(differences, /RollingSync.*create-update.*ignoreApplicationDifferences.*randAlpha/);
  assert.deepEqual(Object.keys(await root.listSpecs()), ["a.c1", "v0.c1"]);
});

const PULL_REQUESTS = {
  pullRequest: { gitea: { api: "https://git.example.com", owner: "team", repo: "fleet" } },
};
const OTHER = { git: { repoURL: "https://git.example.com/team/other.git", directories: [{ path: "*" }] } };

testFollowing("generators of pull requests and of other repositories become ReleaseSets that observe", {
  ...ARGO_REPOSITORY,
  files: {
    ...CHART,
    "apps/a.yaml": "name: a",
    "root/apps.yaml": documents(
      applicationSet([{ matrix: { generators: [FILES, PULL_REQUESTS] } }], "{{head_sha}}", {}, "{{name}}-{{number}}"),
      {
        ...applicationSet([{ list: { elements: [{ path: "own" }] } }, OTHER], "1", {}, "{{path}}"),
        metadata: { name: "teams", namespace: "argocd" },
      },
    ),
  },
}, async (root) => {
  const { client } = root.fleet.convoy;
  const list = async (): Promise<ReleaseSet[]> => (await client.list<ReleaseSet>(RELEASE_SETS, {})).items;
  const sets = await list();
  assert.deepEqual(Object.keys(await root.listSpecs()), ["own.c1"]);
  assert.deepEqual(sets.map(({ metadata }) => metadata.name), ["apps.appset.a.c1", "teams.appset.c1"]);
  for (const { spec } of sets) {
    const { observeOnly, convertedFrom } = spec.template.spec as JsonObject;
    assert.deepEqual([observeOnly, (convertedFrom as JsonObject).kind], [true, "ApplicationSet"]);
  }
  const name = sets[0]!.spec.items!.pullRequests!.repository;
  const listing = await client.get<GitRepository>(GIT_REPOSITORIES, { namespace: "default", name });
  assert.equal(listing.spec.pullRequests?.repository, "team/fleet");

  await root.push({ "apps/b.yaml": "name: [" });
  const kept = await list();
  assert.deepEqual(kept.map(({ metadata }) => metadata.uid), sets.map(({ metadata }) => metadata.uid));
  assert.match(JSON.stringify(kept[0]!.spec.template), /apps\/b\.yaml is not valid YAML/);
  await root.push({ "apps/b.yaml": "name: b" });
  assert.deepEqual((await list()).map(({ metadata }) => metadata.name).slice(0, 2), [
    "apps.appset.a.c1",
    "apps.appset.b.c1",
  ]);
});
