import assert from "node:assert/strict";
import { parseSummary } from "./test.ts";
import { findFiles } from "./repository.ts";
import { groupTestFiles, LONG_FILES, QUICK_FILES, selectPart, SUITES } from "./test_suites.ts";

Deno.test("parseSummary() reads passed, failed and ignored, with and without steps", () => {
  assert.deepEqual(parseSummary("x\nok | 12 passed | 0 failed (3s)\n"), { passed: 12, failed: 0, skipped: 0 });
  assert.deepEqual(parseSummary("FAILED | 10 passed (4 steps) | 2 failed | 3 ignored (1m2s)"), {
    passed: 10,
    failed: 2,
    skipped: 3,
  });
  assert.equal(parseSummary("error: Module not found"), undefined);
});

Deno.test("every test file is in a suite and in exactly one group", () => {
  const files = findFiles(/_test\.tsx?$/);
  assert.deepEqual([...LONG_FILES, ...QUICK_FILES].filter((file) => !files.includes(file)), []);
  assert.deepEqual(files.filter((file) => !Object.values(SUITES).some((suite) => suite.includes(file))), []);
  assert.deepEqual(groupTestFiles(files, 5).flat().sort(), files);
});

Deno.test("consecutive parts run each file of a suite exactly once", () => {
  const files = findFiles(/_test\.tsx?$/).filter(SUITES["restarts"]!.includes);
  assert.deepEqual([1273, 1274, 1275, 1276].flatMap((index) => selectPart(files, index, 4)).sort(), files);
  assert.deepEqual(selectPart(files, 0, 1), files);
});

Deno.test("a file with test hooks does not share its isolate", () => {
  const withHooks = "tests/external/clients/kubectl_test.ts";
  assert.deepEqual(groupTestFiles(findFiles(/_test\.tsx?$/), 5).find((group) => group.includes(withHooks)), [
    withHooks,
  ]);
});
