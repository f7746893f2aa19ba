import assert from "node:assert/strict";
import { IMPURE_FUNCTION } from "./purity.ts";

Deno.test("every generator of the Helm engine counts as impure", async () => {
  const source = await Deno.readTextFile(
    new URL("../../../../shared/render/engines/helm/functions.go", import.meta.url),
  );
  const names = /^var generators = .*?^}/ms.exec(source)![0].match(/(?<=^\t")\w+/gm)!;
  assert.ok(names.includes("randAlphaNum"));
  assert.deepEqual(names.filter((name) => !IMPURE_FUNCTION.test(name)), []);
});
