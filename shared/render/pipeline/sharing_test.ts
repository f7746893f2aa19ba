/** Tests which renders share a run of an engine. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { type Release, SECRETS } from "../../api/mod.ts";
import type { Target } from "../../cluster/target/mod.ts";
import {
  createEngines,
  ListedFiles,
  prepareRender,
  type RenderContext,
  RenderError,
  renderJob,
  type RenderSettings,
  TargetReader,
} from "./mod.ts";

const CLUSTERS = [0, 1, 2, 3];
const fixture = (name: string) => Deno.readTextFileSync(new URL(`../sops/testdata/${name}`, import.meta.url));
const configMap = (value: string) => `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  a: "${value}"\n`;
const chart = (value: string) => ({
  "Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
  "templates/a.yaml": configMap(value),
});
const kustomization = (text: string) => ({ "kustomization.yaml": "resources: [a.yaml]", "a.yaml": text });

/** Reads a cluster on which every Secret has this password. */
function createReader(password: string): TargetReader {
  const target = {
    client: { get: async () => ({ kind: "Secret", metadata: { name: "db" }, data: { password } }) },
    resourceFor: async () => SECRETS,
  };
  return new TargetReader({ metadata: {}, spec: { render: {} } } as Release, async () => target as unknown as Target);
}

Deno.test("renders for several clusters", async (t) => {
  let runs = 0;
  const engines = createEngines({ onRun: () => runs++ });
  using _ = { [Symbol.dispose]: () => engines.close() };
  type Inputs = Partial<RenderContext> & { settings?: RenderSettings; reader?: TargetReader };
  const render = async (texts: Record<string, string>, { settings = {}, reader, ...context }: Inputs = {}) => {
    const files = Object.entries(texts).map(([path, text]) => ({ path, read: async () => Buffer.from(text) }));
    const job = await prepareRender(new ListedFiles(files), "", settings, { releaseName: "web", ...context });
    return (await renderJob(job, { engines, reader })).objects[0]!;
  };
  /** Renders concurrently and then once more. Returns the values and the number of runs. */
  const renderAll = async (texts: Record<string, string>, inputs: (cluster: number) => Inputs = () => ({})) => {
    runs = 0;
    const objects = await Promise.all(CLUSTERS.map((cluster) => render(texts, inputs(cluster))));
    objects.push(await render(texts, inputs(CLUSTERS.length)));
    return { values: objects.map(({ data }) => (data as { a: string }).a).join(" "), runs };
  };

  await t.step("run each engine once if the inputs are identical", async () => {
    const expected = { values: "x x x x x", runs: 1 };
    assert.deepEqual(await renderAll(kustomization(configMap("x"))), expected);
    assert.deepEqual(await renderAll(chart("x")), expected);
    const program = '{apiVersion: "v1", kind: "ConfigMap", metadata: {name: "a"}, data: {a: "x"}}';
    assert.deepEqual(await renderAll({ "a.jsonnet": program }, () => ({ settings: { jsonnet: {} } })), expected);
  });

  await t.step("share no objects, and substitute their own variables in a shared result", async () => {
    const texts = kustomization(configMap("c${N}"));
    Object.assign((await render(texts)).data!, { a: "modified" });
    const settings = (cluster: number) => ({ substitute: { strict: true, variables: { N: `${cluster}` } } });
    assert.deepEqual(await renderAll(texts, (c) => ({ settings: settings(c) })), { values: "c0 c1 c2 c3 c4", runs: 0 });
  });

  await t.step("run once for each distinct input of a chart", async () => {
    const cases: [string, (n: number) => Inputs][] = [
      ["{{ .Values.n }}", (n) => ({ values: [{ name: "v", text: `"n": ${n}` }] })],
      ["{{ .Release.Name }}", (n) => ({ releaseName: `${n}` })],
      ["{{ .Release.Namespace }}", (n) => ({ namespace: `${n}` })],
      ["{{ .Release.Revision }}", (n) => ({ rollout: n })],
      ["{{ .Capabilities.KubeVersion.Minor }}", (n) => ({ capabilities: async () => ({ kubeVersion: `v1.${n}.0` }) })],
    ];
    for (const [template, inputs] of cases) {
      const result = await renderAll(chart(template), (cluster) => inputs(1 + cluster % 2));
      assert.deepEqual(result, { values: "1 2 1 2 1", runs: 2 }, template);
    }
  });

  await t.step("look up objects on their own cluster", async () => {
    const texts = chart('{{ dig "data" "password" "" (lookup "v1" "Secret" "default" "db") }}');
    const result = await renderAll(texts, (cluster) => ({ reader: createReader(`p${cluster % 2}`) }));
    assert.deepEqual(result, { values: "p0 p1 p0 p1 p0", runs: 3 });
  });

  await t.step("never share generated values", async () => {
    const generators = ["randAlphaNum 20", "uuidv4", "randInt 0 999999999999", 'genPrivateKey "ed25519" | sha256sum'];
    const lookUp = '{{ $_ := lookup "v1" "Secret" "default" "db" }}';
    for (const template of [...generators.map((call) => `{{ ${call} }}`), `{{ uuidv4 }}${lookUp}`]) {
      const { values } = await renderAll(chart(template), () => ({ reader: createReader("same") }));
      assert.equal(new Set(values.split(" ")).size, CLUSTERS.length + 1, template);
    }
  });

  await t.step("need their own key for an encrypted file", async () => {
    const texts = kustomization(fixture("secret.yaml"));
    const { stringData } = await render(texts, { ageKeys: [fixture("ours.agekey")] });
    assert.deepEqual(stringData, { user: "admin", password: "correct horse" });
    await assert.rejects(render(texts), RenderError);
  });

  await t.step("do not fail because an identical render was canceled", async () => {
    const files = Object.entries(kustomization(configMap("y"))).map(([path, t]) => ({ path, data: Buffer.from(t) }));
    const stop = new AbortController();
    const job = { files, path: "." };
    const canceled = engines.kustomize(job, { signal: stop.signal });
    const other = engines.kustomize(job);
    stop.abort(new Error("stopped"));
    await assert.rejects(canceled, /stopped/);
    assert.equal((await other).objects.length, 1);
  });
});
