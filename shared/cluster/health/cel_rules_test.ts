import assert from "node:assert/strict";
import { COSTLY_EXPRESSIONS } from "../../../tests/support/base/costly_cel.ts";
import { assess, compileHealthRules, type HealthRule, healthRuleError } from "./mod.ts";

const app = (status: unknown, generation = 1) => ({
  apiVersion: "demo.example/v1",
  kind: "App",
  metadata: { name: "a", namespace: "t1", generation },
  spec: { replicas: 3, ratio: 0.5 },
  ...(status === undefined ? {} : { status }),
});
const rule = (parts: Partial<HealthRule>): HealthRule => ({ group: "demo.example", kind: "App", ...parts });
const assessWithRules = (object: object, ...rules: HealthRule[]) =>
  assess(object, { rules: compileHealthRules(rules) });

Deno.test("healthRules are tried in the order degraded, progressing, healthy", () => {
  const r = rule({
    healthy: "object.status.phase == 'Up'",
    progressing: "object.status.phase in ['Up', 'Starting']",
    degraded: "object.status.phase == 'Broken' || object.status.phase == 'Both'",
  });
  assert.equal(assessWithRules(app({ phase: "Broken" }), r).state, "Degraded");
  assert.equal(assessWithRules(app({ phase: "Up" }), r).state, "Progressing");
  assert.equal(assessWithRules(app({ phase: "Up" }), rule({ healthy: r.healthy! })).state, "Healthy");
  assert.equal(
    assessWithRules(app({ phase: "Nothing" }), r).state,
    "Progressing",
    "an object that matches no expression is Progressing",
  );
});

Deno.test("healthRules without a healthy expression fall back to the built-in rule", () => {
  const r = rule({ degraded: "object.status.phase == 'Broken'" });
  assert.equal(assessWithRules(app({ phase: "Up" }), r).state, "Healthy");
  assert.equal(
    assessWithRules(app({ phase: "Up", conditions: [{ type: "Ready", status: "False" }] }), r).state,
    "Progressing",
  );
});

Deno.test("healthRules for another kind or group are ignored", () => {
  assert.equal(assessWithRules(app({ ready: true }), rule({ kind: "Other", degraded: "true" })).state, "Healthy");
  assert.equal(assessWithRules(app({ ready: true }), rule({ group: "", degraded: "true" })).state, "Healthy");
});

Deno.test("healthRules for the same kind are evaluated in order", () => {
  const rules = [rule({ degraded: "object.status.a" }), rule({ degraded: "object.status.b", healthy: "true" })];
  assert.equal(assessWithRules(app({ a: false, b: true }), ...rules).state, "Degraded");
  assert.equal(assessWithRules(app({ a: false, b: false }), ...rules).state, "Healthy");
});

Deno.test("healthRules treat integers as int and fractions as double", () => {
  const evaluate = (healthy: string) => assessWithRules(app({ ready: 2 }), rule({ healthy })).state;
  assert.equal(evaluate("object.status.ready + 1 == object.spec.replicas"), "Healthy");
  assert.equal(evaluate("object.spec.ratio < 1.0"), "Healthy");
  assert.equal(evaluate("object.status.ready % 2 == 0"), "Healthy");
});

Deno.test("healthRules are not evaluated while the status is stale", () => {
  const r = rule({ healthy: "true" });
  assert.equal(assessWithRules(app({ observedGeneration: 1 }, 2), r).state, "Progressing");
  assert.equal(assessWithRules(app({ observedGeneration: 2 }, 2), r).state, "Healthy");
});

for (
  const [name, expression, message] of [
    ["a missing field", "object.status.nope.x == 1", /No such key: nope\. Use has\(\) or \.\? /],
    ["a non-boolean result", "object.spec.replicas", /must return a boolean, not bigint/],
    ["a null result", "object.status.none", /not null/],
    ["a syntax error", "object.status ==", /Cannot evaluate the "degraded" expression/],
    ["an unknown function", "frobnicate(object)", /frobnicate/],
    ["an unknown variable", "self.status == 1", /self/],
    ["division by zero", "1 / 0 == 1", /division by zero/i],
    ["too many nodes", Array(3000).fill("true").join(" && "), /./],
    ["deep nesting", "(".repeat(500) + "true" + ")".repeat(500), /./],
    ["a bad regular expression", "'x'.matches('(')", /./],
  ] as const
) {
  Deno.test(`healthRules: ${name} makes the object Unknown and reports the error`, () => {
    const got = assessWithRules(app({ none: null }), rule({ degraded: expression }));
    assert.equal(got.state, "Unknown");
    assert.match(got.message, message);
    assert.ok(got.message.length <= 400);
  });
}

Deno.test("healthRules: an expression that exceeds the cost limit is rejected", () => {
  const items = Array.from({ length: 2000 }, (_, i) => i);
  const slow = "object.status.l.all(a, object.status.l.all(b, object.status.l.all(c, a + b + c >= 0)))";
  const got = assessWithRules(app({ l: items }), rule({ healthy: slow }));
  assert.equal(got.state, "Unknown");
  assert.match(got.message, /too costly/);
  assert.equal(assessWithRules(app({ l: [1, 2, 3] }), rule({ healthy: slow })).state, "Healthy");
});

Deno.test("a rule that is too costly on any object is rejected, and a stored one reports the limit", () => {
  const healthy = COSTLY_EXPRESSIONS["list concatenation"];
  assert.match(healthRuleError(healthy)!, /^even on an empty object, .* exceeds the cost limit of 200,000/);
  const { state, message } = assessWithRules(app({}), rule({ healthy }));
  assert.equal(state, "Unknown");
  assert.match(message, /"healthy" expression: .* cost limit of 2,000,000\. .*\(rule: spec\.healthRules\[0\]\)$/);
  const explained = assessWithRules(app({}), rule({ degraded: "true", message: `string(${healthy})` }));
  assert.equal(explained.state, "Degraded");
  assert.match(explained.message, /cannot evaluate "message": .* cost limit/);
});

Deno.test("healthRules: the cost limits also apply to the sum over rules and over objects", () => {
  const object = app({ text: "a".repeat(300_000) });
  const costly = rule({ degraded: "size(object.status.text.split('b')) > 1" });
  assert.equal(assessWithRules(object, costly).state, "Healthy");
  assert.match(assessWithRules(object, ...Array(10).fill(costly)).message, /cost limit of 2,000,000/);
  const rules = compileHealthRules([costly]);
  const results = Array.from({ length: 20 }, () => assess(object, { rules }));
  assert.equal(results[0]!.state, "Healthy");
  assert.match(results.at(-1)!.message, /Release's cost limit of 4,000,000 .*\(rule: spec\.healthRules\[0\]\)$/);
});

Deno.test("healthRules: a loop over each of many large objects stays within the limits", () => {
  const object = app({ shards: Array.from({ length: 2000 }, (_, id) => ({ id, state: "ready" })) });
  const rules = compileHealthRules([rule({ healthy: "object.status.shards.all(s, s.state in ['ready', 'idle'])" })]);
  for (let i = 0; i < 200; i++) assert.equal(assess(object, { rules }).state, "Healthy");
});

Deno.test("healthRules: matches runs in linear time and works with parentheses, loops and string literals", () => {
  const evil = assessWithRules(
    app({ s: "a".repeat(40) + "!" }),
    rule({ degraded: "object.status.s.matches('^(a+)+$')" }),
  );
  assert.equal(evil.state, "Healthy");
  const r = (healthy: string) => assessWithRules(app({ s: "v1.2", l: ["a1", "a2"] }), rule({ healthy })).state;
  assert.equal(r("(object.status.s).matches('v[0-9]+') && object.status.l.all(x, x.matches('a.'))"), "Healthy");
  assert.equal(r("object.status.s + '.matches(' == 'v1.2.matches('"), "Healthy");
  assert.equal(r("object.status.s.matches('matches') || 'matches'.matches('matches')"), "Healthy");
});

Deno.test("healthRuleError rejects expressions that cannot return a boolean", () => {
  for (const source of ["1 + 1", "'x'", "size(object.a)", "object.a ? 1 : 2"]) {
    assert.match(healthRuleError(source) ?? "", /^the expression must return a boolean, not (int|string)$/);
  }
  for (const source of ["object.a", "object.a ? true : object.b", "has(object.a)"]) {
    assert.equal(healthRuleError(source), undefined);
  }
});

Deno.test("healthRules cannot reach prototypes", () => {
  for (const path of ["object.constructor", "object.__proto__", "object.status.toString"]) {
    assert.equal(assessWithRules(app({}), rule({ healthy: `${path} == 1` })).state, "Unknown");
  }
});

Deno.test("healthRules: suspended takes precedence over progressing, but does not hide a failure", () => {
  const r = rule({ degraded: "object.status.failed", suspended: "true", progressing: "true" });
  assert.equal(assessWithRules(app({ failed: false }), r).state, "Suspended");
  assert.equal(assessWithRules(app({ failed: true }), r).state, "Degraded");
});

Deno.test("healthRules: a long or failing message changes neither the state nor the rule's name", () => {
  const r = rule({ degraded: "true", message: "object.status.why" });
  for (
    const [why, text] of [["full", /^full /], ["x".repeat(999), /^x+ /], ["", /^matches/], [
      1,
      /must return a string/,
    ]] as const
  ) {
    const { state, message } = assessWithRules(app({ why }), r);
    assert.equal(state, "Degraded");
    assert.match(message, text);
    assert.ok(message.endsWith("(rule: spec.healthRules[0])"), message);
  }
});

Deno.test("healthRules: neither a message nor an error reveals the data of a Secret", () => {
  const secret = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { annotations: { a: "hunter2(" } },
    data: { a: "hunter2(" },
  };
  for (
    const [state, parts] of [
      ["Healthy", { healthy: "object.data.a.startsWith('hun')", message: "object.data.a.upperAscii()" }],
      ["Healthy", { healthy: "true", message: "object.metadata.annotations.a" }],
      ["Healthy", { healthy: "true", message: "object[object.data.a]" }],
      ["Unknown", { healthy: "object[object.data.a]" }],
      ["Unknown", { healthy: "object.metadata[object.data.a] == 1" }],
      ["Unknown", { healthy: "object.data.a.startsWith('hun') ? bool(object.data.a) : true" }],
      ["Unknown", { healthy: "duration(object.data.a) > duration('1s')" }],
      ["Unknown", { healthy: "bytes(object.data.a).json().a" }],
      ["Unknown", { healthy: "timestamp(0).getHours(object.data.a) > 0" }],
      ["Healthy", { healthy: "true", message: "object.data.map(k, object.data[k]).join()" }],
      ["Unknown", { healthy: "'x'.matches(object.data.a)" }],
    ] as const
  ) {
    const got = assessWithRules(secret, { group: "", kind: "Secret", ...parts });
    assert.equal(got.state, state);
    assert.doesNotMatch(got.message, /hunter/i);
  }
});
