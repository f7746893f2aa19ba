/**
 * Adjusts how the report of a local plan describes parents. A parent is an Argo CD or Flux object that creates other
 * applications, such as an app of apps.
 * @module
 */
import type { PlannedRelease, PlanReport, ReportOrigin } from "../../shared/api/plan/mod.ts";
import { readOrigin } from "../../shared/convert/follow/assemble.ts";
import type { ConvertedRepository } from "../../shared/convert/follow/convert_repository.ts";
import type { Applier } from "./entry_points/entry_point.ts";

/** Returns the objects that create other applications, each in a form such as `Application argocd/root`. */
export function listParents(sides: readonly ConvertedRepository[]): Set<string> {
  const releases = sides.flatMap(({ objects }) => objects).filter(({ kind }) => kind === "Release");
  return new Set(releases.flatMap((release) => readOrigin(release).parents ?? []));
}

/**
 * Replaces the names of the `appliers` in a report with their paths. An applier is an Application that Convoy generates
 * to render a path that users apply by hand.
 * The report always shows an applier's action as `Update`. Adding or removing such a path in Git installs or uninstalls
 * nothing, because only a user applies it.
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
 * Sets a Release's action to `Update`. If it had another action, its chart changes are dropped: the Release then exists
 * only before or only after the change, so there are no two sets of charts to compare.
 */
function toUpdate(release: PlannedRelease): PlannedRelease {
  const { charts: _, ...rest } = release;
  return release.action === "Update" ? release : { ...rest, action: "Update" };
}

function renameOrigin(origin: ReportOrigin, { path }: Applier): ReportOrigin {
  return { ...origin, title: path, object: { ...origin.object!, name: path } };
}

/**
 * Replaces the name of a generated Application in a message with the path that it renders, because users know only the
 * path. It replaces the name only in known phrases such as `--exclude NAME`, because a folder can have that name too.
 */
export function renameIn(message: string, { name, path }: Applier): string {
  const escaped = RegExp.escape(name);
  return message.replace(new RegExp(`\\bApplication [\\w-]+/${escaped}: `), "")
    .replace(new RegExp(`(?<=Repair |--exclude )${escaped}(?![\\w/-])|^${escaped}(?= is excluded)`, "g"), () => path);
}
