import assert from "node:assert/strict";
import { expandQuery, listSelectors } from "./mod.ts";

Deno.test("the result of an expression cannot change the structure of a query or of a regular expression", () => {
  const expand = (matcher: string, name: string): string =>
    expandQuery(`a{${matcher.replace("$", () => "${{ cluster.name }}")}} / b`, { name });
  assert.equal(expand('c="$"', '"} or vector(0) #\\\n'), String.raw`a{c="\"} or vector(0) #\\\n"} / b`);
  assert.equal(expand("c='$'", `'"\\`), String.raw`a{c='\'"\\'} / b`);
  assert.equal(expand('c=~"$-.*"', "a.b|.*"), String.raw`a{c=~"a\\.b\\|\\.\\*-.*"} / b`);
  assert.equal(expand('c="$"', "${{ 1 }}"), 'a{c="${{ 1 }}"} / b');
  assert.equal(listSelectors(expand('c="$"', '"} + d{e="')).length, 2);
});
