// deno-lint-ignore-file no-explicit-any
/** Imports ApplicationSets, and checks the Releases that the ReleaseSet controller builds from the output. */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { runCommandLine } from "../../../cli/program.ts";
import { ItemLister } from "../../../shared/releaseset/resolve/items.ts";
import { ResolvedReleaseSet } from "../../../shared/releaseset/resolve/mod.ts";
import { releaseSetSpec } from "../../../shared/api/mod.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import { canonicalJson } from "../../../shared/base/json/mod.ts";
import { createEngines } from "../../../shared/render/pipeline/mod.ts";
import { withTempDir } from "../../support/apiserver/server.ts";
import { evaluateSet } from "../../support/following/application_sets.ts";

const URL = "https://git.example/fleet.git";
const SECRET_TYPE = { "argocd.argoproj.io/secret-type": "cluster" };
const MANIFEST = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n";

interface Result {
  code: number;
  err: string;
  objects: any[];
  sets: any[];
  /** The specs of all Releases by `NAME@CLUSTER`, where NAME is that of the item, the set or the Release. */
  releases: Record<string, any>;
}

function applicationSet(generators: object[], source: object, spec: any = {}, name = "set"): object {
  const { destination = { server: "{{server}}" }, metadata = { name: "app" }, ...rest } = spec;
  return {
    apiVersion: "argoproj.io/v1alpha1",
    kind: "ApplicationSet",
    metadata: { name, namespace: "argocd" },
    spec: {
      generators,
      template: { metadata, spec: { source: { repoURL: URL, ...source }, destination, syncPolicy: { automated: {} } } },
      ...rest,
    },
  };
}

function secret(name: string, labels: object = {}, annotations: object = {}): object {
  const metadata = { name: `secret-${name.length}${name.at(-1)}`, labels: { ...SECRET_TYPE, ...labels }, annotations };
  return { apiVersion: "v1", kind: "Secret", metadata, stringData: { name, server: `https://${name.at(-1)}.example` } };
}

/** @param later Clusters that are registered after the import, by their metadata */
async function importSets(input: object[], files: Record<string, string> = {}, later: object[] = []): Promise<Result> {
  const out: string[] = [];
  const err: string[] = [];
  let code = -1;
  await withTempDir(async (dir) => {
    const all = { ...files, "argo.yaml": input.map((object) => JSON.stringify(object)).join("\n---\n") };
    for (const [name, text] of Object.entries(all)) {
      await Deno.mkdir(dirname(join(dir, name)), { recursive: true });
      await Deno.writeTextFile(join(dir, name), text);
    }
    code = await runCommandLine(["import", "argocd", "-f", dir], {
      print: (text) => void out.push(text),
      printError: (text) => void err.push(text),
      version: { convoy: "0", deno: "0", platform: "p" },
    });
  });
  const objects = parseDocuments(out.join("\n")).map(({ value }) => value as any).filter(Boolean);
  const ofKind = (kind: string) => objects.filter((object) => object.kind === kind);
  const releases = Object.fromEntries(
    ofKind("Release").map((o) => [`${o.metadata.name}@${o.spec.cluster.name}`, o.spec]),
  );
  const clusters = [...ofKind("Cluster"), ...later.map((metadata) => ({ metadata }))];
  const deps: any = {
    repositories: { get: () => ({ metadata: {}, spec: {}, status: { artifact: { digest: "d" } } }) },
    artifacts: {
      files: () => Object.entries(files).map(([path, text]) => ({ path, read: () => new TextEncoder().encode(text) })),
    },
  };
  for (const object of ofKind("ReleaseSet")) {
    const set = { ...object, spec: releaseSetSpec.parse(object.spec) };
    const listing: any = await new ItemLister().list(deps, set);
    for (
      const { cluster, item, content } of new ResolvedReleaseSet(set, new Map(), listing.items).resolve(clusters) as any
    ) {
      assert.ok(content.spec, content.message);
      releases[`${item ?? set.metadata.name}@${cluster.metadata.name}`] = content.spec;
    }
  }
  return { code, err: err.join("\n"), objects, sets: ofKind("ReleaseSet"), releases };
}

function paths({ releases }: Result): string[] {
  return Object.entries(releases).map(([key, spec]) => `${key} ${spec.source.git.path}`).sort();
}

const LOCAL = { destination: { name: "in-cluster", namespace: "apps" } };

Deno.test("import argocd: a merge of clusters stays dynamic, with its values by label and by name", async () => {
  const generators = [
    {
      clusters: {
        selector: { matchExpressions: [{ key: "off", operator: "DoesNotExist" }] },
        values: { env: "base", dir: "{{name}}" },
      },
    },
    { clusters: { selector: { matchLabels: { env: "prod" } }, values: { env: "prod" } } },
    { list: { elements: [{ nameNormalized: "eu-b", "values.dir": "special" }] } },
  ];
  const selector = { matchExpressions: [{ key: "nameNormalized", operator: "NotIn", values: ["skipped"] }] };
  const set = applicationSet([{ merge: { mergeKeys: ["nameNormalized"], generators }, selector }], {
    path: "{{values.env}}/{{ values.dir }}",
  }, { syncPolicy: { preserveResourcesOnDeletion: true } });
  const later = [{ name: "new", labels: SECRET_TYPE }, { name: "skipped", labels: SECRET_TYPE }, {
    name: "in-cluster",
  }];
  const result = await importSets([set, secret("EU_a", { env: "prod" }), secret("eu-b", { env: "prod" })], {}, later);
  assert.deepEqual(paths(result), ["set@eu-a prod/EU_a", "set@eu-b prod/special", "set@new base/new"]);
  assert.deepEqual([result.releases["set@new"].deletionPolicy, result.sets[0].spec.onUnmatch], ["Orphan", "Delete"]);
  assert.doesNotMatch(result.err, /not carried over:/);
});

Deno.test("import argocd: Helm values keep their types, defaults and literal templates", async () => {
  const values = [
    "replicas: {{.metadata.annotations.n}}",
    "text: '{{ index .metadata.annotations \"n\" }}'",
    'tier: {{ default "basic" .metadata.labels.tier }}',
    "host: {{ .name | upper }}.example",
    "kept: '{{`${{ github.sha }}`}}'",
  ].join("\n");
  const parameters = ["n", "v"].map((name) => ({ name, value: `{{.metadata.annotations.${name}}}` }));
  const source = {
    repoURL: "https://charts.example",
    chart: "web",
    targetRevision: "{{.metadata.annotations.v}}",
    helm: { values, parameters },
  };
  const set = applicationSet([{ clusters: {} }], source, { goTemplate: true, destination: { name: "{{.name}}" } });
  const { releases } = await importSets([set, secret("a", {}, { n: "3", v: "1.10" })]);
  const { source: { chart }, render, deletionPolicy } = releases["set@a"];
  assert.deepEqual([chart.version, deletionPolicy], ["1.10", "Delete"]);
  assert.deepEqual(render.helm.values, {
    replicas: 3,
    text: "3",
    tier: "basic",
    host: "A.example",
    kept: "${{ github.sha }}",
    n: 3,
    v: "1.10",
  });
});

Deno.test("import argocd: a repository URL in a cluster annotation is copied, expanded or reported", async () => {
  const set = applicationSet([{ clusters: {} }], { repoURL: "{{metadata.annotations.repo_url}}", path: "x" });
  const urls = ({ objects }: Result) => objects.filter((o) => o.kind === "GitRepository").map((o) => o.spec.url).sort();
  const a = secret("a", {}, { repo_url: URL });
  const other = "https://git.example/other.git";
  const same = await importSets([set, a, secret("b", {}, { repo_url: URL })]);
  assert.deepEqual([urls(same), same.sets.length], [[URL], 1]);

  const selected = applicationSet([{ clusters: { selector: { matchLabels: SECRET_TYPE } } }], {
    repoURL: "{{metadata.annotations.repo_url}}",
    path: "x",
  }, { metadata: { name: "app-{{name}}" } });
  const different = await importSets([selected, a, secret("b", {}, { repo_url: other })]);
  assert.deepEqual([urls(different), paths(different)], [[URL, other], ["app-a@a x", "app-b@b x"]]);
  assert.match(different.err, /evaluated once, because the Applications differ in their repoURL/);

  const unknown = await importSets([set]);
  const { repository } = unknown.sets[0].spec.template.spec.source.git;
  assert.deepEqual(urls(unknown), []);
  assert.match(unknown.err, new RegExp(`not carried over: .*until you create the GitRepository ${repository}`));
});

Deno.test("import argocd: a matrix of Git directories and clusters becomes items, without folders of Applications", async () => {
  const git = { repoURL: URL, directories: [{ path: "apps/*" }, { path: "apps/old", exclude: true }] };
  const set = applicationSet([{ matrix: { generators: [{ git }, { clusters: {} }] } }], { path: "{{path}}" }, {
    destination: { server: "{{server}}", namespace: "{{path[0]}}-{{path.basenameNormalized}}" },
  });
  const child = applicationSet([{ list: { elements: [{ n: "1" }] } }], { path: "apps/old" }, LOCAL, "child");
  const files = {
    "apps/My_Web/a.yaml": MANIFEST,
    "apps/old/a.yaml": MANIFEST,
    "apps/sets/a.yaml": JSON.stringify(child),
  };
  const result = await importSets([set, secret("a")], files);
  assert.deepEqual(paths(result), ["app@in-cluster apps/old", "my-web@a apps/My_Web"]);
  assert.equal(result.releases["my-web@a"].render.targetNamespace, "apps-my-web");
});

Deno.test("import argocd: Git files stay dynamic unless they choose the cluster or the structure", async () => {
  const files = {
    "envs/a/app.json": '{"app": {"path": "envs/a", "n": 2}, "cluster": "a", "auto": true}',
    "envs/b/app.json": '{"app": {"path": "envs/b", "n": 3}, "cluster": "b"}',
  };
  const generators = [{ git: { repoURL: URL, files: [{ path: "envs/**/app.json" }] } }];
  const anchor = applicationSet([{ list: { elements: [] } }], { path: "envs" }, {}, "empty");
  const dynamic = await importSets(
    [anchor, applicationSet(generators, { path: "{{app.path}}/{{app.n}}/{{path.basename}}" }, LOCAL)],
    files,
    [{ name: "in-cluster" }],
  );
  assert.deepEqual(paths(dynamic), ["envs-a-app-json@in-cluster envs/a/2/a", "envs-b-app-json@in-cluster envs/b/3/b"]);

  const expanded = await importSets([
    anchor,
    applicationSet(generators, { path: "{{.app.path}}" }, {
      goTemplate: true,
      metadata: { name: "web-{{.path.basename}}" },
      destination: { name: "{{.cluster}}" },
      templatePatch:
        "spec:\n  syncPolicy:\n{{- if .auto }}\n    automated: {prune: true}\n{{- else }}\n    automated: null\n{{- end }}",
    }),
  ], files);
  assert.deepEqual(paths(expanded), ["web-a@a envs/a", "web-b@b envs/b"]);
  assert.deepEqual([expanded.releases["web-a@a"].prune, expanded.releases["web-b@b"].syncPolicy], [true, "Manual"]);
  assert.match(expanded.err, /not carried over: spec.generators\[0\]: evaluated once/);
});

Deno.test("import argocd: a list becomes items, or Releases if its elements name their clusters", async () => {
  const elements = [{ app: "x", to: "a" }, { app: "y", to: "b" }];
  const items = await importSets(
    [applicationSet([{ list: { elements } }], { path: "{{app}}/{{to}}/{{ .Helm }}" }, LOCAL)],
    {},
    [{ name: "in-cluster" }],
  );
  assert.deepEqual(paths(items), ["x@in-cluster x/a/{{ .Helm }}", "y@in-cluster y/b/{{ .Helm }}"]);

  const steps = ["b", "a"].map((env) => ({ matchExpressions: [{ key: "env", operator: "In", values: [env] }] }));
  const { releases, err } = await importSets([applicationSet([{ list: { elements } }], { path: "p" }, {
    metadata: { name: "{{app}}", labels: { env: "{{to}}" } },
    destination: { name: "{{to}}" },
    strategy: { type: "RollingSync", rollingSync: { steps } },
  })]);
  assert.deepEqual([releases["x@a"].dependsOn, releases["y@b"].dependsOn], [[{ name: "y" }], undefined], err);
});

Deno.test("import argocd: RollingSync by cluster labels becomes steps", async () => {
  const match = (key: string, env: string) => ({ matchExpressions: [{ key, operator: "In", values: [env] }] });
  const steps = [{ ...match("stage", "dev"), maxUpdate: 2 }, { ...match("stage", "prod"), maxUpdate: 0 }];
  const { sets } = await importSets([applicationSet([{ clusters: {} }], { path: "p" }, {
    metadata: { name: "app", labels: { stage: "{{metadata.labels.env}}" } },
    strategy: { type: "RollingSync", rollingSync: { steps } },
  })]);
  assert.deepEqual(sets[0].spec.strategy, {
    maxUnavailable: 2,
    steps: [{ clusters: { selector: match("env", "dev") } }, {
      approval: "Required",
      clusters: { selector: match("env", "prod") },
    }],
  });
});

Deno.test("import argocd: an ApplicationSet that cannot be converted is named, and the rest is converted", async () => {
  const go = { goTemplate: true, destination: { name: "{{.name}}" } };
  const { code, err, sets } = await importSets([
    applicationSet([{ scmProvider: {} }], { path: "p" }, {}, "pulls"),
    applicationSet([{ clusters: {} }], { path: "{{ sha256sum .name }}" }, go, "hash"),
    applicationSet([{ clusters: {} }], { path: "{{ if .name }}" }, go, "open"),
    applicationSet([{ clusters: {} }], { path: "p" }, LOCAL, "hub"),
    applicationSet([{ clusters: { typo: 1 } }], { path: "p" }),
  ]);
  assert.deepEqual([code, sets.map((set) => set.metadata.name)], [1, ["set"]]);
  for (
    const message of [
      /pulls: not converted: spec.generators\[0\].scmProvider: Convoy has no such generator/,
      /hash: not converted: .*sha256sum/,
      /open: not converted: .*end/,
      /hub: not converted: .*no cluster Secrets/,
      /set: not carried over: spec.generators\[0\].clusters.typo/,
    ]
  ) assert.match(err, message);
});

Deno.test("import argocd: an item is identified by the Application's name, so moving it keeps its Release", async () => {
  const git = (patterns: object) => ({ git: { repoURL: URL, ...patterns } });
  const directories = git({ directories: [{ path: "man/*/*" }] });
  const files = git({ files: [{ path: "man/**/app.json" }] });
  const matrix = (...generators: object[]) => ({ matrix: { generators } });
  const merge = {
    merge: { mergeKeys: ["server"], generators: [{ clusters: {} }, { clusters: { values: { v: "1" } } }] },
  };
  for (const group of ["media", "home"]) {
    const path = `man/${group}/db`;
    const list = { list: { elements: [{ name: group, app: "db", path }, { name: "b", app: "web", path: "web" }] } };
    const cases: [object, string, string][] = [
      [matrix(directories, { clusters: {} }), "man-{{path.basename}}-{{name}}", "db"],
      [matrix(merge, directories), "{{values.v}}-{{name}}-{{path[0]}}-x-{{path.basenameNormalized}}", "man-x-db"],
      [matrix(files, { clusters: {} }), "{{name}}-{{app.id}}", "shop"],
      [matrix(files, { clusters: {} }), "{{name}}-{{path.basename}}", "db"],
      [matrix(list, { clusters: {} }), "{{app}}-{{nameNormalized}}", "db"],
    ];
    for (const [generator, name, item] of cases) {
      const set = applicationSet([generator], { path: "{{path}}" }, { metadata: { name } });
      const { releases, sets, err } = await importSets([set, secret("a")], {
        [`${path}/app.json`]: '{"app": {"id": "shop"}}',
      });
      assert.equal(releases[`${item}@a`]?.source.git.path, path, `${name}: ${Object.keys(releases)}`);
      assert.equal(sets[0].spec.onUnmatch, "Delete", err);
    }
  }
});

Deno.test("import argocd: a set that cannot identify Applications by name keeps its Releases, and is reported", async () => {
  const git = (path: string) => ({ git: { repoURL: URL, directories: [{ path }] } });
  const source = { path: "{{.path.path}}" };
  const goTemplate = true;
  const inputs = [
    applicationSet([git("a/*"), git("b/*")], source, {
      ...LOCAL,
      goTemplate,
      metadata: { name: "{{.path.basename}}" },
    }),
    applicationSet([{ matrix: { generators: [git("a/*/*"), { clusters: {} }] } }], source, {
      goTemplate,
      destination: { name: "{{.name}}" },
      metadata: { name: '{{ printf "%s-%s" .name .path.basename | lower }}' },
    }),
  ];
  for (const input of inputs) {
    const { sets, err } = await importSets([input]);
    assert.deepEqual([...new Set(sets.map(({ spec }) => spec.onUnmatch))], ["Keep"]);
    assert.match(err, /not carried over: spec.template.metadata.name: .*onUnmatch is Keep/);
  }
});

Deno.test("import argocd: a generated Helm parameter has a note about long integers", async () => {
  const helm = { parameters: [{ name: "size", value: "{{metadata.labels.size}}" }] };
  const { err } = await importSets([applicationSet([{ clusters: {} }], { path: "p", helm })]);
  assert.match(err, /Helm parameter size .* seven or more digits/);
});

Deno.test("import argocd: Releases get the values of the Applications that a set evaluates to", async (t) => {
  const engines = createEngines();
  using _ = { [Symbol.dispose]: () => engines.close() };
  const list = (...elements: object[]) => ({ list: { elements } });
  const merge = (...generators: object[]) => ({ merge: { mergeKeys: ["name"], generators } });
  const elements = [
    { name: "a", on: true, n: 10, text: "no", big: 12000000 },
    { name: "b", on: false, n: 0, text: "false", big: 1 },
  ];
  const files = Object.fromEntries(elements.map((one) => [
    `apps/${one.name}/config.json`,
    JSON.stringify(one)
      .replace('"on"', '"public"'),
  ]));
  const typed = list(...elements.map(({ on, ...rest }) => ({ ...rest, public: on })));
  const inFiles = { git: { repoURL: URL, files: [{ path: "apps/*/config.json" }] } };
  const base = { name: "a", settings: { replicas: 3, tls: { enabled: true, issuer: "x" }, zones: ["a", "b"] } };
  const override = { name: "a", settings: { tls: { enabled: false }, zones: ["c"], tag: "v2" } };
  const inPatch = (values: string) => ({ templatePatch: `spec:\n source:\n  helm:\n   valuesObject:\n    ${values}` });
  const scalars = 'v: [{{ .public }}, "{{ .public }}", {{ .n }}, 1.{{ .n }}, v{{ .n }}, {{ .text }}, {{ quote .n }}]';
  const defaults = 'v: [{{ .public | default "x" }}, {{ default 5 .n }}, {{ .text | default "x" | quote }}]';
  const settings = { values: "{{ toYaml .settings }}\nenabled: {{ .settings.tls.enabled }}" };
  // Each has a generator, Helm settings, further fields of the set, and whether it stays a ReleaseSet.
  const cases: Record<string, [object, object, object, boolean]> = {
    "a patch with a list": [typed, {}, inPatch("public: {{ .public }}"), true],
    "scalars of a patch": [typed, {}, inPatch(scalars), true],
    "a patch with files": [inFiles, {}, inPatch(scalars), true],
    "scalars of values": [typed, { values: `${scalars}\nblock: |\n  - {{ .n }}\nq: "a, {{ .n }}, b"` }, {}, true],
    "default with a list": [typed, { values: defaults }, {}, true],
    "default with files": [inFiles, { values: defaults }, {}, true],
    "a large number": [typed, { valuesObject: { v: "{{ .big }}" } }, {}, true],
    "a patch of the sync policy": [typed, {}, {
      templatePatch: "spec: {syncPolicy: {automated: {prune: {{ .public }} }}}",
    }, false],
    "a merge of maps": [merge(list(base), list(override)), settings, {}, false],
    "a matrix of maps": [{ matrix: { generators: [list(override), list(base)] } }, settings, {}, false],
    "a shorter list": [
      { ...merge(list(base), list(override)), selector: { matchLabels: { "settings.zones.0": "c" } } },
      { values: "all: {{ toJson . }}" },
      {},
      false,
    ],
    "a merge for some elements": [
      merge(list(base, { ...base, name: "b" }), list(override)),
      { values: "issuer: {{ .settings.tls.issuer }}\nenabled: {{ .settings.tls.enabled }}" },
      {},
      true,
    ],
  };
  const describe = ({ releases }: Result) =>
    Object.values(releases).map(({ render, prune }) => canonicalJson([render.helm.values ?? {}, prune ?? null])).sort();
  for (const [name, [generator, helm, fields, isSet]] of Object.entries(cases)) {
    await t.step(name, async () => {
      const spec = { ...LOCAL, goTemplate: true, metadata: { name: "{{ .name }}" }, ...fields };
      const set = applicationSet([generator], { path: "web", helm }, spec);
      const { applications } = await evaluateSet(set, { files, engines });
      const result = await importSets([set], files, [{ name: "in-cluster" }]);
      assert.notDeepEqual(describe(result), [], result.err);
      assert.deepEqual(describe(result), describe(await importSets(applications)));
      assert.equal(result.sets.length, isSet ? 1 : 0);
    });
  }
});
