import assert from "node:assert/strict";
import type { ReleaseSet } from "../../shared/api/mod.ts";
import { suggestSetCommands } from "../../shared/api/state/mod.ts";
import { buildPipeline } from "./set_pipeline.ts";

Deno.test("a frozen set suggests a pin only if it accepts pins", () => {
  const suggestsPin = (items: object): boolean => {
    const conditions = [{ type: "RolloutSucceeded", status: "Unknown", reason: "Frozen", observedGeneration: 1 }];
    const set = {
      metadata: { name: "web", generation: 1 },
      spec: { items, clusters: {}, strategy: {} },
      status: { conditions, finalStep: { step: 1, reason: "Frozen", revision: "a" } },
    } as unknown as ReleaseSet;
    return suggestSetCommands(set, 0).some(({ command }) => command.startsWith("convoy pin"));
  };
  assert.equal(suggestsPin({ list: [] }), true);
  assert.equal(suggestsPin({ pullRequests: { repository: "apps" } }), false);
});

Deno.test("the command that lists frozen Clusters names their namespace", () => {
  const conditions = [{ type: "RolloutSucceeded", status: "Unknown", reason: "Frozen", observedGeneration: 1 }];
  const set = {
    metadata: { namespace: "previews", name: "web", generation: 1 },
    spec: { items: { pullRequests: { repository: "apps" } }, clusters: { namespace: "fleet" }, strategy: {} },
    status: { conditions, finalStep: { step: 1, reason: "Frozen" } },
  } as unknown as ReleaseSet;
  assert.deepEqual(
    buildPipeline(set, (namespace) => ` -n ${namespace}`, 0).next.map(({ command }) => command),
    ["convoy get clusters -n fleet", "convoy tree releaseset/web -n previews"],
  );
});

Deno.test("the suggested wait ends before the next approval", () => {
  const suggest = (reason: string, step: number, approvals: string[]): string[] => {
    const conditions = [{ type: "RolloutSucceeded", status: "Unknown", reason, observedGeneration: 1 }];
    const set = {
      metadata: { name: "web", generation: 1 },
      spec: { clusters: {}, strategy: { steps: approvals.map((approval, i) => ({ name: `s${i + 1}`, approval })) } },
      status: { conditions, steps: approvals.map((_, i) => ({ step: i + 1, ...i + 1 === step && { reason } })) },
    } as unknown as ReleaseSet;
    return suggestSetCommands(set, 0).map(({ command }) => command);
  };
  const wait = "convoy wait releaseset/web";
  for (const reason of ["Progressing", "Soaking", "WaitingForWindow"]) {
    assert.deepEqual(suggest(reason, 1, ["None", "Required"]), [`${wait} --step s1`]);
    assert.deepEqual(suggest(reason, 1, ["Required", "None", "Required", "Required"]), [`${wait} --step s2`]);
    assert.deepEqual(suggest(reason, 2, ["None", "Required", "None"]), [wait]);
    assert.deepEqual(suggest(reason, 1, ["None", "None"]), [wait]);
  }
});
