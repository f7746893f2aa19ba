import assert from "node:assert/strict";
import { quoteForShell } from "./mod.ts";

Deno.test("quoteForShell() quotes what a shell would split or expand, and nothing else", () => {
  for (const text of [".convoy/convoy.db", "--storage=sqlite:/a_b/1.0+2"]) assert.equal(quoteForShell(text), text);
  for (const text of ["My Projects/a", "a[0]", "a?", "a!b", "#a", "=a", "~a", "$a", ""]) {
    assert.equal(quoteForShell(text), `'${text}'`);
  }
  assert.equal(quoteForShell("Ada's"), "'Ada'\\''s'");
});
