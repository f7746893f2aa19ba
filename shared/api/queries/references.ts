/** Resolves a Release's references to its Cluster and its source, which may be in other namespaces. @module */
import { keyOf, type Resource } from "../../kube/client/mod.ts";
import { GIT_REPOSITORIES, HELM_REGISTRIES, OCI_REGISTRIES } from "../resources.ts";
import type { Release } from "../kinds/types.ts";

export { goesToHub, HUB_CLUSTER, HUB_SERVICE_ACCOUNT, isHubOnly } from "../kinds/hub.ts";

export interface SourceRef {
  resource: Resource;
  namespace: string;
  name: string;
}

/** A Release, or the template of one together with the namespace that it will be in. */
interface SourceUser {
  metadata: { namespace?: string | undefined };
  spec: Pick<Release["spec"], "source">;
}

export function getClusterRef({ metadata, spec: { cluster } }: Release): { namespace: string; name: string } {
  return { namespace: cluster.namespace ?? metadata.namespace ?? "", name: cluster.name };
}

/** Returns the `namespace/name` key of a Release's Cluster. */
export function clusterKey(release: Release): string {
  return keyOf({ metadata: getClusterRef(release) });
}

/** Identifies the Releases of one namespace on one Cluster. Only these wait for each other or share workers. */
export function tenantKey(release: Release): string {
  return `${release.metadata.namespace} ${clusterKey(release)}`;
}

export function getSourceRef({ metadata, spec: { source } }: SourceUser): SourceRef {
  const namespace = source.namespace ?? metadata.namespace ?? "";
  if (source.chart) return { resource: HELM_REGISTRIES, namespace, name: source.chart.registry };
  if (source.oci) return { resource: OCI_REGISTRIES, namespace, name: source.oci.registry };
  return { resource: GIT_REPOSITORIES, namespace, name: source.git!.repository };
}

/** Returns the `namespace/name` key of a Release's source. */
export function sourceObjectKey(release: SourceUser): string {
  const { namespace, name } = getSourceRef(release);
  return `${namespace}/${name}`;
}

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

/** A Release's source or its values repository. */
export interface SourceInput {
  /** The view of the Release that has this input as its source. */
  use: Release;
  /** The field with its revision in `status.source`, a history entry or a Render's row. */
  field: "revision" | "valuesRevision";
  /** The newest revision that the controller tried to render. */
  attempted: string | undefined;
}

export function listSourceInputs(release: Release): SourceInput[] {
  const { attemptedRevision, attemptedValuesRevision } = release.status ?? {};
  const source: SourceInput = { use: release, field: "revision", attempted: attemptedRevision };
  const use = getValuesUse(release);
  return use ? [source, { use, field: "valuesRevision", attempted: attemptedValuesRevision }] : [source];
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
export function listGeneratorNames({ spec: { render } }: Release): string[] {
  const references = [...render?.helm?.valuesFrom ?? [], ...render?.substitute?.variablesFrom ?? []];
  return [...new Set(references.flatMap(({ generatedBy }) => generatedBy ?? []))];
}

/** Returns those of {@link listGeneratorNames} that exist. */
export function listGenerators(releases: { get(key: string): Release | undefined }, release: Release): Release[] {
  return listGeneratorNames(release).flatMap((name) => releases.get(`${release.metadata.namespace}/${name}`) ?? []);
}
