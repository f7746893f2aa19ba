/** Tests the status of a pull request's environment. */
import assert from "node:assert/strict";
import {
  CLUSTERS,
  formatPullRequestRef,
  GIT_REPOSITORIES,
  GRANTS,
  PULL_REQUEST,
  PULL_REQUEST_COMMIT,
  RELEASE_SET,
  RELEASE_SETS,
  RESTORED,
} from "../../shared/api/mod.ts";
import { FakeGitHost } from "../../tests/support/git_host/fake_git_host.ts";
import { type Conditions, NotifierHarness } from "../../tests/support/notifier/harness.ts";

const TARGET = "git.example.com/team/apps@main";
const COMMIT = "a".repeat(40);
const TEMPLATE = { spec: { serviceAccountName: "preview", source: { git: { repository: "apps" } } } };

class Environment {
  constructor(readonly h: NotifierHarness, readonly host: FakeGitHost) {}

  async list(labels: string[] = []): Promise<void> {
    const items = [{ number: 1, commit: COMMIT, branch: "b", labels }];
    const spec = { url: "https://git.example.com/team/apps", pullRequests: { type: "GitHub" } };
    const pullRequests = { observedGeneration: 1, target: TARGET, items };
    await this.h.put(GIT_REPOSITORIES, { name: "apps" }, spec, { pullRequests });
  }

  async addCluster(name: string, namespace = "default"): Promise<void> {
    await this.h.put(CLUSTERS, { name, namespace }, { kubeconfigSecretRef: { name } });
  }

  async addSet(name: string, fields: object = {}, status?: object): Promise<void> {
    const spec = { clusters: { selector: {} }, items: { pullRequests: { repository: "apps" } }, template: TEMPLATE };
    await this.h.put(RELEASE_SETS, { name }, { ...spec, ...fields }, status);
  }

  async deploy(
    set: string,
    cluster: string,
    options: { labels?: object; annotations?: object; conditions?: Conditions; repository?: string } = {},
  ): Promise<void> {
    const ref = formatPullRequestRef({ source: "default/apps", number: 1, target: TARGET });
    const annotations = { [PULL_REQUEST]: ref, [PULL_REQUEST_COMMIT]: COMMIT, ...options.annotations };
    await this.h.setRelease(`${set}-1-${cluster}`, options.conditions, {
      metadata: { labels: { [RELEASE_SET]: set, ...options.labels }, annotations },
      spec: { cluster: { name: cluster }, source: { git: { repository: options.repository ?? "apps" } } },
      status: { attemptedRevision: `sha1:${COMMIT}` },
    });
  }

  async notify(selector: object = {}): Promise<void> {
    const { type, apiURL, repository, token = "dummy" } = this.host;
    const commitStatus = { source: { name: "apps" }, repository, apiURL };
    await this.h.addNotification("git", { type, commitStatus, releases: { selector } }, { token });
  }

  /** Checks the states that were sent since the last call. */
  async expect(...states: string[]): Promise<void> {
    await this.h.until(() => this.host.statuses.length >= states.length);
    await this.h.settle();
    assert.deepEqual(this.host.statuses.splice(0).map(({ state }) => state), states);
  }
}

/** Starts with the set `web`, which has rolled the pull request out to the only Cluster, `x`. */
function test(name: string, run: (e: Environment) => Promise<void>): void {
  Deno.test(name, async () => {
    await using host: FakeGitHost = new FakeGitHost("GitHub", "team/apps", () => h.clock.now()).listen();
    await using h = await NotifierHarness.start(host.origin);
    const e = new Environment(h, host);
    await e.list();
    await e.addCluster("x");
    await e.addSet("web", {}, { releases: { total: 1, succeeded: 1 } });
    await e.deploy("web", "x", { labels: { tier: "b" } });
    await run(e);
  });
}

test("a set counts exactly while its `where` selects the pull request, whatever its status says", async (e) => {
  await e.addSet("db", { where: '${{ "db" in item.labels }}' }, { releases: { total: 0, succeeded: 0 } });
  await e.list(["db"]);
  await e.notify();
  await e.expect("pending");
  await e.list();
  await e.expect("success");
  await e.list(["db"]);
  await e.expect("pending");
  await e.deploy("db", "x");
  await e.expect("success");
  await e.addCluster("y");
  await e.expect("pending");
});

test("a Notification selects missing Releases by their expanded labels", async (e) => {
  const withTier = (tier: string) => ({
    template: { ...TEMPLATE, metadata: { labels: { tier } } },
    overrides: [{ configMap: { name: "values" } }],
  });
  await e.addSet("db", withTier("${{ item.branch }}"));
  await e.addSet("unreported", withTier("${{ cluster.name }}"));
  await e.addSet("unreported-invalid", { where: "${{ item.labels[0] == 'a' }}" });
  await e.notify({ matchLabels: { tier: "b" } });
  await e.expect("pending");
  await e.deploy("db", "x", { labels: { tier: "b" } });
  await e.expect("success");
  await e.addSet("invalid", withTier("${{ item.labels[0] }}"));
  await e.expect("pending");
});

test("a set counts only if it selects the pull request and a Cluster that it may use", async (e) => {
  await e.addCluster("y", "convoy-system");
  await e.addSet("granted", { clusters: { namespace: "convoy-system", selector: {} } });
  await e.addSet("nowhere", { clusters: { selector: { matchLabels: { region: "none" } } } });
  await e.addSet("labeled", { items: { pullRequests: { repository: "apps", labels: ["large"] } } });
  await e.addSet("other", { items: { pullRequests: { repository: "other" } } });
  await e.notify();
  await e.expect("success");
  await e.h.put(GRANTS, { name: "previews", namespace: "convoy-system" }, {
    namespaces: ["default"],
    clusters: { names: ["y"] },
    serviceAccounts: [{ namespace: "default", name: "preview" }],
    targetNamespaces: ["web"],
  });
  await e.expect("pending");
});

test("a restored Release reports a failure to render, but not the success in its backup", async (e) => {
  const annotations = { [RESTORED]: '{"revision":1}' };
  await e.deploy("web", "x", { annotations });
  await e.notify();
  await e.expect("pending");
  await e.deploy("web", "x", { annotations, conditions: { Applied: "False:RestoreBlocked" } });
  await e.expect();
  await e.deploy("web", "x", { annotations, conditions: { Applied: "False:RenderFailed" } });
  await e.expect("failure");
  await e.deploy("web", "x");
  await e.expect("success");

  // The same applies if the Release reads its files from the commit.
  await e.h.put(GIT_REPOSITORIES, { name: "head" }, {
    url: "https://git.example.com/team/apps",
    ref: { commit: COMMIT },
  });
  await e.deploy("web", "y", { annotations, conditions: { Applied: "False:RenderFailed" }, repository: "head" });
  await e.expect("failure");
});
