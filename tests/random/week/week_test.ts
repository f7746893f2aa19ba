/** Runs one working week. `CONVOY_SEED` selects it. */
import assert from "node:assert/strict";
import { SEED } from "../../support/base/seed.ts";
import { formatFinding, runWeek } from "./week.ts";

Deno.test("in a working week, each harmless commit ends as it does in a repository of its own", async () => {
  assert.deepEqual((await runWeek(SEED)).map(formatFinding), []);
});
