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
