import assert from "node:assert/strict";
import {
  equalJson,
  isObject,
  type JsonObject,
  type JsonValue,
  parseJson,
  stringifyJson,
} from "../../../base/json/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { Evaluator, SubstitutionLimitError } from "./evaluate.ts";
import { parseTemplate } from "./expression.ts";
import { mergeVariables, Substitution } from "./substitute.ts";

type Values = Readonly<Record<string, string>>;

const variables = (values: Values) => mergeVariables(Object.entries(values).map(([name, value]) => ({ name, value })));

function run(object: object, values: Values): { result: JsonObject; missing: string[]; errors: string[] } {
  const missing: string[] = [];
  const errors: string[] = [];
  const result = new Substitution({
    variables: variables(values),
    onMissing: (name, path) => missing.push(`${name} at ${path}`),
    onError: (path, message) => errors.push(`${path} ${message}`),
  }).apply({ apiVersion: "v1", kind: "X", metadata: { name: "x" }, ...object } as Unstructured);
  assert.ok(isObject(result));
  return { result, missing, errors };
}

/** The cases in which Convoy intentionally differs from Flux. */
const DIFFERENT: Record<string, string> = {
  '{"item":["${Q}"],"mixed":"x-${Q}"}': "in Flux, an unclosed quote in a value consumes the next field",
  '{"key${H}":1}': "in Flux, the entire object becomes a string",
  '{"colon":"a: ${CR}"}': "a lone carriage return is preserved",
};

Deno.test("substitution matches the recorded results of Flux", async (t) => {
  const rows = Deno.readTextFileSync(new URL("./testdata/flux_results.jsonl", import.meta.url)).trim().split("\n")
    .map((line) => parseJson(line) as JsonObject);
  assert.ok(rows.length > 300);
  let values: Values = {};
  for (const { vars, text, object, out, result, error } of rows) {
    if (vars !== undefined) {
      values = vars as Values;
    } else if (typeof text === "string") {
      await t.step(text || "empty", () => {
        const evaluate = () =>
          new Evaluator((name) => variables(values).get(name), (name) => {
            throw new Error(`${name} is not set`);
          }).evaluate(parseTemplate(text));
        if (error === undefined) assert.equal(evaluate(), out);
        else assert.throws(evaluate);
      });
    } else if (!DIFFERENT[stringifyJson(object!)]) {
      await t.step(stringifyJson(object!), () => {
        const { result: { apiVersion: _, kind: __, metadata: ___, ...got }, missing, errors } = run(
          object as object,
          values,
        );
        if (error !== undefined) assert.notEqual(missing.length + errors.length, 0);
        else {
          assert.deepEqual([missing, errors], [[], []]);
          assert.ok(equalJson(got, result as JsonValue), `got ${stringifyJson(got)}, want ${stringifyJson(result!)}`);
        }
      });
    }
  }
});

Deno.test("unset variables, invalid expressions and invalid YAML are reported by path, without values", () => {
  const spec = { a: [{ "x.y": "${NO}" }], b: "${arr[@]}", c: "${S}" };
  const { missing, errors } = run({ spec }, { S: "*hunter2" });
  assert.deepEqual(missing, ['NO at spec.a[0]["x.y"]']);
  assert.equal(errors.length, 2);
  assert.match(errors[0]!, /^spec\.b has an invalid or unterminated expression after \$\{arr.*write \$\$\{/);
  assert.match(errors[1]!, /^spec\.c is not valid YAML/);
  assert.doesNotMatch(errors.join(), /hunter2/);
});

Deno.test("a default is evaluated only if the variable is unset", () => {
  const { result, missing } = run({ a: "${SET:=${NO}}", b: "${UNSET:=${NO}}" }, { SET: "1" });
  assert.equal(result.a, 1);
  assert.deepEqual(missing, ["NO at b"]);
});

Deno.test("a value is not expanded again and cannot affect other fields", () => {
  const values = { A: "${B}", B: "b", BREAK: "x\rinjected: true", NEXT: "x\n---\nkind", QUOTE: '"' };
  const { result, errors } = run({ a: "${A}", l: ["${QUOTE}", "y"], m: "${BREAK}", n: "${NEXT}" }, values);
  assert.equal(result.a, "${B}");
  assert.deepEqual(errors.map((w) => w.split(" ")[0]), ["l[0]", "m"]);
  assert.equal(result.n, "x---kind");
  assert.deepEqual(Object.keys(result), ["apiVersion", "kind", "metadata", "a", "l", "m", "n"]);
});

Deno.test("keys are substituted, key collisions are reported, and __proto__ is an ordinary key", () => {
  const { result, errors } = run({ data: { "${K}": "1", b: "2", "${P}": "${__proto__}" } }, {
    K: "b",
    P: "__proto__",
    ["__proto__"]: "p",
  });
  assert.deepEqual(errors, ["data.b is a duplicate key after substitution"]);
  assert.deepEqual(Object.entries(result.data as JsonObject), [["b", "2"], ["__proto__", "p"]]);
  assert.equal(({} as Record<string, unknown>).p, undefined);
});

Deno.test("an annotation or label disables substitution, and Convoy's takes precedence over Flux's", () => {
  const convoy = "convoy.kumodo.io/substitute";
  const flux = "kustomize.toolkit.fluxcd.io/substitute";
  const data = (metadata: object) =>
    run({ metadata: { name: "x", ...metadata }, data: "${A}" }, { A: "1" }).result.data;
  assert.equal(data({ annotations: { [convoy]: "Disabled" } }), "${A}");
  assert.equal(data({ annotations: { [flux]: "disabled" } }), "${A}");
  assert.equal(data({ labels: { [flux]: "disabled" } }), "${A}");
  assert.equal(data({ annotations: { [convoy]: "Enabled", [flux]: "disabled" } }), 1);
});

Deno.test("expressions that exceed the output, work or nesting limit are rejected", () => {
  const long = "a".repeat(2 ** 20);
  const assertOverLimit = (text: string) =>
    assert.throws(() => run({ text }, { A: long, B: "b" }), SubstitutionLimitError);
  assertOverLimit("${A}".repeat(1000));
  assertOverLimit("${A//a/${A}}");
  assertOverLimit(`\${A##${"*a".repeat(1000)}*b}`);
  const deep = run({ text: "${X:=".repeat(100_000) }, {});
  assert.match(deep.errors[0]!, /more than 50 deep/);
});
