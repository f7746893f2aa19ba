/** Tests the comments and statuses of pull requests against local servers with the APIs of GitHub and GitLab. */
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import {
  CLUSTERS,
  formatPullRequestRef,
  GIT_REPOSITORIES,
  NOTIFICATIONS,
  type Plan,
  PLANS,
  PULL_REQUEST,
  PULL_REQUEST_COMMIT,
  RELEASE_SET,
  RELEASE_SETS,
  SECRETS,
} from "../../shared/api/mod.ts";
import {
  PLAN_BASE,
  PLAN_INPUTS,
  PLAN_SEQUENCE,
  type PlannedRelease,
  type PlanReport,
} from "../../shared/api/plan/mod.ts";
import { finishPlan } from "../../tests/support/apiserver/plans.ts";
import { FakeGitHost, TOKEN_USER } from "../../tests/support/git_host/fake_git_host.ts";
import { type Conditions, NotifierHarness } from "../../tests/support/notifier/harness.ts";

const TARGET = "git.example.com/team/apps@main";
const sha = (digit: string): string => digit.repeat(40);
const planned = (namespace: string, name: string): PlannedRelease => ({
  namespace,
  name,
  cluster: "c",
  action: "Update",
  consequences: [],
  diff: 0,
});
const change = (namespace: string, text: string): Partial<PlanReport> => ({
  releases: [planned(namespace, "web")],
  diffs: [{ objects: [], text }],
});

class Fixture {
  secret: object = {};
  #plans = 0;

  constructor(readonly h: NotifierHarness, readonly host: FakeGitHost) {}

  /** Lists pull requests, each with the digit of its head commit. */
  async list(heads: Record<number, string>): Promise<void> {
    const items = Object.entries(heads).map(([number, digit]) => ({
      number: +number,
      commit: sha(digit),
      branch: "b",
      labels: [],
    }));
    for (const { number } of items) this.host.set(number);
    const spec = { url: "https://git.example.com/team/apps", pullRequests: { type: this.host.type } };
    await this.h.put(GIT_REPOSITORIES, { name: "apps" }, spec, {
      artifact: { digest: "d", revision: `main@sha1:${sha("0")}`, lastUpdateTime: "2026-01-01T00:00:00Z" },
      pullRequests: { observedGeneration: 1, target: TARGET, items },
    });
  }

  async notify(fields: object = { plans: {} }, spec: object = {}): Promise<void> {
    const { type, apiURL, repository, token = "dummy" } = this.host;
    const commitStatus = { source: { name: "apps" }, repository, apiURL, context: "ci", ...fields };
    await this.h.addNotification("git", { type, commitStatus, ...spec }, { token, ...this.secret });
  }

  startPlan(pullRequest: number, digit: string, basis: object = {}): Promise<Plan> {
    const metadata = { name: `plan-${++this.#plans}`, annotations: { [PLAN_SEQUENCE]: `${this.#plans}`, ...basis } };
    return this.h.put<Plan>(PLANS, metadata, { source: { name: "apps" }, ref: sha(digit), pullRequest });
  }

  async finishPlan(pullRequest: number, digit: string, fields: Partial<PlanReport> = {}): Promise<void> {
    await finishPlan(this.h.system.client, await this.startPlan(pullRequest, digit), {
      headCommit: sha(digit),
      ...fields,
    });
  }

  /** Checks the statuses that were sent since the last call. */
  async expectStatuses(...expected: string[]): Promise<void> {
    await this.h.until(() => this.host.statuses.length >= expected.length);
    await this.h.settle();
    assert.deepEqual(
      this.host.statuses.splice(0).map(({ sha, context, state }) => `${sha[0]} ${context} ${state}`),
      expected,
    );
  }

  /** Waits for the text, and checks that Convoy has only this comment. */
  async expectComment(pattern: RegExp, number = 1): Promise<string> {
    const list = () =>
      this.host.comments.filter((comment) => comment.number === number && comment.author === TOKEN_USER);
    const { body } = await this.h.until(() => list().find(({ body }) => pattern.test(body)));
    assert.equal(list().length, 1);
    return body;
  }

  async expectReady(pattern: RegExp): Promise<void> {
    await this.h.until(async () => pattern.test((await this.h.read("git")).status!.conditions![0]!.message));
  }
}

function test(type: FakeGitHost["type"], name: string, run: (f: Fixture) => Promise<void>): void {
  Deno.test(`${type}: ${name}`, async () => {
    await using host: FakeGitHost = new FakeGitHost(type, "team/apps", () => h.clock.now()).listen();
    await using h = await NotifierHarness.start(host.origin);
    await run(new Fixture(h, host));
  });
}

for (const type of ["GitHub", "GitLab"] as const) {
  const [pending, failure, superseded] = type === "GitHub"
    ? ["pending", "failure", "error"]
    : ["running", "failed", "canceled"];

  test(type, "the comment and the status follow the head commit", async (f) => {
    await f.list({ 1: "a" });
    await f.notify({ plans: { uiURL: "https://convoy.example.com/" } });
    await f.expectStatuses(`a ci/plan ${pending}`);
    assert.equal(f.host.comments.length, 0);
    f.host.pipeline = 2;
    await f.finishPlan(1, "a", change("default", "+ä\n".repeat(50_000)));
    await f.expectComment(/\(https:\/\/convoy.example.com\/ui\/plans\/default\/apps\/1\)/);
    const pipelines = type === "GitLab" ? [2, 1] : [2];
    assert.deepEqual(f.host.statuses.map(({ pipeline }) => pipeline), pipelines);
    await f.expectStatuses(...pipelines.map(() => "a ci/plan success"));
    await f.finishPlan(1, "a", change("default", "+new base"));
    await f.expectComment(/new base/);

    await f.list({ 1: "b" });
    assert.doesNotMatch(await f.expectComment(/Planning commit `b/), /new base/);
    await f.expectStatuses(`b ci/plan ${pending}`);
    await f.list({ 1: "c" });
    await f.finishPlan(1, "b");
    await f.expectStatuses(`b ci/plan ${superseded}`, `c ci/plan ${pending}`);
    await f.finishPlan(1, "c", { notChecked: [{ message: "unreachable" }] });
    await f.expectStatuses(`c ci/plan ${failure}`);
    await f.list({ 1: "d" });
    await f.expectStatuses(`d ci/plan ${pending}`);
    await f.list({});
    await f.expectStatuses(`d ci/plan ${superseded}`);
    await f.expectComment(/no longer follows/);
    await f.h.until(async () => !(await f.h.read("git")).status!.pullRequests);
  });

  test(type, "one comment survives a lost response, a restart, a deletion and a copied marker", async (f) => {
    const { h, host } = f;
    const body = "<!-- convoy plan: ci -->\n\nA copy";
    if (type === "GitHub") host.token = "ghs_app";
    host.maxPageSize = 1;
    host.comments.push({ id: 1, number: 1, author: 99, body });
    host.intercept = async ({ method, url }, respond) => {
      const response = await respond();
      return method === "POST" && /(comments|notes)$/.test(url) ? new Response("", { status: 504 }) : response;
    };
    await f.list({ 1: "a" });
    await f.finishPlan(1, "a", change("default", "+first"));
    await f.notify();
    await h.until(async () =>
      (await h.read("git")).status!.pullRequests!.filter(({ state }) => state === "Success").length === 2
    );
    await f.expectComment(/first/);

    await h.stopNotifier();
    host.requests.length = 0;
    h.startNotifier();
    await h.system.client.delete(PLANS, { namespace: "default", name: "plan-1" });
    await f.expectStatuses("a ci/plan success");
    assert.deepEqual(host.requests, []);

    host.comments.pop();
    await f.finishPlan(1, "a", change("default", "+second\n/merge"));
    assert.doesNotMatch(await f.expectComment(/second/), /^\//m);
    assert.equal(host.comments[0]!.body, body);
  });

  test(type, "a rate limit postpones all posts, but a locked pull request only its own comment", async (f) => {
    const { h, host } = f;
    host.quota = { remaining: 0, resetAt: h.clock.now() + 120_000 };
    host.intercept = ({ method, url }, respond) =>
      method === "POST" && url.includes("/1/") ? new Response("", { status: 403 }) : respond();
    await f.list({ 1: "a", 2: "b" });
    await f.finishPlan(1, "a");
    await f.finishPlan(2, "b");
    await f.notify();
    await f.expectComment(/No changes/, 2);
    assert.match(host.requests[0]!, / (403|429)$/);
    assert.match(host.requests[1]!, / 20\d$/);
    await f.expectStatuses("a ci/plan success", "b ci/plan success");
    await f.expectReady(/^Cannot post the comment of pull request 1.*403/);
    host.intercept = undefined;
    await f.expectComment(/No changes/);
    await f.expectReady(/^The Secret is valid/);
  });
}

test("GitHub", "a plan goes only to the listed repository, and shows only the named namespaces", async (f) => {
  await f.list({ 1: "a" });
  await f.finishPlan(1, "a", change("payments", "+private"));
  await f.notify({ plans: {}, repository: "team/mirror" });
  await f.expectReady(/lists the pull requests of team\/apps/);
  assert.deepEqual(f.host.requests, []);
  await f.notify();
  assert.doesNotMatch(await f.expectComment(/also concerns 1 Release/), /private|payments/);
  await f.expectStatuses("a ci/plan success");
  const subject = { kind: "Release", namespace: "payments", name: "web" };
  const states = [["Limitation", "success"], ["Unavailable", "pending"], ["Failure", "failure"]] as const;
  for (const [index, [cause, state]] of states.entries()) {
    const baseCommit = sha(`${index + 1}`);
    await f.finishPlan(1, "a", {
      ...change("payments", "+private"),
      baseCommit,
      notChecked: [{ subject, cause, message: "m" }],
    });
    const status = await f.h.until(() =>
      f.host.statuses.find(({ description }) => description.includes(baseCommit.slice(0, 7)))
    );
    assert.equal(status.state, state);
  }
  await f.notify({ plans: { namespaces: ["payments"] } });
  await f.expectComment(/private/);
});

test("GitHub", "an environment reports on its own commit, once all of its Releases run it", async (f) => {
  const template = { spec: { serviceAccountName: "preview", source: { git: { repository: "apps" } } } };
  const items = { pullRequests: { repository: "apps" } };
  const where = "${{ item.number < 3 }}";
  await f.h.put(RELEASE_SETS, { name: "web" }, { clusters: { selector: {} }, items, where, template });
  for (const name of ["x", "y"]) await f.h.put(CLUSTERS, { name }, { kubeconfigSecretRef: { name } });
  const deploy = (name: string, number: number, digit: string, conditions: Conditions = {}) => {
    const ref = formatPullRequestRef({ source: "default/apps", number, target: TARGET });
    const annotations = { [PULL_REQUEST]: ref, [PULL_REQUEST_COMMIT]: sha(digit) };
    return f.h.setRelease(name, conditions, {
      metadata: { labels: { [RELEASE_SET]: "web" }, annotations },
      spec: { cluster: { name: name.at(-1) } },
    });
  };
  await f.list({ 1: "a", 2: "b", 3: "c" });
  await f.h.setRelease("main", {}, { status: { source: { revision: `main@sha1:${sha("0")}` } } });
  await deploy("web-1-x", 1, "a");
  await deploy("web-2-x", 2, "b", { Applied: "False:RenderFailed" });
  await f.notify({});
  await f.expectStatuses("0 ci success", "a ci/preview pending", "b ci/preview failure");
  await deploy("web-1-y", 1, "a");
  await f.expectStatuses("a ci/preview success");
  await f.list({ 1: "d", 2: "e" });
  await f.expectStatuses("d ci/preview pending", "e ci/preview pending");
  assert.equal(f.host.comments.length, 0);
});

test("GitHub", "a success names its base, and ends with the next Plan and before the limit of statuses", async (f) => {
  const { h, host } = f;
  await f.list({ 1: "a", 2: "b" });
  await f.finishPlan(1, "a", { baseCommit: sha("0") });
  await f.finishPlan(2, "b", { notChecked: [{ message: "unreachable" }] });
  await f.notify();
  assert.match((await h.until(() => host.statuses[0])).description, /^Base 0000000\. No changes/);
  await f.expectStatuses("a ci/plan success", "b ci/plan failure");
  await f.startPlan(2, "b");
  await f.startPlan(1, "a");
  await f.expectStatuses("a ci/plan pending");
  await f.expectComment(/No changes/);

  await h.stopNotifier();
  const notification = await h.read("git");
  notification.status!.pullRequests!.find(({ number, type }) => number === 1 && type === "Plan")!.count = 899;
  await h.system.client.update(NOTIFICATIONS, notification, { subresource: "status" });
  h.startNotifier();
  await f.finishPlan(1, "a", { baseCommit: sha("1") });
  await f.expectStatuses("a ci/plan success");
  await f.startPlan(1, "a");
  await f.expectStatuses("a ci/plan failure");
  await f.finishPlan(1, "a", { baseCommit: sha("2") });
  await f.expectStatuses();
  await f.finishPlan(1, "c");
  await f.list({ 1: "c" });
  await f.expectStatuses("c ci/plan success");
});

test("GitHub", "the Secret of a GitRepository posts, with a password or as a GitHub App", async (f) => {
  const { host } = f;
  host.token = "personal";
  f.secret = { token: "", username: "git", password: "personal\n" };
  await f.list({ 1: "a" });
  await f.notify();
  await f.expectStatuses("a ci/plan pending");

  const granted = ["statuses"];
  host.token = "ghs_first";
  host.intercept = async (request, respond) => {
    if (!request.url.endsWith("/app/installations/2/access_tokens")) return respond();
    const isGranted = Object.keys((await request.json()).permissions).every((name) => granted.includes(name));
    return Response.json({ token: host.token }, { status: isGranted ? 201 : 422 });
  };
  const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ type: "pkcs1", format: "pem" });
  const app = { token: "", password: "", githubAppID: "1", githubAppInstallationID: "2", githubAppPrivateKey: key };
  f.secret = { ...app, githubAppBaseURL: host.apiURL };
  await f.notify();
  await f.finishPlan(1, "a");
  await f.expectStatuses("a ci/plan success");
  await f.expectReady(/^Cannot post the comment .* give the app the permissions pull_requests: write/);
  granted.push("pull_requests");
  await f.expectComment(/No changes/);
  host.token = "ghs_second";
  await f.list({ 1: "b" });
  await f.expectStatuses("b ci/plan pending");

  await using other = new FakeGitHost().listen();
  f.secret = { ...app, githubAppBaseURL: other.apiURL };
  await f.notify({});
  await f.expectReady(/"githubAppBaseURL" .* is not allowed/);
  await f.h.system.client.delete(SECRETS, { namespace: "default", name: "git" });
  f.secret = { token: "", identity: "a key", password: "its passphrase" };
  await f.notify();
  await f.expectReady(/needs the key "token"/);
  assert.deepEqual(other.requests, []);
});

test("GitHub", "a success is withdrawn first, and an unchanged result is refreshed last", async (f) => {
  const { h, host } = f;
  await f.list({ 1: "a", 3: "c" });
  await f.finishPlan(1, "a");
  await f.finishPlan(3, "c");
  await f.notify();
  await f.expectComment(/No changes/, 3);
  await f.expectStatuses("a ci/plan success", "c ci/plan success");
  await h.stopNotifier();
  await f.list({ 1: "a", 2: "b", 3: "c" });
  await f.finishPlan(1, "a", { baseCommit: sha("1") });
  await f.finishPlan(2, "b");
  await f.startPlan(3, "c");
  host.requests.length = 0;
  h.startNotifier();
  const listWrites = () => host.requests.flatMap((line) => /^P.*apps\/(\w+\/.)/.exec(line)?.[1] ?? []);
  await h.until(() => listWrites().length === 4);
  assert.deepEqual(listWrites(), ["statuses/c", "statuses/b", "issues/2", "statuses/a"]);
});

test("GitHub", "a success stands during the next Plan only if its inputs are known to be the same", async (f) => {
  const start = (base: string, inputs: string) =>
    f.startPlan(1, "a", { [PLAN_BASE]: sha(base), [PLAN_INPUTS]: inputs });
  const finish = (plan: Plan, base: string) =>
    finishPlan(f.h.system.client, plan, { headCommit: sha("a"), baseCommit: sha(base) });
  await f.list({ 1: "a" });
  await finish(await start("1", "x"), "1");
  await f.notify();
  await f.expectStatuses("a ci/plan success");
  await start("2", "x");
  await f.expectStatuses();
  const changed = await start("3", "y");
  await f.expectStatuses("a ci/plan pending");
  await finish(changed, "4");
  await f.expectStatuses("a ci/plan success");
  await start("5", "y");
  await f.expectStatuses("a ci/plan pending");
});
