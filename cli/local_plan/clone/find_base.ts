/**
 * Finds the base commit, which a local plan compares with the working tree. If the clone lacks a commit or a branch,
 * the error tells the user what to run or pass.
 * @module
 */
import type { Checkout } from "../../plan/checkout.ts";

export interface Comparison {
  baseCommit: string;
  headCommit: string;
  head: { subject: string; author: string };
  /** The remote's default branch, and the branch that `--base` names, if they are known. */
  branches: string[];
  /** The name of the main remote: the one that `--base` names, or else `origin`, or else the first one. */
  remote: string | undefined;
}

const USUAL_BRANCHES = ["main", "master"];

/**
 * Finds the base commit, which is the merge base of HEAD and either `--base` or the default branch.
 * @param named the value of `--base`
 * @throws Error if the clone lacks a commit or a branch that is needed
 */
export async function findBase(git: Checkout, named: string | undefined): Promise<Comparison> {
  const [shallow, headCommit, remotes] = await Promise.all([
    git.read("rev-parse", "--is-shallow-repository"),
    findCommit(git, "HEAD"),
    git.list(["remote"]),
  ]);
  if (!headCommit) throw new Error(`Cannot plan ${git.root}: it has no commit. Run "git commit"`);
  const isShallow = shallow === "true";
  const remote = remotes.find((name) => named?.replace(/^(refs\/)?remotes\//, "").startsWith(`${name}/`)) ??
    (remotes.includes("origin") ? "origin" : remotes[0]);
  const [defaultRef, { parents, head }] = await Promise.all([findDefaultRef(git, remote), readCommit(git, headCommit)]);
  const toBranch = (ref: string): string => ref.replace(`refs/remotes/${remote}/`, "").replace(/^refs\/heads\//, "");
  const fetchAll = `git fetch ${isShallow ? "--unshallow " : ""}${remote} '+refs/heads/*:refs/remotes/${remote}/*'`;

  const ref = named ?? defaultRef;
  if (ref === undefined) {
    const fix = remote ? `Run "${fetchAll} && git remote set-head ${remote} --auto", or pass` : "Pass";
    throw new Error(
      `Cannot find the base: the clone ${
        remote ? `does not know the default branch of ${remote}` : "has no remote"
      }. ` +
        `${fix} --base with a branch or a commit, such as "--base HEAD" for the uncommitted changes`,
    );
  }
  const tip = await findCommit(git, ref);
  if (!tip) {
    const isWellFormed = /^[^-\s][^\s]*$/.test(ref);
    const fetch = /^[0-9a-f]{40,64}$/.test(ref) ? `git fetch ${remote} ${ref}` : fetchAll;
    const isRemoteBranch = remote && await findCommit(git, `refs/remotes/${remote}/${ref}`);
    const isBareName = /^[\w./-]+$/.test(ref) && !/^([0-9a-f]{7,}$|refs\/)/.test(ref) && !ref.startsWith(`${remote}/`);
    const fix = isRemoteBranch
      ? `Pass "--base ${remote}/${ref}"`
      : !remote || !isWellFormed
      ? "Pass a branch, a tag or a commit"
      : `Correct it, or run "${fetch}"${isBareName ? ` and, for a branch, pass "--base ${remote}/${ref}"` : ""}`;
    throw new Error(`Cannot find --base ${JSON.stringify(ref)}: the clone has no such commit. ${fix}`);
  }
  // Compare with the merge base instead of the branch's latest commit (`tip`). Otherwise the working tree would seem to
  // revert the branch's newer commits. A shallow clone may lack the merge base. Then use `tip`, but only if `tip` is a
  // parent of HEAD or the user has passed its hash to `--base`.
  const isExact = parents.includes(tip) || (/^[0-9a-f]{7,}$/.test(ref) && tip.startsWith(ref));
  const baseCommit = await git.read("merge-base", tip, headCommit).catch(() => isShallow && isExact ? tip : undefined);
  git.signal.throwIfAborted();
  if (!baseCommit) {
    throw new Error(
      `Cannot find the merge base of HEAD and ${ref.replace(/^refs\/(remotes|heads)\//, "")}: ` +
        (isShallow
          ? `the clone is shallow. ${remote ? `Run "${fetchAll}", or pass` : "Pass"} --base with the hash of a commit`
          : "they have no common history. Pass --base with the branch that the change will be merged into"),
    );
  }
  const namedRef = named && await git.read("rev-parse", "--verify", "--symbolic-full-name", named).catch(() => "");
  const branches = [defaultRef, namedRef].flatMap((ref) => ref ? toBranch(ref) : [])
    .filter((branch) => !/^(HEAD$|refs\/)/.test(branch));
  return { baseCommit, headCommit, head, branches: [...new Set(branches)], remote };
}

export async function findCommit(git: Checkout, ref: string): Promise<string | undefined> {
  if (ref.startsWith("-")) return undefined;
  const id = await git.read("rev-parse", "--verify", "--quiet", `${ref}^{commit}`).catch(() => "");
  git.signal.throwIfAborted();
  return /^[0-9a-f]+$/.test(id) ? id : undefined;
}

/**
 * Returns the ref of the default branch. A CI checkout has no `origin/HEAD`, so the fallback is `main` or `master`, if
 * exactly one of them exists.
 */
async function findDefaultRef(git: Checkout, remote: string | undefined): Promise<string | undefined> {
  const prefix = remote ? `refs/remotes/${remote}/` : "refs/heads/";
  const usual = USUAL_BRANCHES.map((name) => prefix + name);
  const lines = await git.list(["for-each-ref", "--format=%(refname) %(symref)", `${prefix}HEAD`, ...usual]);
  const refs = new Map(lines.map((line) => line.split(" ") as [string, string]));
  const found = usual.filter((ref) => refs.has(ref));
  return refs.get(`${prefix}HEAD`) || (found.length === 1 ? found[0] : undefined);
}

/**
 * Reads the parents, subject and author of a commit with `git cat-file`. Unlike `git log`, that shows the parents in a
 * shallow clone, and never runs a program to verify a signature.
 */
async function readCommit(git: Checkout, id: string): Promise<{ parents: string[]; head: Comparison["head"] }> {
  const [header = "", message = ""] = (await git.read("cat-file", "commit", id)).split("\n\n");
  const clean = (text = ""): string => text.replace(/\p{Cc}+/gu, " ").slice(0, 120).toWellFormed();
  return {
    parents: Array.from(header.matchAll(/^parent (\w+)$/gm), ([, parent]) => parent!),
    head: { subject: clean(message), author: clean(/^author ([^<]*) </m.exec(header)?.[1]) },
  };
}
