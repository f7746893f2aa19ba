import assert from "node:assert/strict";
import { API_VERSION } from "../../api/mod.ts";
import { assess } from "./mod.ts";

function assessChild(kind: string, spec: object, conditions: string[], status: object): string {
  const stored = conditions.map((text) => text.split(" "))
    .map(([type, status, reason]) => ({ type, status, reason, message: "why", observedGeneration: 1 }));
  const metadata = { name: "web", generation: 1 };
  const result = assess({ apiVersion: API_VERSION, kind, metadata, spec, status: { conditions: stored, ...status } });
  return `${result.state}${result.isPromoting ? " promoting" : ""}${result.isUndeployed ? " undeployed" : ""}`;
}

Deno.test("a set waits as designed only if all of its open steps do", () => {
  const assessSet = (condition: string, ...reasons: string[]) =>
    assessChild("ReleaseSet", { template: {}, strategy: {} }, [`RolloutSucceeded ${condition}`], {
      steps: reasons.map((reason) => ({ state: "Waiting", reason })),
    });
  const gate = "WaitingForApproval";
  assert.equal(assessSet("True Succeeded"), "Healthy");
  assert.equal(assessSet(`Unknown ${gate}`, gate), "Suspended undeployed");
  assert.equal(assessSet(`Unknown ${gate}`, "WaitingForChecks", gate), "Suspended promoting undeployed");
  assert.equal(assessSet(`Unknown ${gate}`, "WaitingForObserver", gate), "Progressing undeployed");
  assert.equal(assessSet("Unknown WaitingForSource", gate), "Progressing undeployed");
  assert.equal(assessSet("False CheckFailed", "CheckFailed", gate), "Degraded undeployed");
});

Deno.test("a parent passes the waits of its children on to its own parent", () => {
  const status = { healthSummary: { promoting: 1, undeployed: 1 } };
  const done = ["Applied True Applied", "Healthy True Healthy", "RolloutSucceeded True Succeeded"];
  assert.equal(assessChild("Release", {}, done, {}), "Healthy");
  assert.equal(assessChild("Release", {}, done, status), "Healthy promoting undeployed");
  assert.equal(assessChild("Release", {}, ["Applied Unknown Progressing"], status), "Progressing promoting undeployed");
});
