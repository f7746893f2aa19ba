import assert from "node:assert/strict";
import { matchesFormat } from "./formats.ts";

Deno.test("matchesFormat: validates date-time fields of custom resources", () => {
  const good = [
    "2024-02-29T00:00:00.5+99:99",
    "2026-01-01t00:00:00z",
    "2026-01-01T00:00:00x5Z",
    "2026-01-01T00:00:00ZT",
  ];
  const bad = ["2026-01-01T24:00:00Z", "2026-01-01T00:00:60Z", "2026-02-30T00:00:00Z", "2026-01-01T00:00:00", "x"];
  for (const text of good) assert.ok(matchesFormat("date-time", text), text);
  for (const text of bad) assert.ok(!matchesFormat("date-time", text), text);
});

Deno.test("matchesFormat: accepts a date-time on exactly the days of the calendar", () => {
  for (let month = 1; month <= 12; month++) {
    for (let day = 28; day <= 32; day++) {
      const text = `2026-${String(month).padStart(2, "0")}-${day}T00:00:00Z`;
      assert.equal(matchesFormat("date-time", text), new Date(2026, month - 1, day).getDate() === day, text);
    }
  }
});
