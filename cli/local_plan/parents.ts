/**
 * Adjusts how the report of a local plan describes parents, which are the objects that apply other applications.
 * @module
 */
import type { PlannedRelease, PlanReport, ReportOrigin } from "../../shared/api/plan/mod.ts";
import { readOrigin } from "../../shared/convert/follow/assemble.ts";
import type { ConvertedRepository } from "../../shared/convert/follow/convert_repository.ts";
import type { Applier } from "./entry_points/entry_point.ts";

/** Returns the `formatOrigin` of each object that applies an application. */
export function listParents(sides: readonly ConvertedRepository[]): Set<string> {
  const releases = sides.flatMap(({ objects }) => objects).filter(({ kind }) => kind === "Release");
  return new Set(releases.flatMap((release) => readOrigin(release).parents ?? []));
}

/**
 * Renames each generated Application in a report to the path that it applies. Its action is always `Update`: the
 * Application exists on both sides, so gaining or losing its Release is not an installation or a removal.
 */
export function describeParents(
  report: PlanReport,
  appliers: readonly Applier[],
): PlanReport {
  const findApplier = (origin: ReportOrigin | undefined): Applier | undefined =>
    appliers.find(({ cluster, name }) =>
      origin?.cluster === cluster && origin.object?.kind === "Application" && origin.object.name === name
    );
  return {
    ...report,
    releases: report.releases.map((release): PlannedRelease => {
      const applier = findApplier(release.origin);
      if (!applier) return release;
      return {
        ...toUpdate(release),
        name: applier.path,
        origin: renameOrigin(release.origin!, applier),
        consequences: release.consequences
          .map((one) => one.message ? { ...one, message: renameIn(one.message, applier) } : one),
      };
    }),
    notChecked: report.notChecked.map((part) => {
      const applier = findApplier(part.origin);
      return !applier ? part : {
        ...part,
        subject: { ...part.subject!, name: applier.path },
        origin: renameOrigin(part.origin!, applier),
        message: renameIn(part.message, applier),
      };
    }),
  };
}

/**
 * Reports a Release as updated. If it had another action, its chart changes are dropped, because the other side has no
 * Release to compare the charts with.
 */
function toUpdate(release: PlannedRelease): PlannedRelease {
  const { charts: _, ...rest } = release;
  return release.action === "Update" ? release : { ...rest, action: "Update" };
}

function renameOrigin(origin: ReportOrigin, { path }: Applier): ReportOrigin {
  return { ...origin, title: path, object: { ...origin.object!, name: path } };
}

/**
 * Replaces the name of a generated Application in a message with its path. A folder can have the same name, so only the
 * phrases that are known to mean the Application are changed.
 */
function renameIn(message: string, { name, path }: Applier): string {
  const escaped = RegExp.escape(name);
  return message.replace(new RegExp(`\\bApplication [\\w-]+/${escaped}: `), "")
    .replace(new RegExp(`(?<=Repair |--exclude )${escaped}(?![\\w/-])|^${escaped}(?= is excluded)`, "g"), () => path);
}
