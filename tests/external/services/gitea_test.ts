/** Tests pull requests with a real Gitea, behind a proxy that injects faults. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  getPullRequests,
  GIT_REPOSITORIES,
  type GitRepository,
  PULL_REQUESTS_LISTED,
  RELEASE_SETS,
} from "../../../shared/api/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { Gitea, REPO } from "../../support/git_host/gitea.ts";
import { hasMicromamba } from "../../support/programs/conda.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, NS, startSystem } from "../../harness/system.ts";

const until = <T>(on: string, condition: () => T | Promise<T>) =>
  eventually(condition, { timeout: 60_000, every: 200, on });
const files = (value: string) => ({
  "web/web.yaml": `{apiVersion: v1, kind: ConfigMap, metadata: {name: web}, data: {value: ${value}}}`,
});

Deno.test("Gitea: a faulty API removes no environment and delays no commit (needs micromamba)", {
  ignore: !hasMicromamba,
}, async (t) => {
  await using gitea = await Gitea.start();
  await using system = await startSystem({ flags: { notificationHosts: gitea.proxyUrl } });
  const target = await system.cluster().client();
  const read = () => system.client.get<GitRepository>(GIT_REPOSITORIES, { namespace: NS, name: "apps" });
  const readReason = async () => findCondition((await read()).status?.conditions, PULL_REQUESTS_LISTED)?.reason;
  const listNumbers = async () => getPullRequests(await read())?.items.map(({ number }) => number).join();
  const listDeployed = async () =>
    (await target.list(CONFIG_MAPS)).items.filter(({ metadata }) => metadata.name === "web")
      .map(({ metadata }) => metadata.namespace).sort().join();

  await system.repository.commit(files("main"));
  for (const branch of ["a", "b", "c", "agit"]) await system.repository.commitToBranch(branch, files(branch));
  await gitea.push(system, "main");
  await gitea.push(system, "a", "b", "c");
  for (const branch of ["a", "b", "c"]) await gitea.open(branch);
  await gitea.api("POST", "orgs", { username: "other" });
  await gitea.api("POST", `${REPO}/forks`, { organization: "other" });
  await gitea.open("other:a");
  // The topic has the name of an existing branch.
  await gitea.push(system, "agit:refs/for/main/a");
  await gitea.api("GET", `${REPO}/pulls/5`);
  await gitea.connect(system, "1s");
  await system.addRelease("web");
  const render = { targetNamespace: "pr-${{ item.number }}", overrideNamespace: true };
  const spec = {
    serviceAccountName: "preview",
    source: { git: { repository: "apps", path: "web" } },
    render,
    createNamespace: {},
  };
  await system.apply(RELEASE_SETS, {
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata: { namespace: NS, name: "web" },
    spec: {
      clusters: { selector: {} },
      items: { pullRequests: { repository: "apps" } },
      onUnmatch: "Delete",
      template: { spec },
    },
  });

  await t.step("three pages are listed, without the fork and the AGit pull request", async () => {
    assert.equal(await until("a listing", readReason).then(() => until("entries", listNumbers)), "1,2,3");
    await until("the environments", async () => await listDeployed() === "default,pr-1,pr-2,pr-3");
  });

  await t.step("errors and truncated pages change no entry, and are reported", async () => {
    const faults: [(text: string) => Response, string][] = [
      [(text) => new Response(text.slice(0, 500)), "FetchFailed"],
      [(text) => new Response(text), "Succeeded"], // The first page without its link.
      [() => new Response("", { status: 502 }), "FetchFailed"],
      [() => Response.json([]), "Succeeded"],
      [() => new Response("", { status: 401 }), "AuthFailed"],
    ];
    for (const [corrupt, reason] of faults) {
      gitea.intercept = async ({ url }, respond) =>
        url.includes("/pulls?") ? corrupt(await (await respond()).text()) : respond();
      await until(reason, async () => await readReason() === reason);
      assert.equal(await listNumbers(), "1,2,3");
    }
    assert.equal(await listDeployed(), "default,pr-1,pr-2,pr-3");
    for (const command of ["status", "check"]) {
      assert.match((await runConvoy(system.ready.kubeconfig!, command)).out, /Cannot list pull requests/);
    }
  });

  await t.step("a commit is rolled out while the listing hangs", async () => {
    const hang = Promise.withResolvers<void>();
    using _release = { [Symbol.dispose]: hang.resolve };
    gitea.intercept = ({ url }, respond) => url.includes("/pulls?") ? hang.promise.then(respond) : respond();
    const commit = await system.repository.commit({ "README.md": "text" });
    await gitea.push(system, "main");
    await until("the status", async () => (await gitea.readStatuses(commit)).convoy === "success");
  });

  await t.step("closing removes the environment, but a pull request that is not found keeps it", async () => {
    await gitea.api("DELETE", `${REPO}/issues/3`);
    await until("the missing pull request", async () => await readReason() === "PullRequestMissing");
    await gitea.api("PATCH", `${REPO}/pulls/1`, { state: "closed" });
    await until("the removal", async () => await listDeployed() === "default,pr-2,pr-3");
    await gitea.api("DELETE", `${REPO}/branches/b`);
    await until("the removal with the branch", async () => await listDeployed() === "default,pr-3");
  });
});
