import assert from "node:assert/strict";
import type { ReleaseSet } from "../../shared/api/mod.ts";
import { suggestSetCommands } from "./set_next_steps.ts";

Deno.test("a frozen set suggests a pin only if it accepts pins", () => {
  const suggestsPin = (items: object): boolean => {
    const conditions = [{ type: "RolloutSucceeded", status: "Unknown", reason: "Frozen", observedGeneration: 1 }];
    const set = {
      metadata: { name: "web", generation: 1 },
      spec: { items, strategy: {} },
      status: { conditions, finalStep: { step: 1, reason: "Frozen", revision: "a" } },
    } as unknown as ReleaseSet;
    return suggestSetCommands(set, 0).some(({ command }) => command.startsWith("convoy pin"));
  };
  assert.equal(suggestsPin({ list: [] }), true);
  assert.equal(suggestsPin({ pullRequests: { repository: "apps" } }), false);
});
