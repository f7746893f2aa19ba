/** Tests which of GitLab's pipelines gets the status of a commit that is in two branches. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, type GitRepository } from "../../shared/api/mod.ts";
import { FakeGitHost } from "../../tests/support/git_host/fake_git_host.ts";
import { NotifierHarness } from "../../tests/support/notifier/harness.ts";
import { findFollowedBranch } from "./followed_branch.ts";

const SHA = "2".repeat(40);

Deno.test("GitLab: the status goes to the followed branch, unless a pipeline already has it", async () => {
  await using host = new FakeGitHost("GitLab").listen();
  await using h = await NotifierHarness.start(host.origin);
  host.pipelines.push({ id: host.pipeline, sha: SHA, ref: "feature" });
  const revision = `main@sha1:${SHA}`;
  const expectStatus = async (conditions: object, expected: string): Promise<void> => {
    const count = host.statuses.length;
    await h.setRelease("web", conditions, { status: { source: { revision }, attemptedRevision: revision } });
    const { state, pipeline } = await h.until(() => host.statuses[count]);
    assert.equal(`${state} on ${host.pipelines.find(({ id }) => id === pipeline)?.ref}`, expected);
  };
  await h.put(GIT_REPOSITORIES, { name: "apps" }, { url: "https://git.example.com/team/apps" }, {
    artifact: { digest: "d", revision, lastUpdateTime: "2026-01-01T00:00:00Z" },
  });
  const commitStatus = { source: { name: "apps" }, repository: host.repository, apiURL: host.apiURL };
  await h.addNotification("gitlab", { type: "GitLab", commitStatus });
  await expectStatus({ RolloutSucceeded: "Unknown" }, "running on main");
  // An earlier version of Convoy may have left its running status in the pipeline of another branch.
  host.pipelines[0]!.ref = "other";
  await expectStatus({ RolloutSucceeded: "False" }, "failed on other");
  host.pipelines.shift();
  await expectStatus({}, "success on main");
});

Deno.test("only a GitRepository that follows a branch names one", () => {
  const cases: [ref: object | undefined, fetched: string, branch: string | undefined][] = [
    [undefined, "trunk@", "trunk"],
    [{}, "HEAD@", undefined],
    [{ branch: "team/a@b" }, "team/a@b@", "team/a@b"],
    [{ branch: "not-fetched-yet" }, "main@", "main"],
    [{ name: "refs/heads/live" }, "live@", "live"],
    [{ name: "refs/tags/v1" }, "v1@", undefined],
    [{ name: "refs/merge-requests/1/head" }, "refs/merge-requests/1/head@", undefined],
    [{ tag: "v1" }, "v1@", undefined],
    [{ semver: "1.x" }, "v1.2.0@", undefined],
    [{ commit: SHA }, "", undefined],
  ];
  for (const [ref, fetched, branch] of cases) {
    const repository = { spec: { ref }, status: { artifact: { revision: `${fetched}sha1:${SHA}` } } };
    assert.equal(findFollowedBranch(repository as GitRepository), branch, JSON.stringify(ref));
  }
});
