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
 * Returns the repository URLs in the objects of Argo CD or Flux that refer to this clone. A URL does if it is that of a
 * Git remote, or the one from which Flux was bootstrapped.
 * In a fork or a mirror, the objects still name the original repository. So a URL also qualifies if the clone has at
 * least half of the paths that the objects read from that URL. Because an unrelated repository can have the same paths,
 * the URL must then also meet one of these conditions:
 * - no URL has matched by the first rule, and the clone has more paths of this URL than of any other
 * - it ends in the same repository name as a remote or an accepted URL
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
  // Guess from the paths only if no object uses the URL of a remote or of Flux's bootstrap. Such a URL refers to the
  // clone even if none of its paths were found (`score` is 0), as when objects read only its top folder or values
  // files.
  if (!candidates.some(({ address }) => addresses.has(address)) && candidates[0]?.score) {
    addresses.add(candidates[0].address);
  }
  const getName = (address: string): string => address.split("/").at(-1)!;
  const names = new Set([...addresses].map(getName));
  return candidates.filter(({ address, score }) => addresses.has(address) || (score > 0 && names.has(getName(address))))
    .map(({ url }) => url);
}

/**
 * Returns the values of Argo CD's `targetRevision` or Flux's `ref` that are taken to mean the branch into which the
 * change will be merged. It picks the first of these that some object tracks: the branch of `--base`, the default
 * branch, `main` or `master`, and the branch that most objects track. `HEAD` counts as the default branch.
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
  // If the objects track only `HEAD`, the default branch's name is a guess: in a clone of another local clone, it is
  // whichever branch was checked out there. So also accept `main` and `master`, one of which is probably the real one.
  const isGuess = chosen.includes("HEAD") && !chosen.some((name) => name !== "HEAD" && followed.includes(name));
  return [...new Set([...chosen, ...isGuess && !USUAL_BRANCHES.includes(chosen[0]!) ? USUAL_BRANCHES : []])];
}
