/** Compares Convoy with Helm on the charts in the folder `CONVOY_CORPUS`. tests/external/README.md describes it. */
import assert from "node:assert/strict";
import { compareWithHelm } from "../kube/helm_differential/mod.ts";

const corpus = Deno.env.get("CONVOY_CORPUS");

Deno.test("public charts behave as they do under Helm", async (t) => {
  assert.ok(corpus, "Set CONVOY_CORPUS to a folder with one unpacked chart per subfolder");
  await compareWithHelm(t, corpus);
});
