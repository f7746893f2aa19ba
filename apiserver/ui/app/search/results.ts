/** Builds the list of results for the global search dialog. @module */
import type { ReleaseSet } from "../../../../shared/api/mod.ts";
import { type CommitInfo, parseVersionChange } from "../../../../shared/api/state/mod.ts";
import { RELEASE_SETS, RELEASES } from "../api/resources.ts";
import type { Tone } from "../components/mod.ts";
import { findApplications } from "../fleet/applications.ts";
import { type FleetApplication, type FleetRelease, TONES } from "../fleet/model.ts";
import { formatCluster, formatCount } from "../pages/common/format.ts";
import { commitHref, isCommitHash, objectHref } from "../router.ts";
import { createMatcher } from "../matcher.ts";

export interface SearchResult {
  kind: "Application" | "Cluster" | "Image" | "Commit" | "Fleet";
  title: string;
  detail: string;
  href: string;
  state?: { word: string; tone: Tone };
}

const MAX_APPLICATIONS = 6;
const MAX_OTHERS = 4;

/**
 * Returns the search results for `query`.
 * @param namespace the namespace that the user has chosen, or ""
 */
export function listResults(
  query: string,
  namespace: string,
  { releases, sets, commits }: { releases: FleetRelease[]; sets: ReleaseSet[]; commits: CommitInfo[] },
): SearchResult[] {
  const found = findApplications(releases, sets, { query });
  const matching = found.flatMap(({ releases }) => releases);
  const matches = createMatcher(query);
  const fleetHref = (filter: Record<string, string>): string =>
    `/ui/?${new URLSearchParams({ ...namespace && { namespace }, ...filter })}`;

  function listValues(kind: "Cluster" | "Image", read: (release: FleetRelease) => string[]): SearchResult[] {
    const counts = new Map<string, number>();
    for (const value of query ? matching.flatMap(read) : []) counts.set(value, (counts.get(value) ?? 0) + 1);
    return [...counts].filter(([value]) => matches(value)).slice(0, MAX_OTHERS).map(([title, count]) => ({
      kind,
      title,
      detail: formatCount(count, "Release"),
      href: fleetHref(kind === "Cluster" ? { cluster: title } : { q: title }),
    }));
  }
  function toApplication(application: FleetApplication): SearchResult {
    const { set, releases: [first, ...others], state } = application;
    const { namespace = "", name } = (set ?? first!).metadata;
    const place = first && others.length === 0
      ? formatCluster(first.cluster)
      : formatCount(application.releases.length, "Release");
    return {
      kind: "Application",
      title: getName(application),
      detail: `${namespace} · ${place}`,
      href: set || others.length === 0
        ? objectHref(set ? RELEASE_SETS : RELEASES, namespace, name)
        : fleetHref({ application: first!.application }),
      state: { word: state, tone: TONES[state] },
    };
  }
  // If the query looks like a commit hash, offer it even if the search found no commit. The page for that commit may
  // still have details.
  const known: CommitInfo[] = commits.length === 0 && isCommitHash(query) ? [{ sha: query }] : commits;
  const ofCommits = known.map(({ sha, subject, author }): SearchResult => ({
    kind: "Commit",
    title: `${sha.slice(0, 7)} ${subject ?? ""}`,
    detail: author ?? "",
    href: commitHref(sha, namespace),
  }));
  const rank = (one: FleetApplication): number => Number(getName(one) !== query) + Number(!matches(getName(one)));
  const others = [
    ...found.toSorted((a, b) => rank(a) - rank(b)).slice(0, MAX_APPLICATIONS).map(toApplication),
    ...listValues("Cluster", ({ cluster }) => [cluster]),
    ...listValues("Image", ({ images }) => {
      const { running, rollout } = parseVersionChange(images);
      return [...new Set([...running, ...rollout?.items ?? []])];
    }),
  ];
  const title = `Show ${formatCount(matching.length, "matching Release")}`;
  if (query && matching.length > 1) others.push({ kind: "Fleet", title, detail: "", href: fleetHref({ q: query }) });
  return isCommitHash(query) ? [...ofCommits, ...others] : [...others, ...ofCommits];
}

function getName({ set, releases }: FleetApplication): string {
  return set?.metadata.name ?? releases[0]!.application;
}
