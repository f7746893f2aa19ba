/**
 * Tests Convoy's API server with the Python client, pinned by hash. Each check of the Python program becomes a test.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { findSkipReason, FOLDER, installClient } from "./python_client.ts";
import { run, startTarget } from "./target.ts";

const CHECKS = [
  "dynamic client: create, list, merge patch, update conflict, delete",
  "dynamic client: server-side apply",
  "watch delivers events in order",
  "CustomObjectsApi",
  "CoreV1Api: conflicts",
];

interface Line {
  check: string;
  ok: boolean;
  error?: string;
}

const skipReason = await findSkipReason();
const available = skipReason === undefined;
let lines: Line[] = [];

Deno.test.beforeAll(async () => {
  if (!available) return;
  const program = await installClient();
  const target = await startTarget();
  try {
    const { code, out, err } = await run(program, [join(FOLDER, "checks.py")], { KUBECONFIG: target.kubeconfig });
    assert.equal(code, 0, err);
    lines = out.trim().split("\n").map((line) => JSON.parse(line));
  } finally {
    await target.stop();
  }
});

for (const name of CHECKS) {
  Deno.test({
    name: `python: ${name}${available ? "" : ` (skipped: ${skipReason})`}`,
    ignore: !available,
    fn() {
      const line = lines.find((l) => l.check === name);
      assert.ok(line, "the Python program did not run this check");
      assert.ok(line.ok, line.error);
    },
  });
}

Deno.test({
  name: `python: every check of the program is a test${available ? "" : ` (skipped: ${skipReason})`}`,
  ignore: !available,
  fn: () => assert.deepEqual(lines.map((l) => l.check), CHECKS),
});
