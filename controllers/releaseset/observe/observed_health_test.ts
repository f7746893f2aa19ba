import assert from "node:assert/strict";
import type { Release, ReleaseSetStatus } from "../../../shared/api/mod.ts";
import type { HeartbeatMonitor } from "../../../shared/status/heartbeat/mod.ts";
import type { ObservedMember } from "../../../shared/releaseset/members/members.ts";
import { recordOutage } from "./observed_health.ts";
import type { Plan } from "../../../shared/releaseset/steps/mod.ts";

Deno.test("the outage of a shard restarts the soak time only if the shard has an updated Release", () => {
  const [observed, unobserved] = [{}, {}] as Release[];
  const isUp = (_loop: string, release?: Release) => release === observed;
  const recordReason = (...members: Partial<ObservedMember>[]) => {
    const status: ReleaseSetStatus = {};
    recordOutage({ isUp } as HeartbeatMonitor, status, { status: "Unknown" } as Plan, members as ObservedMember[], 0);
    return status.conditions?.[0]?.reason;
  };
  const canary = { current: true, live: observed! };
  assert.equal(recordReason(canary, { current: false, live: unobserved! }), undefined);
  assert.equal(recordReason(canary, { current: true, live: unobserved! }), "ObserverDown");
  assert.equal(recordReason(), "ObserverDown");
});
