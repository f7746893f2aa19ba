/** Finds the ApplicationSets whose Applications are unknown without Argo CD's cluster Secrets. @module */
import type { NotChecked } from "../../shared/api/plan/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { stringifyJson } from "../../shared/base/json/mod.ts";
import { getField } from "../../shared/base/json_fields/mod.ts";
import { getConfigurationType } from "../../shared/convert/argocd/kinds.ts";
import { getNamespacedName, getObjectKey, type InputObject } from "../../shared/convert/objects.ts";
import type { ConvertedRoot } from "./conversions.ts";

/** Matches documentation and CI files. Neither Argo CD nor Flux renders them, except as the content of a ConfigMap. */
const DOCUMENTATION = /\.md$|^\.(github|gitlab)|^LICENSE/;

/**
 * Returns a note that names the ApplicationSets whose cluster generators find no cluster Secret in Git. Without the
 * clusters, Convoy cannot tell which files such an ApplicationSet reads, so almost any edit could affect it. If the
 * change edits only documentation and CI files, there is no note.
 * @param given the objects in the files passed to `--with`. If one is a cluster Secret, there is no note
 */
export function listMissingClusters(
  roots: readonly ConvertedRoot[],
  changed: readonly string[],
  given: readonly InputObject[],
): NotChecked[] {
  if (given.some(isCluster) || changed.every((path) => DOCUMENTATION.test(path))) return [];
  const names = roots.flatMap(({ base, merged }) => [base, merged]).flatMap(({ following }) => {
    const inputs = [...following.report.all.values()].map(({ from }) => from);
    // Git may have the Secrets of only some clusters. So even if Git has cluster Secrets, report each ApplicationSet
    // that generated no Application.
    const served = new Set(
      inputs.some(isCluster) ? inputs.flatMap(({ parent }) => parent ? getObjectKey(parent.object) : []) : [],
    );
    return inputs.filter((input) => readsClusters(input) && !served.has(getObjectKey(input.object)))
      .map(({ object }) => getNamespacedName(object).name);
  });
  const sets = [...new Set(names)].sort();
  const subject = sets.length === 1
    ? `ApplicationSet ${sets[0]} generates`
    : `The ApplicationSets ${formatNames(sets)} generate`;
  const message =
    `${subject} Applications from Argo CD's cluster Secrets, and Git has none that match. Pass them with --with FILE`;
  return sets.length > 0 ? [{ cause: "Limitation", message }] : [];
}

function isCluster({ object }: InputObject): boolean {
  return getConfigurationType(object) === "cluster";
}

function readsClusters({ object }: InputObject): boolean {
  return object.kind === "ApplicationSet" &&
    stringifyJson(getField(object, "spec", "generators") ?? null).includes('"clusters":');
}
