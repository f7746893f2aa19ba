/** Defines what each quota of `--namespace-limits` counts. @module */
import { RELEASE_SETS, RELEASES, SOURCE_RESOURCES } from "../api/mod.ts";
import { formatCount } from "../base/format/mod.ts";
import type { Resource } from "../kube/client/mod.ts";

export interface Quota {
  /** The field that sets it. */
  name: "maxReleases" | "maxReleaseSets" | "maxSources";
  /** What it counts, in the singular. */
  noun: string;
  resources: readonly Resource[];
}

export const QUOTAS: readonly Quota[] = [
  { name: "maxReleases", noun: "Release", resources: [RELEASES] },
  { name: "maxReleaseSets", noun: "ReleaseSet", resources: [RELEASE_SETS] },
  { name: "maxSources", noun: "source", resources: SOURCE_RESOURCES },
];

/** The reason of the status cause with which a quota rejects a create. Its message quotes nothing of the request. */
export const QUOTA_CAUSE = "NamespaceQuotaExceeded";

export function findQuota(kind: string): Quota | undefined {
  return QUOTAS.find(({ resources }) => resources.some((resource) => resource.kind === kind));
}

/** Explains why a namespace that has `count` objects cannot get another. */
export function describeQuota({ name, noun }: Quota, namespace: string, count: number, max: number): string {
  return `exceeded quota: namespace ${namespace} has ${formatCount(count, noun)}, and its limit is ${max}; ` +
    `delete unused ones, or ask an administrator to raise ${name} in --namespace-limits`;
}
