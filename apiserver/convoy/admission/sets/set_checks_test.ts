import assert from "node:assert/strict";
import type { JsonObject } from "../../../../shared/base/json/mod.ts";
import { listReferences } from "../references.ts";
import { listSecretPermissions } from "../secret_access.ts";
import { createValidator } from "../validate.ts";

const secretRef = { name: "prometheus" };
const query = (query: string): JsonObject => ({ prometheus: { secretRef, query } });
const CHECK: JsonObject = { name: "errors", ...query("errors"), pass: "value < 0.01" };
const HTTP: JsonObject = { name: "freeze", http: { secretRef: { name: "calendar" } }, pass: "body.open" };
const withChecks = (checks: JsonObject[], step: JsonObject = { soak: "10m" }): JsonObject => ({
  spec: { strategy: { steps: [{}, { ...step, checks }] } },
});
const validate = (set: JsonObject): string[] =>
  createValidator("ReleaseSet")!(set, undefined).map(({ field, message }) =>
    `${field.replace("spec.strategy.steps[1].", "")}: ${message.replace("Invalid value: ", "")}`
  );

Deno.test("ReleaseSet: a malformed check is rejected with its field and the fix", () => {
  const misplaced = /^prometheus.query: .*within the quotes of a label matcher/;
  const cases: [JsonObject, RegExp][] = [
    [{ pass: "value <" }, /^pass: must be a boolean CEL expression over value/],
    [{ pass: "value" }, /^pass: must be a boolean/],
    [{ pass: "result < 1" }, /^pass: .*Unknown variable: result/],
    [{ pass: "value * 100 < 1" }, /^pass: .*write numbers as in 100.0/],
    [query("sum(errors"), /^prometheus.query: must be PromQL: it ends too early/],
    [query("rate(errors[$__rate_interval])"), /^prometheus.query: must be PromQL: unexpected "\$__rate.* character 13/],
    [query('errors{a="b\n}'), /^prometheus.query: .*no closing quote/],
    [query("errors[5m]"), /^prometheus.query: .*such as rate\(\)/],
    [query("(errors[5m] offset 1m)"), /^prometheus.query: .*such as rate\(\)/],
    [query("sum(rate(errors))"), /^prometheus.query: .*rate\(\) must be a range vector.*character 10: add a range/],
    [query("abs(errors[5m])"), /^prometheus.query: .*abs\(\) must be an instant vector.*is a range vector/],
    [query("histogram_quantile(rate(errors[5m]))"), /^prometheus.query: .*takes 2 arguments, but has 1/],
    [query("sum(errors[5m])"), /^prometheus.query: .*sum\(\) must be an instant vector/],
    [query("errors[5m] / requests"), /^prometheus.query: .*operand.*is a range vector.*such as rate\(\)/],
    [query("errors @ 1609746000"), /^prometheus.query: must not use the @ modifier/],
    [query("errors_${{ cluster.name }}"), misplaced],
    [query("errors{cluster=${{ cluster.name }}}"), misplaced],
    [query("errors{cluster=`${{ cluster.name }}`}"), misplaced],
    [query('errors{cluster="\\${{ cluster.name }}"}'), misplaced],
    [query('errors{cluster="${{ cluster.name"}'), /^prometheus.query: an expression has no closing/],
    [query('errors{cluster="${{ clutser.name }}"}'), /^prometheus.query: .*Unknown variable: clutser/],
    [query('errors{app="${{ item.name }}"}'), /^prometheus.query: an expression can read only cluster/],
    [{ delay: "10m" }, /^delay: must be shorter than the step's soak of 10m/],
    [{ interval: "5m" }, /^interval: must allow 3 samples/],
    [{ maxFailures: 20 }, /^maxFailures: must be less than the 20 samples/],
    [{ when: "Before", delay: "1m" }, /^delay: applies only during the soak/],
  ];
  for (const [change, expected] of cases) {
    const errors = validate(withChecks([{ ...CHECK, ...change }]));
    assert.equal(errors.length, 1, JSON.stringify(change));
    assert.match(errors[0]!.replace("checks[0].", ""), expected);
  }
  assert.match(validate(withChecks([CHECK], {})).join(), /^checks\[0\].when: .*set the step's soak/);
  assert.match(validate(withChecks([CHECK, CHECK])).join(), /^checks\[1\].name: .*another check named "errors"/);
  assert.match(validate(withChecks([{ ...HTTP, pass: "status" }])).join(), /^checks\[0\].pass: .*its type is int/);
  assert.match(validate(withChecks([{ ...HTTP, onNoData: "Pass" }])).join(), /^checks\[0\].onNoData: applies only/);
  const valid = { ...CHECK, ...query('sum(rate(a{b=~"${{ cluster.labels["item"] }}.*"}[2m]))'), pass: "value == 0" };
  assert.deepEqual(validate(withChecks([valid, HTTP])), []);
});

Deno.test("ReleaseSet: adding or editing a check requires access to its Secret", () => {
  const list = (set: JsonObject, old?: JsonObject) => listSecretPermissions("ReleaseSet", set, old).map((p) => p.name);
  const set = withChecks([CHECK, HTTP]);
  assert.deepEqual(list(set), ["prometheus", "calendar"]);
  assert.deepEqual(list(withChecks([HTTP, CHECK], { soak: "1h" }), set), []);
  assert.deepEqual(list(withChecks([CHECK, { ...HTTP, pass: "body.key < 'm'" }]), set), ["calendar"]);
  assert.deepEqual(listReferences("ReleaseSet", set).map(({ field }) => field), [
    "spec.strategy.steps[1].checks[0].prometheus.secretRef.name",
    "spec.strategy.steps[1].checks[1].http.secretRef.name",
  ]);
});
