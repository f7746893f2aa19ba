import assert from "node:assert/strict";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { ExpiringCache } from "./mod.ts";

Deno.test("ExpiringCache frees entries that are never read again, and keeps those in use", async () => {
  const clock = new FakeClock();
  const cache = new ExpiringCache({ max: 100, ttl: 90_000, updateAgeOnGet: true }, clock).set("used", {});
  for (let minute = 0; minute < 20; minute++) {
    await clock.advance(60_000);
    assert.ok(cache.set(String(minute), {}).get("used"));
  }
  assert.equal(cache.size, 3);
});
