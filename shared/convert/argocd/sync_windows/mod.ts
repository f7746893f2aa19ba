/** Keeps Releases from deploying at a time that their project's sync windows forbid. @module */
import type { JsonObject } from "../../../base/json/mod.ts";
import type { Conversion } from "../../conversion.ts";
import { getNamespacedName } from "../../objects.ts";
import type { ClusterReference } from "../clusters.ts";
import type { ProjectContext } from "../context.ts";
import { Match, matchPattern } from "../patterns.ts";
import { convertSchedules, isAlwaysActive } from "./schedule.ts";
import { selectWindows, type WindowSubject } from "./selection.ts";

export { canBlock, listProjects } from "./selection.ts";
export type { WindowSubject };

const SUBJECT = "sync windows";

/**
 * Returns the windows for the strategy of a ReleaseSet, if any are needed, and restricts `spec` in place.
 * @param obstacle why a ReleaseSet's windows cannot be used
 */
export function convertWindows(
  conversion: Conversion,
  subject: WindowSubject,
  spec: JsonObject,
  context: ProjectContext,
  obstacle?: string,
): JsonObject[] | undefined {
  const { fields } = conversion;
  if (
    context.projects.every((project) => matchPattern(getNamespacedName(project).name, subject.project) === Match.None)
  ) {
    const name = subject.project.replace(/zq\d+qz/g, "*");
    conversion.remind(
      `the AppProject "${name}" is not in the input, so it is assumed to have no sync windows or restrictions`,
    );
  }
  const selected = selectWindows(subject, context);
  if (selected.length === 0) return undefined;
  const allows = selected.filter(({ isAllow }) => isAllow);
  const common = allows.filter(({ isPartial }) => !isPartial);
  // A further allow window only adds time, unless it is the only one of some Release.
  const windows = convertSchedules(common, common.length > 0 ? [] : allows, selected.filter(({ isAllow }) => !isAllow));
  if (windows.length === 0) return undefined;
  if (selected.some(({ isPartial }) => isPartial)) {
    conversion.note(
      "a sync window may apply to only some of its Applications, or not at all, so the stricter case is used",
    );
  }
  if (selected.some(({ allowsManualSync }) => !allowsManualSync)) {
    fields.report(
      SUBJECT,
      "convoy sync, pin and rollback work at any time, although manualSync is off: a freeze rejects them",
    );
  }
  if (spec.syncPolicy === "Manual") return undefined;
  const drift = spec.drift as JsonObject;
  if (drift.mode === "Correct") {
    fields.report(
      SUBJECT,
      "drift correction ignores windows, so drift.mode is Report: set it to Correct if self-heal may run at any time",
    );
  }
  drift.mode = "Report";
  if (typeof windows === "string" || obstacle) {
    spec.syncPolicy = "Manual";
    fields.report(SUBJECT, `syncPolicy is Manual, because ${typeof windows === "string" ? windows : obstacle}`);
    return undefined;
  }
  return windows;
}

/** Whether a sync window can ever block a sync of the Application. */
export function hasWindows(subject: WindowSubject, context: ProjectContext): boolean {
  const windows = selectWindows(subject, context);
  return windows.some(({ isAllow }) => !isAllow) || windows.length > 0 && !isAlwaysActive(windows);
}

/** Adds a Release, or a ReleaseSet for its one cluster if it needs windows. */
export function addRelease(
  conversion: Conversion,
  name: string,
  { cluster, spec, metadata }: { cluster: ClusterReference; spec: JsonObject; metadata: Record<string, unknown> },
  windows: JsonObject[] | undefined,
): void {
  if (!windows) return conversion.add("Release", name, { cluster, ...spec }, metadata);
  const { suspend, ...template } = spec;
  conversion.note("it becomes a ReleaseSet for one cluster, because only a set can wait for sync windows");
  conversion.add("ReleaseSet", name, {
    clusters: { names: [cluster.name], namespace: cluster.namespace },
    template: { metadata: Object.values(metadata).some(Boolean) ? metadata : undefined, spec: template },
    strategy: { onFailure: "Continue", commits: "Step", windows },
    suspend,
  }, metadata);
}
