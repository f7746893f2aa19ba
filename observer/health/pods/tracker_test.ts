import assert from "node:assert/strict";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { type Clock, rfc3339 } from "../../../shared/base/runtime/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { PodTracker, type WorkloadState } from "./tracker.ts";
import { listPods, type LiveObject } from "../../live/mod.ts";

const START = Date.UTC(2026, 0, 1);
const WANTED = { template: "t", instance: "i", replicas: 2 };
const DEPLOYMENT = { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "web" } } as LiveObject;
const UNHEALTHY = { isHealthy: false };
const NOT_READY = { conditions: [{ type: "Ready", status: "False" }] };
const time = (seconds: number) => rfc3339(START + seconds * 1000);

/** The Pod `new` is created after the rollout. */
function pod(name: string, container: JsonObject = {}, status: JsonObject = {}, metadata: JsonObject = {}): JsonObject {
  const ownerReferences = [{ kind: "ReplicaSet", name: "web-abc" }];
  return {
    metadata: { name, uid: name, creationTimestamp: time(name === "new" ? 40 : 0), ownerReferences, ...metadata },
    status: {
      conditions: [{ type: "Ready", status: container.ready === false ? "False" : "True" }],
      containerStatuses: [{ name: "app", ready: true, restartCount: 0, ...container }],
      ...status,
    },
  };
}

function restarted(at: number, reason = "Error"): JsonObject {
  const terminated = { exitCode: 1, reason, startedAt: time(0), finishedAt: time(at) };
  return { restartCount: 1, state: { running: { startedAt: time(at) } }, lastState: { terminated } };
}

class Fixture {
  seconds = 0;
  wallOffset = 0;
  lists = 0;
  readonly clock = {
    now: () => START + this.seconds * 1000 + this.wallOffset,
    monotonic: () => this.seconds * 1000,
  } as Clock;
  tracker = new PodTracker(this.clock, { ...WANTED, phase: "Untested", startedBy: "r" });

  static async start(seconds = [0, 30], pods = [pod("a"), pod("b")]): Promise<Fixture> {
    const fixture = new Fixture();
    for (const second of seconds) await fixture.at(second, pods, { resourceVersion: "first" });
    return fixture;
  }

  restart(): void {
    this.tracker = new PodTracker(this.clock, this.tracker.facts);
  }

  async at(seconds: number, items: JsonObject[], state: Partial<WorkloadState> = {}) {
    this.seconds = seconds;
    const client = { list: () => Promise.resolve({ items, metadata: {} }) } as unknown as KubeClient;
    await this.tracker.update({
      wanted: WANTED,
      resourceVersion: `${seconds}`,
      isHealthy: true,
      rollout: undefined,
      isNewRender: false,
      isSetMember: true,
      soakEndsAt: undefined,
      timeoutMs: 300_000,
      targetTime: START + seconds * 1000,
      readPods: () => {
        this.lists++;
        return listPods(client, DEPLOYMENT, new AbortController().signal);
      },
      ...state,
    });
    return this.tracker.facts;
  }
}

Deno.test("Pods that stay up cost four lists, and none after a restart of the loop", async () => {
  const fixture = await Fixture.start([0, 10, 29, 30, 31, 3600]);
  fixture.restart();
  assert.equal((await fixture.at(3700, [])).phase, "Stable");
  assert.equal(fixture.lists, 4);
});

Deno.test("neither a jump of the wall clock nor replaced Pods shorten the 30 seconds", async () => {
  const fixture = await Fixture.start([0]);
  fixture.wallOffset = 3_600_000;
  for (const second of [20, 49]) assert.equal((await fixture.at(second, [pod("new")])).phase, "Settling");
  assert.equal((await fixture.at(50, [pod("new")])).phase, "Stable");
});

const KILLED = { ready: false, state: { terminated: { exitCode: 137, finishedAt: time(40) } } };
for (
  const [name, other] of Object.entries({
    "a drained Pod": pod("b", KILLED, {}, { deletionTimestamp: time(40) }),
    "an evicted Pod": pod("b", KILLED, { phase: "Failed", reason: "Evicted" }),
    "a preempted Pod": pod("b", KILLED, { conditions: [{ type: "DisruptionTarget", status: "True" }] }),
    "a lost node": pod("b", {}, NOT_READY),
    "a rebooted node": pod("b", restarted(40, "Unknown")),
    "a Job's Pod with the same labels": pod("c", KILLED, {}, { ownerReferences: [{ kind: "Job", name: "web-1" }] }),
  })
) {
  Deno.test(`${name} is routine activity`, async () => {
    const fixture = await Fixture.start();
    for (const second of [40, 1000]) {
      const { fault, unknown, isRoutine } = await fixture.at(second, [pod("a"), other], UNHEALTHY);
      assert.deepEqual([fault, unknown, isRoutine], [undefined, undefined, true]);
    }
  });
}

Deno.test("a workload without a ready Pod is no evidence", async () => {
  const fixture = await Fixture.start();
  assert.equal((await fixture.at(40, [pod("a", {}, NOT_READY)], UNHEALTHY)).unknown, "no Pod is ready");
});

Deno.test("restarts before a Pod's first readiness are no fault", async () => {
  const first = pod("a", restarted(0));
  const fixture = await Fixture.start([0, 30], [first]);
  assert.equal((await fixture.at(41, [first, pod("new", KILLED)], UNHEALTHY)).phase, "Stable");
  const pods = [first, pod("new", { ...restarted(50), restartCount: 3 })];
  assert.equal((await fixture.at(60, pods)).phase, "Stable");
  fixture.restart();
  assert.equal((await fixture.at(70, pods, { soakEndsAt: Infinity })).phase, "Stable");
});

for (const [name, limit] of [["new", 300], ["b", 30]] as const) {
  Deno.test(`a Pod that ${name === "new" ? "never becomes" : "stops being"} ready is awaited, and then a fault`, async () => {
    const fixture = await Fixture.start();
    const pods = [pod("a"), pod(name, { ready: false })];
    for (const second of [40, 39 + limit]) {
      assert.equal((await fixture.at(second, pods, UNHEALTHY)).unknown, `Pod ${name} is not ready yet`);
    }
    assert.equal((await fixture.at(40 + limit, pods, UNHEALTHY)).fault, `Pod ${name} has not been ready for ${limit}s`);
  });
}

Deno.test("under constant scaling, the newest Pod is not awaited", async () => {
  const fixture = await Fixture.start();
  await fixture.at(40, [pod("a"), pod("new", { ready: false })], UNHEALTHY);
  const newest = pod("newest", { ready: false }, {}, { creationTimestamp: time(44) });
  assert.equal((await fixture.at(45, [pod("a"), pod("new"), newest], UNHEALTHY)).unknown, undefined);
});

Deno.test("a fault ends when the crashed Pod has stayed up twice as long as before", async () => {
  const fixture = await Fixture.start();
  for (const second of [40, 100]) assert.ok((await fixture.at(second, [pod("a"), pod("b", KILLED)], UNHEALTHY)).fault);
  const pods = [pod("a"), pod("b", restarted(110))];
  for (const second of [110, 329]) assert.ok((await fixture.at(second, pods)).fault);
  assert.equal((await fixture.at(330, pods)).fault, undefined);
});

Deno.test("a fault ends after 30 seconds if the container had run for long", async () => {
  const fixture = await Fixture.start();
  assert.ok((await fixture.at(900, [pod("a"), pod("b", KILLED)], UNHEALTHY)).fault);
  const pods = [pod("a"), pod("b", restarted(910))];
  for (const second of [910, 939]) assert.ok((await fixture.at(second, pods)).fault);
  assert.equal((await fixture.at(940, pods)).fault, undefined);
});

Deno.test("a crash while the loop is down fails the rollout only if it was early", async () => {
  for (const [second, startedBy] of [[8, "r"], [500, undefined]] as const) {
    const fixture = await Fixture.start([0]);
    fixture.restart();
    const facts = await fixture.at(600, [pod("a", restarted(second, "OOMKilled"))]);
    assert.deepEqual([facts.fault, facts.startedBy], [
      "container app of Pod a crashed with exit code 1 (OOMKilled)",
      startedBy,
    ]);
  }
});

Deno.test("a Render that starts no Pods inherits no earlier restart, and one that adds a replica settles", async () => {
  const fixture = await Fixture.start();
  const pods = [pod("a", restarted(40))];
  await fixture.at(50, pods, { isNewRender: true, rollout: "r2" });
  assert.equal((await fixture.at(60, pods)).phase, "Stable");
  const scaled = await fixture.at(70, pods, { isNewRender: true, rollout: "r3", wanted: { ...WANTED, replicas: 3 } });
  assert.deepEqual([scaled.phase, scaled.startedBy], ["Settling", "r3"]);
});

Deno.test("a restart for a resize is routine, and the same exit without one is a fault", async () => {
  const sized = (memory: string, container: JsonObject = {}): JsonObject => ({
    ...pod("a", { resources: { limits: { memory } }, ...container }),
    spec: {
      containers: [{ name: "app", resizePolicy: [{ resourceName: "memory", restartPolicy: "RestartContainer" }] }],
    },
  });
  for (const [memory, phase] of [["2Gi", "Stable"], ["1Gi", "Settling"]] as const) {
    const fixture = await Fixture.start([0, 30], [sized("1Gi")]);
    assert.equal((await fixture.at(50, [sized(memory, restarted(50))])).phase, phase);
  }
});

const CHANGED = { wanted: { ...WANTED, template: "t2" }, isOnTrial: true, isUnproven: true, soakEndsAt: Infinity };

/** A container that has exited with 0 at this second, after two minutes. */
function recycled(at: number, restartCount: number): JsonObject {
  const terminated = { exitCode: 0, reason: "Completed", startedAt: time(at - 120), finishedAt: time(at) };
  return { restartCount, state: { running: { startedAt: time(at) } }, lastState: { terminated } };
}

for (
  const [history, before, isFault] of [
    ["had ended themselves", [[500, recycled(490, 4)]], false],
    ["had never exited", [[500, {}]], true],
    ["had stopped ending themselves", [[200, recycled(190, 1)], [900, recycled(190, 1)]], true],
    ["were never read", [], false],
  ] as const
) {
  Deno.test(`exits with 0 are ${isFault ? "a" : "no"} fault if old Pods without a record ${history}`, async () => {
    const fixture = new Fixture();
    fixture.tracker = new PodTracker(fixture.clock, { ...WANTED, phase: "Stable", readyAt: time(0) });
    for (const [second, old] of before) await fixture.at(second, [pod("a", old)], { resourceVersion: "same" });
    await fixture.at(1000, [pod("new", { state: { running: { startedAt: time(1000) } } })], {
      ...CHANGED,
      isNewRender: true,
      rollout: "r2",
    });
    for (const count of [1, 2]) {
      await fixture.at(1000 + 120 * count, [pod("new", recycled(1000 + 120 * count, count))], CHANGED);
    }
    assert.equal(fixture.tracker.facts.fault !== undefined, isFault);
  });
}

for (
  const [message, isFault] of [
    ['Usage of EmptyDir volume "cache" exceeds the limit "1Gi". ', true],
    ["Pod ephemeral local storage usage exceeds the total limit of containers 1Gi. ", true],
    ['Container app exceeded its local ephemeral storage limit "1Gi". ', true],
    ["The node was low on resource: ephemeral-storage. ", false],
  ] as const
) {
  Deno.test(`two evictions of new Pods are ${isFault ? "a" : "no"} fault: ${message}`, async () => {
    const fixture = await Fixture.start();
    const evicted = (name: string) => pod(name, KILLED, { phase: "Failed", reason: "Evicted", message });
    const leftover = [evicted("old-1"), evicted("old-2")];
    await fixture.at(40, [...leftover, pod("c")], { ...CHANGED, isNewRender: true, rollout: "r2" });
    assert.equal((await fixture.at(80, [...leftover, evicted("c"), pod("d")], CHANGED)).fault, undefined);
    const { fault } = await fixture.at(120, [...leftover, evicted("c"), evicted("d"), pod("e")], CHANGED);
    assert.equal(fault, isFault ? "Pod d was evicted for exceeding its storage limit" : undefined);
  });
}
