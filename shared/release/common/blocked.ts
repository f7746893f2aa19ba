/** Expected outcomes that keep a reconcile from going further. @module */
import type { Release } from "../../api/mod.ts";
import { TargetError } from "../../cluster/target/mod.ts";
import { DiscoveryError, isKubeMessage, type StatusError, TransportError } from "../../kube/client/mod.ts";
import type { AppliedReason } from "../../api/state/mod.ts";
import { POLL_MS } from "./requeue.ts";

/** The reason why a reconcile step cannot continue. Steps return it, and the `Applied` condition reports it. */
export class Blocked {
  /** @param requeueAfter The delay in ms. Omit it if a watched change will trigger the next reconcile. */
  constructor(readonly reason: AppliedReason, readonly message: string, readonly requeueAfter?: number) {}
}

/** A request that the target cluster rejected. */
export class Rejected extends Blocked {
  /** Whether the server failed or is overloaded. */
  readonly isTransient: boolean;

  constructor(message: string, { code, message: cause }: StatusError) {
    super(isKubeMessage(cause, "WebhookUnreachable") ? "Progressing" : "ApplyFailed", message, POLL_MS);
    this.isTransient = code >= 500 || code === 429;
  }
}

/** Runs steps that use the target cluster. Returns `Blocked` if the cluster is unavailable; other errors propagate. */
export async function catchTargetErrors<T>(release: Release, run: () => Promise<T>): Promise<T | Blocked> {
  const { name } = release.spec.cluster;
  try {
    return await run();
  } catch (error) {
    if (error instanceof TargetError) return new Blocked(error.reason, error.summary, POLL_MS);
    if (error instanceof TransportError) {
      return new Blocked("ClusterUnreachable", `Cannot reach Cluster ${name}: ${error.message}`, POLL_MS);
    }
    if (error instanceof DiscoveryError) {
      return new Blocked("ApplyFailed", `Cluster ${name}: ${error.message}`, POLL_MS);
    }
    throw error;
  }
}
