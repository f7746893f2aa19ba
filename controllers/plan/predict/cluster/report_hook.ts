/** Adds a hook that the change would run to the plan's report. @module */
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import { type HookPhase, nameHookPhase } from "../../../../shared/render/pipeline/mod.ts";
import type { ClusterContext } from "./cluster_context.ts";
import { locateManifest } from "./creations.ts";

/**
 * Reports that a hook runs in `phase`. For a converted Release, the phase is named as in Argo CD or Flux, because the
 * application's authors know only that name.
 */
export async function reportHook(ctx: ClusterContext, object: Unstructured, phase: HookPhase): Promise<void> {
  const name = ctx.release.spec.convertedFrom ? nameHookPhase(object, phase) : phase;
  ctx.findings.add("Hook", await locateManifest(ctx, object), name);
}
