/**
 * Handles a Release that cannot be converted, fetched or rendered after the merge, and decides whether that makes the
 * plan fail.
 * @module
 */
import type { ConvertedFrom, Release } from "../../../shared/api/mod.ts";
import type { Gap } from "../../../shared/api/plan/mod.ts";
import { isTemplateRunError } from "../../../shared/render/pipeline/engine/mod.ts";
import { excuseExistingFailure } from "./existing_failures.ts";
import type { Findings } from "./findings.ts";
import { findCreator, type PlannedPeers } from "./planned_peers.ts";
import type { RenderedSides } from "./render_change.ts";
import { RenderFailure } from "./side_renderer.ts";
import type { Exclusion, PlanContext, ReleaseChange } from "./types.ts";

/** The Release as Git defines it before the change. It may not have been created in the API server yet. */
export interface AtBase extends Pick<RenderedSides, "breaksBase"> {
  release: Release | undefined;
  render: RenderedSides["base"];
}

interface Context extends Pick<PlanContext, "standIn"> {
  findings: Findings;
  peers: PlannedPeers;
  atBase: AtBase;
}

/**
 * Reports that an Argo CD or Flux object cannot be converted to a Release. If it cannot be converted before the change
 * either, the failure is not blamed on the change, even if the two errors differ.
 */
export function reportConversionError(ctx: Context, change: ReleaseChange, from: ConvertedFrom): void {
  const { error = "", file = "" } = from;
  const message = error.includes(file) ? error : `${file}: ${error}`;
  const baseError = ctx.atBase.release?.spec.convertedFrom?.error;
  const chart = ctx.standIn?.findMissingValues?.(change.after!.release);
  if (chart && isTemplateRunError(error) && excuseExistingFailure({ message: error }, { error: baseError })) {
    const text = `without the values of ${chart}, it fails with and without the change: ${message}`;
    return ctx.findings.addGap("Limitation", undefined, text);
  }
  const existing = excuseExistingFailure({ message }, { hasSameInputs: baseError !== undefined });
  report(ctx, change, existing ? new RenderFailure("Broken", existing.message) : new RenderFailure("Invalid", message));
}

export function reportRenderFailure(ctx: Context, change: ReleaseChange, failure: RenderFailure): void {
  const { findings, peers, atBase: { render, breaksBase } } = ctx;
  const { message, facts: { missingInput } } = failure;
  const creator = missingInput && findCreator(peers.listObjects(), missingInput);
  if (creator) {
    const text = `the render fails, unless ${creator.kind} ${creator.metadata.name} creates its input: ${message}`;
    return findings.addGap("Limitation", undefined, text);
  }
  const error = render instanceof RenderFailure ? render.message : undefined;
  const existing = excuseExistingFailure(failure, { error });
  report(ctx, change, existing ? new RenderFailure(breaksBase ? "Limitation" : "Broken", existing.message) : failure);
}

/**
 * Reports a render failure. If the user has excluded the application, for example with `--exclude`, the plan can still
 * pass. The exclusion is ignored if the change itself breaks an application that worked.
 */
function report({ findings, atBase }: Context, { exclusion }: ReleaseChange, failure: RenderFailure): void {
  const worked = atBase.breaksBase || (atBase.render !== undefined && !(atBase.render instanceof RenderFailure));
  const { cause, message } = exclusion && !(failure.cause === "Failure" && worked)
    ? applyExclusion(failure, exclusion)
    : failure;
  if (failure.kind === "Invalid" && cause === "Failure") findings.add("Reject", undefined, message);
  else findings.addGap(cause, undefined, message);
}

/**
 * If the application is excluded, turns the problem into a `Limitation`, which does not fail the plan. Otherwise, if
 * the application is broken or unavailable, adds advice on how to make the plan pass.
 */
export function applyExclusion({ cause, message }: Gap, exclusion: Exclusion): Gap {
  const { name, isExcluded } = exclusion;
  if (isExcluded) return { cause: "Limitation", message: `${name} is excluded from the check: ${message}` };
  if (cause === "Broken") return { cause, message: `${message}. Repair ${name}, or ${describeExclusion(exclusion)}` };
  if (cause !== "Unavailable") return { cause, message };
  // Write NAME instead of the real name. All Releases that an outage affects then get the same message, and the summary
  // lists it once.
  const remedy = describeExclusion({ ...exclusion, name: "NAME" });
  return { cause, message: `${message}. If the application stays unavailable, ${remedy}` };
}

function describeExclusion({ name, hasParent }: Exclusion): string {
  const inSpec = hasParent ? ", or on a server in its root's spec.hub.excludeFromCheck" : "";
  return `exclude it with --exclude ${name}${inSpec}`;
}
