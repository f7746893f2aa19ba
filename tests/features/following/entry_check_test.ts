/**
 * Tests that Convoy detects a template that transforms a value of an *entry point*, for example by hashing it. An entry
 * point is the Application or Kustomization that a user applies by hand to start Argo CD or Flux.
 *
 * Its values may be secret, so Convoy converts the repository to Releases with placeholders instead of them. Such a
 * template then hashes the placeholder, and gets a wrong result. To detect that, Convoy converts the repository again
 * with the real values, and compares the two results.
 */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { explainEntryValueUse } from "../../../controllers/plan/predict/entry_values.ts";
import type { ConvertSettings } from "../../../shared/api/mod.ts";
import { systemClock } from "../../../shared/base/runtime/mod.ts";
import { getReleaseSpec, isRelease, readOrigin } from "../../../shared/convert/follow/assemble.ts";
import { convertChecked } from "../../../shared/convert/follow/check_entry_values.ts";
import { type ConvertedRepository, convertRepository } from "../../../shared/convert/follow/convert_repository.ts";
import { extractEntryValues } from "../../../shared/convert/follow/extract_entry_values.ts";
import { createEngines, ListedFiles } from "../../../shared/render/pipeline/mod.ts";
import { shareEngineWorker } from "../../support/base/reuse_engines.ts";
import { CHART, PRIVATE } from "../../support/following/private_values.ts";
import { application, REPO_URL } from "../../support/import/argocd.ts";

type Files = Record<string, string>;

const HOST = "winter.example";
const withValue = (value: string) => ({ helm: { valuesObject: { value } } });

/** A finished root. */
async function follow(tool: string, objects: object[], files: Files) {
  const stack = new DisposableStack();
  stack.use(shareEngineWorker());
  const tools = { engines: stack.adopt(createEngines(), (engines) => engines.close()), clock: systemClock };
  const list = () =>
    new ListedFiles(
      Object.entries(files).sort().map(([path, text]) => ({ path, read: () => Promise.resolve(Buffer.from(text)) })),
    );
  const root = { namespace: "default", name: "c1", repository: "apps", previous: { objects: [] } };
  const given = { tool, cluster: { name: "c1" }, urls: [REPO_URL], revisions: ["main", "HEAD"], objects };
  const repository = {
    findTexts: () => Promise.resolve([]),
    convert: async (settings: ConvertSettings) =>
      (await convertRepository({ ...root, settings }, list(), tools)).objects,
  };
  const bootstrap = () => extractEntryValues(given as ConvertSettings, [], () => Promise.resolve(repository), true);
  const t = {
    stored: await bootstrap(),
    last: undefined as ConvertedRepository | undefined,
    doubt: undefined as string | undefined,
    bootstrap: async () => t.stored = await bootstrap(),
    /**
     * Converts the repository with these changes. Returns the names of the Releases whose conversion error tells the
     * user to run `convoy bootstrap` again.
     */
    async commit(changes: Files = {}): Promise<string[]> {
      files = { ...files, ...changes };
      const next = { ...root, settings: { ...t.stored.settings, finished: {} }, ...t.last && { previous: t.last } };
      t.doubt = await explainEntryValueUse(await convertRepository(next, list(), tools), t.last);
      t.last = await convertChecked(next, list(), tools, t.stored.values);
      if (t.stored.readable.length === 0) assert.doesNotMatch(JSON.stringify([t.last.objects, t.last.notes]), PRIVATE);
      return t.last.objects.filter((one) => isRelease(one) && readOrigin(one).error?.includes("convoy bootstrap"))
        .map(({ metadata }) => metadata.name);
    },
    [Symbol.dispose]: () => stack.dispose(),
  };
  assert.deepEqual(await t.commit(), []);
  return t;
}

function chart(folder: string, child: string, value: string): Files {
  const template = JSON.stringify(application(child, { path: child, ...withValue(value) }));
  return { [`${folder}/Chart.yaml`]: CHART, [`${folder}/templates/a.yaml`]: template };
}

const ROOT = application("root", { path: "root", ...withValue(HOST) });

Deno.test("a held application stays held while its parents are converted from an outline", async () => {
  using t = await follow("ArgoCD", [ROOT], {
    ...chart("root", "team", "{{ .Values.value }}"),
    ...chart("team", "web", "{{ .Values.value }}"),
  });
  assert.deepEqual(await t.commit(chart("root", "team", "{{ sha256sum .Values.value }}")), ["web.c1"]);
  assert.ok(t.doubt);
  assert.deepEqual(await t.commit({ "root/templates/a.yaml": "{{ argoproj.io/v1alpha1" }), ["web.c1"]);
  assert.deepEqual(await t.commit(chart("root", "team", "{{ .Values.value }}")), []);

  assert.deepEqual(await t.commit({ "root/templates/a.yaml": "{{ argoproj.io/v1alpha1" }), []);
  assert.deepEqual(await t.commit(chart("team", "web", "{{ len .Values.value }}")), ["web.c1"]);
});

Deno.test("a recorded result holds its application after an edit of the Secret, which must have every key", async () => {
  using t = await follow("ArgoCD", [ROOT], chart("root", "web", "{{ len .Values.value }}"));
  const key = Object.keys(t.stored.values).find((key) => t.stored.values[key] === HOST)!;
  t.stored.values[key] = "hunter";
  assert.deepEqual(await t.commit(), ["web.c1"]);
  delete t.stored.values[key];
  await assert.rejects(t.commit(), /Secret "c1-entry-values" is missing or has no key/);
});

Deno.test("an entry point without children is converted once, without its values", async () => {
  using t = await follow("ArgoCD", [ROOT], {
    "root/Chart.yaml": CHART,
    "root/templates/a.yaml": "# {{ len .Values.value }}",
  });
  t.stored.values = {};
  assert.deepEqual(await t.commit(), []);
});

Deno.test("the command also ends the hold of a template that fails on a reference, or that is random", async () => {
  for (
    const value of ["{{ if not (contains `.` .Values.value) }}{{ fail `no host` }}{{ end }}a", "{{ randAlpha 20 }}"]
  ) {
    using t = await follow("ArgoCD", [ROOT], chart("root", "web", "{{ .Values.value }}"));
    assert.ok((await t.commit(chart("root", "web", value))).includes("web.c1"));
    await t.bootstrap();
    assert.deepEqual(await t.commit({ "root/values.yaml": "a: b" }), []);
  }
});

Deno.test("an ApplicationSet that computes with a hidden value holds its application", async () => {
  const set = (value: string): Files => {
    const { spec } = application("web", { path: "web", ...withValue(value) }) as { spec: object };
    const generators = [{ list: { elements: [{ host: "{{ .Values.value }}" }] } }];
    const manifest = {
      apiVersion: "argoproj.io/v1alpha1",
      kind: "ApplicationSet",
      metadata: { name: "set", namespace: "argocd" },
      spec: { goTemplate: true, generators, template: { metadata: { name: "web" }, spec } },
    };
    return { "root/Chart.yaml": CHART, "root/templates/a.yaml": JSON.stringify(manifest) };
  };
  using t = await follow("ArgoCD", [ROOT], set("{{ `{{ .host }}` }}"));
  assert.deepEqual([await t.commit(set("a {{ `{{ .host }}` }}")), t.doubt], [[], undefined]);
  assert.deepEqual(await t.commit(set("{{ `{{ len .host }}` }}")), ["web.c1"]);
  assert.ok(t.doubt);
});

Deno.test("a source that is computed from a hidden variable keeps its spec, and holds the applications that read it", async () => {
  const object = (group: string, kind: string, name: string, spec: object) => ({
    apiVersion: `${group}.toolkit.fluxcd.io/v1`,
    kind,
    metadata: { namespace: "flux-system", name },
    spec,
  });
  const source = (name: string, url: string, ref: object) => object("source", "GitRepository", name, { url, ref });
  const kustomization = (name: string, spec: object) =>
    object("kustomize", "Kustomization", name, { sourceRef: { kind: "GitRepository", name }, prune: true, ...spec });
  const other = (tag: string) => ({
    "prod/source.yaml": JSON.stringify(source("other", "https://example.com/b", { tag })),
  });
  using t = await follow("Flux", [
    source("flux-system", REPO_URL, { branch: "main" }),
    kustomization("flux-system", { path: "./prod", postBuild: { substitute: { HOST } } }),
  ], { ...other("v1"), "prod/web.yaml": JSON.stringify(kustomization("other", { path: "./web" })) });
  const read = () => t.last!.objects.map((one) => isRelease(one) ? getReleaseSpec(one)["source"] : one.spec);
  const before = new Set(read());
  assert.deepEqual(await t.commit(other("v${#HOST}")), ["other.c1"]);
  assert.deepEqual(new Set(read()), before);
});
