/** Warns about missing or terminating objects that a Convoy object references. @module */
import { asArray, getObject, valueAt } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import { CONFIG_MAPS, GROUP, HUB_CLUSTER, SECRETS } from "../../../shared/api/mod.ts";
import type { ObjectKey, Resource } from "../../../shared/kube/client/mod.ts";
import type { Storage } from "../../storage/mod.ts";
import { listCheckSecrets } from "./sets/set_checks.ts";

const NAME = /^[a-z0-9][-a-z0-9.]{0,252}$/;
/** Maximum number of references checked per object. Each one costs a storage read. */
const MAX_REFERENCES = 20;

/** A reference to an object in the same namespace. */
interface Reference {
  /** Path of the field that contains the reference. */
  field: string;
  kind: "Cluster" | "GitRepository" | "HelmRegistry" | "OCIRegistry" | "Secret" | "ConfigMap";
  name: string;
  /** A key that must exist in the referenced Secret or ConfigMap. */
  key?: string | undefined;
}

const PLURALS: Record<Reference["kind"], string> = {
  Cluster: `${GROUP}/clusters`,
  GitRepository: `${GROUP}/gitrepositories`,
  HelmRegistry: `${GROUP}/helmregistries`,
  OCIRegistry: `${GROUP}/ociregistries`,
  Secret: "core/secrets",
  ConfigMap: "core/configmaps",
};

/** Lists an object's required references. Mistyped fields are skipped because schema validation rejects them. */
export function listReferences(kind: string, object: JsonObject): Reference[] {
  const found: Reference[] = [];
  const add = (kind: Reference["kind"], field: string, key?: string) => {
    const name = valueAt(object, field);
    if (typeof name === "string" && name !== "") found.push({ field, kind, name, key });
  };
  const addAll = (field: string, defaultKey?: string) => {
    asArray(valueAt(object, field)).forEach((item, i) => {
      if (!isObject(item) || item["optional"] === true || typeof item["name"] !== "string") return;
      if (item["clusterNamespace"] !== undefined) return;
      if (item["kind"] !== "Secret" && item["kind"] !== "ConfigMap") return;
      const key = typeof item["key"] === "string" ? item["key"] : defaultKey;
      found.push({ field: `${field}[${i}].name`, kind: item["kind"], name: item["name"], key });
    });
  };
  if (kind === "Release" || kind === "ReleaseSet") {
    const spec = kind === "Release" ? "spec" : "spec.template.spec";
    // A warning must not reveal what exists in another namespace.
    const isLocal = (field: string) => valueAt(object, `${field}.namespace`) === undefined;
    const isHub = valueAt(object, "spec.hub") && valueAt(object, "spec.cluster.name") === HUB_CLUSTER;
    if (isLocal("spec.cluster") && !isHub) add("Cluster", "spec.cluster.name");
    if (isLocal(`${spec}.source`)) {
      add("GitRepository", `${spec}.source.git.repository`);
      add("GitRepository", `${spec}.render.helm.valuesRepository`);
      add("HelmRegistry", `${spec}.source.chart.registry`);
      add("OCIRegistry", `${spec}.source.oci.registry`);
      asArray(valueAt(object, `${spec}.images`)).forEach((item, i) => {
        const name = isObject(item) ? item["registry"] : undefined;
        if (typeof name !== "string" || found.some((other) => other.kind === "OCIRegistry" && other.name === name)) {
          return;
        }
        found.push({ field: `${spec}.images[${i}].registry`, kind: "OCIRegistry", name });
      });
    }
    asArray(valueAt(object, "spec.overrides")).forEach((item, i) => {
      const name = isObject(item) ? valueAt(item, "configMap.name") : undefined;
      if (typeof name !== "string" || valueAt(item as JsonObject, "configMap.optional") === true) return;
      found.push({ field: `spec.overrides[${i}].configMap.name`, kind: "ConfigMap", name });
    });
    asArray(valueAt(object, "spec.clusters.names")).forEach((name, i) => {
      if (typeof name === "string" && isLocal("spec.clusters")) {
        found.push({ field: `spec.clusters.names[${i}]`, kind: "Cluster", name });
      }
    });
    addAll(`${spec}.render.helm.valuesFrom`, "values.yaml");
    addAll(`${spec}.render.substitute.variablesFrom`);
    add("Secret", `${spec}.render.decryption.secretRef.name`);
    for (const { name, field } of listCheckSecrets(getObject(object, "spec"))) {
      found.push({ field: `${field}.name`, kind: "Secret", name, key: "url" });
    }
  } else if (kind === "Cluster") {
    const key = valueAt(object, "spec.kubeconfigSecretRef.key");
    add("Secret", "spec.kubeconfigSecretRef.name", typeof key === "string" ? key : "kubeconfig");
  } else {
    add("Secret", "spec.secretRef.name");
    add("Secret", "spec.verify.secretRef.name");
    add("Secret", "spec.pullRequests.secretRef.name");
  }
  // Validation rejects invalid names. Skip them here so that a name with a slash never becomes part of a storage key.
  return found.filter(({ name }) => NAME.test(name)).slice(0, MAX_REFERENCES);
}

/** Returns an object of the host cluster, or undefined if it does not exist. */
export type HostReader = (resource: Resource, key: ObjectKey) => Promise<unknown>;

/** Returns a warning if the referenced object is missing, is terminating or lacks the required key. */
export async function checkReference(
  storage: Storage,
  namespace: string,
  { field, kind, name, key }: Reference,
  readFromHost?: HostReader,
): Promise<string | undefined> {
  const core = [SECRETS, CONFIG_MAPS].find((resource) => resource.kind === kind);
  const object = core && readFromHost
    ? await readFromHost(core, { namespace, name })
    : parseJson((await storage.get(`/${PLURALS[kind]}/${namespace}/${name}`))?.value ?? "null");
  if (!isObject(object)) {
    return `${field}: ${kind} "${name}" does not exist in namespace "${namespace}"; reconciliation will wait for it`;
  }
  if (valueAt(object, "metadata.deletionTimestamp") !== undefined) {
    return `${field}: ${kind} "${name}" is being deleted`;
  }
  if (key === undefined) return undefined;
  const data = object["data"];
  if (isObject(data) && Object.hasOwn(data, key)) return undefined;
  return `${field}: ${kind} "${name}" has no key "${key}" in its data; reconciliation will wait for it`;
}
