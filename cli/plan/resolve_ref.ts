/** Translates `--ref` from the names that a clone uses to those of its remote. @module */
import type { GitRepository } from "../../shared/api/mod.ts";
import { formatCount } from "../../shared/base/format/mod.ts";
import type { Checkout } from "./checkout.ts";
import { isSameRepository, listRemotes } from "./remotes.ts";

/**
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
