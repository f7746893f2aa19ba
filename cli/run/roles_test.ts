import assert from "node:assert/strict";
import { selectRoles } from "./roles.ts";

Deno.test("each entry of the role table has the properties of the role that it loads", async () => {
  for (const { load, ...entry } of selectRoles(["all", "simcluster"])) {
    const { run: _, ...role } = await load();
    assert.deepEqual(entry, role);
  }
});
