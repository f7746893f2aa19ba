/**
 * Lets a Kustomization apply the newest revision of its source. An outdated artifact would undo Convoy's rollouts, and
 * put removed objects back into the inventory.
 * @module
 */
import { formatTitle, ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import type { Progress } from "../../wait/poll.ts";
import type { Step } from "../adapter.ts";
import type { Address, Connection } from "./connection.ts";
import { findCondition, type FluxNode, type FluxObject } from "./objects.ts";
import { inOrder, type RequestOptions, requestReconcile } from "./request.ts";

/** After these results the inventory is up to date. An unhealthy application must be able to go back too. */
const APPLIED = ["ReconciliationSucceeded", "HealthCheckFailed"];
const FAILED = ["BuildFailed", "ReconciliationFailed"];

export function applyCurrent(flux: Connection, node: FluxNode, options: RequestOptions = {}): Step["advance"] {
  let advance: Step["advance"] | undefined;
  return async (signal, warn) => {
    if (!advance) {
      // A parent may have changed the reference since the plan was made.
      const source = await readSource(flux, await flux.get(node, signal));
      if (typeof source === "string") return { failed: source };
      const verify = async (live: FluxObject, signal: AbortSignal): Promise<Progress<true>> => {
        const { reason = "", message } = findCondition(live, "Ready") ?? {};
        const revision = (await flux.get(source, signal)).status?.artifact?.revision;
        if (APPLIED.includes(reason) && live.status?.lastAttemptedRevision === revision) return { done: true };
        const pending = `${node.title} has not applied ${revision} (${reason}: ${message})`;
        return { pending, ...FAILED.includes(reason) && { failsIfLasting: pending } };
      };
      // No controller of Flux handles requests for an ExternalArtifact.
      const fetch = source.object.kind === "ExternalArtifact" ? [] : [fetchSource(flux, source)];
      advance = inOrder(...fetch, requestReconcile(flux, node, { ...options, verify }));
    }
    return await advance(signal, warn);
  };
}

/** Returns the Kustomization's source, or why it cannot be used. */
export async function readSource(flux: Connection, kustomization: FluxObject): Promise<Address | string> {
  const { kind = "", namespace = kustomization.metadata.namespace!, name = "" } = kustomization.spec.sourceRef ?? {};
  const title = `${kind} ${namespace}/${name}`;
  const resource = await flux.mapper.resourceFor({ group: "source.toolkit.fluxcd.io", kind });
  const object = resource && await ignoreNotFound(flux.client.get<FluxObject>(resource, { namespace, name }));
  const subject = `${title}, the source of ${formatTitle(kustomization)},`;
  if (!resource || !object) return `${subject} does not exist: create it again.`;
  return object.spec?.suspend ? `${subject} is suspended and may be outdated: resume it.` : { title, resource, object };
}

function fetchSource(flux: Connection, source: Address): Step["advance"] {
  return requestReconcile(flux, source, {
    verify(live) {
      const ready = findCondition(live, "Ready");
      return ready?.status === "True" ? { done: true } : { pending: `${source.title} is not ready: ${ready?.message}` };
    },
  });
}
