/**
 * Finds missing AppProjects: an Application uses the project after the change, but the repository does not define it.
 * If a project was already missing before the change, it is assumed to exist outside Git and is not reported.
 * @module
 */
import { getString } from "../../../shared/base/json_fields/mod.ts";
import type { ConvertedRepository } from "../../../shared/convert/follow/convert_repository.ts";
import { getNamespacedName, getObjectKey } from "../../../shared/convert/objects.ts";

export function listNewMissingProjects(base: ConvertedRepository, merged: ConvertedRepository): string[] {
  const known = indexMissing(base);
  return [...indexMissing(merged)].filter(([project]) => !known.has(project)).map(([project, application]) =>
    `${application} needs AppProject ${project}, which the plan did not find. ` +
    "Argo CD does not sync the Application until the project exists: correct spec.project, unless the cluster has that project"
  );
}

/** Maps each project that no object defines to one of its Applications. */
function indexMissing({ following }: ConvertedRepository): Map<string, string> {
  const objects = [...following.report.all.values()].map(({ from }) => from.object);
  const projects = objects.filter(({ kind }) => kind === "AppProject").map((one) => getNamespacedName(one).name);
  const missing = new Map(
    objects.filter(({ kind }) => kind === "Application")
      .map((one) => [getString(one, "spec", "project"), getObjectKey(one)]),
  );
  for (const name of ["", "default", ...projects]) missing.delete(name);
  return missing;
}
