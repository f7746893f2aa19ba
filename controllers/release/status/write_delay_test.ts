import assert from "node:assert/strict";
import type { Release, ReleaseStatus } from "../../../shared/api/mod.ts";
import { selectControllerDelay, WriteThrottle } from "../../../shared/status/release/mod.ts";
import { Blocked } from "../../../shared/release/common/mod.ts";
import { computeStatus } from "./compute.ts";
import { recordRequests } from "./requests.ts";

const condition = (type: string, status: "True" | "False" | "Unknown", reason: string, message = "") => ({
  type,
  status,
  reason,
  message,
  lastTransitionTime: "2026-01-01T00:00:00Z",
});
const release = (status?: ReleaseStatus) => ({ status }) as Release;
const wave = (healthy: number, overrides = {}) => [{
  wave: 0,
  objects: 4,
  applied: 4,
  healthy,
  startedAt: "2026-01-01T00:00:00Z",
  ...overrides,
}];
const APPLIED: ReleaseStatus = {
  reconciledAt: "2026-01-01T00:00:00Z",
  conditions: [
    condition("Applied", "True", "Applied"),
    condition("RolloutSucceeded", "Unknown", "Progressing", "0 of 4"),
  ],
  renderRef: "sha256-1",
  waves: wave(0),
};
const withChanges = (changes: Partial<ReleaseStatus>): ReleaseStatus => ({ ...APPLIED, ...changes });
const writeDelay = (throttle: WriteThrottle, written: Release, next: ReleaseStatus, now: number) =>
  throttle.delay("a", selectControllerDelay(written.status ?? {}, next), now);

Deno.test("the controller's write delay: a change of counts is delayed for at most five seconds", () => {
  const throttle = new WriteThrottle();
  const written = release(APPLIED);
  const counted = withChanges({
    waves: wave(3),
    conditions: [APPLIED.conditions![0]!, condition("RolloutSucceeded", "Unknown", "Progressing", "3 of 4")],
  });
  assert.deepEqual([1000, 2000, 5999].map((now) => writeDelay(throttle, written, counted, now)), [5000, 4000, 1]);
  assert.equal(writeDelay(throttle, written, counted, 6000), 0);
  assert.equal(writeDelay(throttle, written, counted, 6001), 5000);
});

Deno.test("the controller's write delay: the first status of a Release that waits for its source is delayed", () => {
  const release = { metadata: { name: "a", generation: 1 }, spec: { render: {} } } as Release;
  const inputs = { release, now: 0, wallTime: 0, syncRequest: undefined, statusWriter: { written: release } };
  const ctx = { ...inputs, status: recordRequests(inputs), inventory: () => undefined, healthRecoveredAt: 0 };
  const { status } = computeStatus(ctx, { blocked: new Blocked("Progressing", "Waiting for GitRepository") });
  assert.equal(writeDelay(new WriteThrottle(), release, status, 0), 8_000);
});

for (
  const [change, next] of [
    [
      "a result",
      withChanges({ conditions: [APPLIED.conditions![0]!, condition("RolloutSucceeded", "True", "Succeeded")] }),
    ],
    ["a failure", withChanges({ conditions: [condition("Applied", "False", "ApplyFailed"), APPLIED.conditions![1]!] })],
    [
      "a changed message of a final condition",
      withChanges({ conditions: [condition("Applied", "True", "Applied", "more")] }),
    ],
    ["a finished wave", withChanges({ waves: wave(4, { finishedAt: "2026-01-01T00:00:01Z" }) })],
    ["whether a wave is fully applied", withChanges({ waves: wave(0, { applied: 3 }) })],
    ["a new Render", withChanges({ renderRef: "sha256-2" })],
    ["a pin", withChanges({ pin: { renderRef: "sha256-1", since: "2026-01-01T00:00:00Z" } as never })],
    ["an unreachable cluster", withChanges({ conditions: [condition("Applied", "Unknown", "ClusterUnreachable")] })],
  ] as const
) {
  Deno.test(`the controller's write delay: ${change} is written immediately`, () => {
    const throttle = new WriteThrottle();
    writeDelay(throttle, release(APPLIED), withChanges({ waves: wave(2) }), 0);
    assert.equal(writeDelay(throttle, release(APPLIED), next, 0), 0);
  });
}
