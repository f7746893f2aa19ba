/** Classifies the messages of Flux's controllers. @module */
import { parseDuration } from "../../../shared/api/mod.ts";
import { findCondition, type FluxObject } from "./objects.ts";

/**
 * Whether a Kustomization is running its health checks, which follow the apply and the prune. This needs both the
 * reason and the message of `Reconciling`: all phases have the same reason, and a failed check keeps the message but
 * changes the reason. `Healthy` is unreliable, because it stays Unknown after a canceled check.
 */
export function isCheckingHealth(kustomization: FluxObject): boolean {
  const { reason, message = "" } = findCondition(kustomization, "Reconciling") ?? {};
  return reason === "Progressing" && message.startsWith("Running health checks");
}

/** Returns the time limit of the running health check in ms, or 0 if none is running. */
export function readHealthTimeout(kustomization: FluxObject): number {
  if (!isCheckingHealth(kustomization)) return 0;
  const [, timeout = ""] = / with a timeout of (\S+)$/.exec(findCondition(kustomization, "Reconciling")!.message!) ??
    [];
  return parseDuration(timeout) ?? 0;
}
