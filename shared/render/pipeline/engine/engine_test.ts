import assert from "node:assert/strict";
import { packTarGz } from "../../artifact/mod.ts";
import {
  createEngines,
  EngineError,
  EngineFailure,
  type EngineFile,
  type EngineOptions,
  type Engines,
  type HelmJob,
} from "./mod.ts";

const files = (texts: Record<string, string>): EngineFile[] =>
  Object.entries(texts).map(([path, text]) => ({ path, data: new TextEncoder().encode(text) }));
const chart = (templates: Record<string, string>, more: Record<string, string> = {}): HelmJob => ({
  files: files({
    "Chart.yaml": "apiVersion: v2\nname: demo\nversion: 1.0.0\n",
    ...Object.fromEntries(Object.entries(templates).map(([name, text]) => [`templates/${name}`, text])),
    ...more,
  }),
  releaseName: "web",
  namespace: "team",
  values: [],
});

/** Defines a test whose steps share the engines, because starting them takes longer than most steps. */
function test(name: string, options: EngineOptions, steps: Record<string, (engines: Engines) => Promise<void>>): void {
  Deno.test(name, async (t) => {
    const engines = createEngines(options);
    try {
      for (const [step, run] of Object.entries(steps)) await t.step(step, () => run(engines));
    } finally {
      engines.close();
    }
  });
}

test("rendering with the engines", {}, {
  "helm() uses values, capabilities and release details, and reports lookups and random templates": async (engines) => {
    const job = chart({
      "a.yaml": "x: {{ .Values.x }} {{ .Values.sub.b }}\nr: {{ .Release.Name }} {{ .Release.Namespace }} " +
        "{{ .Release.Revision }} {{ .Release.IsUpgrade }}\nk: {{ .Capabilities.KubeVersion.Minor }} " +
        '{{ .Capabilities.APIVersions.Has "demo.example/v1" }} {{ .Capabilities.APIVersions.Has "apps/v1" }}',
      "b.yaml": 'p: {{ randAlphaNum 8 }}{{ lookup "v1" "Secret" "team" "a" }}',
      "c.yaml": '{{ if lookup "v1" "Secret" "team" "a" }}a: b{{ end }}',
      "d.yaml": 'year: {{ now | date "2006" }}',
      "e.yaml": "uuid: {{ uuidv4 | len }}",
      "NOTES.txt": "hello",
      "_helpers.tpl": "",
    }, { "values.yaml": "x: 1\nsub: {b: 2, c: 3}\n", "crds/crd.yaml": "kind: {{ as it is }}\n" });
    const out = await engines.helm({
      ...job,
      values: [{ name: "one", text: "x: 2\nsub: {b: 4}" }, { name: "two", text: '{"x": 3}' }],
      kubeVersion: "v1.31.4",
      moreApiVersions: ["demo.example/v1"],
      isUpgrade: true,
      revision: 7,
    });
    assert.equal(out.manifests[0]?.text, "x: 3 4\nr: web team 7 true\nk: 31 true true");
    assert.deepEqual(out.manifests.map((m) => m.path.slice("demo/templates/".length)), [
      "a.yaml",
      "b.yaml",
      "d.yaml",
      "e.yaml",
    ]);
    assert.deepEqual(out.crds, [{ path: "demo/crds/crd.yaml", text: "kind: {{ as it is }}\n" }]);
    assert.deepEqual(out.lookups, [{ apiVersion: "v1", kind: "Secret", namespace: "team", name: "a" }]);
    assert.deepEqual(out.random, ["demo/templates/b.yaml", "demo/templates/d.yaml"]);
    const only = await engines.helm({ ...job, apiVersions: ["v1"] });
    assert.match(only.manifests[0]!.text, /false false$/);
  },

  "helm() copies large files with deepCopy": async (engines) => {
    const text = "0123456789é".repeat(200_000);
    const template = "{{ range until 50 }}{{ $_ := deepCopy $ }}{{ end }}{{ $copy := deepCopy . }}" +
      '{{ $copy.Files.Get "large" }} {{ $copy.Files.Get "empty" | quote }} {{ deepCopy (list 1 (list "a")) }}';
    const { manifests } = await engines.helm(chart({ "a.yaml": template }, { large: text, empty: "" }));
    assert.equal(manifests[0]!.text, `${text} "" [1 [a]]`);
  },

  "helm() honors .helmignore, dependency conditions and the values schema": async (engines) => {
    const sub = (name: string) => ({
      [`charts/${name}/Chart.yaml`]: `apiVersion: v2\nname: ${name}\nversion: 1.0.0\n`,
      [`charts/${name}/templates/x.yaml`]: `from: ${name}\n`,
    });
    const job = chart({ "a.yaml": "a: b", "skip/b.yaml": "a: b" }, {
      ".helmignore": "templates/skip/\n",
      "Chart.yaml": "apiVersion: v2\nname: demo\nversion: 1.0.0\ndependencies:\n" +
        "- {name: used, version: 1.0.0, condition: used.enabled}\n- {name: unused, version: 1.0.0, condition: unused.enabled}\n",
      "values.yaml": "unused: {enabled: false}\n",
      "values.schema.json": '{"properties": {"replicas": {"type": "integer"}}}',
      ...sub("used"),
      ...sub("unused"),
    });
    const { manifests } = await engines.helm(job);
    assert.deepEqual(manifests.map((m) => m.path), ["demo/charts/used/templates/x.yaml", "demo/templates/a.yaml"]);
    await assert.rejects(
      engines.helm({ ...job, values: [{ name: "v", text: "replicas: many" }] }),
      (e) => e instanceof EngineError && /replicas/.test(e.message),
    );
    await assert.rejects(
      engines.helm({ ...job, files: job.files.filter((f) => !f.path.startsWith("charts/used")) }),
      /Chart\.yaml depends on used, which is missing from charts\//,
    );
  },

  "helm() checks a values schema against the metaschema of its draft": async (engines) => {
    for (const draft of ["draft-04", "draft-06", "draft-07", "draft/2019-09", "draft/2020-12"]) {
      const render = (type: string) => {
        const schema = JSON.stringify({ $schema: `https://json-schema.org/${draft}/schema`, type });
        return engines.helm(chart({}, { "values.schema.json": schema }));
      };
      await assert.rejects(render("map"), /not valid against metaschema/);
      await render("object");
    }
  },

  "helm() allows any value for a remote $ref with a fragment, and checks the others": async (engines) => {
    const schema = JSON.stringify({
      $defs: { embedded: { $id: "https://schemas.invalid/own.json", $defs: { count: { type: "integer" } } } },
      properties: {
        probe: { $ref: "https://schemas.invalid/definitions.json#/definitions/Probe" },
        replicas: { $ref: "https://schemas.invalid/own.json#/$defs/count" },
      },
    });
    const db = files({
      "db/Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}",
      "db/values.schema.json": schema,
    });
    const archive = packTarGz(
      db.map(({ path, data }) => ({ path, mode: "100644", sha256: "", size: data.length })),
      (entry) => Promise.resolve(db.find(({ path }) => path === entry.path)!.data),
    );
    const job = chart({ "a.yaml": "a: b" }, { "values.schema.json": schema });
    const all = [...job.files, { path: "charts/db-1.0.0.tgz", data: await new Response(archive).bytes() }];
    const render = (text: string) => engines.helm({ ...job, files: all, values: [{ name: "v", text }] });
    const { warnings } = await render("{probe: 1, replicas: 1, db: {probe: a}}");
    assert.match(warnings.join(), /not validated against https:\/\/schemas\.invalid\/definitions\.json/);
    await assert.rejects(render("db: {replicas: many}"), /of chart db: replicas: got string, want integer/);
  },

  "helm() names the chart and the path of each value that violates a schema": async (engines) => {
    const port = { anyOf: [{ type: "integer" }, { type: "null" }] };
    const job = chart({}, {
      "values.schema.json": '{"required": ["image"]}',
      "charts/db/Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}",
      "charts/db/values.schema.json": JSON.stringify({ properties: { "a/b": { items: { properties: { port } } } } }),
      "values.yaml": "db: {a/b: [{port: http}]}",
    });
    await assert.rejects(engines.helm(job), {
      message: "the values do not match values.schema.json of chart demo: missing property 'image'; " +
        "of chart db: a/b[0].port: 'anyOf' failed (a/b[0].port: got string, want integer; a/b[0].port: got string, want null)",
    });
  },

  "kustomize() builds from a folder, reads files anywhere in the artifact and nothing outside it": async (engines) => {
    const configMap = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n";
    const job = {
      path: "apps/web",
      files: files({
        "apps/web/kustomization.yaml": "resources: [../../base, ../other.yaml]\nnamePrefix: x-\n",
        "apps/other.yaml": configMap,
        "base/kustomization.yaml": "configMapGenerator: [{name: g, literals: [a=b]}]\n",
      }),
    };
    const { objects } = await engines.kustomize(job);
    assert.deepEqual(
      objects.map((o) => (o as { metadata: { name: string } }).metadata.name.replace(/-[a-z0-9]{10}$/, "")),
      [
        "x-g",
        "x-a",
      ],
    );
    const outside = {
      ...job,
      files: [...files({ "apps/web/kustomization.yaml": "resources: [../../../etc/passwd]\n" })],
    };
    await assert.rejects(engines.kustomize(outside), EngineError);
  },

  "kustomize() uses a kustomization's own OpenAPI schema for that build only": async (engines) => {
    const patch = async (name: string, schema?: string) => {
      const pod = (container: string) =>
        `{apiVersion: v1, kind: Pod, metadata: {name: ${name}}, spec: {containers: [{name: ${container}}]}}`;
      const { objects } = await engines.kustomize({
        path: ".",
        files: files({
          "kustomization.yaml": "resources: [a.yaml]\npatches: [{path: b.yaml}]\n" +
            (schema ? "openapi: {path: schema.json}" : ""),
          "a.yaml": pod("a"),
          "b.yaml": pod("b"),
          "schema.json": schema ?? "",
        }),
      });
      return (objects[0] as { spec: { containers: { name: string }[] } }).spec.containers.map(({ name }) => name);
    };
    // With a custom schema, the patch replaces the list of containers. With the built-in schema, it merges them by
    // name. So the result shows which schema each build has used.
    const own = '{"definitions": {"Pod": {"type": "object", ' +
      '"x-kubernetes-group-version-kind": [{"version": "v1", "kind": "Pod"}]}}}';
    assert.deepEqual(await patch("first", own), ["b"]);
    assert.deepEqual(await patch("second"), ["b", "a"]);
    assert.deepEqual(await patch("third", '{"definitions": {}}'), ["b"]);
  },
});

test("engine limits", { outputBytes: 2 ** 20, workers: 1 }, {
  "a render that hangs, crashes or exceeds the output limit does not affect other renders": async (engines) => {
    const good = chart({ "a.yaml": "a: b" });
    await engines.helm(good);
    const loop = "{{ range until 100000 }}{{ range until 100000 }}{{ end }}{{ end }}";
    const hang = engines.helm(chart({ "a.yaml": loop }), { timeoutMs: 500 });
    const concurrent = engines.helm({ ...good, revision: 2 });
    await assert.rejects(hang, (e) => e instanceof EngineFailure && e.kind === "TimedOut");
    assert.equal((await concurrent).manifests.length, 1);
    await assert.rejects(
      engines.helm(chart({ "a.yaml": '{{ repeat 900000000 "x" }}' })),
      (e) => e instanceof EngineFailure && e.kind === "OutOfMemory",
    );
    const growing = '{{ $all := list }}{{ range until 99 }}{{ $all = append $all (repeat 20000000 "x") }}{{ end }}';
    await assert.rejects(engines.helm(chart({ "a.yaml": growing })), /memory limit of 512 MiB/);
    const large = await engines.helm(chart({ "a.yaml": `${growing.replace("99", "10")}count: {{ len $all }}` }));
    assert.equal(large.manifests[0]!.text, "count: 10", "a job that needs much memory runs again on its own");
    await assert.rejects(
      engines.helm(chart({ "a.yaml": '{{ repeat 3000000 "x" }}' })),
      (e) => e instanceof EngineFailure && e.kind === "TooLarge",
    );
    await assert.rejects(
      engines.helm(chart({ "a.yaml": '{{ define "a" }}{{ include "a" . }}{{ end }}{{ include "a" . }}' })),
      /nested|itself/,
    );
    const stop = new AbortController();
    const stopped = engines.helm(chart({ "a.yaml": loop }), { signal: stop.signal });
    stop.abort(new Error("stopped"));
    await assert.rejects(stopped, /^Error: stopped$/);
    assert.equal((await engines.helm({ ...good, revision: 3 })).manifests.length, 1);
  },

  "jobs are queued when all workers are busy, and close() fails pending jobs": async (engines) => {
    const good = chart({ "a.yaml": "a: b" });
    const all = await Promise.all(Array.from({ length: 5 }, (_, i) => engines.helm({ ...good, revision: 10 + i })));
    assert.equal(all.length, 5);
    const pending = Array.from({ length: 3 }, (_, i) => engines.helm({ ...good, revision: 20 + i }));
    engines.close();
    for (const result of await Promise.allSettled(pending)) {
      assert.ok(
        result.status === "rejected" && result.reason instanceof EngineFailure && result.reason.kind === "Closed",
      );
    }
    await assert.rejects(engines.helm(good), /shut down/);
  },
});
