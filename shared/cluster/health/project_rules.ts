/**
 * Health rules for the kinds of well-known projects. A rule states only what the generic rule cannot know. The first
 * rule that selects a kind applies.
 * @module
 */
import type { JsonObject } from "../../base/json/mod.ts";
import { getField, getItems, getNumber } from "../../base/json_fields/mod.ts";
import { DEFAULT_PROGRESS_TIMEOUT_MS, type ProjectRule } from "./types.ts";

/** Whether an Argo Rollout ends all of its pauses by itself. */
function hasTimedPause(rollout: JsonObject): boolean {
  const strategy = getField(rollout, "spec", "strategy");
  const step = getItems(strategy, "canary", "steps")[getNumber(rollout, "status", "currentStepIndex") ?? 0];
  return getItems(rollout, "status", "pauseConditions").every(({ reason }) =>
    reason === "BlueGreenPause"
      ? getField(strategy, "blueGreen", "autoPromotionEnabled") !== false
      : reason === "CanaryPauseStep" && getField(step, "pause", "duration") !== undefined
  );
}

export const PROJECT_RULES: readonly ProjectRule[] = [
  // https://gateway-api.sigs.k8s.io/concepts/troubleshooting
  {
    name: "Gateway API",
    kinds: ["gateway.networking.k8s.io/Gateway"],
    checks: [
      { condition: "Accepted=False", in: "status.listeners.*", reason: /^(?!Pending)/, state: "Degraded" },
      { condition: "Conflicted=True", in: "status.listeners.*", state: "Degraded" },
      // A listener's certificate is often still being issued.
      {
        condition: "ResolvedRefs=False",
        in: "status.listeners.*",
        state: "Degraded",
        graceMs: DEFAULT_PROGRESS_TIMEOUT_MS,
      },
    ],
    requires: ["Programmed", "Ready"],
  },
  { name: "Gateway API", kinds: ["gateway.networking.k8s.io/*"], requires: ["Accepted"] },

  // https://github.com/cert-manager/cert-manager/blob/master/pkg/apis/certmanager/v1/types_certificate.go
  {
    name: "cert-manager",
    kinds: ["cert-manager.io/*"],
    checks: [
      { condition: "Issuing=False", reason: /Failed|Denied/, state: "Degraded" },
      { condition: "Ready=False", reason: /Expired/, state: "Degraded" },
      // A certificate stays valid while it is renewed.
      { condition: "Ready=True", state: "Healthy" },
      { condition: "Issuing=True", state: "Progressing" },
    ],
    requires: ["Ready"],
  },

  // https://external-secrets.io/latest/introduction/faq
  {
    name: "external-secrets",
    kinds: ["external-secrets.io/*"],
    checks: [
      { condition: "Ready=False", state: "Degraded" },
      { field: "status.failedNamespaces.*.namespace", state: "Degraded" },
    ],
    requires: ["Ready"],
  },

  // https://github.com/bitnami-labs/sealed-secrets/blob/main/pkg/apis/sealedsecrets/v1alpha1/types.go
  {
    name: "sealed-secrets",
    kinds: ["bitnami.com/SealedSecret"],
    checks: [{ condition: "Synced=False", state: "Degraded", graceMs: 0 }],
    requires: ["Synced"],
  },

  // https://github.com/prometheus-operator/prometheus-operator/blob/main/pkg/apis/monitoring/v1/types.go
  {
    name: "Prometheus operator",
    kinds: ["Prometheus", "PrometheusAgent", "Alertmanager", "ThanosRuler"].map((kind) =>
      `monitoring.coreos.com/${kind}`
    ),
    checks: [
      { condition: "Reconciled=False", state: "Degraded" },
      { condition: "Available=False", state: "Degraded", graceMs: DEFAULT_PROGRESS_TIMEOUT_MS },
      // Some pods are not ready, as in every rolling update.
      { condition: "Available=Degraded", state: "Progressing" },
    ],
    requires: ["Available"],
  },

  // https://github.com/argoproj/argo-rollouts/blob/master/utils/rollout/rolloututil.go
  {
    name: "Argo Rollouts",
    kinds: ["argoproj.io/Rollout"],
    checks: [
      { field: "status.phase", is: /Degraded/, state: "Degraded" },
      { field: "status.abort", is: /true/, state: "Degraded" },
      { field: "status.controllerPause", is: /true/, state: "Progressing" },
    ],
    // A background analysis is omitted, because it also runs while the Pods cannot start.
    promotesWhile: [
      {
        field: "spec.paused",
        is: /true/,
        when: { field: "status.stableRS", differsFrom: "status.currentPodHash" },
        isTimed: () => false,
      },
      { field: "status.pauseConditions.*.reason", isTimed: hasTimedPause },
      { field: "status.canary.currentExperiment", isTimed: () => true },
      ...["canary.currentStep", "blueGreen.prePromotion", "blueGreen.postPromotion"].map((prefix) => ({
        field: `status.${prefix}AnalysisRunStatus.status`,
        is: /Pending|Running/,
        isTimed: () => true,
      })),
    ],
    waitsWhile: [
      { field: "status.stableRS", differsFrom: "status.currentPodHash" },
      { field: "status.blueGreen.activeSelector", differsFrom: "status.currentPodHash" },
      { annotation: "rollout.argoproj.io/workload-generation", differsFrom: "status.workloadObservedGeneration" },
    ],
  },
  {
    name: "Argo Rollouts",
    kinds: ["argoproj.io/AnalysisRun", "argoproj.io/Experiment"],
    checks: [{ field: "status.phase", is: /Running|Inconclusive/, state: "Progressing" }],
  },

  // https://github.com/fluxcd/kustomize-controller/blob/main/docs/spec/v1/kustomizations.md
  {
    name: "Flux",
    kinds: ["*.toolkit.fluxcd.io/*"],
    pausedBy: [{ field: "spec.suspend", is: /true/ }],
    staleWhilePaused: true,
    checks: [
      { condition: "Stalled=True", state: "Degraded", graceMs: 0 },
      { condition: "Ready=False", reason: /^(?!Progressing|Suspended|\w+NotReady)/, state: "Degraded" },
      // An OCI HelmRepository is not reconciled.
      { field: "spec.type", is: /^oci$/, state: "Healthy" },
    ],
    requires: ["Ready"],
  },

  // https://github.com/crossplane/crossplane-runtime/blob/063a0273907b/apis/common/v1/condition.go
  {
    name: "Crossplane",
    kinds: [
      "*.crossplane.io/*ProviderConfig",
      "*.upbound.io/*ProviderConfig",
      "apiextensions.crossplane.io/*",
      "ops.crossplane.io/*",
    ],
  },
  {
    name: "Crossplane",
    kinds: ["*.crossplane.io/*", "*.upbound.io/*"],
    pausedBy: [{ annotation: "crossplane.io/paused", is: /true/ }],
    checks: [
      // ReconcileError is also reported while a referenced resource is being created.
      {
        condition: "Synced=False",
        reason: /^(?!ReconcilePaused)/,
        state: "Degraded",
        graceMs: DEFAULT_PROGRESS_TIMEOUT_MS,
      },
      { condition: "Healthy=False", state: "Degraded", graceMs: DEFAULT_PROGRESS_TIMEOUT_MS },
      { condition: "Installed=False", state: "Degraded", graceMs: DEFAULT_PROGRESS_TIMEOUT_MS },
      { condition: "LastAsyncOperation=False", state: "Degraded" },
    ],
    requires: ["Ready", "Healthy", "RevisionHealthy"],
  },

  // https://github.com/kubernetes-sigs/cluster-api/blob/1089febf6a59/api/v1beta1/condition_types.go
  {
    name: "Cluster API",
    kinds: ["cluster.x-k8s.io/*", "*.cluster.x-k8s.io/*"],
    pausedBy: [{ annotation: "cluster.x-k8s.io/paused" }],
    checks: [
      { field: "status.failureMessage", state: "Degraded" },
      { field: "status.expectedMachines", differsFrom: "status.currentHealthy", state: "Progressing" },
    ],
  },

  // https://github.com/kedacore/keda/blob/main/apis/keda/v1alpha1/condition_types.go
  {
    name: "KEDA",
    kinds: ["keda.sh/ScaledObject", "keda.sh/ScaledJob"],
    checks: [
      { condition: "Ready=False", state: "Degraded" },
      { condition: "Ready=Unknown", reason: /Error/, state: "Degraded" },
      { condition: "Fallback=True", state: "Degraded" },
    ],
    requires: ["Ready"],
  },

  // https://github.com/knative/specs/blob/main/specs/common/error-signalling.md
  // The operator departs from the specification: it reports Ready=False during an installation.
  { name: "Knative", kinds: ["operator.knative.dev/*"], requires: ["Ready"] },
  {
    name: "Knative",
    kinds: ["*.knative.dev/*"],
    checks: [{ condition: "Ready=False", state: "Degraded" }, { condition: "Succeeded=False", state: "Degraded" }],
    requires: ["Ready", "Succeeded"],
  },

  // https://istio.io/latest/docs/reference/config/config-status/
  {
    name: "Istio",
    kinds: ["*.istio.io/*"],
    checks: [{ field: "status.validationMessages.*.level", is: /^error$/i, state: "Degraded" }],
  },

  // https://github.com/strimzi/strimzi-kafka-operator/blob/main/operator-common/src/main/java/io/strimzi/operator/common/model/StatusUtils.java
  {
    name: "Strimzi",
    kinds: ["kafka.strimzi.io/KafkaNodePool", "kafka.strimzi.io/KafkaRebalance"],
    checks: [{ condition: "NotReady=True", state: "Degraded" }],
  },
  {
    name: "Strimzi",
    kinds: ["kafka.strimzi.io/*"],
    pausedBy: [{ annotation: "strimzi.io/pause-reconciliation", is: /true/ }],
    checks: [
      { condition: "NotReady=True", reason: /^(?!Creating)/, state: "Degraded" },
      { field: "status.connectorStatus.tasks.*.state", is: /FAILED/, state: "Degraded" },
    ],
    requires: ["Ready"],
  },

  // https://github.com/cloudnative-pg/api/blob/main/pkg/api/v1/cluster_types.go
  {
    name: "CloudNativePG",
    kinds: ["postgresql.cnpg.io/Cluster"],
    pausedBy: [{ annotation: "cnpg.io/reconciliationLoop", is: /disabled/ }],
    checks: [
      { field: "status.phase", is: /failing over|cannot|unable|invalid|unrecoverable/i, state: "Degraded" },
      { condition: "cnpg.io/hibernation=True", state: "Suspended" },
      { condition: "ContinuousArchiving=False", state: "Degraded", graceMs: DEFAULT_PROGRESS_TIMEOUT_MS },
      { field: "status.phase", is: /^(?!Cluster in healthy state)/, state: "Progressing" },
    ],
  },
  {
    name: "CloudNativePG",
    kinds: ["postgresql.cnpg.io/*"],
    checks: [
      { field: "status.applied", is: /false/, state: "Degraded" },
      { field: "status.phase", is: /^(started|running|inactive)$/, state: "Progressing" },
    ],
  },

  // https://github.com/solo-io/solo-kit/blob/main/api/v1/status.proto
  {
    name: "Gloo",
    kinds: ["gloo.solo.io/*", "gateway.solo.io/*"],
    checks: ["status.state", "status.statuses.*.state"].flatMap((field) => [
      { field, is: /^(Rejected|Warning|2|3)$/, state: "Degraded" },
      { field, is: /^(Pending|0)$/, state: "Progressing" },
      { field, is: /^(Accepted|1)$/, state: "Healthy" },
    ]),
  },

  // https://github.com/openkruise/kruise/blob/master/apis/apps/v1alpha1/cloneset_types.go
  {
    name: "OpenKruise",
    kinds: ["apps.kruise.io/*", "game.kruise.io/*"],
    pausedBy: [{ field: "spec.updateStrategy.paused", is: /true/ }, {
      field: "spec.updateStrategy.rollingUpdate.paused",
      is: /true/,
    }],
    checks: [{ field: "status.desiredNumberScheduled", differsFrom: "status.numberAvailable", state: "Progressing" }],
  },

  // https://github.com/argoproj-labs/gitops-promoter/tree/main/api/v1alpha1
  {
    name: "GitOps Promoter",
    kinds: ["promoter.argoproj.io/*"],
    checks: [
      { condition: "Ready=False", state: "Degraded" },
      { field: "status.environments.*.phase", is: /failure/, state: "Degraded" },
      { field: "status.environments.*.phase", is: /pending/, state: "Progressing" },
      { field: "status.proposed.dry.sha", differsFrom: "status.active.dry.sha", state: "Progressing" },
      {
        field: "status.environments.*.proposed.dry.sha",
        differsFrom: "status.environments.*.active.dry.sha",
        state: "Progressing",
      },
      // A CommitStatus's phase describes the commit, not the object.
      { condition: "Ready=True", state: "Healthy" },
    ],
    requires: ["Ready"],
  },

  // https://github.com/operator-framework/api/blob/master/pkg/operators/v1alpha1/subscription_types.go
  {
    name: "Operator Lifecycle Manager",
    kinds: ["operators.coreos.com/Subscription"],
    checks: [
      { condition: "InstallPlanFailed=True", state: "Degraded" },
      { condition: "InstallPlanMissing=True", state: "Degraded" },
      { condition: "ResolutionFailed=True", state: "Degraded" },
      // Manual approval keeps an operator at its installed version.
      {
        condition: "InstallPlanPending=True",
        reason: /RequiresApproval/,
        when: { field: "status.installedCSV" },
        state: "Healthy",
      },
    ],
    waitsWhile: [{ field: "status.installedCSV", isUnset: true }],
  },

  // https://github.com/kubevirt/api/blob/main/core/v1/types.go
  {
    name: "KubeVirt",
    kinds: ["kubevirt.io/VirtualMachine"],
    pausedBy: [{ field: "status.printableStatus", is: /^Stopped$/ }],
  },
  // https://github.com/kubevirt/containerized-data-importer/blob/main/doc/waitforfirstconsumer-storage-handling.md
  {
    name: "KubeVirt",
    kinds: ["cdi.kubevirt.io/DataVolume"],
    checks: [{ field: "status.phase", is: /^WaitForFirstConsumer$/, state: "Healthy" }],
  },

  // https://github.com/DataDog/datadog-operator/blob/261442306d46/apis/datadoghq/v1alpha1/datadogmetric_types.go
  {
    name: "Datadog",
    kinds: ["datadoghq.com/DatadogMetric"],
    // A metric is not queried until an autoscaler uses it.
    checks: [{ condition: "Error=True", state: "Degraded" }, { condition: "Active=False", state: "Healthy" }],
  },

  // https://github.com/kyverno/kyverno/blob/main/api/kyverno/v1/policy_status.go
  // The condition replaces the deprecated status.ready.
  { name: "Kyverno", kinds: ["kyverno.io/*Policy"], checks: [{ condition: "Ready=True", state: "Healthy" }] },

  // https://github.com/kserve/kserve/blob/master/pkg/apis/serving/v1beta1/inference_service_status.go
  {
    name: "KServe",
    kinds: ["serving.kserve.io/InferenceService"],
    // Ready can describe the previous model.
    checks: [{ field: "status.modelStatus.transitionStatus", is: /Failed|Invalid/, state: "Degraded" }],
    requires: ["Ready"],
    waitsWhile: [{ field: "status.modelStatus.transitionStatus", is: /InProgress/ }],
  },

  // https://github.com/kubernetes-sigs/karpenter/blob/main/pkg/apis/v1/nodeclaim_status.go
  { name: "Karpenter", kinds: ["karpenter.sh/NodeClaim"], requires: ["Ready"] },

  // https://github.com/karmada-io/karmada/blob/master/pkg/apis/work/v1alpha2/binding_types.go
  {
    name: "Karmada",
    kinds: ["work.karmada.io/*ResourceBinding"],
    requires: ["FullyApplied"],
    waitsWhile: [{ field: "status.aggregatedStatus.*.applied", is: /false/ }],
  },

  // https://github.com/grafana/grafana-operator/tree/master/api/v1beta1
  {
    name: "Grafana operator",
    kinds: ["grafana.integreatly.org/*"],
    waitsWhile: [{ field: "status.stage", is: /^(?!complete)/ }, { field: "status.NoMatchingInstances", is: /true/ }],
  },

  // https://github.com/minio/operator/blob/master/pkg/controller/main-controller.go
  {
    name: "MinIO",
    kinds: ["minio.min.io/Tenant"],
    checks: [{ field: "status.currentState", is: /not (controlled|set)|already exists|^Different/, state: "Degraded" }],
    waitsWhile: [{ field: "status.currentState", is: /^(?!Initialized)/ }],
  },

  // https://github.com/keptn/lifecycle-toolkit/blob/main/metrics-operator/api/v1/analysis_types.go
  {
    name: "Keptn",
    kinds: ["metrics.keptn.sh/Analysis"],
    checks: [
      { field: "status.pass", is: /true/, state: "Healthy" },
      { field: "status.warning", is: /true/, state: "Healthy" },
      { field: "status.state", is: /Completed/, state: "Degraded" },
    ],
  },

  // https://github.com/apache/flink-kubernetes-operator/blob/main/flink-kubernetes-operator-api/src/main/java/org/apache/flink/kubernetes/operator/api/status/CommonStatus.java
  {
    name: "Flink",
    kinds: ["flink.apache.org/*"],
    waitsWhile: [{ field: "status.lifecycleState", is: /CREATED|DEPLOYED/ }],
  },

  // https://github.com/openfaas/faas-netes/commit/82827434d2dc
  // Ready means only that the Deployment exists, and Healthy is False for a function that is scaled to zero.
  {
    name: "OpenFaaS",
    kinds: ["openfaas.com/Function"],
    ignores: ["Healthy"],
    waitsWhile: [{ field: "status.replicas", differsFrom: "status.availableReplicas" }],
  },

  // Releases and ReleaseSets have built-in rules.
  {
    name: "Convoy",
    kinds: ["convoy.kumodo.io/*"],
    pausedBy: [{ field: "spec.suspend", is: /true/ }],
    staleWhilePaused: true,
    checks: [
      { condition: "Ready=False", reason: /^(?!Suspended)/, state: "Degraded" },
      { condition: "Reachable=False", reason: /^(?!Suspended)/, state: "Degraded" },
    ],
  },
];
