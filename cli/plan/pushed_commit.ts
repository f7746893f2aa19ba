/** Selects the commit or ref that the server fetches, without contacting a remote. @module */
import { type GitRepository, parseCommit } from "../../shared/api/mod.ts";
import type { Checkout } from "./checkout.ts";
import { isSameRepository, listRemotes } from "./remotes.ts";
import { formatCount } from "../../shared/base/format/mod.ts";

/**
 * Returns the newest pushed commit in the history of HEAD that has the same merge base with the followed branch.
 * @param repository undefined if the user may not read it
 */
export async function findPushedCommit(checkout: Checkout, repository: GitRepository | undefined): Promise<string> {
  const [head] = await listExisting(checkout, ["HEAD"]);
  if (!head) throw new Error(`Cannot plan ${checkout.root}: it has no commits. Use a clone of the repository`);
  if (repository && isSameRepository(checkout, ".", repository.spec.url)) return head;
  const { pushed, followed } = await listKnownCommits(checkout, repository);
  const excluded = pushed.map((commit) => `^${commit}\n`).join("");
  const unpushed = await checkout.list(["rev-list", "--boundary", "--stdin"], `${head}\n${excluded}`);
  if (unpushed.length === 0) return head;

  const boundaries = unpushed.filter((line) => line.startsWith("-")).map((line) => line.slice(1));
  if (boundaries.length === 0) {
    // The oldest commit of a shallow clone was fetched, whichever refs the clone has.
    if (await checkout.read("rev-parse", "--is-shallow-repository") === "true") return unpushed.at(-1)!;
    throw new Error(
      `Cannot plan ${checkout.root}: none of its commits is known to have been pushed to the GitRepository's URL. ` +
        'Check that it is a clone of that repository, and run "git fetch"',
    );
  }
  // After an unpushed merge of the followed branch, the pushed part of the feature branch has an older merge base.
  const candidates = await checkout.list(["merge-base", "--independent", ...boundaries]);
  const findBase = (commit: string) => checkout.read("merge-base", commit, ...followed).catch(() => undefined);
  const base = await findBase(head);
  for (const commit of candidates) if (await findBase(commit) === base) return commit;
  return base ?? candidates[0]!;
}

/** Returns the commits that the server can fetch, and those of them that are on the followed branch. */
async function listKnownCommits(
  checkout: Checkout,
  repository: GitRepository | undefined,
): Promise<{ pushed: string[]; followed: string[] }> {
  const all = await listRemotes(checkout);
  const own = all.filter(({ url }) => repository && isSameRepository(checkout, url, repository.spec.url));
  const deployed = await listExisting(checkout, [parseCommit(repository?.status?.artifact?.revision) ?? []].flat());
  // Another URL may be a fork, whose commits the server cannot fetch. It counts as a mirror if nothing else is known.
  const remotes = own.length > 0 || deployed.length > 0 ? own : all;
  const branches = remotes.map(({ name }) => `refs/remotes/${name}/${repository?.spec.ref?.branch ?? "HEAD"}`);
  // GitHub Actions and GitLab CI fetch into these prefixes.
  const prefixes = [...remotes.map(({ name }) => `refs/remotes/${name}`), "refs/remotes/pull", "refs/pipelines"];
  const tips = await checkout.list(["for-each-ref", "--format=%(objectname)", ...prefixes]);
  const urls = [...remotes.map(({ url }) => url), ...repository ? [repository.spec.url] : []];
  return {
    pushed: [...deployed, ...tips, ...await listLastFetched(checkout, urls)],
    followed: [...deployed, ...await listExisting(checkout, branches)],
  };
}

/** A fetch of a single commit or ref leaves no ref in the checkout. */
async function listLastFetched(checkout: Checkout, urls: readonly string[]): Promise<string[]> {
  const text = await Deno.readTextFile(await checkout.locate("FETCH_HEAD")).catch(() => "");
  const commits = text.matchAll(/^([0-9a-f]+)\t.*?\t(?:.*?' of )?(.+)$/gm)
    .filter(([, , from]) => urls.some((url) => isSameRepository(checkout, from!, url)))
    .map(([, commit]) => commit!);
  return await listExisting(checkout, [...commits]);
}

/** Resolves the names that exist. `--missing` keeps a partial clone from fetching the others. */
function listExisting(checkout: Checkout, names: readonly string[]): Promise<string[]> {
  const args = ["rev-list", "--missing=allow-any", "--no-walk", "--ignore-missing", "--stdin"];
  return checkout.list(args, names.map((name) => `${name}\n`).join(""));
}

/**
 * Translates `--ref` from the names that a clone uses to those of its remote.
 * Expands `origin/BRANCH` and an abbreviated commit SHA, and warns if the local branch is ahead of the pushed one.
 * Any other ref is returned unchanged, as is every ref if the checkout is not a clone of the repository.
 */
export async function resolveRef(
  checkout: Checkout,
  { spec }: GitRepository,
  ref: string,
  printError: (text: string) => void,
): Promise<string> {
  const remotes = (await listRemotes(checkout)).filter(({ url }) => isSameRepository(checkout, url, spec.url));
  if (remotes.length === 0) return ref;
  const refs = new Set(await checkout.list(["for-each-ref", "--format=%(refname)"]));
  const pushed = remotes.map(({ name }) => `refs/remotes/${name}/${ref}`).filter((name) => refs.has(name));
  const isLocalBranch = refs.has(`refs/heads/${ref}`);
  if (isLocalBranch && pushed.length > 0) {
    const count = Number(await checkout.read("rev-list", "--count", `refs/heads/${ref}`, "--not", ...pushed, "--"));
    if (count > 0) {
      printError(
        `warning: the plan omits ${formatCount(count, "unpushed commit")} of the branch "${ref}". ` +
          "Push the branch, or check it out and omit --ref",
      );
    }
  }
  if (isLocalBranch || pushed.length > 0 || refs.has(`refs/tags/${ref}`)) return ref;

  const remote = remotes.find(({ name }) => ref.startsWith(`${name}/`));
  if (remote && refs.has(`refs/remotes/${ref}`)) return `refs/heads/${ref.slice(remote.name.length + 1)}`;
  // A shorter name is more likely a branch that was not fetched, such as a ticket number.
  if (!/^[0-9a-f]{7,39}$/.test(ref)) return ref;
  return await checkout.read("rev-parse", "--verify", `${ref}^{commit}`).catch(() => ref);
}
