import assert from "node:assert/strict";
import { listSlowBuilds } from "../tests/support/programs/install.ts";
import { findFiles, ROOT } from "./repository.ts";
import { isolateEnvironment, parseSummary, runGroup } from "./test_process.ts";
import { isLarge, listRotatedOut, MAIN_PATHS, TURNS } from "./test_rotation.ts";
import { groupTestFiles, listRestartModes, selectPart, SUITES } from "./test_suites.ts";

const FILES = findFiles(/_test\.tsx?$/);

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
  const { restarts: _, ...others } = SUITES;
  assert.deepEqual(FILES.filter((file) => !Object.values(others).some((suite) => suite.includes(file))), []);
  assert.deepEqual(groupTestFiles(SUITES["unit"]!, FILES, 5).flatMap(({ files }) => files).sort(), FILES);
});

Deno.test("consecutive parts run each file of a suite exactly once", () => {
  const files = FILES.filter(SUITES["restarts"]!.includes);
  assert.deepEqual([1273, 1274, 1275, 1276].flatMap((index) => selectPart(files, index, 4)).sort(), files);
  assert.deepEqual(selectPart(files, 0, 1), files);
});

Deno.test("each rotating file runs once in consecutive turns, unless it compiles Kubernetes", () => {
  const omitted = Map.groupBy(Array.from({ length: TURNS }, (_, i) => listRotatedOut(7 + i)).flat(), (file) => file);
  assert.ok(omitted.size > 0);
  for (const [file, turns] of omitted) {
    const runs = listSlowBuilds([file]).length > 0 ? 0 : 1;
    assert.deepEqual([FILES.includes(file), turns.length], [true, TURNS - runs], file);
    if (!isLarge(file)) assert.match(file, /^tests\/(external|guides)\//);
  }
  assert.deepEqual(MAIN_PATHS.filter((file) => omitted.has(file) || !FILES.includes(file)), []);
  assert.deepEqual(listSlowBuilds(MAIN_PATHS), []);
});

Deno.test("a file with test hooks does not share its isolate", () => {
  const withHooks = "tests/external/clients/kubectl_test.ts";
  const group = groupTestFiles(SUITES["unit"]!, FILES, 5).find(({ files }) => files.includes(withHooks));
  assert.deepEqual(group?.files, [withHooks]);
});

Deno.test("a restart mode omits no assertion that holds only without restarts", () => {
  assert.deepEqual(listRestartModes("tests/features/hooks/hooks_test.ts", "down"), ["down"]);
  assert.deepEqual(listRestartModes("tests/features/apply/requests_test.ts", "down"), ["", "down"]);
  assert.deepEqual(listRestartModes("tests/upgrade/upgrade_test.ts", "down"), [""]);
});

Deno.test("only tests that need a service get the user's proxy and cluster", () => {
  const user = { PATH: "/bin", https_proxy: "http://proxy.invalid", NO_PROXY: "corp", KUBECONFIG: "k", GIT_DIR: "g" };
  const listKept = (needsService: boolean) =>
    Object.keys(user).filter((name) => name in isolateEnvironment(user, needsService));
  assert.deepEqual(listKept(false), ["PATH"]);
  assert.deepEqual(listKept(true), ["PATH", "https_proxy", "NO_PROXY", "KUBECONFIG"]);
  assert.match(isolateEnvironment(user, true)["NO_PROXY"]!, /127\.0\.0\.1.*,corp$/);
});

Deno.test("a group counts only the tests of its files, and fails if one cannot be loaded", async () => {
  const file = await Deno.makeTempFile({ suffix: ".js" });
  await using _file = { [Symbol.asyncDispose]: () => Deno.remove(file) };
  const run = async (source: string) => {
    await Deno.writeTextFile(file, source);
    const { passed, failed, times } = await runGroup({ files: [file], environment: Deno.env.toObject() }, [], () => {});
    return { passed, failed, timed: Object.keys(times) };
  };
  const tests = 'Deno.test("a", () => {}); Deno.test("b", () => Promise.reject());';
  assert.deepEqual(await run(tests), { passed: 1, failed: 1, timed: [file] });
  assert.deepEqual(await run('import "./missing.js";'), { passed: 0, failed: 1, timed: [] });
});

Deno.test("a missing path is rejected before any test runs", async () => {
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", "--quiet", "scripts/test.ts", "cli/common/help_test.ts", ...args],
      cwd: ROOT,
    }).output();
    return `${code} ${new TextDecoder().decode(stdout)}${new TextDecoder().decode(stderr)}`;
  };
  const output = await run("#", "--filter", "text", "--fail-fast", "missing/", "missing_test.ts", "docs");
  assert.match(output, /^2 error: Cannot find "#", "missing\/", "missing_test.ts":[^\n]*\n$/);
});
