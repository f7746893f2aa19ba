/** Keeps a wait from succeeding while the objects of a finished rollout are unhealthy. @module */
import type { Release } from "../../shared/api/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import type { Progress } from "./poll.ts";

/** Returns undefined unless the Release is degraded or progressing. `Healthy` can be older than a repair, so a failure must last. */
export function checkHealth({ metadata, status }: Release): Extract<Progress<never>, { pending: string }> | undefined {
  const healthy = findCondition(status?.conditions, "Healthy");
  if (healthy?.status !== "False" && healthy?.reason !== "Progressing") return undefined;
  const pending = `Release "${metadata.name}" is not healthy: ${healthy.reason}: ${healthy.message}`;
  return healthy.status === "False" ? { pending, failsIfLasting: pending } : { pending };
}
