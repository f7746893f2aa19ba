/** Several GitRepositories can follow one branch, and each fetches at its own time. @module */
import { followsSameRef } from "../api/mod.ts";
import { Branch, loadBranch } from "../hub/unaffected/mod.ts";
import type { RelationView } from "./view.ts";

/**
 * Adds the later commits that only other GitRepositories of the branch have fetched. Without them, a Release that has read
 * one would seem to lack all commits.
 */
export async function addLaterCommits({ client, listRepositories }: RelationView, branch: Branch): Promise<Branch> {
  for (const other of [...listRepositories?.() ?? []]) {
    const head = other.status?.artifact?.revision;
    if (!head || branch.findAge(head) !== undefined || !followsSameRef(other, branch.repository)) continue;
    const ahead = await loadBranch(client, other);
    const count = ahead.findAge(branch.commits[0]?.revision);
    if (!count) continue;
    const later = ahead.commits.slice(0, count);
    // After a force push, the positions in the two lists need not correspond.
    if (later.some(({ skips = 0, isUnlinked }, age) => isUnlinked || age + skips >= count)) continue;
    branch = new Branch(branch.repository, [...later, ...branch.commits]);
  }
  return branch;
}
