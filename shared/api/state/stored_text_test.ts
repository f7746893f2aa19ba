import assert from "node:assert/strict";
import { parseRootCause } from "./stored_text.ts";

Deno.test("a chain of messages is reduced to its cause", () => {
  const crash = "container web crashed with exit code 1 (Error)";
  const causes = {
    [`Failed on 1 cluster: c1; Failed: 1 object degraded: Deployment shop/web (Degraded: 0 of 1 available; ${crash})`]:
      `Deployment shop/web: ${crash}`,
    [`2 of 5 objects: Deployment shop/web (${crash}); Job shop/migrate (failed)`]: `Deployment shop/web: ${crash}`,
    'Cannot render: template: a.yaml:3: executing "a" at <include "b">: error calling include: template: b.tpl:1: nil pointer':
      "Cannot render: template: b.tpl:1: nil pointer",
    "The check errors failed; worst value 3": "The check errors failed; worst value 3",
  };
  assert.deepEqual(Object.keys(causes).map(parseRootCause), Object.values(causes));
});
