/** Decides which URLs and revisions in the objects of Argo CD or Flux refer to the local clone. @module */
import { removeCredentials } from "../../../shared/convert/credentials.ts";
import { toSourcePath } from "../../../shared/convert/flux/locate.ts";
import { normalizeUrl, type Use } from "../../follow/entry.ts";
import type { Snapshots } from "../snapshots.ts";
import { CLONE_URL, type Installation } from "./entry_point.ts";

/** Matches a revision that is not a branch: a commit, a tag or a range of versions. */
const PINNED = /^[0-9a-f]{7,64}$|^refs\/|[*^~<>= {$]|\d+\.\d+/;
const USUAL_BRANCHES = ["main", "master"];

/**
 * Returns the repository URLs in the objects of Argo CD or Flux that refer to this clone. In a fork, a mirror or a
 * copy, they differ from the remotes' URLs. So a URL also matches if the clone has at least half of the paths that are
 * read from it. Another repository can have the same paths, so this fallback applies only if no URL matches a remote,
 * or if the repository's name matches too.
 */
export function selectUrls(
  installations: readonly Installation[],
  remotes: readonly string[],
  has: (path: string) => boolean,
): string[] {
  const uses = installations.flatMap(({ uses }) => uses).filter(({ url }) => url !== CLONE_URL);
  const candidates = [...Map.groupBy(uses, ({ url }) => normalizeUrl(url))].map(([address, uses]) => {
    const paths = new Set(uses.map(({ path = "" }) => toSourcePath(path.replace(/[^/]*(\{\{|\$\{|\*).*/, ""))));
    paths.delete("");
    const found = [...paths].filter(has).length;
    return { address, url: removeCredentials(uses[0]!.url), score: found * 2 >= paths.size ? found : 0 };
  }).sort((a, b) => b.score - a.score);
  const syncs = installations.flatMap(({ sync }) => sync ? [sync.url] : []);
  const addresses = new Set([...remotes, ...syncs].map(normalizeUrl));
  // Guess by the paths only if no URL matches a remote. A matching URL refers to the clone even if its score is 0, as
  // when it is used only for its root folder or for values.
  if (!candidates.some(({ address }) => addresses.has(address)) && candidates[0]?.score) {
    addresses.add(candidates[0].address);
  }
  const getName = (address: string): string => address.split("/").at(-1)!;
  const names = new Set([...addresses].map(getName));
  return candidates.filter(({ address, score }) => addresses.has(address) || (score > 0 && names.has(getName(address))))
    .map(({ url }) => url);
}

/**
 * Returns the revisions in the objects of Argo CD or Flux that stand for the branch into which the change is merged. It
 * prefers the base's branch if an object follows it. The fallbacks are the default branch, then `main` and `master`,
 * then the most common branch.
 */
export function selectRevisions(
  uses: readonly Use[],
  branches: Snapshots["branches"],
): string[] {
  const followed = uses.map(({ revision }) => revision.replace(/^refs\/heads\//, ""));
  const defaults = branches.length > 0 ? branches.slice(0, 1) : USUAL_BRANCHES;
  const expand = (names: string[]): string[] =>
    names.some((one) => defaults.includes(one)) ? [...names, "HEAD"] : names;
  const [commonest] = [...Map.groupBy(followed.filter((name) => !PINNED.test(name)), String)]
    .sort(([, a], [, b]) => b.length - a.length);
  const choices = [
    expand(branches.slice(-1)),
    expand(defaults),
    USUAL_BRANCHES,
    ...commonest ? [[commonest[0]]] : [],
  ];
  const chosen = choices.find((names) => names.some((name) => followed.includes(name))) ?? expand(defaults);
  // In a copy of a repository, the default branch is whichever was checked out. So also accept `main` and `master`, one
  // of which the original probably uses.
  const isGuess = chosen.includes("HEAD") && !chosen.some((name) => name !== "HEAD" && followed.includes(name));
  return [...new Set([...chosen, ...isGuess && !USUAL_BRANCHES.includes(chosen[0]!) ? USUAL_BRANCHES : []])];
}
