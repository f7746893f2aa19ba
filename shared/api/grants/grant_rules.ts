/** Decides what Grants allow. Every process that enforces a Grant uses these functions. @module */
import { keyOf, type KubeObject } from "../../kube/client/mod.ts";
import type { Grant } from "../kinds/grant.ts";
import { isHubOnly } from "../hub_cluster.ts";
import { matchesLabels } from "../queries/labels.ts";
import { getEnvironment } from "../queries/environments.ts";
import { getClusterRef, getSourceRef, sourceObjectKey, type SourceRef } from "../queries/references.ts";
import { ORIGINAL_REPOSITORY_ANNOTATION } from "../resources.ts";
import type { Cluster, Release } from "../kinds/types.ts";

/** Lists the Grants of a namespace. */
export type GrantLister = (namespace: string) => readonly Grant[];

/** `denied` explains why the Cluster may not be used. Otherwise `grant` has the limits, if there are any. */
export type ClusterAccess = { grant?: Grant; denied?: undefined } | { grant?: undefined; denied: string };

/** An object or, without a name, a collection on a target cluster. */
export interface TargetObjectRef {
  group: string;
  kind: string;
  /** Empty for a cluster-scoped kind. */
  namespace: string;
  name?: string | undefined;
}

function matchesAny(patterns: readonly string[] | undefined, value: string): boolean {
  return patterns?.some((p) => p.endsWith("*") ? value.startsWith(p.slice(0, -1)) : p === value) ?? false;
}

/** Whether a namespace receives the Grant. A pattern must not restrict the Releases of the Grant's owner by accident. */
export function isGrantee({ metadata, spec }: Grant, namespace: string): boolean {
  return namespace === metadata.namespace
    ? spec.namespaces.includes(namespace)
    : matchesAny(spec.namespaces, namespace);
}

/** Returns the Grants that give a namespace the use of a Cluster, sorted by name. A missing Cluster has no labels. */
export function listClusterGrants(
  listGrants: GrantLister,
  namespace: string,
  { metadata }: Pick<KubeObject, "metadata">,
): Grant[] {
  return listGrants(metadata.namespace ?? "").filter((grant) => {
    const { names, selector } = grant.spec.clusters ?? {};
    return isGrantee(grant, namespace) &&
      (names?.includes(metadata.name) || selector && matchesLabels(selector, metadata.labels ?? {}));
  }).sort((a, b) => a.metadata.name < b.metadata.name ? -1 : 1);
}

/**
 * Selects the first Grant that allows a Release's target namespace and ServiceAccount. Grants are never combined. A
 * denial does not reveal whether the Cluster exists.
 */
export function getClusterAccess(listGrants: GrantLister, release: Release, cluster?: Cluster): ClusterAccess {
  if (isHubOnly(release)) return {};
  const metadata = getClusterRef(release);
  const { namespace = "" } = release.metadata;
  const grants = listClusterGrants(listGrants, namespace, cluster ?? { metadata });
  if (grants.length === 0) {
    if (metadata.namespace === namespace && !cluster?.spec.requireGrant) return checkEnvironment(release) ?? {};
    return { denied: describeMissingGrant("Cluster", metadata, namespace) };
  }
  const grant = grants.find((grant) => !checkSpec(grant, release));
  return grant ? checkEnvironment(release, grant) ?? { grant } : { denied: checkSpec(grants[0]!, release)! };
}

/** The code of a pull request is not reviewed, so it gets neither the Cluster's credentials nor Convoy's cloud identity. */
function checkEnvironment(release: Release, grant?: Grant): { denied: string } | undefined {
  if (getEnvironment(release) === undefined) return undefined;
  const { serviceAccountName, render: { decryption } } = release.spec;
  if (!serviceAccountName && !grant?.spec.serviceAccounts?.length) {
    return {
      denied: "A pull request may not use the Cluster's own credentials: set serviceAccountName in the ReleaseSet's " +
        "template, or create a Grant with serviceAccounts",
    };
  }
  if (!decryption || decryption.secretRef) return undefined;
  return {
    denied: "A pull request may not decrypt with Convoy's own identity: set render.decryption.secretRef in the " +
      "ReleaseSet's template, to a key that is used only for pull request environments",
  };
}

function checkSpec(grant: Grant, release: Release): string | undefined {
  const { serviceAccountName, render: { targetNamespace } } = release.spec;
  const { serviceAccounts = [], targetNamespaces } = grant.spec;
  if (serviceAccountName && !getServiceAccount(grant, release)) {
    const allowed = serviceAccounts.map(({ name }) => name);
    return describeLimit(grant, `spec.serviceAccountName "${serviceAccountName}"`, "serviceAccounts", allowed);
  }
  if (targetNamespace && !matchesAny(targetNamespaces, targetNamespace)) {
    return describeLimit(
      grant,
      `spec.render.targetNamespace "${targetNamespace}"`,
      "targetNamespaces",
      targetNamespaces,
    );
  }
  return undefined;
}

/** Returns the ServiceAccount that the Release acts as under the Grant, if the Grant has one for it. */
export function getServiceAccount(grant: Grant, { spec }: Release): { namespace: string; name: string } | undefined {
  const { serviceAccountName: name, render: { targetNamespace } } = spec;
  const { serviceAccounts = [] } = grant.spec;
  if (!name) return serviceAccounts[0];
  const named = serviceAccounts.filter((account) => account.name === name);
  return named.find(({ namespace }) => namespace === targetNamespace) ?? named[0];
}

/** Returns why the Grant does not allow an object on the target cluster, or undefined if it does. */
export function checkGrantedObject(
  grant: Grant,
  { group, kind, namespace, name }: TargetObjectRef,
): string | undefined {
  const { clusterScopedKinds = [] } = grant.spec;
  if (!namespace && !clusterScopedKinds.some((k) => [group, "*"].includes(k.group) && [kind, "*"].includes(k.kind))) {
    const format = (k: { group: string; kind: string }): string => k.group ? `${k.kind}.${k.group}` : k.kind;
    const subject = `the cluster-scoped kind ${format({ group, kind })}`;
    return describeLimit(grant, subject, "clusterScopedKinds", clusterScopedKinds.map(format));
  }
  if (group === "" && kind === "Namespace") return checkGrantedNamespace(grant, name ?? "");
  return namespace ? checkGrantedNamespace(grant, namespace) : undefined;
}

/** Returns why the Grant does not allow a namespace on the target cluster. An empty name stands for all namespaces. */
export function checkGrantedNamespace(grant: Grant, name: string): string | undefined {
  const { targetNamespaces } = grant.spec;
  if (matchesAny(targetNamespaces, name)) return undefined;
  return describeLimit(grant, name ? `namespace "${name}"` : "all namespaces", "targetNamespaces", targetNamespaces);
}

/** Returns why the Grant does not allow the Release's source, whose `spec.url` is `url`, or undefined if it does. */
export function checkSourceUrl(grant: Grant, release: Release, url: string): string | undefined {
  const { sourceURLs } = grant.spec;
  const { source } = release.spec;
  const artifact = source.chart?.name ?? source.oci?.repository;
  if (allowsUrl(grant, url, artifact)) return undefined;
  const subject = `the URL of ${artifact ? `${artifact} in ` : ""}${getSourceRef(release).resource.kind} ${
    sourceObjectKey(release)
  }`;
  return describeLimit(grant, subject, "sourceURLs", sourceURLs);
}

/** Returns why the Grant does not allow the image `NAME` to which an entry with this repository is pinned. */
export function checkPinnedImage(grant: Grant, image: string, repository: string): string | undefined {
  const url = `oci://${image}`;
  const isAllowed = url.endsWith(`/${repository}`)
    ? allowsUrl(grant, url.slice(0, -repository.length), repository)
    : allowsUrl(grant, url, undefined);
  return isAllowed ? undefined : describeLimit(grant, `the image ${image}`, "sourceURLs", grant.spec.sourceURLs);
}

/** Returns why the Grant does not allow a remote of a kustomization, or undefined if it does. */
export function checkRemoteUrl(grant: Grant, url: string, chart?: string): string | undefined {
  if (allowsUrl(grant, url, chart)) return undefined;
  return describeLimit(grant, `the remote ${chart ? `${url}/${chart}` : url}`, "sourceURLs", grant.spec.sourceURLs);
}

function allowsUrl({ spec: { sourceURLs } }: Grant, url: string, artifact: string | undefined): boolean {
  if (!sourceURLs || sourceURLs.includes("*")) return true;
  const normalize = (text: string): string => text.replace(/(\.git)?\/?$/, "");
  const base = normalize(url);
  const full = artifact ? `${base}/${artifact}` : base;
  const patterns = sourceURLs.map(normalize);
  // A server resolves dot segments and escapes, so such a URL can point outside the prefix that it starts with.
  const isPlain = !/[/:]\.\.?(\/|$)|%(2e|2f|5c)|[\\?#\s]/i.test(full);
  return isPlain && (matchesAny(patterns, full) || patterns.includes(base));
}

/**
 * Returns why a namespace may not use a source, or undefined if it may.
 * @param source the object, if it exists. A ReleaseSet's copy of a GitRepository is granted with its original.
 */
export function checkSourceGrant(
  listGrants: GrantLister,
  namespace: string,
  ref: SourceRef,
  source?: KubeObject,
): string | undefined {
  if (ref.namespace === namespace) return undefined;
  const { kind } = ref.resource;
  const name = source?.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] ?? ref.name;
  const isGranted = listGrants(ref.namespace).some((grant) =>
    isGrantee(grant, namespace) && grant.spec.sources?.some((s) => s.kind === kind && [name, ref.name].includes(s.name))
  );
  return isGranted ? undefined : describeMissingGrant(kind, { namespace: ref.namespace, name }, namespace);
}

function describeMissingGrant(kind: string, metadata: { namespace: string; name: string }, grantee: string): string {
  return `No Grant allows namespace ${grantee} to use ${kind} ${keyOf({ metadata })}: ` +
    `an administrator of namespace ${metadata.namespace} must create one`;
}

const MAX_LISTED = 10;

function describeLimit(grant: Grant, subject: string, field: string, allowed: readonly string[] = []): string {
  const list = allowed.slice(0, MAX_LISTED).join(", ") + (allowed.length > MAX_LISTED ? ", ..." : "");
  return `Grant ${keyOf(grant)} does not allow ${subject} (its spec.${field}: ${list || "none"})`;
}
