/** Runs one week on a busy branch. `CONVOY_SEED` selects it. */
import assert from "node:assert/strict";
import { SEED } from "../../support/base/seed.ts";
import { runBusyWeek } from "./busy_week.ts";

Deno.test("with a generating root, bots and one approval a day, each good commit ends green", async () => {
  assert.deepEqual(await runBusyWeek(SEED), []);
});
