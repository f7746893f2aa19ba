import assert from "node:assert/strict";
import { cloneJson, type JsonObject } from "../../../shared/base/json/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { approve } from "./approve.ts";

const NOW = Date.UTC(2026, 0, 2, 3, 4, 5);

/** Builds a ReleaseSet whose second step is waiting for approval. */
const set = (approvals?: JsonObject): JsonObject => ({
  metadata: { name: "web" },
  spec: { strategy: { steps: [{}, { approval: "Required" }, {}] }, ...approvals && { approvals } },
  status: {
    revision: "r1",
    steps: [{ step: 1, state: "Done" }, { step: 2, state: "WaitingForApproval" }, { step: 3, state: "Pending" }],
    unmatched: { count: 3, id: "u1" },
  },
});

async function run(object: JsonObject, body?: JsonObject, user = "ann"): Promise<JsonObject> {
  const copy = cloneJson(object);
  await approve.run({
    method: "POST",
    namespace: "default",
    name: "web",
    query: new URLSearchParams(),
    body,
    user: { name: user, groups: [] },
    now: NOW,
    modify: (change) => {
      change(copy);
      return Promise.resolve(copy);
    },
  });
  return ((copy["spec"] as JsonObject)["approvals"] ?? {}) as JsonObject;
}

const errorText = async (promise: Promise<unknown>): Promise<string> => {
  const error = await promise.then(() => undefined, (e) => e);
  assert.ok(error instanceof StatusError, String(error));
  return `${error.code} ${error.message}`;
};

Deno.test("/approve records the user and time for the waiting step, and is idempotent", async () => {
  const at = "2026-01-02T03:04:05Z";
  const once = await run(set(), { reason: "looks good" });
  const approval = { revision: "r1", step: 2, by: "ann", at, reason: "looks good" };
  assert.deepEqual(once, { step: approval, steps: [approval] });
  assert.deepEqual(await run(set(once), undefined, "bob"), once);
  assert.deepEqual(await run(set(once), { step: 1 }, "bob"), once);
  assert.deepEqual((await run(set(once), { step: 3 }, "bob"))["step"], { revision: "r1", step: 3, by: "bob", at });
  const old = { step: { revision: "r0", step: 3, by: "bob" } };
  assert.deepEqual((await run(set(old)))["step"], { revision: "r1", step: 2, by: "ann", at });
});

Deno.test("/approve with deletion: confirm approves the deletions in status.unmatched", async () => {
  const step = { revision: "r1", step: 2 };
  const approvals = await run(set({ step }), { deletion: "confirm" });
  assert.deepEqual(approvals, { step, deletion: { id: "u1", by: "ann", at: "2026-01-02T03:04:05Z" } });
  assert.deepEqual(await run(set(approvals), { deletion: "confirm" }, "bob"), approvals);
});

Deno.test("/approve rejects invalid requests and requests with nothing to approve", async () => {
  assert.match(await errorText(run(set(), { revision: "r0" })), /^409 .*is rolling out revision "r1", not "r0"/);
  assert.match(await errorText(run(set(), { deletion: "confirm", id: "u0" })), /^409 .*different unmatched Releases/);
  assert.ok((await run(set(), { deletion: "confirm", id: "u1" }))["deletion"]);
  assert.match(await errorText(run(set(), { step: 4 })), /^409 .*has only 3 steps, so step 4 does not exist/);
  const idle = { metadata: {}, spec: {}, status: { revision: "r1" } };
  assert.match(await errorText(run(idle)), /^409 .*no step waiting for approval/);
  assert.match(await errorText(run(idle, { deletion: "confirm" })), /^409 .*no Release deletions to approve/);
  assert.match(await errorText(run(set(), { step: "2" })), /^422 ReleaseSet.*step: Invalid value/);
  assert.match(await errorText(run(set(), { deletion: true })), /^422 /);
  assert.match(await errorText(run(set(), { steps: 2 })), /^422 .*unknown field: did you mean "step"/);
});
