import assert from "node:assert/strict";
import { describeRemediation, describeRollback, type Release, type ReleaseStatus } from "../mod.ts";

function createStatus(revision: string, valuesRevision: string): ReleaseStatus {
  const good = { renderRef: "sha256-a", revision: "c1", valuesRevision: "v1", startedAt: "" };
  const bad = { renderRef: "sha256-b", revision, valuesRevision, startedAt: "" };
  return {
    history: [{ ...bad, result: "Failed" }, { ...good, result: "Succeeded" }],
    remediation: { ...bad, reason: "Failed", message: "", retries: 0, settings: "", rollback: good },
  };
}

Deno.test("a rollback names what differs: the revisions, the values commits, or else the Renders", () => {
  for (
    const [status, good, bad] of [
      [createStatus("c2", "v1"), "c1", "c2"],
      [createStatus("c1", "v2"), "c1 with values v1", "c1 with values v2"],
      [createStatus("c1", "v1"), "Render sha256-a of c1", "Render sha256-b of c1"],
    ] as const
  ) {
    assert.equal(describeRollback(status)!.message, `Rolled back to ${good}, because ${bad} failed (Failed: )`);
    assert.ok(describeRemediation({ spec: {}, status } as Release)!.startsWith(`Returned to ${good} after ${bad} f`));
  }
});
