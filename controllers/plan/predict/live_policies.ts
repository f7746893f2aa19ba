/** Reads the admission policies and bindings of a cluster that have parameters, once per plan. @module */
import { type Target, unconfined } from "../../../shared/cluster/target/mod.ts";
import { DiscoveryError, StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { Uses } from "../../../shared/release/context.ts";
import { isTransient } from "../../../shared/release/changes/live.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";

type LivePolicies = readonly Unstructured[] | "Denied" | "Unavailable";

/** By the signal of the plan, and then by Cluster. */
const cache = new WeakMap<AbortSignal, Map<string, Promise<LivePolicies>>>();

/** Uses the Cluster's own credentials, so the result must not be shown. Sends at most four requests. */
export function readLivePolicies({ target, signal }: Uses<"target" | "signal">): Promise<LivePolicies> {
  const byCluster = cache.getOrInsertComputed(signal, () => new Map<string, Promise<LivePolicies>>());
  return byCluster.getOrInsertComputed(target.key, () => listPolicies(unconfined(target), signal));
}

async function listPolicies(target: Target, signal: AbortSignal): Promise<LivePolicies> {
  const list = async (kind: string): Promise<Unstructured[]> => {
    const resource = await target.resourceFor({ group: "admissionregistration.k8s.io", kind });
    const items = resource ? (await target.client.list<Unstructured>(resource, { signal })).items : [];
    return items.filter((item) => getField(item, "spec", "paramKind") ?? getField(item, "spec", "paramRef"))
      .map((item) => ({ ...item, kind }));
  };
  try {
    const kinds = ["ValidatingAdmissionPolicy", "MutatingAdmissionPolicy"].flatMap((kind) => [kind, `${kind}Binding`]);
    return (await Promise.all(kinds.map(list))).flat();
  } catch (error) {
    if (error instanceof StatusError) return isTransient(error) ? "Unavailable" : "Denied";
    if (error instanceof DiscoveryError) return "Unavailable";
    throw error;
  }
}
