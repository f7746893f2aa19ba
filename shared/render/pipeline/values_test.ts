import assert from "node:assert/strict";
import {
  type ChartValues,
  createEngines,
  ListedFiles,
  prepareRender,
  type RenderContext,
  renderJob,
  type RenderSettings,
} from "./mod.ts";
import { createRedactor } from "../../masking/mod.ts";

const source = (texts: Record<string, string>) =>
  new ListedFiles(
    Object.entries(texts).map(([path, text]) => ({ path, read: async () => new TextEncoder().encode(text) })),
  );

const CHART = source({
  "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
  "web/own.yaml": "from: source",
  "web/templates/a.yaml":
    "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: {v: {{ toJson .Values | quote }}}",
});

Deno.test("Helm values", async (t) => {
  const engines = createEngines({ workers: 1 });
  const prepare = (helm: object, context: Partial<RenderContext>) =>
    prepareRender(CHART, "web", { helm } as RenderSettings, { releaseName: "r", ...context });
  const render = async (helm: object, context: Partial<RenderContext> = {}) => {
    const { objects } = await renderJob(await prepare(helm, context), { engines });
    return JSON.parse((objects[0]!.data as { v: string }).v);
  };
  const at = (targetPath: string, text: string): ChartValues => ({ name: "entry", targetPath, text, isSecret: true });
  try {
    await t.step("targetPath types a value like --set, and keeps a text that --set cannot express", async () => {
      const cases: [string, unknown][] = [
        ["3", 3],
        ["007", "007"],
        ["111122223333", "111122223333"],
        ["1.10", "1.10"],
        ["True", true],
        ['"true"', "true"],
        ["{a,2}", ["a", 2]],
        ["a\\,b", "a,b"],
        ["a,b=c", "a,b=c"],
        ['{"a": "\\n"}', '{"a": "\\n"}'],
        ["a: b # c\nd\n", "a: b # c\nd\n"],
        ["", ""],
      ];
      const values = await render({}, { values: cases.map(([text], i) => at(`v${i}`, text)) });
      assert.deepEqual(cases.map(([text], i) => [text, values[`v${i}`]]), cases);
    });

    await t.step("targetPath has the precedence that it has in Flux, and keeps the other items of a list", async () => {
      const inline = { color: "old", db: { user: "old", password: "old" }, env: [{ name: "A" }, { name: "B" }] };
      const file = (text: string): ChartValues => ({ name: "file", text });
      const cases: [ChartValues[], object][] = [
        [[at("color", "new"), at("a\\.b", "c")], { "a.b": "c" }],
        [[at("x", "1"), file("{x: 2, z: 2}"), at("z", "3")], { x: 2, z: 3 }],
        [[at("db.user", "new"), at("db.password", "new"), file("db: {user: file}")], {
          db: { user: "new", password: "old" },
        }],
        [[file("db: {port: 1}"), at("db.user", "new")], { db: { ...inline.db, port: 1 } }],
        [[at("env[1].value", "x"), at("env[0].name", "y"), at("env[2].name", "z")], {
          env: [{ name: "y" }, { name: "B", value: "x" }],
        }],
        [[file("list: [a, b]"), at("list[1]", "c"), at("list[2]", "d")], { list: ["a", "c", "d"] }],
      ];
      for (const [values, changes] of cases) {
        assert.deepEqual(await render({ values: inline }, { values }), { ...inline, ...changes });
      }
      for (const path of ["a..b", "a.", "[0]", "a[x]", "a[99999]", "a=b"]) {
        await assert.rejects(render({}, { values: [at(path, "x")] }), /entry: the targetPath .* is invalid/, path);
      }
      const { secrets } = await prepare({}, { values: [at("a", "'top # secret'")] });
      assert.equal(createRedactor({ hasSecretInputs: false, secrets })("is top # secret"), "is [redacted]");
    });

    await t.step("$values/ reads the values repository, and only missing files can be ignored", async () => {
      const context = { valuesRepository: source({ "env/prod.yaml": "from: repository" }) };
      const lenient = (...valuesFiles: string[]) => ({ valuesFiles, ignoreMissingValuesFiles: true });
      const files = ["own.yaml", "$values/env/prod.yaml", "$values/none.yaml", "none.yaml"];
      assert.deepEqual(await render(lenient(...files), context), { from: "repository" });
      await assert.rejects(render({ valuesFiles: files }, context), /none.yaml in the values repository/);
      await assert.rejects(render(lenient("$values/../own.yaml"), context), /outside the values repository/);
      await assert.rejects(render(lenient("$values/env/prod.yaml")), /valuesRepository is not set/);
      const [a, b] = await Promise.all(["a", "b"].map((valuesRepository) => prepare({ valuesRepository }, context)));
      assert.equal(a!.digest, b!.digest, "a ReleaseSet's snapshot must not render the chart again");
    });
  } finally {
    engines.close();
  }
});

Deno.test("invalid values name their file, line and cause, and no value", async () => {
  const engines = createEngines({ workers: 1 });
  using _ = { [Symbol.dispose]: () => engines.close() };
  const chart = "apiVersion: v2\nname: web\nversion: 1.0.0\n";
  const kustomization = (entry: object) => ({
    "site/kustomization.yaml": JSON.stringify({ helmCharts: [{ name: "web", ...entry }] }),
    "site/charts/web/Chart.yaml": chart,
  });
  const faults: [text: string, problem: RegExp][] = [
    ["a: Xq7zebra\nb:\n\tc: Xq7zebra\n", /^3:\d+: tab /],
    ["a: Xq7zebra\nb:\u00a0Xq7zebra\n\nc: 1\n", /^2:3: found a no-break space \(U\+00A0\)/],
    ["b:\u00a0Xq7zebra\n", /^1:3: found a no-break space/],
    ["# list\n- Xq7zebra\n", /^2: values must be a YAML map, not a list/],
    ["a: 1\r\n---\r\nb: *Xq7zebra\r\n", /^3:\d+: the alias has no anchor/],
    ["a: !!int Xq7zebra\n", /^1:\d+: the value cannot be read as !!int/],
    ["a: 1\n? [Xq7zebra]\n: 1\n", /^2:\d+: a key must be a string/],
  ];
  const secret = 'the key "v" of Secret default/s';
  async function render(files: Record<string, string>, helm: object = {}, context: Partial<RenderContext> = {}) {
    const folder = files["site/kustomization.yaml"] ? "site" : "web";
    const settings = { helm: { valuesFrom: [{ kind: "Secret", name: "s" }], ...helm } } as RenderSettings;
    const all = source({ "web/Chart.yaml": chart, ...files });
    await renderJob(await prepareRender(all, folder, settings, { releaseName: "r", ...context }), { engines });
  }
  const ways: Record<string, (text: string) => Promise<void>> = {
    "web/values.yaml": (text) => render({ "web/values.yaml": text }),
    "web/charts/db/values.yaml": (text) =>
      render({ "web/charts/db/Chart.yaml": chart, "web/charts/db/values.yaml": text }),
    "prod.yaml": (text) =>
      render({ "web/ok.yaml": "a: 1", "prod.yaml": text }, { valuesFiles: ["ok.yaml", "../prod.yaml"] }),
    "$values/v.yaml": (text) =>
      render({}, { valuesFiles: ["$values/v.yaml"] }, { valuesRepository: source({ "v.yaml": text }) }),
    [secret]: (text) => render({}, {}, { values: [{ name: secret, text, isSecret: true }] }),
    "site/v.yaml": (text) => render({ ...kustomization({ valuesFile: "v.yaml" }), "site/v.yaml": text }),
    "site/more.yaml": (text) =>
      render({ ...kustomization({ additionalValuesFiles: ["more.yaml"] }), "site/more.yaml": text }),
    "site/base.yaml": (text) =>
      render({ ...kustomization({ valuesFile: "base.yaml", valuesInline: { a: 1 } }), "site/base.yaml": text }),
    "site/charts/web/values.yaml": (text) => render({ ...kustomization({}), "site/charts/web/values.yaml": text }),
  };
  for (const [file, run] of Object.entries(ways)) {
    for (const [text, problem] of faults) {
      const message: string = await run(text).then(() => "accepted", (error) => error.message);
      assert.match(message.replace(`Cannot render: ${file}:`, ""), problem, `${file}: ${message}`);
      assert.doesNotMatch(message, /zebra/);
    }
  }
  // Only Helm rejects this.
  await assert.rejects(ways[secret]!("a: 1\n--- {b: Xq7zebra}\n"), /default\/s:2: invalid Yaml document separator$/);
  await ways[secret]!("a: |\n  b:\u00a0c\n  \td\n---\n");
});
