/**
 * Lets a plan report use the names of Argo CD or Flux applications instead of the names of the Releases that were
 * converted from them.
 * @module
 */
import type { Release } from "../kinds/types.ts";
import { readApplicationName, replaceReleaseNames, TOOL_NAMES } from "../state/mod.ts";
import type { PlanDiff, PlanReport, ReportOrigin } from "./report.ts";

export function readReportOrigin(release: Release): ReportOrigin | undefined {
  const { cluster, convertedFrom, render: { convert } } = release.spec;
  if (convert) return { tool: convert.tool, title: TOOL_NAMES[convert.tool], cluster: convert.cluster.name };
  const title = readApplicationName(release);
  if (!title) return undefined;
  const { tool, kind, namespace, name, file } = convertedFrom!;
  return { tool, title, cluster: cluster.name, object: { kind, namespace, name, ...file && { file } } };
}

/**
 * Whether a report entry is for a root Release, which converts an Argo CD or Flux repository to other Releases. The
 * diff of such an entry lists the edited Argo CD or Flux objects.
 */
export function isRoot({ origin }: { origin?: ReportOrigin | undefined }): boolean {
  return origin !== undefined && !origin.object;
}

/**
 * Whether the report is only about an Argo CD or Flux repository. Each of its Releases is then a root Release, or was
 * converted by one. Such a report can be worded without mentioning Releases.
 */
export function isFollowed({ releases, notChecked }: PlanReport): boolean {
  const parts = [...releases, ...notChecked.filter(({ subject }) => subject)];
  return parts.length > 0 && parts.every(({ origin }) => origin);
}

/** Returns the Argo CD or Flux objects that the planned commits edit, keyed by kind, namespace, name and file. */
export function listEditedSettings({ releases, diffs }: PlanReport): Map<string, PlanDiff["objects"][number]> {
  const objects = releases.filter(isRoot).flatMap(({ diff = -1 }) => diffs[diff]?.objects ?? []);
  return new Map(objects.map((object) => [getSettingsKey(object), object]));
}

/**
 * Returns a function that replaces each `Release NAME` in a message with the application's name in Argo CD or Flux.
 * Releases for which the report records no such application keep their name.
 */
export function createRenamer({ releases, notChecked }: PlanReport): (message: string) => string {
  const titles = new Map<string, string>();
  for (const { namespace, name, origin } of [...releases, ...notChecked.map((one) => ({ ...one, ...one.subject }))]) {
    if (!name || !origin?.object) continue;
    const title = origin.object.kind === "Application" ? `Application ${origin.title}` : origin.title;
    titles.set(name, title).set(`${namespace}/${name}`, title);
  }
  return (message) => replaceReleaseNames(message, titles);
}

/**
 * Returns a key for an Argo CD or Flux object. It includes the file, because several clusters can each have an object
 * of the same name.
 */
export function getSettingsKey({ kind, namespace, name, file }: NonNullable<ReportOrigin["object"]>): string {
  return JSON.stringify([kind, namespace || "default", name, file]);
}
