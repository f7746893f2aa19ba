/** Presents where a converted Release comes from, and its last change. @module */
import type { ConvertedFrom } from "../kinds/release_conversion.ts";
import type { Release, ReleaseSet } from "../kinds/types.ts";
import { OWNER_LABEL, RELEASE_SET } from "../metadata_keys.ts";

export const TOOL_NAMES: Record<ConvertedFrom["tool"], string> = { ArgoCD: "Argo CD", Flux: "Flux" };

/** The reason of `InSync` while the cluster rejects a manifest that the other tool deploys. */
export const MANIFEST_REJECTED = "ManifestRejected";

/**
 * The reason of the `InSync` condition if all objects that are in Git match the cluster, but Argo CD or Flux has not
 * deleted an object that was removed from Git.
 */
export const UNPRUNED = "Unpruned";

/** The API groups of the tools' objects that deploy, by kind. */
export const DEPLOYER_GROUPS: ReadonlyMap<string, string> = new Map([
  ["Application", "argoproj.io"],
  ["Kustomization", "kustomize.toolkit.fluxcd.io"],
  ["HelmRelease", "helm.toolkit.fluxcd.io"],
]);

/** Returns a text such as `HelmRelease media/sonarr`. The entries of `spec.convertedFrom.parents` have this format. */
export function formatOrigin({ kind, namespace, name }: Pick<ConvertedFrom, "kind" | "namespace" | "name">): string {
  return `${kind} ${namespace}/${name}`;
}

/**
 * Returns the name by which users of Argo CD or Flux know the Release's application, such as `shop.web` or
 * `HelmRelease default/web`. An Application outside Argo CD's namespace is `NAMESPACE/NAME`. Returns undefined if
 * the Release was not converted from one of these tools, or belongs to a ReleaseSet.
 */
export function readApplicationName({ metadata, spec }: Pick<Release, "metadata" | "spec">): string | undefined {
  const from = spec.convertedFrom;
  // All Releases of a set are converted from the same ApplicationSet, so its name identifies none of them.
  if (!from || metadata.labels?.[RELEASE_SET]) return undefined;
  if (from.kind !== "Application") return formatOrigin(from);
  const { namespace, name } = from;
  return spec.render.argocd?.application === `${namespace}_${name}` ? `${namespace}/${name}` : name;
}

/** Returns a text such as `shop.web on prod`. It names the Cluster because several clusters can run `shop.web`. */
export function formatPlacedName(title: string | undefined, cluster: string | undefined): string | undefined {
  return title && `${title} on ${cluster}`;
}

/** Returns a text such as `shop.web on prod` for a converted Release, and undefined for any other application. */
export function readPlacedName(application: Release | ReleaseSet | undefined): string | undefined {
  if (!application || !("cluster" in application.spec)) return undefined;
  return formatPlacedName(readApplicationName(application as Release), (application as Release).spec.cluster.name);
}

/**
 * Maps the name of each Release to a display name that is unique among `releases`. A converted Release is shown by its
 * name in Argo CD or Flux. If several Releases have the same display name, their cluster is appended: `web on prod`. If
 * they also share the cluster, the Release's name is appended instead: `web (web-2)`.
 */
export function nameApplications(releases: readonly Release[]): Map<string, string> {
  const names = new Map<string, string>();
  for (const [title, same] of Map.groupBy(releases, (one) => readApplicationName(one) ?? one.metadata.name)) {
    for (const [cluster, group] of Map.groupBy(same, ({ spec }) => spec.cluster.name)) {
      const place = group.length < same.length ? ` on ${cluster}` : "";
      for (const { metadata: { name } } of group) names.set(name, title + (group.length > 1 ? ` (${name})` : place));
    }
  }
  return names;
}

/** Reverses {@link formatOrigin}. */
export function parseOrigin(text: string): Pick<ConvertedFrom, "kind" | "namespace" | "name"> | undefined {
  const [, kind = "", namespace = "", name] = /^(\S+) ([^/]*)\/(.+)$/.exec(text) ?? [];
  return name === undefined ? undefined : { kind, namespace, name };
}

export function describeOrigin(from: ConvertedFrom): string {
  const { tool, file, parents: [parent] = [] } = from;
  return `${TOOL_NAMES[tool]} ${formatOrigin(from)}${file ? ` in ${file}` : ""}${parent ? `, from ${parent}` : ""}`;
}

/** Returns why the object cannot be converted, with its file. */
export function describeConversionError({ spec }: Pick<Release, "spec">): string | undefined {
  const { error, file } = spec.convertedFrom ?? {};
  return error !== undefined && file && !error.includes(file) ? `${file}: ${error}` : error;
}

export interface LastChange {
  time: string;
  revision?: string | undefined;
  author?: string | undefined;
  subject?: string | undefined;
}

/** Returns the last rollout, or for an observing Release the last change of its Render. */
export function readLastChange({ status }: Release): LastChange | undefined {
  const { observedSince, next, history } = status ?? {};
  if (observedSince) {
    return next && { time: next.changedAt ?? next.time, revision: next.changedBy?.revision, ...next.changedBy?.commit };
  }
  const last = history?.at(-1);
  if (!last) return undefined;
  const { revision, commit } = last.changedBy ?? last;
  // A request, such as a rollback, is its user's change. A parent only passes a commit on.
  const isRequest = last.by !== undefined && !last.by.startsWith("system:");
  return isRequest || !commit
    ? { time: last.startedAt, author: isRequest ? last.by : undefined, subject: last.trigger }
    : { time: last.startedAt, revision, ...commit };
}

/** Whether one Release reports that a parent cannot be built, so that the other, which Convoy deploys, keeps an old spec. */
export function withholdsSpec(failing: Release, switched: Release): boolean {
  const { convertedFrom } = failing.spec;
  return convertedFrom?.error !== undefined && !switched.spec.observeOnly &&
    failing.metadata.labels?.[OWNER_LABEL] === switched.metadata.labels?.[OWNER_LABEL] &&
    switched.spec.convertedFrom?.parents?.includes(formatOrigin(convertedFrom)) === true;
}
