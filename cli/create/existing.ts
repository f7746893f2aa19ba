/** Finds the existing objects that a new Release can use. @module */
import {
  CLUSTERS,
  followsSameRef,
  type GitRepository,
  type HelmRegistry,
  ORIGINAL_REPOSITORY_ANNOTATION,
} from "../../shared/api/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { ignoreForbidden, type KubeObject } from "../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { listAll } from "../common/list_all.ts";
import { UsageError } from "../common/output.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import type { NewSource } from "./objects.ts";
import { getOwner, OWNER_ANNOTATION } from "../../shared/cluster/target/mod.ts";

type Source = GitRepository & HelmRegistry;

const MAX_NAMED = 3;

/** Returns the name of the namespace's only Cluster. @throws UsageError */
export async function findOnlyCluster(api: ApiConnection): Promise<string> {
  const { client, namespace } = api;
  const clusters = await ignoreForbidden(Array.fromAsync(listAll(client, CLUSTERS, { namespace }))) ?? [];
  const names = clusters.map(({ metadata }) => metadata.name);
  if (names.length === 1) return names[0]!;
  if (names.length > 0) {
    throw new UsageError(`Cannot choose between the Clusters ${formatNames(names, 10)}: pass --cluster NAME`);
  }
  const start = `Cannot find a Cluster in namespace "${namespace}"`;
  const elsewhere = await describeClustersElsewhere(api);
  throw new UsageError(
    elsewhere
      ? `${start}. ${elsewhere}, or pass --cluster NAMESPACE/NAME if a Grant shares it with this namespace`
      : `${start}: run "convoy cluster add CONTEXT", or pass --cluster NAMESPACE/NAME for a shared one`,
  );
}

/**
 * Names the Clusters of other namespaces, such as the one that the chart registers in its own. Returns undefined if the
 * namespace has one itself, or if the user sees none.
 * @param name limits both to the Clusters of this name
 */
export async function describeClustersElsewhere(
  { client, namespace }: ApiConnection,
  name?: string,
): Promise<string | undefined> {
  const query = { fieldSelector: name ? `metadata.name=${name}` : "", limit: MAX_NAMED };
  const list = (scope: object): Promise<KubeObject[]> =>
    client.list(CLUSTERS, { ...query, ...scope }).then(({ items }) => items, () => []);
  if ((await list({ namespace })).length > 0) return undefined;
  const clusters = (await list({})).map(({ metadata }) => metadata);
  if (clusters.length === 0) return undefined;
  const places = clusters.map(({ namespace, name }) => `Cluster "${name}" is in namespace "${namespace}"`);
  return `${places.join(", ")}: pass -n ${clusters[0]!.namespace}`;
}

/** Whether an existing source has the URL and the ref of a new one. */
export function hasSameUrlAndRef({ spec }: Pick<GitRepository, "spec">, { resource, object }: NewSource): boolean {
  const wanted = object.spec as Partial<Source["spec"]>;
  const normalize = (url = ""): string => url.replace(resource.kind === "GitRepository" ? /(\.git)?\/*$/ : /\/*$/, "");
  return normalize(spec.url) === normalize(wanted.url) && equalJson(spec.ref ?? {}, wanted.ref ?? {});
}

/**
 * Returns the name of a source that provides the same files as the new one would.
 * @param preferred the source that an existing Release uses
 * @throws Error if a different source has the new one's name
 */
export async function findMatchingSource(
  { client, namespace }: ApiConnection,
  { resource, object }: NewSource,
  preferred: string | undefined,
): Promise<string | undefined> {
  const wanted = object.spec as Partial<Source["spec"]>;
  const { name } = object.metadata;
  const matches = ({ metadata, spec }: Source): boolean =>
    !metadata.deletionTimestamp && !metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] && !spec.suspend &&
    hasSameUrlAndRef({ spec }, { resource, object }) &&
    !spec.include && !spec.exclude && (!wanted.insecure || spec.insecure) &&
    (!wanted.secretRef || spec.secretRef?.name === wanted.secretRef.name);
  const sources = await Array.fromAsync(listAll<Source>(client, resource, { namespace }));
  // A root that has adopted its directory's GitRepository keeps it, even if Git spells its settings differently.
  const used = sources.find(({ metadata }) => metadata.name === preferred);
  const owner = used && getOwner(used);
  const isAdopted = owner?.uid && owner.release === object.metadata.annotations?.[OWNER_ANNOTATION];
  if (isAdopted && followsSameRef(used, { spec: wanted as Source["spec"] })) return preferred;
  const names = sources.filter(matches).map(({ metadata }) => metadata.name);
  if (names.length === 0 && sources.some(({ metadata }) => metadata.name === name)) {
    throw new Error(
      `${resource.kind} "${name}" already exists with other settings, and was not changed. ` +
        `To use it anyway, pass --source ${name} instead of the URL`,
    );
  }
  return names.find((candidate) => candidate === preferred) ?? names[0];
}
