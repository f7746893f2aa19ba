/** Lists the source objects and the other Releases from which a Release's spec takes its inputs. @module */
import { listValueReferences, type Release } from "../kinds/types.ts";

/** Finds a Release by its `namespace/name` key. */
export type ReleaseLookup = Pick<ReadonlyMap<string, Release>, "get">;

/**
 * Returns a view of a Release, or of a template, whose source is its `helm.valuesRepository`. The rules for a source,
 * such as Grants and fetch requests, apply to the values repository through this view.
 */
export function getValuesUse<T extends { spec: Pick<Release["spec"], "source" | "render"> }>(user: T): T | undefined {
  const { source: { namespace }, render } = user.spec;
  const repository = render?.helm?.valuesRepository;
  if (repository === undefined) return undefined;
  return {
    ...user,
    spec: { ...user.spec, source: { ...(namespace && { namespace }), git: { repository, path: "." } } },
  };
}

/** Returns the Release and, if it has a values repository, its {@link getValuesUse} view. */
export function listSourceUses(release: Release): Release[] {
  const values = getValuesUse(release);
  return values ? [release, values] : [release];
}

/**
 * Returns a view of a Release for each entry of `spec.images`, whose source is the image's repository. Grants apply to
 * the image through this view. The view does not identify the image's entry in the registry's status.
 */
export function listImageUses<T extends { spec: Pick<Release["spec"], "source" | "images"> }>(user: T): T[] {
  const { source: { namespace }, images = [] } = user.spec;
  return images.map(({ registry, repository }) => ({
    ...user,
    spec: { ...user.spec, source: { ...(namespace && { namespace }), oci: { registry, repository, path: "." } } },
  }));
}

/** Returns the views of all source objects that a Release needs: {@link listSourceUses} and {@link listImageUses}. */
export function listAllUses(release: Release): Release[] {
  return [...listSourceUses(release), ...listImageUses(release)];
}

/** Returns the names of the Releases that generate this Release's values or variables. They are in its namespace. */
export function listGeneratorNames({ spec }: Release): string[] {
  return [...new Set(listValueReferences(spec.render).flatMap(({ generatedBy }) => generatedBy ?? []))];
}

/** Returns those of {@link listGeneratorNames} that exist. */
export function listGenerators(releases: ReleaseLookup, release: Release): Release[] {
  return listGeneratorNames(release).flatMap((name) => releases.get(`${release.metadata.namespace}/${name}`) ?? []);
}
