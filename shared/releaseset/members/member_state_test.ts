import assert from "node:assert/strict";
import { type Cluster, type Release, SET_UPDATED_AT } from "../../api/mod.ts";
import { readMemberState, readReachability } from "./member_state.ts";

const AT = "2026-01-01T10:00:00Z";
const UPDATED_AT = "2026-01-01T11:00:00Z";
const LATER = "2026-01-01T12:00:00Z";
const TYPES = { A: "Applied", R: "RolloutSucceeded", H: "Healthy" } as const;
const STATUSES = { T: "True", F: "False", U: "Unknown" } as const;

/**
 * Builds a Release at generation 2. `AT RT@1 HF` means Applied=True, RolloutSucceeded=True observed at generation 1,
 * and Healthy=False.
 */
function release(text: string, spec: object = {}, metadata: object = {}): Release {
  const conditions = text.split(" ").filter(Boolean).map((token) => ({
    type: TYPES[token[0] as keyof typeof TYPES],
    status: STATUSES[token[1] as keyof typeof STATUSES],
    reason: token,
    message: "",
    observedGeneration: Number(token.split("@")[1] ?? 2),
    lastTransitionTime: token.endsWith("later") ? LATER : AT,
  }));
  return {
    metadata: { name: "web", generation: 2, annotations: { [SET_UPDATED_AT]: UPDATED_AT }, ...metadata },
    spec: { desiredState: "Running", suspend: false, ...spec },
    status: { conditions },
  } as unknown as Release;
}

Deno.test("readMemberState() uses only conditions of the current generation", () => {
  const table: Record<string, string> = {
    "": "Progressing",
    "AT RT HT": "Succeeded",
    "AT@1 RT@1 HT@1": "Progressing",
    "AT RT@1 HT": "Progressing",
    "AT@1 RT HT": "Progressing",
    "AT RT HT@1": "Progressing",
    "AU RU HT": "Progressing",
    "AT RU HF": "Progressing",
    "AT RT HU": "Progressing",
    "AT RT HF": "Failed",
    "AT RF HT": "Failed",
    "AF RT@1 HT": "Failed",
    "AF@1 RF@1 HF@1": "Progressing",
  };
  for (const [text, expected] of Object.entries(table)) {
    assert.equal(readMemberState(release(text)).health, expected, text);
  }
});

Deno.test("readMemberState() dates a rollout no earlier than the set's last update", () => {
  assert.equal(readMemberState(release("AT RT HT")).rolledOutAt, Date.parse(UPDATED_AT));
  const later = release("AT RT HT");
  later.status!.conditions![1]!.lastTransitionTime = LATER;
  assert.equal(readMemberState(later).rolledOutAt, Date.parse(LATER));
  assert.equal(
    readMemberState(release("AU RT HU")).rolledOutAt,
    Date.parse(UPDATED_AT),
    "the time is preserved while the cluster is unreachable",
  );
  assert.equal(readMemberState(release("AT RT@1 HT")).rolledOutAt, undefined);
});

Deno.test("readMemberState() reports suspended, pinned and terminating Releases as held", () => {
  assert.equal(readMemberState(release("")).isHeld, false);
  for (const spec of [{ suspend: true }, { pin: { revision: "1" } }, { desiredState: "Suspended" }]) {
    assert.equal(readMemberState(release("AT RT HT", spec)).isHeld, true, JSON.stringify(spec));
  }
  assert.equal(readMemberState(release("", {}, { deletionTimestamp: AT })).isHeld, true);
});

Deno.test("readReachability() reports since when a failed, unprobed or suspended Cluster is unreachable", () => {
  const cluster = (status: object | undefined, suspend = false) =>
    ({ metadata: { name: "a", creationTimestamp: UPDATED_AT }, spec: { suspend }, status }) as unknown as Cluster;
  const statusWith = (status: string) => ({
    conditions: [{ type: "Reachable", status, message: "m", lastTransitionTime: AT }],
  });
  assert.equal(readReachability(cluster(statusWith("True"))).unreachableSince, undefined);
  assert.equal(readReachability(cluster(statusWith("False"))).unreachableSince, Date.parse(AT));
  assert.equal(readReachability(cluster(undefined)).unreachableSince, Date.parse(UPDATED_AT));
  assert.deepEqual([
    readReachability(cluster(statusWith("True"), true)).isSuspended,
    readReachability(cluster(statusWith("True"), true)).unreachableSince,
  ], [
    true,
    Date.parse(AT),
  ]);
});

Deno.test("readMemberState() has no rollout time for a revision that failed to render, even if the set had finished", () => {
  const failed = release("AF RT HT");
  Object.assign(failed.status!, { source: { revision: "1" }, attemptedRevision: "1" });
  assert.equal(readMemberState(failed).rolledOutAt, Date.parse(UPDATED_AT));
  failed.status!.attemptedRevision = "2";
  assert.equal(readMemberState(failed).rolledOutAt, undefined);
});
