/**
 * Finds the PersistentVolumeClaims whose data may be unusable without a Secret, such as a database's password.
 * @module
 */
import { getField, getItems } from "../../../base/json_fields/mod.ts";
import { isObject } from "../../../base/json/mod.ts";
import { type ClaimUse, type Client, isServiceOf, podReferences } from "../../../cluster/deletion/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { decodeSecret } from "./cluster_values.ts";

export interface ClaimUses {
  /** The PersistentVolumeClaims of the workloads that use the Secret. */
  claims: ClaimUse[];
  /** The PersistentVolumeClaims of the servers, such as a database, that those workloads connect to. */
  serverClaims: ClaimUse[];
}

interface Workload {
  labels: unknown;
  containers: unknown[];
  readsVault: boolean;
  secrets: string[];
  configMaps: string[];
  claims: ClaimUse[];
}

/**
 * The minimum length of a Secret value that counts as a credential. Shorter values, such as a port, can appear in
 * another workload's configuration by chance.
 */
const MIN_CREDENTIAL_LENGTH = 8;

/**
 * Lists the PersistentVolumeClaims of the workloads that use the Secret, and of the servers that they connect to.
 * @param objects the objects of one Render that are in the Secret's namespace
 */
export function listClaimUses(secret: string, objects: readonly Unstructured[]): ClaimUses {
  const workloads = objects.map(describeWorkload);
  const users = workloads.filter(({ secrets }) => secrets.includes(secret));
  const servers = workloads.filter((server) =>
    server.claims.length > 0 && users.some((user) => user !== server && isClient(user, server, objects))
  );
  return { claims: users.flatMap(({ claims }) => claims), serverClaims: servers.flatMap(({ claims }) => claims) };
}

/**
 * Collects the configuration of the workloads that use the Secret. Returns undefined if no workload uses it.
 * @param objects the Release's manifests that are in the Secret's namespace
 */
export function describeClient(secret: string, objects: readonly Unstructured[]): Client | undefined {
  const users = objects.map(describeWorkload).filter(({ secrets }) => secrets.includes(secret));
  if (users.length === 0) return undefined;
  const settings = users.flatMap((user) => listSettings(user, objects).flat()).filter((one) => typeof one === "string");
  const words = new Set(settings.join("\n").split(/[^\w-]+/));
  const aliases = objects.filter(({ kind, metadata }) => kind === "Service" && words.has(metadata.name));
  return {
    secrets: [...new Set(users.flatMap(({ secrets }) => secrets))],
    configMaps: [...new Set(users.flatMap(({ configMaps }) => configMaps))],
    settings: [...settings, ...aliases.map((service) => `${getField(service, "spec", "externalName") ?? ""}`)],
    containers: users.flatMap(({ containers }) => containers),
    readsVault: users.some(({ readsVault }) => readsVault),
    objects,
  };
}

function describeWorkload(object: Unstructured): Workload {
  const owner = getField(object, "spec", "jobTemplate") ?? object;
  const pod = object.kind === "Pod" ? object : getField(owner, "spec", "template");
  const spec = getField(pod, "spec");
  // Ignore `imagePullSecrets`, because unrelated workloads share the credentials of a registry.
  const references = [...podReferences({ ...object, spec: isObject(spec) ? { ...spec, imagePullSecrets: [] } : {} })];
  const listNames = (kind: string): string[] =>
    references.filter((reference) => reference.startsWith(`${kind}/`)).map((one) => one.slice(kind.length + 1));
  const templates = getItems(object, "spec", "volumeClaimTemplates")
    .map((template) => `${getField(template, "metadata", "name")}-${object.metadata.name}-*`);
  return {
    labels: getField(pod, "metadata", "labels"),
    containers: [...getItems(spec, "initContainers"), ...getItems(spec, "containers")],
    readsVault: getField(pod, "metadata", "annotations", "vault.hashicorp.com/agent-inject") === "true" ||
      getItems(spec, "volumes").some((volume) => getField(volume, "csi", "driver") === "secrets-store.csi.k8s.io"),
    secrets: listNames("Secret"),
    configMaps: listNames("ConfigMap"),
    claims: [...listNames("PersistentVolumeClaim"), ...templates],
  };
}

/**
 * Whether the workload appears to be a client of the server. That is so if it uses one of the server's Secrets, or if
 * its configuration contains a value from those Secrets or the name of the server's Service.
 */
function isClient(workload: Workload, server: Workload, objects: readonly Unstructured[]): boolean {
  if (workload.secrets.some((name) => server.secrets.includes(name))) return true;
  const settings = listSettings(workload, objects).flat().filter((value) => typeof value === "string").join("\n");
  const credentials = listSecretValues(server, objects).filter(({ length }) => length >= MIN_CREDENTIAL_LENGTH);
  if (credentials.some((credential) => settings.includes(credential))) return true;
  const words = new Set(settings.split(/[^\w-]+/));
  return objects.some((object) => words.has(object.metadata.name) && isServiceOf(object, server.labels));
}

function listSettings(workload: Workload, objects: readonly Unstructured[]): unknown[] {
  return [
    ...workload.containers.flatMap((container) => [
      getField(container, "command"),
      getField(container, "args"),
      ...getItems(container, "env").map(({ value }) => value),
    ]),
    ...selectNamed(objects, "ConfigMap", workload.configMaps).flatMap(({ data }) => Object.values(data ?? {})),
    ...listSecretValues(workload, objects),
  ];
}

function listSecretValues({ secrets }: Workload, objects: readonly Unstructured[]): string[] {
  return selectNamed(objects, "Secret", secrets).flatMap((secret) => [...decodeSecret(secret).values()]);
}

function selectNamed(objects: readonly Unstructured[], kind: string, names: readonly string[]): Unstructured[] {
  return objects.filter((object) => object.kind === kind && names.includes(object.metadata.name));
}
