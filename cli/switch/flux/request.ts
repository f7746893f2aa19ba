/** Requests a reconciliation from a Flux controller, and obtains evidence that it has seen the change. @module */
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { Progress } from "../../../shared/relations/mod.ts";
import type { Step } from "../adapter.ts";
import { toAttachedName } from "../../../shared/convert/flux/switch_edits.ts";
import { isCheckingHealth, readHealthTimeout } from "./messages.ts";
import { type Address, type Connection, findCondition, type FluxNode, type FluxObject } from "./objects.ts";
import { formatTitle, ignoreNotFound } from "../../../shared/kube/client/mod.ts";

export const REQUESTED_AT = "reconcile.fluxcd.io/requestedAt";
export const FORCE_AT = "reconcile.fluxcd.io/forceAt";
const MAX_CHANGES = 5;

export interface Change {
  annotations?: JsonObject;
  spec?: JsonObject;
}

export interface RequestOptions {
  /** Computes the change from the live object. A text ends the step with that error instead. */
  change?(live: FluxObject): Change | string;
  /** Asks helm-controller for an upgrade even if the chart and the values are unchanged. */
  force?: boolean;
  /** Other evidence that ends the wait while the reconciliation still runs. */
  isEnough?(signal: AbortSignal): Promise<boolean>;
  /** Evaluates the object once the request has been handled. */
  verify?(live: FluxObject, signal: AbortSignal): Progress<true> | Promise<Progress<true>>;
}

/** After these results the inventory is up to date. An unhealthy application must be able to go back too. */
const APPLIED = ["ReconciliationSucceeded", "HealthCheckFailed"];
const FAILED = ["BuildFailed", "ReconciliationFailed"];

/**
 * Writes a change together with a request to reconcile, and waits until the status repeats the request's token. The
 * controller writes the token when it ends a reconciliation that has read the change. It never reconciles one object twice
 * at a time, so all earlier reconciliations have ended too. If anyone changes the spec in between, the request is repeated.
 */
export function requestReconcile(flux: Connection, address: Address, options: RequestOptions = {}): Step["advance"] {
  let sent: { tokens: Set<string | undefined>; generation: number | undefined } | undefined;
  let changes = 0;
  return async (signal) => {
    const live = await flux.get(address, signal);
    const { generation, annotations, resourceVersion = null } = live.metadata;
    const cause = findCondition(live, "Reconciling")?.message ?? "check that its controller is running";
    const pending = `Flux has not finished reconciling ${address.title}: ${cause}`;
    const requested = annotations?.[REQUESTED_AT];
    // Applications that switch concurrently share parents and sources. A later request is as good as this one.
    if (requested && !options.change) sent?.tokens.add(requested);
    if (sent && sent.generation === generation && sent.tokens.has(requested)) {
      if (await options.isEnough?.(signal)) return { done: true };
      if (!sent.tokens.has(live.status?.lastHandledReconcileAt)) {
        return { pending, toolTimeoutMs: readHealthTimeout(live) };
      }
      return await options.verify?.(live, signal) ?? { done: true };
    }
    if (changes > MAX_CHANGES) {
      return {
        failed: `Another client keeps changing ${address.title}: find it in metadata.managedFields and stop it`,
      };
    }
    const change = options.change?.(live) ?? {};
    if (typeof change === "string") return { failed: change };
    const token = `${new Date(flux.clock.now()).toISOString()}/${crypto.randomUUID().slice(0, 8)}`;
    const metadata = {
      ...options.change && { resourceVersion },
      annotations: { ...change.annotations, [REQUESTED_AT]: token, ...options.force && { [FORCE_AT]: token } },
    };
    const written = await flux.patch(address, { metadata, ...change.spec && { spec: change.spec } }, signal);
    sent = { tokens: new Set([token]), generation: written.metadata.generation };
    changes++;
    return { pending };
  };
}

/** Combines the phases of one step. */
export function inOrder(...phases: Step["advance"][]): Step["advance"] {
  return async (signal, warn) => {
    while (phases[0]) {
      const progress = await phases[0](signal, warn);
      if (!("done" in progress)) return progress;
      phases.shift();
    }
    return { done: true };
  };
}

/**
 * Lets a Kustomization apply the newest revision of its source. An outdated artifact would undo Convoy's rollouts, and
 * put removed objects back into the inventory.
 */
export function applyCurrent(flux: Connection, node: FluxNode, options: RequestOptions = {}): Step["advance"] {
  let advance: Step["advance"] | undefined;
  return async (signal, warn) => {
    if (!advance) {
      // A parent may have changed the reference since the plan was made.
      const source = await readFluxSource(flux, await flux.get(node, signal));
      if (typeof source === "string") return { failed: source };
      const readRevision = async (signal: AbortSignal): Promise<string | undefined> =>
        (await flux.get(source, signal)).status?.artifact?.revision;
      // Stop waiting as soon as Flux runs its health check, which proves that the apply has finished. Do not wait for
      // the result, because the check of an unhealthy application runs until it times out.
      const isEnough = async (signal: AbortSignal): Promise<boolean> => {
        const live = await flux.get(node, signal);
        const isCurrent = findCondition(live, "Reconciling")?.observedGeneration === live.metadata.generation;
        return isCurrent && isCheckingHealth(live) && live.status?.lastAttemptedRevision === await readRevision(signal);
      };
      const verify = async (live: FluxObject, signal: AbortSignal): Promise<Progress<true>> => {
        const { reason = "", message } = findCondition(live, "Ready") ?? {};
        const revision = await readRevision(signal);
        if (APPLIED.includes(reason) && live.status?.lastAttemptedRevision === revision) return { done: true };
        const pending = `${node.title} has not applied ${revision} (${reason}: ${message})`;
        return { pending, ...FAILED.includes(reason) && { failsIfLasting: pending } };
      };
      // No controller of Flux handles requests for an ExternalArtifact.
      const fetch = source.object.kind === "ExternalArtifact" ? [] : [fetchSource(flux, source)];
      advance = inOrder(...fetch, requestReconcile(flux, node, { isEnough, ...options, verify }));
    }
    return await advance(signal, warn);
  };
}

/** Returns the Kustomization's source, or why it cannot be used. */
export async function readFluxSource(flux: Connection, kustomization: FluxObject): Promise<Address | string> {
  const { kind = "", namespace = kustomization.metadata.namespace!, name: written = "" } =
    kustomization.spec.sourceRef ?? {};
  const name = toAttachedName(written);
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
