import assert from "node:assert/strict";
import { parseWarnings } from "./warning_header.ts";

Deno.test("parseWarnings() parses single, multiple and escaped warnings and skips malformed ones", () => {
  assert.deepEqual(parseWarnings(undefined), []);
  assert.deepEqual(parseWarnings('299 - "unknown field \\"spec.x\\""'), ['unknown field "spec.x"']);
  assert.deepEqual(parseWarnings('299 - "a, b", 299 agent "c\\\\d" "Wed, 21 Oct 2026 07:28:00 GMT"'), ["a, b", "c\\d"]);
  assert.deepEqual(parseWarnings("something else"), []);
});

Deno.test("parseWarnings() reads bytes as UTF-8", () => {
  assert.deepEqual(parseWarnings('299 - "m\u00c3\u00bcde \u00e2\u0080\u00a6"'), ["müde …"]);
  assert.deepEqual(parseWarnings('299 - "ein Schlüssel …"'), ["ein Schlüssel …"]);
});
