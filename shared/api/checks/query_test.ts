import assert from "node:assert/strict";
import { expandQuery, listSelectors } from "./mod.ts";
import { validateQuery } from "./query.ts";

Deno.test("the result of an expression cannot change the structure of a query or of a regular expression", () => {
  const expand = (matcher: string, name: string): string =>
    expandQuery(`a{${matcher.replace("$", () => "${{ cluster.name }}")}} / b`, { name });
  assert.equal(expand('c="$"', '"} or vector(0) #\\\n'), String.raw`a{c="\"} or vector(0) #\\\n"} / b`);
  assert.equal(expand("c='$'", `'"\\`), String.raw`a{c='\'"\\'} / b`);
  assert.equal(expand('c=~"$-.*"', "a.b|.*"), String.raw`a{c=~"a\\.b\\|\\.\\*-.*"} / b`);
  assert.equal(expand('c="$"', "${{ 1 }}"), 'a{c="${{ 1 }}"} / b');
  assert.equal(listSelectors(expand('c="$"', '"} + d{e="')).length, 2);
});

Deno.test("queries with correct types are accepted", () => {
  [
    "histogram_quantile(0.99, sum by (le) (rate(a[5m] offset 1m))) > bool -1",
    "max_over_time((a / on (b) group_left (c) d)[5m:30s]) or vector(0)",
    'label_join(round(a), "b", ",", "c", "d", "e") * round(a, 0.5) + hour() - time()',
    'TOPK(3, a) unless count_values("v", b) without (c)',
    "quantile_over_time(1 / 2, rate(a[1m])[1h:]) / scalar(sum(b)) < 5m",
    'absent({__name__="a"}) + rate((a[5m])) + sort_by_label(a, "b")',
  ].forEach(validateQuery);
});
