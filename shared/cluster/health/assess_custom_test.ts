import assert from "node:assert/strict";
import {
  ago,
  availableStatus,
  deployment,
  manifest,
  MINUTE,
  NOW,
} from "../../../tests/support/observer/health_table.ts";
import { assess, crdExpectsStatus, type HealthContext } from "./mod.ts";

const DATABASE = "example.com/Database";

/** Builds an hour-old status from conditions in the form `Type=Status:Reason`, separated by spaces. */
function conditions(text: string, fields: object = {}) {
  return {
    conditions: text.split(" ").map((item) => {
      const [type, status, reason] = item.split(/[=:]/);
      return { type, status, reason, lastTransitionTime: ago(60 * MINUTE), ...fields };
    }),
  };
}

function assessKind(groupKind: string, status?: object | string, spec: object = {}, ctx: HealthContext = {}) {
  const [group, kind] = groupKind.split("/");
  const parts = { spec, status: typeof status === "string" ? conditions(status) : status };
  return assess(manifest(`${group}/v1`, kind!, parts, { generation: 2 }), { now: NOW, ...ctx });
}

type StatusesByState = Record<string, (object | string)[]>;

function assertStates(groupKind: string, rule: string, expected: StatusesByState, spec: object = {}) {
  for (const [state, statuses] of Object.entries(expected)) {
    for (const status of statuses) {
      const got = assessKind(groupKind, status, spec);
      assert.equal(got.state, state, `${JSON.stringify(status)}: ${got.message}`);
      assert.ok(got.message.endsWith(` (rule: ${rule})`), got.message);
    }
  }
}

Deno.test("a custom object without a status is Progressing, unless its kind gets none", () => {
  for (const status of [undefined, {}, { conditions: [] }]) {
    const got = assessKind(DATABASE, status, {}, { expectsStatus: () => true });
    assert.equal(got.state, "Progressing");
    assert.match(got.message, /no controller has reported.*health: Ignore/);
    assert.equal(assessKind(DATABASE, status, {}, { expectsStatus: () => false }).state, "Healthy");
  }
  for (
    const kind of [
      "monitoring.coreos.com/ServiceMonitor",
      "monitoring.coreos.com/PrometheusRule",
      "networking.istio.io/VirtualService",
      "keda.sh/TriggerAuthentication",
      "aws.upbound.io/ProviderConfig",
    ]
  ) {
    assert.equal(assessKind(kind, undefined, {}, { expectsStatus: () => true }).state, "Healthy", kind);
  }
});

Deno.test("a CRD promises a status only if that can report health", () => {
  const expects = (status: object | undefined, subresources: object = { status: {} }) =>
    crdExpectsStatus({
      spec: {
        versions: [{ name: "v0" }, {
          name: "v1",
          subresources,
          schema: { openAPIV3Schema: { properties: { status } } },
        }],
      },
    }, "v1");
  assert.ok(expects({ properties: { conditions: {} } }));
  assert.ok(expects({ properties: { phase: {} } }, {}));
  assert.ok(expects({ properties: { parents: { items: { properties: { conditions: {} } } } } }));
  assert.ok(expects({ "x-kubernetes-preserve-unknown-fields": true }));
  assert.ok(!expects(undefined, {}));
  assert.ok(!expects({ type: "object" }));
  assert.ok(!expects({ properties: { hits: {} } }));
});

Deno.test("a failed custom object is Degraded with its message", () => {
  assert.deepEqual(assessKind(DATABASE, { phase: "Failed", message: "disk full" }), {
    state: "Degraded",
    message: "status.phase is Failed: disk full (rule: generic)",
  });
});

Deno.test("the generic rule reads conditions, phases, flags and replica counts", () => {
  assertStates(DATABASE, "generic", {
    Healthy: [
      "Ready=True BackupReady=False",
      "Synced=True Degraded=False NoErrors=True",
      "Available=True Progressing=True:NewReplicaSetAvailable",
      "PodsReady=True TLSReady=False:Disabled",
      "Ready=False Ready=True",
      { phase: "Running" },
      { ready: true, error: "old" },
      { readyReplicas: 3 },
      { url: "db:5432" },
      { cache: { health: "Unknown" }, backups: { state: "Suspended" } },
    ],
    Progressing: [
      "Ready=False",
      "Ready=False:Creating",
      "Ready=True NodesUpdating=True",
      "Ready=True Synced=False",
      "PodsReady=False",
      "Available=True Progressing=True",
      { state: "NOT_READY" },
      { phase: "Resharding", ...conditions("Initialized=True") },
      { lastOperation: { state: "Processing" }, ...conditions("NodesReady=True") },
      "Ready=True RollingUpdate=True",
      { ready: false },
      { ready: "1/3" },
      { readyReplicas: 2 },
      { readyReplicas: 3, updatedReplicas: 1 },
      { observedGeneration: "1", phase: "Ready" },
    ],
    Degraded: [
      "Ready=False:ReconcileError",
      "Ready=True Degraded=True",
      "SpecError=True",
      "Published=False:UploadFailed",
      { shards: [conditions("Ready=True"), conditions("Accepted=False")] },
      { clusterStatus: "CreateFailed" },
      { health: "red" },
      { error: { message: "x".repeat(500) } },
    ],
    Suspended: ["Ready=True Paused=True", "Ready=False:Suspended", { phase: "Paused" }],
  }, { replicas: 3 });
  assertStates("example.com/Backup", "generic", {
    Progressing: [{ phase: "Running" }],
    Healthy: [{ phase: "Completed" }],
  });
});

Deno.test("past states in a history of conditions do not count", () => {
  const before = (text: string) => ({
    conditions: [conditions(text, { lastTransitionTime: ago(90 * MINUTE) }), conditions("Ready=True")].flatMap((s) =>
      s.conditions
    ),
  });
  assertStates(DATABASE, "generic", {
    Healthy: [
      { state: "ready", ...conditions("initializing=True error=True paused=True ready=True") },
      "Waiting=True Running=True",
      before("Failed=True"),
      conditions("Ready", { status: true }),
    ],
    Progressing: [
      { state: "initializing", ...conditions("ready=True error=True initializing=True") },
      before("Reconciling=True"),
      before("Upgrading=True"),
    ],
    Degraded: [
      { state: "ready", ...conditions("ready=True error=True") },
      "Failed=True Ready=True",
      before("Degraded=True"),
    ],
  });
});

Deno.test("a status that only acknowledges the object is Progressing if the CRD declares readiness", () => {
  for (const [field, state] of [["conditions", "Progressing"], ["observedGeneration", "Healthy"]] as const) {
    const schema = { openAPIV3Schema: { properties: { status: { properties: { [field]: {} } } } } };
    const crd = { spec: { versions: [{ name: "v1", subresources: { status: {} }, schema }] } };
    const ctx: HealthContext = { expectsStatus: (_, isPartial) => crdExpectsStatus(crd, "v1", isPartial) };
    assert.equal(assessKind(DATABASE, { observedGeneration: 2, replicas: 3 }, {}, ctx).state, state);
  }
});

Deno.test("the spec determines which replicas and parents to wait for", () => {
  assertStates(DATABASE, "generic", { Healthy: [{ replicas: 0, ...conditions("Available=False") }] }, { replicas: 0 });
  const outdated = { desiredNumberScheduled: 3, updatedNumberScheduled: 1 };
  assertStates(DATABASE, "generic", { Progressing: [outdated] });
  for (const updateStrategy of [{ type: "OnDelete" }, { partition: 2 }]) {
    assertStates(DATABASE, "generic", { Healthy: [outdated] }, { updateStrategy });
  }
  const parents = [1, 2].map((observedGeneration) => conditions("Accepted=True", { observedGeneration }));
  const state = (parentRefs: object[]) =>
    assessKind("gateway.networking.k8s.io/HTTPRoute", { parents }, { parentRefs }).state;
  assert.deepEqual([state([{}, {}]), state([{}])], ["Progressing", "Healthy"]);
});

Deno.test("a Rollout waits for its promotion and its referenced workload", () => {
  const annotations = { "rollout.argoproj.io/workload-generation": "2" };
  const state = (status: object) => assess(manifest("argoproj.io/v1", "Rollout", { status }, { annotations })).state;
  assert.equal(state({ phase: "Healthy", workloadObservedGeneration: "2" }), "Healthy");
  assert.equal(state({ phase: "Healthy", workloadObservedGeneration: "1" }), "Progressing");
  assert.equal(state({ phase: "Paused", controllerPause: true }), "Progressing");
  assert.equal(state({ stableRS: "a", currentPodHash: "b" }), "Progressing");
});

Deno.test("a stopped VirtualMachine is Suspended", () =>
  assertStates("kubevirt.io/VirtualMachine", "KubeVirt", {
    Suspended: [{ printableStatus: "Stopped", ...conditions("Ready=False") }],
  }));

Deno.test("a retried error is Progressing for a minute, unless the object was healthy with the same spec", () => {
  const status = conditions("Ready=False:SecretNotFound", { lastTransitionTime: ago(20_000), observedGeneration: 2 });
  for (const kind of [DATABASE, "external-secrets.io/ExternalSecret"]) {
    const { state, after } = assessKind(kind, status);
    assert.deepEqual([state, after], ["Progressing", 40_000]);
    assert.equal(assessKind(kind, status, {}, { now: NOW + 40_000 }).state, "Degraded");
    assert.equal(assessKind(kind, status, {}, { healthyGeneration: 2 }).state, "Degraded");
  }
});

Deno.test("a Prometheus is Progressing until it is available", () =>
  assertStates("monitoring.coreos.com/Prometheus", "Prometheus operator", {
    Progressing: [
      {},
      "Reconciled=True",
      "Available=Degraded",
      conditions("Available=False", { lastTransitionTime: ago(2 * MINUTE) }),
    ],
    Healthy: ["Available=True Reconciled=True"],
    Degraded: ["Available=False", "Available=True Reconciled=False"],
  }, { replicas: 2 }));

Deno.test("pausing a Deployment does not hide an outage", () => {
  const state = (status: object) =>
    assess(deployment(2, { ...status, observedGeneration: 2 }, { replicas: 2, paused: true }), { healthyGeneration: 1 })
      .state;
  assert.deepEqual([0, 1, 2].map((availableReplicas) => state({ ...availableStatus, availableReplicas })), [
    "Degraded",
    "Progressing",
    "Suspended",
  ]);
  assert.equal(state({}), "Suspended", "created paused");
  assert.equal(state(conditions("ReplicaFailure=True")), "Degraded");
});

Deno.test("pausing a custom object does not hide a failure", () => {
  const failed = conditions("Ready=False:BuildFailed", { observedGeneration: 1 });
  for (const spec of [{ paused: true }, { suspend: true }]) {
    assertStates(DATABASE, "generic", {
      Degraded: [{ phase: "Failed" }, failed],
      Progressing: ["Ready=False", "PodsReady=False", { ready: false }, { replicas: 2, readyReplicas: 1 }],
      Suspended: ["Ready=True", {}],
    }, spec);
  }
  assertStates("kustomize.toolkit.fluxcd.io/Kustomization", "Flux", {
    Degraded: [{ ...failed, observedGeneration: 1 }],
    Suspended: [{ ...conditions("Ready=True"), observedGeneration: 1 }],
  }, { suspend: true });
});

const PROJECTS: [
  rule: string,
  groupKind: string,
  healthy: object | string,
  progressing: object | string,
  degraded: object | string,
][] = [
  ["Gateway API", "gateway.networking.k8s.io/Gateway", "Programmed=True", "Accepted=True", {
    ...conditions("Programmed=True"),
    listeners: [conditions("Conflicted=True")],
  }],
  ["Gateway API", "gateway.networking.k8s.io/HTTPRoute", { parents: [conditions("Accepted=True")] }, {
    parents: [conditions("Accepted=True", { observedGeneration: 1 })],
  }, { parents: [conditions("Accepted=True ResolvedRefs=False")] }],
  [
    "cert-manager",
    "cert-manager.io/Certificate",
    "Ready=True Issuing=True",
    "Ready=False:MissingData Issuing=True",
    "Issuing=False:Failed",
  ],
  ["external-secrets", "external-secrets.io/ExternalSecret", "Ready=True", {}, "Ready=False"],
  ["sealed-secrets", "bitnami.com/SealedSecret", "Synced=True", { observedGeneration: 2 }, "Synced=False"],
  ["Argo Rollouts", "argoproj.io/Rollout", { phase: "Healthy" }, {
    phase: "Paused",
    pauseConditions: [{ reason: "CanaryPauseStep" }],
  }, { abort: true }],
  [
    "Flux",
    "helm.toolkit.fluxcd.io/HelmRelease",
    "Ready=True",
    "Ready=False:DependencyNotReady",
    "Ready=False:RollbackSucceeded",
  ],
  ["Crossplane", "ops.crossplane.io/Operation", "Succeeded=True", "Succeeded=Unknown", "Succeeded=False:PipelineError"],
  ["Crossplane", "s3.aws.upbound.io/Bucket", "Ready=True Synced=True", "Synced=True", "Ready=True Synced=False"],
  [
    "Cluster API",
    "cluster.x-k8s.io/Machine",
    "Ready=True",
    { phase: "Provisioning" },
    conditions("Ready=False", { severity: "Error" }),
  ],
  ["KEDA", "keda.sh/ScaledObject", "Ready=True Active=False", "Ready=Unknown", "Ready=True Fallback=True"],
  ["Knative", "serving.knative.dev/Service", "Ready=True", "Ready=Unknown:RevisionMissing", "Ready=False"],
  ["Istio", "networking.istio.io/Gateway", {}, "Reconciled=False", { validationMessages: [{ level: "ERROR" }] }],
  ["Strimzi", "kafka.strimzi.io/Kafka", "Warning=True Ready=True", "NotReady=True:Creating", "NotReady=True"],
  ["CloudNativePG", "postgresql.cnpg.io/Cluster", { phase: "Cluster in healthy state" }, {
    phase: "Cluster upgrade delayed",
  }, { phase: "Failing over" }],
  ["Gloo", "gloo.solo.io/Upstream", { state: 1 }, { state: 0 }, { statuses: { a: { state: 1 }, b: { state: 2 } } }],
  ["OpenKruise", "apps.kruise.io/DaemonSet", { desiredNumberScheduled: 2, numberAvailable: 2 }, {
    desiredNumberScheduled: 2,
  }, "FailedUpdate=True"],
  [
    "GitOps Promoter",
    "promoter.argoproj.io/GitCommitStatus",
    "Ready=True",
    { environments: [{ phase: "pending" }] },
    "Ready=False",
  ],
  [
    "Operator Lifecycle Manager",
    "operators.coreos.com/Subscription",
    { installedCSV: "v1", ...conditions("InstallPlanPending=True:RequiresApproval") },
    "InstallPlanPending=True:RequiresApproval",
    "InstallPlanMissing=True",
  ],
  [
    "KubeVirt",
    "cdi.kubevirt.io/DataVolume",
    { phase: "WaitForFirstConsumer", ...conditions("Ready=False") },
    "Ready=False",
    { phase: "Failed" },
  ],
  ["Datadog", "datadoghq.com/DatadogMetric", "Active=False Valid=False", {}, "Active=False Error=True"],
  ["Kyverno", "kyverno.io/ClusterPolicy", { ready: false, ...conditions("Ready=True") }, {}, "Ready=False:Failed"],
  ["KServe", "serving.kserve.io/InferenceService", "Ready=True", "IngressReady=True", {
    modelStatus: { transitionStatus: "InvalidSpec" },
  }],
  ["Karpenter", "karpenter.sh/NodeClaim", "Ready=True Drifted=True", "Registered=True", "Launched=False:LaunchFailed"],
  ["Karmada", "work.karmada.io/ResourceBinding", "FullyApplied=True", "Scheduled=True", "Scheduled=False:Error"],
  ["Grafana operator", "grafana.integreatly.org/Grafana", { stage: "complete" }, { stage: "pvc" }, {
    stageStatus: "failed",
  }],
  ["MinIO", "minio.min.io/Tenant", { currentState: "Initialized" }, { currentState: "Other" }, {
    currentState: "Tenant already exists",
  }],
  ["Keptn", "metrics.keptn.sh/Analysis", { state: "Completed", warning: true }, {}, { state: "Completed" }],
  ["Flink", "flink.apache.org/FlinkDeployment", { lifecycleState: "STABLE" }, { lifecycleState: "DEPLOYED" }, {
    lifecycleState: "ROLLED_BACK",
  }],
  ["OpenFaaS", "openfaas.com/Function", "Ready=True Healthy=False", { replicas: 1 }, "Stalled=True"],
  ["Convoy", "convoy.kumodo.io/Cluster", "Reachable=True", {}, "Reachable=False"],
];

for (const [rule, groupKind, healthy, progressing, degraded] of PROJECTS) {
  Deno.test(`the ${rule} rule assesses ${groupKind}`, () =>
    assertStates(groupKind, rule, { Healthy: [healthy], Progressing: [progressing], Degraded: [degraded] }));
}

Deno.test("the polarity of an unknown condition type is inferred from its name and reason", () => {
  assertStates(DATABASE, "generic", {
    Degraded: ["Active=False:PoolNotFound", "Succeeded=False:LeaksFound"],
    Progressing: [
      "Active=False",
      "AddressAssigned=False",
      "Evicted=True",
      "Succeeded=False:Running",
      "Applied=True ShardsRolledOut=False:Pending",
      "Initialized=True Progressing=False:AwaitingApproval",
      { powerStatus: "OK", host: { state: "booting" } },
    ],
    Healthy: [
      "RateLimited=False",
      "DriftDetected=False",
      "Active=False:Idle",
      "Progressing=False:WaitingForSchedule",
      "AddressAssigned=True Encrypted=False",
      "Ready=True AddressAssigned=False:Pending",
    ],
  });
});

Deno.test("an Argo Rollout waits on purpose only at a pause, or for an analysis that holds it", () => {
  const running = { name: "run", status: "Running" };
  for (
    const [status, expected, spec = {}] of [
      [{ pauseConditions: [{ reason: "CanaryPauseStep" }] }, "Progressing true"],
      [{ pauseConditions: [{ reason: "BlueGreenPause" }] }, "Progressing true"],
      [{ canary: { currentStepAnalysisRunStatus: running } }, "Progressing true"],
      [{ canary: { currentExperiment: "trial" } }, "Progressing true"],
      [{ blueGreen: { prePromotionAnalysisRunStatus: running } }, "Progressing true"],
      [{ blueGreen: { postPromotionAnalysisRunStatus: running } }, "Progressing true"],
      [{ phase: "Paused" }, "Progressing true", { paused: true }],
      [{ phase: "Paused", stableRS: "b" }, "Suspended false", { paused: true }],
      [{ canary: { currentBackgroundAnalysisRunStatus: running } }, "Progressing false"],
      [{ blueGreen: { prePromotionAnalysisRunStatus: { status: "Successful" } } }, "Progressing false"],
      [{ controllerPause: true }, "Progressing false"],
      [{ abort: true, canary: { currentStepAnalysisRunStatus: running } }, "Degraded false"],
    ] as [object, string, object?][]
  ) {
    const body = { spec, status: { phase: "Progressing", stableRS: "a", currentPodHash: "b", ...status } };
    const { state, isPromoting = false } = assess(manifest("argoproj.io/v1alpha1", "Rollout", body));
    assert.equal(`${state} ${isPromoting}`, expected, JSON.stringify(body));
  }
});
