/** Fails when anything but the main loop of a source role writes the status of a source. */
import assert from "node:assert/strict";
import { walkSource } from "./source_files.ts";

async function findFiles(pattern: RegExp, folder: string): Promise<string[]> {
  const files = (await walkSource()).filter(({ path, text }) => path.startsWith(folder) && pattern.test(text));
  return files.map(({ path }) => path.slice(folder.length));
}

Deno.test("one module sends the writes of the source roles, as UpdateStatus", async () => {
  const write = /client\.(apply|patch|update|create|delete|raw)\b|\bupdateStatus\(|subresource:/;
  assert.deepEqual(await findFiles(write, "controllers/sources/"), ["common/status_writer.ts"]);
});

Deno.test("only the reconciler of each source kind uses the status writer", async () => {
  assert.deepEqual(await findFiles(/\bSourceStatusWriter\b/, ""), [
    "controllers/sources/common/mod.ts",
    "controllers/sources/common/registry_reconciler.ts",
    "controllers/sources/common/status_writer.ts",
    "controllers/sources/gitrepository/reconcile.ts",
  ]);
  assert.deepEqual(await findFiles(/new (GitSource|Registry)Reconciler\b/, "controllers/sources/"), [
    "common/registry_role.ts",
    "gitrepository/role.ts",
  ]);
});

Deno.test("no other loop writes the status of a source", async () => {
  const write =
    /(\.update(<[^(]*>)?\(|\bupdateStatus\([^,]*,)\s*(GIT_REPOSITORIES|(HELM|OCI)_REGISTRIES)\b[^;]*status/i;
  for (const folder of ["controllers/", "observer/"]) assert.deepEqual(await findFiles(write, folder), []);
});
