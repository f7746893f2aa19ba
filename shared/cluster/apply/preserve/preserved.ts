/**
 * Live values that an apply preserves without a `spec.drift.ignore` rule, because resetting them would scale down or
 * restart a workload, break a webhook or erase a credential.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import type { Pattern } from "../../drift/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";
import { parseElement } from "../../../kube/ssa/mod.ts";
import { resolveElement, unionFields } from "../common/manager.ts";
import { isScaled, MUTATED_REPLICAS_ANNOTATION } from "../overrides/overrides.ts";
import { ALIAS_ANNOTATION, DIGEST_ANNOTATION, hasAlias } from "./config_digest.ts";

/**
 * An annotation on a live object. A drift ignore rule with `applyChanges` lets a rollout write an ignored field once,
 * when the manifest changes that field. The annotation records the last such write, so that a repeated apply skips it.
 * Its value names the Renders (snapshots of manifests) before and after the change.
 */
export const CHANGED_ANNOTATION = "convoy.kumodo.io/ignored-fields-changed";

/** A path of fieldsV1 elements. */
type FieldPath = readonly string[];

const fields = (...names: string[]): FieldPath => names.map((name) => `f:${name}`);
const RESTARTED_AT = fields("spec", "template", "metadata", "annotations", "kubectl.kubernetes.io/restartedAt");
const ALIASED_DIGEST = [
  fields("spec", "template", "metadata", "annotations", DIGEST_ANNOTATION),
  fields("metadata", "annotations", ALIAS_ANNOTATION),
];
/** The ConfigMap keys that OpenShift fills in, by the annotation or label that requests them. */
const OPENSHIFT_BUNDLES = {
  "service.beta.openshift.io/inject-cabundle": "service-ca.crt",
  "service.alpha.openshift.io/inject-cabundle": "service-ca.crt",
  "config.openshift.io/inject-trusted-cabundle": "ca-bundle.crt",
};

/** Returns the paths to preserve. `isManaged` reports whether Convoy is a field's only owner after adoption. */
export function preservedPaths(
  desired: Unstructured,
  live: Unstructured,
  isManaged: (path: FieldPath) => boolean,
): Pattern[] {
  const unset = [...preservedWhenUnset(desired, live), fields("metadata", "annotations", CHANGED_ANNOTATION)].filter((
    path,
  ) => (valueAt(desired, path) ?? null) === null);
  const filled = findPlaceholders(desired).filter((path) => valueAt(live, path) && !isManaged(path));
  return [
    ...unset.filter((path) => valueAt(live, path) !== undefined),
    ...filled,
    ...hasAlias(live, desired) ? ALIASED_DIGEST : [],
    ...injectedPaths(desired, live, isManaged),
  ].map(toPattern);
}

/** The fields that a CA injector has set, unless the manifest has a CA bundle of its own. */
function injectedPaths(
  desired: Unstructured,
  live: Unstructured,
  isManaged: (path: FieldPath) => boolean,
): FieldPath[] {
  // Scripts inject a bundle with `kubectl apply`, whose other fields Convoy adopts.
  const scripts = (live.metadata.managedFields ?? []).filter(({ manager }) => manager?.startsWith("kubectl"));
  const bundles = findEmptyBundles(desired)
    .filter((path) => valueAt(live, path) && (!isManaged(path) || unionFields(scripts).has(path)));
  // Kubernetes rejects insecureSkipTLSVerify together with a bundle, so the injector has cleared it.
  return bundles.length > 0 && desired.kind === "APIService"
    ? [...bundles, fields("spec", "insecureSkipTLSVerify")]
    : bundles;
}

/** Fields that keep their live value when the manifest omits them, even if Convoy set that value. */
function preservedWhenUnset(desired: Unstructured, live: Unstructured): FieldPath[] {
  const { kind } = desired;
  const { group } = parseApiVersion(desired.apiVersion);
  if (group === "rbac.authorization.k8s.io" && isObject(desired.aggregationRule)) return [fields("rules")];
  if (group === "" && kind === "PersistentVolumeClaim") {
    return [fields("spec", "volumeName"), fields("spec", "storageClassName")];
  }
  const keepsReplicas = isScaled({ group, kind }) && !live.metadata.annotations?.[MUTATED_REPLICAS_ANNOTATION];
  return keepsReplicas ? [fields("spec", "replicas"), RESTARTED_AT] : [RESTARTED_AT];
}

/** Fields where the manifest has an empty value for a controller or a user to fill in. */
export function findPlaceholders(desired: Unstructured): FieldPath[] {
  const isEmpty = (path: FieldPath): boolean => [null, ""].some((empty) => valueAt(desired, path) === empty);
  switch (`${parseApiVersion(desired.apiVersion).group}/${desired.kind}`) {
    case "/Secret":
      return Object.keys(isObject(desired.data) ? desired.data : {}).map((key) => fields("data", key)).filter(isEmpty);
    case "/PersistentVolumeClaim":
      return [fields("spec", "volumeName")].filter(isEmpty);
    default:
      return findEmptyBundles(desired).filter((path) => valueAt(desired, path) !== undefined);
  }
}

/** The CA bundles that the manifest omits, or sets to a dummy value such as "Cg==", which is an encoded newline. */
function findEmptyBundles(desired: Unstructured): FieldPath[] {
  const encoding = desired.kind === "ConfigMap" ? "utf8" : "base64";
  return bundlePaths(desired).filter((path) => {
    const value = valueAt(desired, path) ?? "";
    return isObject(valueAt(desired, path.slice(0, -1))) && typeof value === "string" &&
      !Buffer.from(value, encoding).includes("-----BEGIN");
  });
}

function bundlePaths(desired: Unstructured): FieldPath[] {
  switch (`${parseApiVersion(desired.apiVersion).group}/${desired.kind}`) {
    case "/ConfigMap": {
      const markers = { ...desired.metadata.labels, ...desired.metadata.annotations };
      return Object.entries(OPENSHIFT_BUNDLES).filter(([marker]) => markers[marker] === "true").map(([, key]) =>
        fields("data", key)
      );
    }
    case "admissionregistration.k8s.io/MutatingWebhookConfiguration":
    case "admissionregistration.k8s.io/ValidatingWebhookConfiguration":
      return (Array.isArray(desired.webhooks) ? desired.webhooks : []).filter(isObject)
        .map(({ name }) => `k:${JSON.stringify({ name: String(name) })}`)
        .map((item) => ["f:webhooks", item, "f:clientConfig", "f:caBundle"]);
    case "apiextensions.k8s.io/CustomResourceDefinition":
      return [fields("spec", "conversion", "webhook", "clientConfig", "caBundle")];
    case "apiregistration.k8s.io/APIService":
      return valueAt(desired, fields("spec", "service")) ? [fields("spec", "caBundle")] : [];
    default:
      return [];
  }
}

function valueAt(object: Unstructured, path: FieldPath): JsonValue | undefined {
  let value: JsonValue | undefined = object as unknown as JsonObject;
  for (const element of path) value = resolveElement(element, value).value;
  return value;
}

function toPattern(path: FieldPath): Pattern {
  return path.map((text) => {
    const element = parseElement(text);
    if (element.kind !== "key") return { name: text.slice("f:".length) };
    return { keys: new Map(element.fields.map(([key, value]) => [key, String(value)])) };
  });
}
