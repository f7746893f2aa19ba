/** What the steps of a prediction share. @module */
import type { Engines, RenderGate } from "../../../shared/render/pipeline/mod.ts";
import type { SopsProgram } from "../../../shared/render/sops/mod.ts";
import type { Uses } from "../../../shared/release/context.ts";
import type { RenderInputLoader } from "../../../shared/release/render/render_inputs.ts";
import type { Pacer } from "./pacer.ts";
import type { ReleaseInformers } from "../../../shared/release/common/informers.ts";
import type { SetOrder } from "../../../shared/releaseset/order/mod.ts";
import type { PlannedFleet } from "./types.ts";

/** `targets` are read-only, and no rollout uses the engines. */
export interface PlanContext
  extends ReleaseInformers, Uses<"targets" | "client" | "clock" | "artifacts" | "missingDependencies" | "signal"> {
  setOrder: SetOrder;
  fleet?: PlannedFleet | undefined;
  engines: Engines;
  pacer: Pacer;
  gate: RenderGate;
  loader: Pick<RenderInputLoader, "capabilities">;
  sops: SopsProgram;
}
