/** Tests Convoy's API server with `@kubernetes/client-node`. Each check of the client program becomes a test step. */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { run, startTarget } from "./target.ts";

const CHECKS = [
  "create, list, update conflict, apply, delete",
  "a watch and an informer observe each change in order",
  "a write by a read-only user gets the standard Forbidden message",
];

interface Line {
  check: string;
  ok: boolean;
  failure: string;
}

const PROGRAM = join(dirname(fileURLToPath(import.meta.url)), "clientnode", "checks.ts");
const usesReferenceServer = Deno.env.get("CONVOY_CLIENTS_JUDGE") === "1";

Deno.test("client-node: list, watch, update conflict, apply, delete; an informer", async (t) => {
  const target = await startTarget();
  try {
    const { out, err } = await run(
      Deno.execPath(),
      ["run", "-A", "--quiet", PROGRAM, target.kubeconfig, target.view ?? ""],
      {},
    );
    const lines = out.trim().split("\n").filter(Boolean).map((line) => JSON.parse(line) as Line);
    // The reference server has no read-only user. The exit code is ignored, because Deno may crash after the last line.
    assert.deepEqual(lines.map((l) => l.check), usesReferenceServer ? CHECKS.slice(0, 2) : CHECKS, err);
    for (const { check, ok, failure } of lines) await t.step(check, () => assert.ok(ok, failure));
  } finally {
    await target.stop();
  }
});
