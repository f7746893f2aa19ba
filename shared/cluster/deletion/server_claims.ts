/**
 * Finds the PersistentVolumeClaims of the in-cluster servers, such as databases, that a workload connects to.
 * @module
 */
import { Buffer } from "node:buffer";
import { CONFIG_MAPS, NAMESPACES, SECRETS } from "../../api/mod.ts";
import { getField, getObject } from "../../base/json_fields/mod.ts";
import type { Resource, Unstructured } from "../../kube/client/mod.ts";
import { holdsData } from "./objects.ts";
import { podReferences } from "./pods.ts";
import { CLAIMS, type ClusterReader, PODS, SERVICES, unlessForbidden } from "./reader.ts";
import type { Client } from "./types.ts";

const SCHEME_OR_PATH = /\b\w+:\/\/|(?<!\/)\/[\w-]+/g;

/** Whether the object is a Service that selects these labels. */
export function isServiceOf(object: Unstructured, labels: unknown): boolean {
  const selector = Object.entries(getObject(object, "spec", "selector"));
  return object.kind === "Service" && selector.length > 0 &&
    selector.every(([key, value]) => getField(labels, key) === value);
}

/**
 * Returns the PersistentVolumeClaims of the servers, such as databases, that the workloads in `client` connect to. If
 * the Cluster's credentials may not read an object, the search treats that object as missing.
 */
export async function findServerClaims(
  namespace: string,
  client: Client,
  reader: ClusterReader,
): Promise<Unstructured[]> {
  const secrets = await getAll(reader, SECRETS, client.secrets, namespace);
  const configMaps = await getAll(reader, CONFIG_MAPS, client.configMaps, namespace);
  const settings = [
    ...client.settings,
    ...secrets.flatMap((one) => Object.values(getObject(one, "data")).map((text) => Buffer.from(`${text}`, "base64"))),
    ...configMaps.flatMap((one) => Object.values(getObject(one, "data"))),
  ].join("\n").replace(SCHEME_OR_PATH, " ");
  // Collect the possible names of a server's Service: every word in the settings, and the names of the workloads'
  // Secrets, because a Secret is often named after the server whose password it holds.
  const names = new Set([...settings.split(/[^\w-]+/), ...client.secrets]);
  const claims = await selectClaims(namespace, names, client.secrets, secrets, reader);
  for (const [other, services] of await listRemoteServices(settings, reader)) {
    if (other !== namespace) claims.push(...await selectClaims(other, services, [], [], reader));
  }
  return claims;
}

/**
 * Finds the servers in `namespace` that the workloads connect to, and returns their PersistentVolumeClaims.
 * @param names the possible names of those servers' Services
 * @param liveSecrets the live objects of the Secrets that the workloads use
 */
async function selectClaims(
  namespace: string,
  names: ReadonlySet<string>,
  secrets: readonly string[],
  liveSecrets: readonly Unstructured[],
  reader: ClusterReader,
): Promise<Unstructured[]> {
  const list = async (resource: Resource) => await unlessForbidden(reader.list(resource, namespace)) ?? [];
  const claims = (await list(CLAIMS)).filter(holdsData);
  if (claims.length === 0) return [];
  const services = (await list(SERVICES)).filter(({ metadata }) => names.has(metadata.name));
  // Ignore image pull Secrets, because unrelated workloads share them.
  const pods = (await list(PODS)).map((pod) => ({
    labels: pod.metadata.labels,
    references: podReferences({ ...pod, spec: { ...getObject(pod, "spec"), imagePullSecrets: [] } }),
  }));
  // Collect the owners of the Secrets and Services that the workloads use. If an operator runs the server, the same
  // custom resource also owns the server's claims. The loop below therefore selects the claims of these owners.
  const owners = new Set(
    [...liveSecrets, ...services].flatMap(({ metadata }) => metadata.ownerReferences ?? []).map(({ uid }) => uid),
  );
  const selected: Unstructured[] = [];
  for (const claim of claims) {
    const users = pods.filter(({ references }) => references.has(`PersistentVolumeClaim/${claim.metadata.name}`));
    const isServer = users.some(({ labels, references }) =>
      services.some((service) => isServiceOf(service, labels)) ||
      secrets.some((name) => references.has(`Secret/${name}`))
    );
    // Also select a claim if its name contains the server's name, as in `data-postgres-0`. `isServer` misses the claim
    // if the Service has no selector, or if the server's Pods are already gone.
    const isNamed = listServerNames(claim).some((name) =>
      users.length === 0 ? names.has(name) : services.some(({ metadata }) => metadata.name === name)
    );
    if (isServer || isNamed || owners.size > 0 && await unlessForbidden(reader.descendsFrom(claim, owners))) {
      selected.push(claim);
    }
  }
  return selected;
}

/**
 * Guesses the names of a claim's server. It expects a claim name such as `TEMPLATE-NAME-ORDINAL`, `NAME` or
 * `NAME-SUFFIX`.
 */
function listServerNames({ metadata: { name } }: Unstructured): string[] {
  const parts = name.split("-");
  if (!/-\d+$/.test(name)) return [name, name.replace(/-(data|pvc|claim|storage|volume)$/, "")];
  return parts.slice(1, -1).map((_, at) => parts.slice(at + 1, -1).join("-"));
}

/**
 * Finds the host names of the form `SERVICE.NAMESPACE` in `settings`, and returns the Service names by namespace.
 *
 * The caller puts each namespace into a request URL, so other text from a Secret must not pass as a namespace. A match
 * therefore counts only if its namespace exists. If Convoy may not list namespaces, a match counts only if `.svc`
 * follows it.
 */
async function listRemoteServices(settings: string, reader: ClusterReader): Promise<Map<string, Set<string>>> {
  const hosts = [...settings.matchAll(/(?<![\w-])([a-z][a-z\d-]*)(?=\.([a-z\d-]+)(\.svc\b)?)/g)];
  const namespaces = hosts.length > 0 ? await unlessForbidden(reader.list(NAMESPACES)) : [];
  const existing = namespaces && new Set(namespaces.map(({ metadata }) => metadata.name));
  const services = new Map<string, Set<string>>();
  for (const [, service, namespace, suffix] of hosts) {
    if (existing?.has(namespace!) ?? suffix) services.getOrInsertComputed(namespace!, () => new Set()).add(service!);
  }
  return services;
}

async function getAll(
  reader: ClusterReader,
  resource: Resource,
  names: readonly string[],
  namespace: string,
): Promise<Unstructured[]> {
  const objects = await Promise.all(names.map((name) => unlessForbidden(reader.get(resource, name, namespace))));
  return objects.filter((object) => object !== undefined);
}
