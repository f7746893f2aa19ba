/** Finds the stale objects that hold a unique value for which the target rejects their successor. @module */
import { isObject } from "../../base/json/mod.ts";
import { toDryRunReplacement } from "../../cluster/apply/mod.ts";
import { isKubeMessage, keyOf, type Unstructured } from "../../kube/client/mod.ts";
import { getField, getItems } from "../../base/json_fields/mod.ts";

const HOST_FIELD = /^(hosts?|hostnames?|fqdn)$/;

/**
 * Returns the candidates that cause the rejection. A conflict can hide other errors, so where the contested values are known,
 * the successor must pass a dry run without them.
 *
 * @param candidates live stale objects of the successor's kind
 * @param dryRun returns the API error message, or undefined if the object is accepted
 */
export async function findValueHolders(
  successor: Unstructured,
  message: string,
  candidates: readonly Unstructured[],
  dryRun: (object: Unstructured) => Promise<string | undefined>,
): Promise<Unstructured[]> {
  if (isKubeMessage(message, "QuotaExceeded")) return [];
  if (successor.kind === "Service" && isKubeMessage(message, "AlreadyAllocated")) {
    const holders = candidates.filter((old) => !getAllocations(old).isDisjointFrom(getAllocations(successor)));
    if (holders.length === 0) return [];
    const error = await dryRun(holders.reduce(toDryRunReplacement, successor));
    // A full quota of Services has room again once the old one is deleted.
    return error === undefined || isKubeMessage(error, "QuotaExceeded") ? holders : [];
  }
  if (!isKubeMessage(message, "Denied")) return [];
  const words = message.split(/[^\w./-]+/).map((word) => word.replace(/\.$/, ""));
  const named = candidates.filter((old) => isNamed(old, successor, message, words));
  // The message blames an object that is not stale, so deleting stale ones would not help.
  const blamesOther = words.some((word) => /^[\w-]+\/[\w.-]+$/.test(word) && word !== keyOf(successor));
  if (named.length === 0 && blamesOther) return [];
  const hosts = new Set(findHosts(successor.spec));
  const sharing = candidates.filter((old) => findHosts(old.spec).some((host) => hosts.has(host)));
  if (sharing.length === 0) return named;
  const contested = new Set(sharing.flatMap((old) => findHosts(old.spec)));
  const spec = JSON.parse(
    JSON.stringify(successor.spec),
    (_key, value) => contested.has(value) ? value.replace(/^(\*\.)?/, "$1dry-run.") : value,
  );
  if (await dryRun({ ...successor, spec }) !== undefined) return [];
  return named.length > 0 ? named : sharing;
}

/**
 * Whether the message mentions the stale object. A bare name could be an ordinary word, so it counts only in quotes or
 * after the kind.
 */
function isNamed(old: Unstructured, successor: Unstructured, message: string, words: readonly string[]): boolean {
  const { name, namespace } = old.metadata;
  if (namespace && words.includes(keyOf(old))) return true;
  if (namespace !== successor.metadata.namespace) return false;
  return message.includes(`"${name}"`) ||
    words.some((word, i) => word === name && words[i - 1]?.toLowerCase() === old.kind.toLowerCase());
}

/** Returns the node ports and cluster IPs that a Service specifies. */
function getAllocations({ spec }: Unstructured): Set<unknown> {
  const values: unknown[] = [
    ...getItems(spec, "ports").map((port) => port.nodePort),
    ...["healthCheckNodePort", "clusterIP", "clusterIPs"].map((name) => getField(spec, name)),
  ];
  return new Set(values.flat().filter((value) => value && value !== "None"));
}

/** Returns the host names in the spec of an Ingress, a route or a similar kind. */
function findHosts(value: unknown, key = ""): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => findHosts(item, key));
  if (isObject(value)) return Object.entries(value).flatMap(([name, child]) => findHosts(child, name));
  return typeof value === "string" && value !== "" && HOST_FIELD.test(key) ? [value] : [];
}
