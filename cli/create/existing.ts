/** Finds the existing objects that a new Release can use. @module */
import {
  CLUSTERS,
  type GitRepository,
  type HelmRegistry,
  ORIGINAL_REPOSITORY_ANNOTATION,
} from "../../shared/api/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { hasReason } from "../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { listAll } from "../common/list_all.ts";
import { UsageError } from "../common/output.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import type { NewSource } from "./objects.ts";

type Source = GitRepository & HelmRegistry;

/** Returns the name of the namespace's only Cluster. @throws UsageError */
export async function findOnlyCluster({ client, namespace }: ApiConnection): Promise<string> {
  const clusters = await Array.fromAsync(listAll(client, CLUSTERS, { namespace })).catch((error) => {
    if (!hasReason(error, "Forbidden")) throw error;
    return [];
  });
  const names = clusters.map(({ metadata }) => metadata.name);
  if (names.length === 1) return names[0]!;
  throw new UsageError(
    names.length > 0
      ? `Cannot choose between the Clusters ${formatNames(names, 10)}: pass --cluster NAME`
      : `Cannot find a Cluster in namespace "${namespace}": run "convoy cluster add CONTEXT", ` +
        "or pass --cluster NAMESPACE/NAME for a shared one",
  );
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
  const normalize = (url = ""): string => url.replace(resource.kind === "GitRepository" ? /(\.git)?\/*$/ : /\/*$/, "");
  const matches = ({ metadata, spec }: Source): boolean =>
    !metadata.deletionTimestamp && !metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] && !spec.suspend &&
    normalize(spec.url) === normalize(wanted.url) && equalJson(spec.ref ?? {}, wanted.ref ?? {}) &&
    !spec.include && !spec.exclude && (!wanted.insecure || spec.insecure) &&
    (!wanted.secretRef || spec.secretRef?.name === wanted.secretRef.name);
  const sources = await Array.fromAsync(listAll<Source>(client, resource, { namespace }));
  const names = sources.filter(matches).map(({ metadata }) => metadata.name);
  if (names.length === 0 && sources.some(({ metadata }) => metadata.name === name)) {
    throw new Error(
      `${resource.kind} "${name}" already exists with other settings, and was not changed. ` +
        `To use it anyway, pass --source ${name} instead of the URL`,
    );
  }
  return names.find((candidate) => candidate === preferred) ?? names[0];
}
