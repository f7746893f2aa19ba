/** What a plan reports about a root that follows another tool's repository, and about the Releases that it converts. @module */
import { activeRender, type ConvertedFrom, GROUP, type Release } from "../../../shared/api/mod.ts";
import { formatCount, formatList } from "../../../shared/base/format/mod.ts";
import { equalJson, type JsonObject } from "../../../shared/base/json/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import type { ComparedRenders } from "../../../shared/release/diff/mod.ts";
import type { Findings } from "./findings.ts";
import type { Prediction } from "./types.ts";

const TOOL_NAMES = { ArgoCD: "Argo CD", Flux: "Flux" } as const;
/** The length at which the text of a known difference is cut. */
const BRIEF_LENGTH = 100;

/** Whether the Release only stands for an object that cannot be converted, so that it has no objects. */
export function isPlaceholder({ spec, status }: Release): boolean {
  return spec.convertedFrom?.error !== undefined && !status?.next && !activeRender(status);
}

/** Reports why the object cannot be converted. An object that was already broken does not fail the plan, whatever its error. */
export function reportConversionError(findings: Findings, before: Release | undefined, from: ConvertedFrom): void {
  const { error = "", file = "" } = from;
  const message = error.includes(file) ? error : `${file}: ${error}`;
  findings.addRejection(undefined, message, { hasSameInputs: before?.spec.convertedFrom?.error !== undefined });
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

/**
 * Keeps the edits of the root's Releases, without `convertedFrom`. Nobody has written its manifests, and the Releases
 * report their own installs, removals and sources.
 */
export function omitConversionDetails(content: ComparedRenders): ComparedRenders {
  const strip = (object: Unstructured): Unstructured => {
    const { convertedFrom: _, ...spec } = object.spec as JsonObject;
    return { ...object, spec };
  };
  const changes = content.changes.flatMap(({ from, to, ...key }) => {
    if (!from || !to || key.group !== GROUP || !key.kind.startsWith("Release")) return [];
    const change = { ...key, from: strip(from), to: strip(to) };
    return equalJson(change.from, change.to) ? [] : change;
  });
  return { ...content, changes };
}

/** A root renders anew for every commit, so it counts as changed only if it has something of its own to report. */
export function omitRootRoutine(prediction: Prediction): Prediction {
  const consequences = prediction.consequences.filter(({ type, object }) =>
    (type !== "Delete" && type !== "Note") || object?.group !== GROUP
  );
  return { ...prediction, consequences, isChanged: consequences.length > 0 || prediction.diff !== undefined };
}
