import assert from "node:assert/strict";
import {
  type HealthCase,
  manifest,
  NOW,
  testHealth,
  trueCondition,
} from "../../../tests/support/observer/health_table.ts";
import { assess } from "./mod.ts";

const custom = (status: object, spec: object = {}) =>
  manifest("example.com/v1", "Widget", { spec, status }, { generation: 1 });
const READY = { conditions: [trueCondition("Ready")] };
const waiting = (reason: string) => ({ waiting: { reason, message: "output" } });
const exited = (exitCode: number) => ({ terminated: { exitCode, reason: "Error", message: "output" } });
const rows = (cases: [name: string, status: object, state: HealthCase[2], message?: RegExp][]): HealthCase[] =>
  cases.map(([name, status, state, message]) => [name, custom(status), state, message]);

testHealth(
  "embedded containers",
  rows([
    [
      "a crash loop",
      { containerState: waiting("CrashLoopBackOff") },
      "Degraded",
      /^status.containerState: CrashLoopBackOff \(/,
    ],
    [
      "a pull error outweighs a phase",
      { phase: "Running", pods: [{ containerStatuses: [{ state: waiting("ErrImagePull") }] }] },
      "Degraded",
      /ImagePullBackOff/,
    ],
    ["a crash loop outweighs Ready", { ...READY, pod: { state: waiting("CrashLoopBackOff") } }, "Degraded"],
    [
      "a copied reason",
      { phase: "Running", members: [{ name: "a", reason: "CreateContainerConfigError" }] },
      "Degraded",
    ],
    [
      "between two restarts",
      { ...READY, containers: [{ restartCount: 3, state: exited(1) }] },
      "Degraded",
      /CrashLoopBackOff/,
    ],
    ["an exit with an error", { phase: "Running", containerState: exited(2) }, "Degraded", /exited with code 2/],
    ["a container that is starting", { phase: "Running", containerState: waiting("ContainerCreating") }, "Progressing"],
    ["an unready container", { containers: [{ ready: false, state: { running: {} } }] }, "Progressing"],
    [
      "an earlier crash",
      { containers: [{ ready: true, restartCount: 1, state: { running: {} }, lastState: exited(1) }] },
      "Healthy",
      /running/,
    ],
    ["a tolerated step", { conditions: [trueCondition("Succeeded")], steps: [exited(1)] }, "Healthy"],
    ["a history", { ...READY, history: [{ state: waiting("CrashLoopBackOff") }] }, "Healthy"],
    ["a stopped object", { phase: "Stopped", containerState: exited(137) }, "Suspended"],
    ["a queue", { ...READY, queue: { waiting: { jobs: 3 } } }, "Healthy"],
  ]),
);

testHealth("progress counters", [
  ...rows([
    ["ready and desired", { phase: "Running", ready: 1, desired: 3 }, "Progressing", /^status.ready is 1 of 3/],
    ["a noun", { zones: { a: { members: 3, readyMembers: 3 }, b: { members: 3, readyMembers: 0 } } }, "Progressing"],
    ["another word order", { ...READY, nodesHealthy: 2, totalNodeCount: 3 }, "Progressing"],
    ["snake case", { ready_workers: 0, expected_workers: 2 }, "Progressing"],
    ["completed and total", { progress: { completed: 4, total: 10 } }, "Progressing", /4 of 10/],
    ["a fraction", { progress: "4/10" }, "Progressing"],
    ["a percentage", { phase: "Active", progress: "45.5%" }, "Progressing"],
    ["a numeric percentage", { percentComplete: 45 }, "Progressing"],
    ["all ready", { readyShards: 3, desiredShards: 3 }, "Healthy", /3 of 3/],
    ["all complete", { completedSteps: 9, skippedSteps: 1, totalSteps: 10 }, "Healthy"],
    ["a completed run", { phase: "Completed", progress: { completed: 4, total: 10 } }, "Healthy"],
    ["free capacity", { ...READY, available: 10, total: 256, availableIPs: 1, totalIPs: 4 }, "Healthy"],
    ["different things", { ...READY, readyNodes: 1, totalBytes: 4096 }, "Healthy"],
    ["statistics", { ...READY, runs: { succeeded: 3, failed: 2, total: 5 } }, "Healthy"],
    ["the last run", { ...READY, lastBackup: { completed: 1, total: 5 } }, "Healthy"],
    ["an error with complete counts", { ready: 3, desired: 3, error: "no quorum" }, "Degraded"],
  ]),
  [
    "a project's own condition",
    manifest("gateway.networking.k8s.io/v1", "GatewayClass", {
      status: { conditions: [trueCondition("Accepted")], summary: { total: 3, succeeded: 2, held: 1 } },
    }),
    "Healthy",
  ],
  ["a goal in the spec", custom({ readyInstances: 1 }, { instances: 3 }), "Progressing", /1 of 3/],
  ["a paused run", custom({ completed: 1, total: 3 }, { paused: true }), "Suspended"],
  ["a paused outage", custom({ ready: 1, desired: 3 }, { paused: true }), "Progressing"],
]);

testHealth(
  "explicit health",
  rows([
    ["outweighs a phase", { phase: "Running", healthStatus: "Unhealthy" }, "Degraded", /healthStatus is Unhealthy/],
    ["as an object", { ...READY, health: { status: "Degraded", message: "no quorum" } }, "Degraded", /no quorum/],
    ["a warning outweighs Ready", { ...READY, health: "yellow" }, "Progressing"],
    ["a component's warning outweighs Ready", { ...READY, storage: { health: "HEALTH_WARN" } }, "Progressing"],
    ["critical", { phase: "Ready", clusterHealth: "CRITICAL" }, "Degraded"],
    ["missing", { phase: "Succeeded", health: { status: "Missing" } }, "Progressing"],
    ["a flag", { ...READY, isHealthy: "False" }, "Progressing"],
    [
      "a condition outweighs Ready",
      { conditions: [trueCondition("Ready"), { type: "Healthy", status: "False" }] },
      "Progressing",
    ],
    ["a negative condition", { conditions: [trueCondition("Ready"), trueCondition("Unhealthy")] }, "Degraded"],
    ["outweighs a pause", { phase: "Paused", health: "yellow" }, "Progressing"],
    ["outweighs an unknown phase", { phase: "Monitoring", healthState: "Good" }, "Healthy"],
    ["does not end an update", { phase: "Upgrading", health: "green" }, "Progressing"],
    ["an earlier result", { ...READY, lastHealth: "red" }, "Healthy"],
  ]),
);

Deno.test("assess: only a status that no rule recognizes is unverified", () => {
  const isUnverified = (object: object): boolean => {
    const result = assess(object, { now: NOW, expectsStatus: () => false });
    assert.equal(result.state, "Healthy");
    assert.equal(result.message.startsWith("unverified"), result.isUnverified === true);
    return result.isUnverified === true;
  };
  const unverified = [
    custom({ endpoint: "db.example.com" }),
    custom({ phase: "Quiescent" }),
    custom({ phase: "Running", health: "purple" }),
    custom({ succeeded: 3, failed: 2, total: 5 }),
    custom({ desired: 3 }),
  ];
  const verified = [
    manifest("v1", "ConfigMap", {}),
    manifest("v1", "Service", { status: { loadBalancer: {} } }),
    manifest("example.com/v1", "Widget", {}),
    manifest("monitoring.coreos.com/v1", "ServiceMonitor", {}),
    manifest("minio.min.io/v2", "Tenant", { status: { currentState: "Initialized" } }),
    manifest("example.com/v1", "Widget", { status: { a: 1 } }, {
      annotations: { "convoy.kumodo.io/health": "Ignore" },
    }),
    custom(READY),
    custom({ ready: 2, desired: 2 }),
  ];
  assert.deepEqual(unverified.filter((object) => !isUnverified(object)), []);
  assert.deepEqual(verified.filter(isUnverified), []);
});
