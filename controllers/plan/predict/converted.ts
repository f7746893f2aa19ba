/** What a plan reports about a root that follows another tool's repository, and about the Releases that it converts. @module */
import { activeRender, type ConvertedFrom, GROUP, type Release } from "../../../shared/api/mod.ts";
import { formatCount, formatList } from "../../../shared/base/format/mod.ts";
import { describeNewSwitch, TOOL_NAMES } from "../../../shared/api/state/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import type { Findings } from "./findings.ts";
import type { PlanContext, Prediction } from "./types.ts";

/** The length at which the text of a known difference is cut. */
const BRIEF_LENGTH = 100;

/** Whether the Release only stands for an object that cannot be converted, so that it has no objects. */
export function isPlaceholder({ spec, status }: Release): boolean {
  return spec.convertedFrom?.error !== undefined && !status?.next && !activeRender(status);
}

/**
 * Whether Argo CD could take back an application that Convoy has taken over with `convoy switch`. Argo CD would deploy
 * it again if the stopped Application were deleted and recreated.
 */
export function canReturnToArgoCd({ spec }: Release, root: Release | undefined): boolean {
  const convert = root?.spec.render.convert;
  return !spec.observeOnly && spec.convertedFrom?.tool === "ArgoCD" && convert !== undefined && !convert.finished;
}

/**
 * Adds a note when the change moves a switched application to another parent Application. Convoy has taken such an
 * application over with `convoy switch`. The note warns that Argo CD may deploy it again instead of Convoy.
 */
export function reportSwitchedMove(findings: Findings, release: Release, move: string): void {
  const effect =
    "If Argo CD deletes the stopped Application and creates it again, Argo CD deploys it instead of Convoy";
  findings.add("Note", undefined, `${move}. Its objects stay. ${effect}. ${describeNewSwitch(release)}`);
}

/**
 * Adds a note when the change removes a switched application from Git. Convoy has taken such an application over with
 * `convoy switch`. The note warns that Argo CD will deploy it instead of Convoy if a later commit restores it.
 */
export function reportToolInRemoval(findings: Findings, release: Release, releases: PlanContext["releases"]): void {
  if (canReturnToArgoCd(release, releases.get(getOwner(release)?.release ?? ""))) {
    const message =
      "If you restore it in Git after its Application was pruned, it returns to Argo CD until you switch it again";
    findings.add("Note", undefined, message);
  }
}

/**
 * Adds a note if the change restores an application that Convoy had taken over, and Argo CD will deploy it instead of
 * Convoy. That happens if the Argo CD Application that `convoy switch` had stopped no longer exists.
 */
export function reportLapsedSwitch(findings: Findings, before: Release | undefined, release: Release): void {
  const { lapsedSwitch, tool } = release.spec.convertedFrom!;
  if (!lapsedSwitch || lapsedSwitch === before?.spec.convertedFrom?.lapsedSwitch) return;
  const cause = "Convoy no longer finds the Application that convoy switch had stopped";
  findings.add("Note", undefined, `It returns to ${TOOL_NAMES[tool]}, because ${cause}. ${describeNewSwitch(release)}`);
}

/** Shows the differences from the tool that the change adds, and names the others if the Release is affected. */
export function reportDifferences(findings: Findings, before: Release | undefined, from: ConvertedFrom): void {
  const { differences = [] } = from;
  const tool = TOOL_NAMES[from.tool];
  const known = differences.filter((text) => before?.spec.convertedFrom?.differences?.includes(text));
  for (const text of differences.filter((text) => !known.includes(text))) {
    findings.add("Note", undefined, `New difference from ${tool}: ${text}`);
  }
  if (!findings.prediction.isChanged) return;
  const brief = (texts: readonly string[]): string =>
    formatList(texts.map((text) => text.length > BRIEF_LENGTH ? `${text.slice(0, BRIEF_LENGTH)}…` : text), 2);
  // They have the differences that only a render can see.
  const { warnings = [] } = before?.status ?? {};
  if (warnings.length > 0) {
    findings.add(
      "Note",
      undefined,
      `${formatCount(warnings.length, "warning")} before this change: ${brief(warnings)}`,
    );
  }
  if (known.length === 0) return;
  const title = `${tool} may deploy something else (${formatCount(known.length, "known difference")})`;
  findings.add("Note", undefined, `${title}: ${brief(known)}`);
}

/** A root renders anew for every commit, so it counts as changed only if it has something of its own to report. */
export function omitRootRoutine(prediction: Prediction): Prediction {
  const consequences = prediction.consequences.filter(({ type, object }) =>
    (type !== "Delete" && type !== "Note") || object?.group !== GROUP
  );
  const isChanged = consequences.length > 0 || prediction.diff !== undefined || prediction.heldObjects !== undefined;
  return { ...prediction, consequences, isChanged };
}
