/** Names the Releases that have a consequence or a diff in common. @module */
import { formatCount, formatNames } from "../../base/format/mod.ts";
import type { PlannedRelease, ReportOrigin } from "./report.ts";
import type { PlanSubject } from "./restrict.ts";

/** An object in the hub. `release` is set if it is one of the report's changed Releases. */
export interface Member extends PlanSubject {
  release?: PlannedRelease | undefined;
  origin?: ReportOrigin | undefined;
}

const MAX_NAMES = 3;

/** Sorts eu-2 before eu-10. */
export const compareNames: (a: string, b: string) => number = new Intl.Collator("en", { numeric: true }).compare;

/** Returns the name that a Release has in common with its copies on other clusters. It includes the item of a set. */
export function getApplication({ name, set, cluster, origin }: PlannedRelease): string {
  if (origin) return origin.title;
  if (name.endsWith(`-${cluster}`) || name.endsWith(`.${cluster}`)) return name.slice(0, -cluster.length - 1);
  return set ?? (name.startsWith(`${cluster}-`) ? name.slice(cluster.length + 1) : name);
}

/** Returns a text such as `web on prod` or `web on 40 clusters (eu-1, eu-2, eu-3 and 37 more)`. */
export function describeScope(members: readonly Member[], withNamespace: boolean): string {
  if (members.length === 0) return "";
  const qualify = (namespace: string, name: string): string =>
    withNamespace && namespace ? `${namespace}/${name}` : name;
  const places = members.flatMap(({ namespace, release, origin }) => {
    if (origin) return { ...origin, title: withNamespace ? `${origin.title} (${namespace})` : origin.title };
    return release ? { title: qualify(namespace, getApplication(release)), cluster: release.cluster } : [];
  });
  const applications = sortUnique(places.map(({ title }) => title));
  const clusters = sortUnique(places.map(({ cluster }) => cluster));
  const pairs = sortUnique(places.map(({ title, cluster }) => `${title} on ${cluster}`));
  // An Argo CD Application with several sources is converted to one Release for each source. These Releases share a
  // title and a cluster, but `web on prod` is still unambiguous, because they are one application.
  const isConverted = members.every(({ origin }) => origin);
  // "a, b on x, y" is true only if both are on both clusters.
  if ((isConverted || pairs.length === members.length) && applications.length * clusters.length === pairs.length) {
    return `${listNames(applications, "application")} on ${listNames(clusters, "cluster")}`;
  }
  if (isConverted) return listNames(pairs, "application");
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
