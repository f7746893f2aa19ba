import assert from "node:assert/strict";
import plugin from "./lint_rules.ts";

const countProblems = (source: string) => Deno.lint.runPlugin(plugin, "example.ts", source).length;

Deno.test("a statement may declare only one variable", () => {
  for (const source of ["const a = 1, b = 2;", "export let a, b;", "for (;;) { using a = f(), b = f(); }"]) {
    assert.equal(countProblems(source), 1, source);
  }
  for (const source of ["const a = 1; const b = 2;", "const { a, b } = f();", "for (let a = 0, b = 1;;) f();"]) {
    assert.equal(countProblems(source), 0, source);
  }
});
