import assert from "node:assert/strict";
import type { Release } from "../../api/mod.ts";
import { assertBlocked } from "../../../tests/support/release/blocked.ts";
import { checkLowerWaves, findTerminatingHigherWaves } from "./cluster_wave.ts";

function release(
  name: string,
  clusterWave: number,
  applied?: string,
  healthy?: string,
  metadata: object = {},
): Release {
  const condition = (type: string, status?: string) =>
    status ? [{ type, status, reason: "X", message: "", observedGeneration: 2, lastTransitionTime: "" }] : [];
  return {
    metadata: { name, generation: 2, ...metadata },
    spec: { clusterWave },
    status: { conditions: [...condition("Applied", applied), ...condition("Healthy", healthy)] },
  } as unknown as Release;
}

Deno.test("checkLowerWaves() does not block when all lower waves are Applied and Healthy", () => {
  const subject = release("me", 2);
  assert.equal(
    checkLowerWaves(subject, [subject, release("a", 0, "True", "True"), release("same", 2), release("higher", 3)]),
    undefined,
  );
});

Deno.test("checkLowerWaves() lists the blocking Releases, lowest wave first", () => {
  const subject = release("me", 2);
  const others = [release("b", 1, "True", "False"), release("a", 0, "False"), release("c", 1)];
  assertBlocked(
    checkLowerWaves(subject, others),
    "WaitingForClusterWave",
    /^Cluster wave 2 waits for a \(wave 0: Applied is False, X\); b \(wave 1: Healthy is False, X\); c/,
  );
});

Deno.test("checkLowerWaves() does not wait for a Release that is being deleted", () => {
  assert.equal(
    checkLowerWaves(release("me", 1), [release("a", 0, "False", "False", { deletionTimestamp: "x" })]),
    undefined,
  );
});

const describeLower = (lower: Release) => checkLowerWaves(release("me", 1), [lower])?.message;

Deno.test("checkLowerWaves() ignores conditions that describe an earlier spec or Render", () => {
  assert.match(describeLower(release("a", 0, "True", "True", { generation: 3 }))!, /new spec/);
  const stale = release("a", 0, "True", "True");
  stale.status!.waves = [{ wave: 0, objects: 2, applied: 2, healthy: 1 }];
  assert.match(describeLower(stale)!, /1 of 2/);
});

Deno.test("checkLowerWaves() includes the fix for a suspended Release and for a blocked prune", () => {
  const suspended = release("a", 0, "True", "True");
  suspended.spec.suspend = true;
  assert.match(describeLower(suspended)!, /it is paused by spec.suspend; convoy unpause a /);
  const blocked = release("a", 0, "False", "True");
  blocked.status!.conditions![0]!.reason = "PruneBlocked";
  assert.match(describeLower(blocked)!, /PruneBlocked.*convoy sync a --confirm-prune/);
});

Deno.test("checkLowerWaves() polls quickly only if no watch event is expected, and ignores retired Releases", () => {
  const subject = release("me", 1);
  const outdated = release("a", 0, "True", "True", { generation: 3 });
  const after = (others: Release[]) => checkLowerWaves(subject, others)?.requeueAfter;
  assert.deepEqual(after([outdated]), 5_000);
  assert.deepEqual(after([outdated, release("b", 0, "False")]), 60_000);
  const retired = release("a", 0, "Unknown");
  retired.spec.desiredState = "Retired";
  assert.equal(after([retired]), undefined);
});

Deno.test("findTerminatingHigherWaves() returns the terminating Releases of higher waves, highest first", () => {
  const terminating = (name: string, wave: number, finalizers = ["convoy.kumodo.io/finalizer"]) =>
    release(name, wave, "True", "True", { deletionTimestamp: "x", finalizers });
  const others = [
    terminating("same", 1),
    terminating("a", 2),
    terminating("b", 3),
    terminating("done", 4, []),
    release("stays", 5),
    terminating("low", 0),
  ];
  assert.deepEqual(findTerminatingHigherWaves(terminating("me", 1), others).map((r) => r.metadata.name), ["b", "a"]);
});
