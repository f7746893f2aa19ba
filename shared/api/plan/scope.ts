/** Names the Releases that have a consequence or a diff in common. @module */
import { formatCount, formatNames } from "../../base/format/mod.ts";
import type { PlannedRelease } from "./report.ts";
import type { PlanSubject } from "./restrict.ts";

/** An object in the hub. `release` is set if it is one of the report's changed Releases. */
export interface Member extends PlanSubject {
  release?: PlannedRelease | undefined;
}

const MAX_NAMES = 3;

/** Sorts eu-2 before eu-10. */
export const compareNames: (a: string, b: string) => number = new Intl.Collator("en", { numeric: true }).compare;

/** Returns the name that a Release has in common with its copies on other clusters. It includes the item of a set. */
export function getApplication({ name, set, cluster }: PlannedRelease): string {
  if (name.endsWith(`-${cluster}`) || name.endsWith(`.${cluster}`)) return name.slice(0, -cluster.length - 1);
  return set ?? (name.startsWith(`${cluster}-`) ? name.slice(cluster.length + 1) : name);
}

/** Returns a text such as `web on prod` or `web on 40 clusters (eu-1, eu-2, eu-3 and 37 more)`. */
export function describeScope(members: readonly Member[], withNamespace: boolean): string {
  if (members.length === 0) return "";
  const qualify = (namespace: string, name: string): string =>
    withNamespace && namespace ? `${namespace}/${name}` : name;
  const releases = members.flatMap(({ release }) => release ?? []);
  const nameApplication = (release: PlannedRelease): string => qualify(release.namespace, getApplication(release));
  const applications = sortUnique(releases.map(nameApplication));
  const clusters = sortUnique(releases.map(({ cluster }) => cluster));
  // "a, b on x, y" is true only if both are on both clusters.
  const pairs = new Set(releases.map((release) => `${nameApplication(release)} ${release.cluster}`));
  if (pairs.size === members.length && applications.length * clusters.length === members.length) {
    return `${listNames(applications, "application")} on ${listNames(clusters, "cluster")}`;
  }
  const { kind } = members[0]!;
  const names = sortUnique(members.map(({ namespace, name }) => qualify(namespace, name)));
  return names.length === 1 ? `${kind} ${names[0]}` : countNames(names, kind);
}

function sortUnique(names: readonly string[]): string[] {
  return [...new Set(names)].sort(compareNames);
}

function listNames(names: readonly string[], noun: string): string {
  return names.length > MAX_NAMES ? countNames(names, noun) : names.join(", ");
}

function countNames(names: readonly string[], noun: string): string {
  const max = names.length === MAX_NAMES + 1 ? names.length : MAX_NAMES;
  return `${formatCount(names.length, noun)} (${formatNames(names, max)})`;
}
