/** Checks that Argo CD and Flux still deploy what is recorded for each case. `CONVOY_RECORD=1` writes the recordings. */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { getRecordingPath, listCases, readCase } from "../../support/comparison/cases.ts";
import { needingArgoCd, runInNamespace } from "./argocd/network_namespace.ts";
import { recordCase } from "./comparison/record.ts";

async function recordInNamespace(name: string): Promise<string> {
  await using stack = new AsyncDisposableStack();
  const file = stack.adopt(await Deno.makeTempFile(), (file) => Deno.remove(file));
  const program = fileURLToPath(new URL("comparison/record.ts", import.meta.url));
  const { code, output } = await runInNamespace(["run", "-A", program, name, file]);
  assert.equal(code, 0, output);
  return await Deno.readTextFile(file);
}

for (const name of listCases()) {
  const isFlux = readCase(name).tool === "Flux";
  Deno.test(isFlux ? { name } : needingArgoCd(name), async () => {
    const recording = await (isFlux ? recordCase(name) : recordInNamespace(name));
    if (Deno.env.get("CONVOY_RECORD") === "1") await Deno.writeTextFile(getRecordingPath(name), recording);
    assert.equal(recording, await Deno.readTextFile(getRecordingPath(name)));
  });
}
