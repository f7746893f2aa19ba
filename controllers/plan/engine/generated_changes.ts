/** Pairs the generated ConfigMaps and Secrets of two renders, whose names differ in the hash. @module */
import type { Release } from "../../../shared/api/mod.ts";
import type { PlanObject } from "../../../shared/api/plan/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { getStableName, removeHashSuffix } from "../../../shared/render/inputs/mod.ts";

/** Adds the changes as entries with `generatedBy` see them: under their stable names, and regardless of pruning. */
export function withGeneratedChanges(generator: Release, changes: readonly ManifestChange[]): ManifestChange[] {
  const renamed = changes.filter(({ object }) => object.group === "").map(({ object, ...change }) => {
    const reference = { name: removeHashSuffix(object.name), generatedBy: generator.metadata.name };
    return { ...change, object: { ...object, name: getStableName(generator, reference) } };
  });
  const groups = Map.groupBy(renamed, ({ object: { kind, namespace, name } }) => `${kind} ${namespace}/${name}`);
  return [
    ...changes,
    ...groups.values().map((group): ManifestChange => {
      const before = group.find((change) => change.before)?.before;
      const [after, ...rivals] = group.flatMap((change) => change.after ?? []);
      // An ambiguous name provides no data.
      return {
        object: group[0]!.object,
        ...before && { before },
        ...after && rivals.length === 0 ? { after } : { isDeleted: true },
      };
    }),
  ];
}

export interface ManifestChange {
  object: PlanObject;
  before?: Unstructured;
  after?: Unstructured;
  isDeleted?: boolean;
}
