/** Tests the listing against local servers with the APIs of GitHub and GitLab. */
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import {
  findRemovalReason,
  getPullRequests,
  type GitRepository,
  gitRepositorySpec,
  type PullRequestRef,
} from "../../../../shared/api/mod.ts";
import { HostAllowlist } from "../../../../shared/base/net/mod.ts";
import type { RoleContext } from "../../../../shared/role/mod.ts";
import { FakeClock } from "../../../../tests/support/base/fake_clock.ts";
import { FakeGitHost } from "../../../../tests/support/git_host/fake_git_host.ts";
import { findDefaultAddress } from "../../../common/git_host/mod.ts";
import { PullRequestLister } from "./lister.ts";

const HOUR = 3_600_000;

class Fixture {
  readonly clock = new FakeClock(Date.UTC(2026, 0, 1));
  readonly host: FakeGitHost;
  readonly deployed: PullRequestRef[] = [];
  readonly repository = { metadata: { namespace: "default", name: "apps", uid: "1", generation: 0 } } as GitRepository;
  secret: Record<string, string> = { username: "git", password: "dummy" };
  writes = 0;
  #lister!: PullRequestLister;

  constructor(type: FakeGitHost["type"], settings: object = {}) {
    this.host = new FakeGitHost(type, type === "GitLab" ? "team/sub/apps" : "team/apps", () => this.clock.now())
      .listen();
    this.host.token = "dummy";
    this.configure(settings);
    this.restart();
  }

  configure(settings: object, spec: object = {}): void {
    const { origin, repository, type } = this.host;
    const defaults = { url: `${origin}/${repository}.git`, ref: { branch: "main" }, secretRef: { name: "git" } };
    this.repository.spec = gitRepositorySpec.parse({ ...defaults, pullRequests: { type, ...settings }, ...spec });
    this.repository.metadata.generation!++;
  }

  restart(allowedHosts: string[] = []): void {
    const encode = () => Object.fromEntries(Object.entries(this.secret).map(([key, value]) => [key, btoa(value)]));
    const client = { get: (_: unknown, metadata: object) => Promise.resolve({ metadata, data: encode() }) };
    const options = { notificationHosts: new HostAllowlist(allowedHosts) };
    const ctx = { client, options, clock: this.clock, events: { event() {} } } as unknown as RoleContext;
    this.#lister = new PullRequestLister(ctx, {
      get: () => this.repository,
      listDeployed: () => this.deployed,
      requestWrite: () => this.writes++,
    });
  }

  /** Returns the condition's reason, the listed numbers, and the evidence for removing deployed pull requests. */
  async poll(): Promise<string> {
    this.host.requests.length = 0;
    await this.#lister.reconcile("default/apps", new AbortController().signal);
    const status = this.repository.status = this.#lister.amendStatus(this.repository, this.repository.status ?? {});
    const listing = getPullRequests(this.repository);
    const removals = this.deployed.flatMap((ref) => {
      const reason = findRemovalReason(listing, ref, ["preview"]);
      return reason ? `${ref.number}:${reason}` : [];
    });
    return [
      status.conditions?.[0]?.reason ?? "None",
      ...listing?.items.map(({ number }) => number) ?? ["unknown"],
      ...removals,
    ].join(" ");
  }

  /** Opens labeled pull requests, each with a Release. */
  async deploy(...numbers: number[]): Promise<void> {
    for (const number of numbers) this.host.set(number, { labels: ["preview"] });
    await this.poll();
    const { target } = getPullRequests(this.repository)!;
    this.deployed.push(...numbers.map((number) => ({ source: "default/apps", number, target })));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.host[Symbol.asyncDispose]();
  }
}

const isList = ({ url }: Request): boolean => url.includes("state=");

for (const type of ["GitHub", "GitLab"] as const) {
  Deno.test(`${type}: all pages are listed without forks, and an unchanged list writes nothing`, async () => {
    await using f = new Fixture(type);
    assert.equal(await f.poll(), "Succeeded");
    f.host.maxPageSize = 2;
    for (const number of [1, 2, 3, 4]) f.host.set(number);
    f.host.set(5, { isFork: true });
    f.host.set(6, { base: "other" });
    f.host.set(7, { state: "merged" });
    assert.equal(await f.poll(), "Succeeded 1 2 3 4");
    assert.doesNotMatch(JSON.stringify(f.repository.status), /title/);
    assert.equal(await f.poll(), "Succeeded 1 2 3 4");
    assert.deepEqual(f.host.requests.map((request) => request.slice(-3)), ["304", "304", "304", "304"]);
    assert.equal(f.writes, 2);
  });

  Deno.test(`${type}: only a read of the pull request removes it or its label`, async () => {
    await using f = new Fixture(type);
    await f.deploy(1, 2, 3);
    const lists: [(text: string) => Response, string][] = [
      [() => Response.json([]), "Succeeded"],
      [(text) => new Response(text.replaceAll("preview", "other")), "Succeeded"],
      [(text) => new Response(text.slice(0, 100)), "FetchFailed"],
      [() => Response.json([{}]), "FetchFailed"],
      [() => new Response("", { status: 404 }), "NotFound"],
      [() => new Response("", { status: 401 }), "AuthFailed"],
    ];
    for (const [corrupt, reason] of lists) {
      f.host.intercept = async (request, respond) =>
        isList(request) ? corrupt(await (await respond()).text()) : respond();
      assert.equal(await f.poll(), `${reason} 1 2 3`);
    }
    f.host.set(1, { state: "closed" });
    f.host.set(2, { labels: [] });
    f.host.set(3, { base: "other" });
    f.host.set(4);
    f.host.intercept = (request, respond) => isList(request) ? respond() : new Response("", { status: 502 });
    assert.equal(await f.poll(), "FetchFailed 1 2 3 4");
    f.host.intercept = undefined;
    assert.equal(await f.poll(), "Succeeded 2 4 1:Closed 2:Unlabeled 3:Retargeted");
    f.host.set(1, { state: "open" });
    assert.equal(await f.poll(), "Succeeded 1 2 4 2:Unlabeled 3:Retargeted");
  });

  Deno.test(`${type}: no request is sent until a rate limit has ended`, async () => {
    await using f = new Fixture(type);
    for (const remaining of [0, 2]) {
      f.host.set(remaining ? 2 : 1);
      f.host.branches.set("gh-readonly-queue/main/pr-1-a", `${remaining}`.repeat(40));
      f.host.quota = { remaining, resetAt: f.clock.now() + 600_000 };
      assert.equal(await f.poll(), remaining ? "Succeeded 1 2" : "RateLimited unknown");
      await f.clock.advance(599_000);
      await f.poll();
      assert.deepEqual(f.host.requests, []);
      await f.clock.advance(1000);
      assert.match(await f.poll(), /^Succeeded 1/);
    }
  });

  Deno.test(`${type}: a commit renews maxAge, but a comment, a restart or a future date does not`, async () => {
    await using f = new Fixture(type, { maxAge: "2h" });
    f.host.set(2, { committedAt: f.clock.now() + 9000 * HOUR });
    await f.deploy(1, 2);
    await f.clock.advance(HOUR);
    f.host.comments.push({ id: 1, number: 1, author: 1, body: "" });
    assert.equal(await f.poll(), "Succeeded 1 2");
    await f.clock.advance(HOUR);
    assert.equal(await f.poll(), "Succeeded 1:Expired 2:Expired");
    f.restart();
    f.host.set(1, { commit: "b".repeat(40) });
    assert.equal(await f.poll(), "Succeeded 1 2:Expired");
  });
}

Deno.test("a recreated repository reads the pull requests of its Releases, and a repointed one removes none", async () => {
  await using f = new Fixture("GitLab");
  await f.deploy(1, 2, 3, 4);
  delete f.repository.status;
  f.repository.metadata.uid = "2";
  f.host.set(2, { state: "merged" });
  f.host.set(3, { state: "locked" });
  f.host.pulls.delete(4);
  f.host.intercept = (request, respond) => isList(request) ? Response.json([]) : respond();
  assert.equal(await f.poll(), "PullRequestMissing 1 3 2:Closed");
  f.host.intercept = undefined;
  f.configure({ repository: "team/typo" });
  assert.equal(await f.poll(), "NotFound unknown");
  f.configure({}, { ref: { branch: "other" } });
  assert.equal(await f.poll(), "Succeeded");
  f.configure({}, { ref: { commit: "a".repeat(40) } });
  assert.equal(await f.poll(), "None unknown");
  assert.deepEqual(f.host.requests, []);
});

Deno.test("an unreadable merge queue keeps its entries, and delays no pull request", async () => {
  await using f = new Fixture("GitHub");
  const commit = "b".repeat(40);
  f.host.set(1);
  f.host.branches.set(`gh-readonly-queue/main/pr-1-${commit}`, commit);
  await f.poll();
  let status = 502;
  f.host.intercept = (request, respond) => isList(request) ? respond() : new Response("", { status });
  f.host.set(2);
  assert.equal(await f.poll(), "FetchFailed 1 2");
  assert.deepEqual(getPullRequests(f.repository)!.mergeQueue, [{ number: 1, commit }]);
  status = 403;
  assert.equal(await f.poll(), "Succeeded 1 2");
});

Deno.test("the limit skips new pull requests and evicts none", async () => {
  await using f = new Fixture("GitHub", { limit: 2, labels: ["preview"] });
  await f.deploy(2, 3);
  for (const number of [1, 4]) f.host.set(number, { labels: ["preview"] });
  f.host.set(5);
  assert.equal(await f.poll(), "LimitReached 2 3");
  assert.equal(getPullRequests(f.repository)!.skipped, 2);
  f.host.set(2, { labels: [] });
  assert.equal(await f.poll(), "LimitReached 3 4 2:Unlabeled");
  f.configure({ limit: 1, labels: ["preview"] });
  assert.equal(await f.poll(), "LimitReached 3 4 2:Unlabeled");
});

Deno.test("a sync request is handled by a later listing or a failure, but not by an earlier success", async () => {
  await using f = new Fixture("GitHub");
  const sync = async (id: string): Promise<string[] | undefined> => {
    f.repository.status = { ...f.repository.status, handledSyncRequests: [id] };
    await f.poll();
    return getPullRequests(f.repository)!.handledSyncRequests;
  };
  f.host.quota = { remaining: 1, resetAt: f.clock.now() + HOUR };
  assert.deepEqual(await sync("a"), ["a"]);
  assert.deepEqual(await sync("b"), ["a"]);
  await f.clock.advance(HOUR);
  f.host.token = "revoked";
  assert.deepEqual(await sync("c"), ["c"]);
});

Deno.test("endless pages and oversized entries fail the listing and keep the last one", async () => {
  await using f = new Fixture("GitHub");
  await f.deploy(1);
  f.host.set(2, { labels: Array(300).fill("x".repeat(1000)) });
  assert.equal(await f.poll(), "TooLarge 1");
  f.host.intercept = ({ url }) => Response.json([], { headers: { link: `<${url}>; rel="next"` } });
  assert.equal(await f.poll(), "FetchFailed 1");
});

Deno.test("a token goes to no link, redirect or apiURL of another origin, and a key's password nowhere", async () => {
  await using f = new Fixture("GitHub");
  await using other = new FakeGitHost().listen();
  f.host.maxPageSize = 1;
  f.host.intercept = async (_, respond) => {
    const response = await respond();
    response.headers.set("link", response.headers.get("link")?.replaceAll(f.host.origin, other.origin) ?? "");
    return response;
  };
  await f.deploy(1, 2);
  f.host.intercept = () => Response.redirect(other.apiURL);
  assert.equal(await f.poll(), "FetchFailed 1 2");
  f.configure({ apiURL: other.apiURL });
  assert.equal(await f.poll(), "HostNotAllowed unknown");
  f.restart([other.origin]);
  const ssh = { url: "git@git.example.com:team/apps.git" };
  f.configure({ apiURL: other.apiURL }, ssh);
  assert.equal(await f.poll(), "SecretMissing unknown");
  assert.deepEqual(other.requests, []);
  f.secret = { token: other.token = "api" };
  f.configure({ apiURL: other.apiURL, secretRef: { name: "api" } }, ssh);
  assert.equal(await f.poll(), "Succeeded");
});

Deno.test("a GitHub App gets a token that reads pull requests, and replaces a revoked one", async () => {
  await using f = new Fixture("GitHub");
  const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ type: "pkcs1", format: "pem" });
  f.secret = {
    githubAppID: "1",
    githubAppInstallationID: "2",
    githubAppPrivateKey: `${key}`,
    githubAppBaseURL: f.host.apiURL,
  };
  f.host.intercept = async (request, respond) => {
    if (!request.url.endsWith("/app/installations/2/access_tokens")) return respond();
    assert.deepEqual(await request.json(), { permissions: { contents: "read", pull_requests: "read" } });
    return Response.json({ token: f.host.token }, { status: 201 });
  };
  assert.equal(await f.poll(), "Succeeded");
  f.host.token = "ghs_second";
  assert.equal(await f.poll(), "AuthFailed");
  assert.equal(await f.poll(), "Succeeded");
});

Deno.test("the address of the API follows from the Git URL", () => {
  const cases = [
    ["GitHub", "https://github.com/team/apps.git", "https://api.github.com", "team/apps"],
    ["GitHub", "ssh://git@ssh.github.com:443/team/apps", "https://api.github.com", "team/apps"],
    ["GitHub", "https://shop.ghe.com/team/apps/", "https://api.shop.ghe.com", "team/apps"],
    ["GitHub", "git@git.example.com:team/apps.git", "https://git.example.com/api/v3", "team/apps"],
    ["GitLab", "ssh://git@git.example.com:2222/a/b/c.git", "https://git.example.com/api/v4", "a/b/c"],
    ["Gitea", "http://example.com:3000/git/team/apps", "http://example.com:3000/git/api/v1", "team/apps"],
  ] as const;
  for (const [type, url, apiURL, repository] of cases) {
    assert.deepEqual(findDefaultAddress(type, url), { apiURL, repository });
  }
  assert.equal(findDefaultAddress("Gitea", "file:///srv/apps"), undefined);
});

for (const type of ["GitHub", "GitLab"] as const) {
  Deno.test(`${type}: a token is reported from a week before it expires until it is replaced`, async () => {
    await using f = new Fixture(type);
    f.host.tokenExpiresAt = Date.UTC(2026, 0, 10);
    const readWarning = async () => {
      await f.poll();
      return f.repository.status!.conditions!.find(({ type }) => type === "CredentialsExpiring")?.message ?? "";
    };
    assert.equal(await readWarning(), "");
    await f.clock.advance(49 * HOUR);
    assert.match(await readWarning(), /^The token in Secret default\/git expires at 2026-01-10T00:00:00Z/);
    assert.equal(f.host.requests.filter((request) => request.includes("tokens")).length, 0);
    await f.clock.advance(7 * 24 * HOUR);
    f.host.token = "renewed";
    assert.match(await readWarning(), /expired at/);
    f.restart();
    assert.match(await readWarning(), /expired at/);
    f.secret = { token: "renewed" };
    f.host.tokenExpiresAt = undefined;
    assert.equal(await readWarning(), "");
  });
}
