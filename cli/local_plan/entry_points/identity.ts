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
 * Returns the repository URLs in the Argo CD or Flux objects that refer to this clone. A URL qualifies if it matches a
 * Git remote, or if Flux was bootstrapped from it.
 *
 * In a fork or a mirror, the objects still name the original repository. So the function also looks at the paths that
 * the objects read from each URL. If the clone has at least half of them, the URL qualifies in two more cases:
 * - no URL matches a remote or Flux's bootstrap URL, and this URL has the most paths in the clone
 * - its repository name is the same as that of a remote or another qualifying URL
 *
 * The paths alone are not enough, because an unrelated repository can have the same paths.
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
  // Guess from the paths only if no URL matches a remote or Flux's bootstrap URL. A matching URL refers to this clone
  // even without paths to confirm it. For example, the objects may read only the repository's top folder.
  if (!candidates.some(({ address }) => addresses.has(address)) && candidates[0]?.score) {
    addresses.add(candidates[0].address);
  }
  const getName = (address: string): string => address.split("/").at(-1)!;
  const names = new Set([...addresses].map(getName));
  return candidates.filter(({ address, score }) => addresses.has(address) || (score > 0 && names.has(getName(address))))
    .map(({ url }) => url);
}

/**
 * Returns the revisions that stand for the change's target branch. A revision is a value of Argo CD's `targetRevision`
 * or Flux's `ref`. The function tries these candidates in order, and picks the first that some object tracks:
 * - the branch of `--base`
 * - the default branch, which `HEAD` also means
 * - `main` or `master`
 * - the branch that most objects track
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
  // If the objects track the default branch only as `HEAD`, Convoy may have detected the wrong name for it. For
  // example, a clone of a local clone reports whichever branch was checked out there. So also accept `main` and
  // `master`, unless the detected name is already one of them.
  const isGuess = chosen.includes("HEAD") && !chosen.some((name) => name !== "HEAD" && followed.includes(name));
  return [...new Set([...chosen, ...isGuess && !USUAL_BRANCHES.includes(chosen[0]!) ? USUAL_BRANCHES : []])];
}
