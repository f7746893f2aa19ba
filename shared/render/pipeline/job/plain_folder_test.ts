import assert from "node:assert/strict";
import { createEngines, describeProblem, ListedFiles, prepareRender, renderJob, type RenderSettings } from "../mod.ts";
import type { RenderedRelease } from "../render.ts";

type Files = Record<string, string>;
type Render = (texts: Files, settings?: RenderSettings, ignoresOverlay?: boolean) => Promise<RenderedRelease>;

const configMap = (name: string, data = "{}") =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}}\ndata: ${data}\n`;
const names = ({ objects }: RenderedRelease) => objects.map((o) => o.metadata.name).sort();
const notes = (rendered: RenderedRelease) => rendered.notes.map(describeProblem).join("\n");
const SET_COLOR = { target: { kind: "ConfigMap" }, patch: "- {op: add, path: /data/color, value: red}" };
const DELETE_B = { patch: "{apiVersion: v1, kind: ConfigMap, metadata: {name: b}, $patch: delete}" };

function prepare(texts: Files, settings: RenderSettings = {}, ignoresOverlay = false) {
  const files = Object.entries(texts).map(([path, text]) => ({
    path,
    read: () => Promise.resolve(new TextEncoder().encode(text)),
  }));
  return prepareRender(new ListedFiles(files), "apps", settings, { releaseName: "r", ignoresOverlay });
}

Deno.test("folders of kustomizations, inline patches and Jsonnet", async (t) => {
  const engines = createEngines({ workers: 1 });
  const render: Render = async (...args) => await renderJob(await prepare(...args), { engines });
  try {
    for (const [name, step] of Object.entries(steps)) await t.step(name, () => step(render));
  } finally {
    engines.close();
  }
});

const steps: Record<string, (render: Render) => Promise<void>> = {
  "each subfolder is built, and files that it does not list are ignored": async (render) => {
    const files = {
      "apps/a/kustomization.yaml": "resources: [a.yaml, inner]\nnamePrefix: x-\n",
      "apps/a/a.yaml": configMap("a"),
      "apps/a/unlisted.yaml": "not: [a manifest",
      "apps/a/inner/kustomization.yaml": "resources: [../../../base]\n",
      "apps/team/b/Kustomization": "resources: [b.yaml]\n",
      "apps/team/b/b.yaml": configMap("b"),
      "apps/team/loose.yaml": configMap("loose"),
      "base/kustomization.yaml": "resources: [base.yaml]\n",
      "base/base.yaml": configMap("base"),
    };
    assert.deepEqual(names(await render(files)), ["b", "loose", "x-a", "x-base"]);
    assert.deepEqual(names(await render(files, { exclude: ["/team/"] })), ["x-a", "x-base"]);
    assert.deepEqual(names(await render(files, { include: ["/team/b/"] })), ["b"]);
    const { digest } = await prepare(files);
    assert.equal((await prepare({ ...files, "apps/a/unlisted.yaml": "" })).digest, digest);
    assert.notEqual((await prepare({ ...files, "base/base.yaml": configMap("other") })).digest, digest);
    await assert.rejects(render({ ...files, "apps/team/b/Kustomization": "# nothing\n" }), /is empty/);
  },

  "a kustomization.yaml that holds an object, or nothing, leaves its folder plain": async (render) => {
    const flux = "{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: flux}}";
    for (const [text, expected] of [[flux, ["a", "flux"]], ["# nothing\n", ["a"]]] as const) {
      const files = { "apps/a/kustomization.yaml": text, "apps/a/a.yaml": configMap("a") };
      assert.deepEqual(names(await render(files)), expected);
    }
  },

  "patches change and delete objects of manifests, kustomizations and charts": async (render) => {
    const objects = `${configMap("a")}---\n${configMap("b")}`;
    for (
      const files of [
        { "apps/all.yaml": objects, "apps/again.yaml": configMap("b") },
        { "apps/all.yaml": objects, "apps/kustomization.yaml": "resources: [all.yaml]" },
        { "apps/templates/all.yaml": objects, "apps/Chart.yaml": "{apiVersion: v2, name: c, version: 1.0.0}" },
      ] as Files[]
    ) {
      const { objects } = await render(files, { kustomize: { patches: [SET_COLOR, DELETE_B] } });
      assert.deepEqual(objects.map((o) => [o.metadata.name, o.data]), [["a", { color: "red" }]]);
      await assert.rejects(render(files, { kustomize: { patches: [{ patch: configMap("typo") }] } }), /typo/);
    }
  },

  "an overlay that plain manifests ignored before stays ignored, with a warning": async (render) => {
    const files = { "apps/a.yaml": configMap("a") };
    const kustomize = { namePrefix: "x-" };
    const ignored = await render(files, { kustomize }, true);
    assert.deepEqual(names(ignored), ["a"]);
    assert.match(notes(ignored), /render.kustomize is ignored.*set render.type: Manifests/);
    assert.deepEqual(names(await render(files, { kustomize, type: "Manifests" })), ["x-a"]);
    assert.deepEqual(names(await render(files, { kustomize })), ["x-a"]);
  },

  "Jsonnet is evaluated with its imports and variables": async (render) => {
    const files = {
      "apps/main.jsonnet": `local k = import "k.libsonnet";
        function(count, suffix="") [k.map("m" + i + suffix, importstr 'sub/text.txt') for i in std.range(1, count)]`,
      "apps/sub/one.jsonnet": `(import "k.libsonnet").map(std.extVar("name"), (import "../../top.json").text)`,
      "apps/sub/text.txt": "on",
      "apps/plain.yaml": configMap("plain"),
      "old/k.libsonnet": "error 'a later library takes precedence'",
      "vendor/k.libsonnet":
        `{ map(name, text):: {apiVersion: "v1", kind: "ConfigMap", metadata: {name: name}, data: {text: text}} }`,
      "vendor/unused.libsonnet": "{}",
      "top.json": '{"text": "top"}',
    };
    const jsonnet = {
      libraries: ["old", "vendor"],
      externalVariables: [{ name: "name", value: "ext" }],
      topLevelArguments: [{ name: "count", value: "1 + 1", code: true }, { name: "suffix", value: "x" }],
    };
    const { objects } = await render(files, { jsonnet });
    assert.deepEqual(objects.map((o) => [o.metadata.name, (o.data as Files).text]), [
      ["plain", undefined],
      ["m1x", "on"],
      ["m2x", "on"],
      ["ext", "top"],
    ]);
    const digest = async (changes: Files) => (await prepare({ ...files, ...changes }, { jsonnet })).digest;
    assert.equal(await digest({ "vendor/unused.libsonnet": "[]" }), await digest({}));
    assert.notEqual(await digest({ "top.json": "{}" }), await digest({}));
  },

  "Jsonnet that is not enabled is named": async (render) => {
    const files = { "apps/app.jsonnet": "{}" };
    const message = /apps\/app.jsonnet: Jsonnet is not evaluated: set render/;
    await assert.rejects(render(files), message);
    assert.match(notes(await render({ ...files, "apps/a.yaml": configMap("a") })), message);
  },

  "a Jsonnet error has its location instead of a stack trace": async (render) => {
    const library = { "apps/k.libsonnet": "{f(x):: std.map(function(y) y.z, [x])}" };
    for (
      const [text, message] of [
        ["{a: }", /: apps\/app.jsonnet:1:5-6 Unexpected: "}" while parsing terminal$/],
        ["local f(x) = f(x) + 1; f(0)", /: apps\/app.jsonnet:1:14-18 max stack frames exceeded\.$/],
        [
          "(import 'k.libsonnet').f({})[0].name",
          /: apps\/k.libsonnet:1:29-32 Field does not exist: z \(called from apps\/app.jsonnet:1:1-32\)$/,
        ],
      ] as const
    ) await assert.rejects(render({ ...library, "apps/app.jsonnet": text }, { jsonnet: {} }), message);
  },

  "invalid Jsonnet fails only its own render": async (render) => {
    for (
      const [text, message] of [
        ["{a: }", /apps\/app.jsonnet:1:5/],
        ['import "/etc/passwd"', /cannot find the import "\/etc\/passwd"/],
        ['importstr "../../outside"', /cannot find the import/],
        ["local f(x) = f(x) + 1; f(0)", /max stack frames exceeded/],
        ["[1]", /apps\/app.jsonnet: the document is not a Kubernetes object/],
      ] as const
    ) await assert.rejects(render({ "apps/app.jsonnet": text }, { jsonnet: {} }), message);
    await assert.rejects(render({ "apps/app.jsonnet": "[]" }, { jsonnet: { libraries: ["lib"] } }), /references "lib"/);
  },
};
