/** Decides whether a custom object has to wait for a status. @module */
import { getField, getItems, getString } from "../../base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../base/json/mod.ts";
import { matchesKind } from "./helpers.ts";

const HEALTH_FIELD = /conditions|phase|state|status|health|ready|replicas|error|applied|compliant|observedGeneration/i;

/**
 * Reports whether a CustomResourceDefinition declares a status for `version` that is worth waiting for. A status schema
 * that is empty, as code generators add it, or that has only unrelated fields such as counters, is not.
 * @param isPartial whether the controller has acknowledged the object, so that only a declared readiness field counts
 */
export function crdExpectsStatus(crd: object, version: string, isPartial = false): boolean {
  const served = getItems(crd as JsonObject, "spec", "versions").find((v) => getString(v, "name") === version);
  const root = getField(served, "schema", "openAPIV3Schema");
  const status = getField(root, "properties", "status");
  if (isPartial || !isObject(getField(served, "subresources", "status"))) {
    return ["conditions", "phase", "state", "readyReplicas"].some((name) => getField(status, "properties", name));
  }
  return status ? canReportHealth(status) : getField(root, "x-kubernetes-preserve-unknown-fields") === true;
}

function canReportHealth(schema: JsonValue | undefined): boolean {
  if (!isObject(schema)) return false;
  return schema["x-kubernetes-preserve-unknown-fields"] === true ||
    canReportHealth(schema.items ?? schema.additionalProperties) ||
    Object.entries(isObject(schema.properties) ? schema.properties : {}).some(([name, child]) =>
      HEALTH_FIELD.test(name) || canReportHealth(child)
    );
}

/** Configuration kinds that work without a status, although many of their CRDs declare one. */
const OPTIONAL_STATUS: readonly string[] = Object.entries({
  "monitoring.coreos.com": ["*Monitor", "Probe", "PrometheusRule", "*Config"],
  "*.istio.io": [
    "*Service",
    "*Rule",
    "Gateway",
    "*Entry",
    "Sidecar",
    "*Filter",
    "*Group",
    "*Config",
    "*Policy",
    "*Authentication",
    "Telemetry",
    "*Plugin",
  ],
  "gateway.networking.k8s.io": ["ReferenceGrant"],
  "gateway.envoyproxy.io": ["EnvoyProxy", "HTTPRouteFilter"],
  "argoproj.io": ["*Template", "AppProject", "CronWorkflow", "WorkflowEventBinding"],
  "flagger.app": ["AlertProvider", "MetricTemplate"],
  "serving.kserve.io": ["*ServingRuntime", "ClusterStorageContainer"],
  "kyverno.io": ["PolicyException"],
  "cluster.x-k8s.io": ["MachineDrainRule"],
  "notification.toolkit.fluxcd.io": ["Alert", "Provider"],
  "*.crossplane.io": [
    "*ProviderConfig",
    "*RuntimeConfig",
    "ControllerConfig",
    "EnvironmentConfig",
    "ImageConfig",
    "StoreConfig",
    "Composition",
    "CompositionRevision",
    "*ConfigUsage",
  ],
  "*.upbound.io": ["*ProviderConfig", "*ConfigUsage", "StoreConfig"],
  "*.cluster.x-k8s.io": ["*Template", "*Identity"],
  "keda.sh": ["*TriggerAuthentication"],
  "caching.internal.knative.dev": ["Image"],
  "generators.external-secrets.io": ["*"],
  "kafka.strimzi.io": ["KafkaNodePool"],
  "postgresql.cnpg.io": ["*ImageCatalog", "ScheduledBackup"],
  "externaldns.k8s.io": ["*"],
  "traefik.io": ["*"],
  "hub.traefik.io": ["*"],
  "traefik.containo.us": ["*"],
  "configuration.konghq.com": ["*"],
  "projectcontour.io": ["TLSCertificateDelegation", "ContourConfiguration"],
  "cilium.io": ["*"],
  "*projectcalico.org": ["*"],
  "metallb.io": ["*"],
  "*linkerd.io": ["*"],
  "cloud.google.com": ["BackendConfig"],
  "networking.gke.io": ["FrontendConfig"],
  "autoscaling.k8s.io": ["VerticalPodAutoscaler"],
  "snapshot.storage.k8s.io": ["VolumeSnapshotClass"],
  "secrets-store.csi.x-k8s.io": ["SecretProviderClass"],
  "opentelemetry.io": ["Instrumentation"],
  "tekton.dev": ["*Task", "Pipeline", "StepAction"],
  "triggers.tekton.dev": ["*Binding", "*Template", "Trigger"],
  "velero.io": ["VolumeSnapshotLocation"],
  "convoy.kumodo.io": ["HealthRule", "Render", "ReleaseInventory"],
}).flatMap(([group, kinds]) => kinds.map((kind) => `${group}/${kind}`));

export function isStatusOptional(groupKind: string): boolean {
  return matchesKind(OPTIONAL_STATUS, groupKind);
}
