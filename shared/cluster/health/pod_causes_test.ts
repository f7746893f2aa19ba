import assert from "node:assert/strict";
import type { JsonObject } from "../../base/json/mod.ts";
import { describePod, describeRejection } from "./pod_causes.ts";

const NOW = Date.parse("2026-01-01T01:00:00Z");
const pod = (status: JsonObject, spec: JsonObject = {}): JsonObject => ({
  spec: { containers: [{ name: "c", image: "img", ...spec }] },
  status: { phase: "Pending", containerStatuses: [{ name: "c", ...status }] },
});
const waiting = (reason: string, message = "") => pod({ state: { waiting: { reason, message } } });
const running = (seconds: number) => ({ running: { startedAt: new Date(NOW - seconds * 1000).toISOString() } });
const killed = { terminated: { exitCode: 137, reason: "Error" } };

Deno.test("describePod names the failure without quoting output", () => {
  const denied = "container c cannot pull image img (ImagePullBackOff): access denied";
  const cases: [JsonObject, string | undefined, JsonObject?][] = [
    [waiting("ContainerCreating"), undefined],
    [waiting("ErrImagePull", "GET https://r/?sig=hunter2: 403 Forbidden"), denied],
    [waiting("ImagePullBackOff", "Back-off pulling image: unauthorized"), denied],
    [waiting("PostStartHookError", "hunter2"), "container c cannot start (PostStartHookError)"],
    [
      waiting("CreateContainerConfigError", 'configmap "a" not found'),
      'container c cannot start (CreateContainerConfigError): configmap "a" not found',
    ],
    [waiting("ContainerCreating"), "volume v cannot be mounted (FailedMount)", {
      reason: "FailedMount",
      message: 'MountVolume.SetUp failed for volume "v" : mount -o password=hunter2',
    }],
    [pod({ state: running(5) }, { readinessProbe: {} }), undefined],
    [
      pod({ state: running(600), lastState: killed }, { readinessProbe: {} }),
      "container c is failing its readiness probe",
    ],
    [pod({ state: running(5), started: false }, { startupProbe: {} }), "container c is failing its startup probe", {
      involvedObject: { fieldPath: "spec.containers{c}" },
      message: "Startup probe failed: hunter2",
    }],
    [
      pod({ state: killed }, { restartPolicy: "Never", resources: { limits: { memory: "1Gi" } } }),
      "container c failed with exit code 137 (Error), possibly out of memory (limit 1Gi)",
    ],
    [pod({ state: running(5), lastState: killed, ready: true }), undefined],
    [
      pod({ state: running(5), lastState: killed, ready: true }, { restartPolicy: "OnFailure" }),
      "container c is crashing (CrashLoopBackOff) with exit code 137 (Error)",
    ],
    [{ ...pod({ state: killed }), metadata: { deletionTimestamp: "2026-01-01T01:00:00Z" } }, undefined],
    [
      { status: { reason: "Evicted", message: "The node was low on resource: memory. Available: 12Ki." } },
      "pod failed (Evicted): the node was low on resource: memory",
    ],
  ];
  for (const [object, expected, event] of cases) assert.equal(describePod(object, event ? [event] : [], NOW), expected);
});

Deno.test("describeRejection omits what changes between attempts", () => {
  assert.equal(
    describeRejection(
      '(combined from similar events): Error creating: pods "a-x7k2p" is forbidden: exceeded quota: q, ' +
        "requested: cpu=1,pods=1, used: cpu=4,pods=2, limited: cpu=4,pods=2",
    ),
    "pod cannot be created (FailedCreate): exceeded quota: q, requested: cpu=1,pods=1, limited: cpu=4,pods=2",
  );
});
