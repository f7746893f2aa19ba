/** Decides whether a preview compares its Render with what the cluster really runs. @module */
import { activeRender, getRestoreState, type Release } from "../../api/mod.ts";
import { readReleaseState } from "../../api/state/mod.ts";
import type { DiffRemarks } from "../../cluster/diff/mod.ts";

/**
 * Returns why the Render `from` may not be what the cluster runs, although the status presents it as such. A comparison
 * of earlier Renders predicts nothing, so it gets no remark.
 * @param from the name of a Render, or `none` for no objects
 */
export function assessBase(release: Release, from: string, to: string): Pick<DiffRemarks, "incomplete" | "warning"> {
  const { status = {} } = release;
  const observed = status.observedSince ? status.next?.renderRef : undefined;
  if (![status.renderRef ?? "none", activeRender(status)?.renderRef, observed].includes(from)) return {};
  if (getRestoreState(release) && from !== observed) {
    return {
      incomplete:
        "the Release was restored from a backup, so its cluster may run a different revision than the old side of the diff",
    };
  }
  const warning = describeDeviation(release, from, to);
  return warning ? { warning } : {};
}

function describeDeviation(release: Release, from: string, to: string): string | undefined {
  const { status = {} } = release;
  const applied = status.renderRef ?? "none";
  const active = activeRender(status)?.renderRef;
  const inSync = readReleaseState(release).conditions.InSync.current?.status;
  if (status.observedSince) {
    const isConfirmed = from !== status.next?.renderRef || from === to || inSync === "True";
    return isConfirmed
      ? undefined
      : "the Release only observes, and its cluster is not known to match the old side of the diff";
  }
  if (status.interruptedBy === "Retirement") {
    return from === "none"
      ? undefined
      : "the Release is retired, so its cluster may lack objects from the old side of the diff";
  }
  // The cluster is between the applied Render and the active one, so their diff covers the rest of the rollout.
  if (from === to || (from === applied && to === active)) return undefined;
  if (status.applyingGeneration !== undefined || (active ?? applied) !== applied) {
    return "the last rollout is not completely applied, so the cluster may differ from the old side of the diff";
  }
  return inSync === "False" ? "objects have drifted, so the cluster differs from the old side of the diff" : undefined;
}
