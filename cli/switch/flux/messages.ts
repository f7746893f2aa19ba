/** Classifies the messages of Flux's controllers. @module */
import { findCondition, type FluxObject } from "./objects.ts";

/** All phases of a reconciliation have the same reason, and `Healthy` stays Unknown after a canceled check. */
export function isCheckingHealth(kustomization: FluxObject): boolean {
  return findCondition(kustomization, "Reconciling")?.message?.startsWith("Running health checks") ?? false;
}
