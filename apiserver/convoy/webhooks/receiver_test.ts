/** Tests the webhook receiver over TLS with requests in each Git provider's format. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { createHmac } from "node:crypto";
import { request } from "node:https";
import {
  API_VERSION,
  FETCH_REQUESTED_AT,
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  OCI_REGISTRIES,
  type OCIRegistry,
  ORIGINAL_REPOSITORY_ANNOTATION,
  type Secret,
  SECRETS,
} from "../../../shared/api/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../../tests/support/base/mod.ts";
import { withServer } from "../../../tests/support/apiserver/server.ts";
import { normalizeGitUrl } from "../../../shared/base/net/mod.ts";
import { readPush } from "./push.ts";
import { verifyWebhookSignature } from "./signature.ts";
import {
  bitbucketCloud,
  bitbucketDataCenter,
  gitea,
  github,
  gitlab,
  gitlabSigned,
  type WebhookRequest,
} from "../../../tests/support/apiserver/webhook_requests.ts";

const SECRET = { namespace: "convoy-system", name: "convoy-hooks" };

interface Fixture {
  admin: KubeClient;
  token: string;
  secret: string;
  call(call: Partial<WebhookRequest> & { method?: string; token?: string }): Promise<string>;
  add(name: string, spec: Partial<GitRepository["spec"]> & { url: string }): Promise<void>;
  /** Returns the GitRepositories whose fetch annotation changed since the previous call. */
  fetchRequests(): Promise<string[]>;
}

function test(name: string, run: (fixture: Fixture) => Promise<void>): void {
  Deno.test(`webhooks: ${name}`, () =>
    withServer({}, async (server, as) => {
      const admin = await as("root", "system:masters");
      const { data } = await admin.get<Secret>(SECRETS, SECRET);
      const [token, secret] = ["token", "secret"].map((key) => Buffer.from(data![key]!, "base64").toString());
      const seen = new Map<string, string>();
      await run({
        admin,
        token: token!,
        secret: secret!,
        call: ({ headers = {}, body = "", method = "POST", token: other = token }) =>
          new Promise((resolve, reject) => {
            const url = new URL(`${server.url}/hook/${other}`);
            const sent = request(url, { method, headers, ca: server.caPem, agent: false }, (response) => {
              let text = `${response.statusCode} `;
              response.on("data", (part) => text += part).on("end", () => resolve(text.trim()));
            });
            sent.on("error", reject).end(body);
          }),
        async add(name, spec) {
          const object = {
            apiVersion: API_VERSION,
            kind: "GitRepository",
            metadata: { name, namespace: "default" },
            spec,
          };
          await admin.create(GIT_REPOSITORIES, object);
          await server.settled();
        },
        async fetchRequests() {
          const { items } = await admin.list<GitRepository>(GIT_REPOSITORIES, { namespace: "default" });
          const now = items.map((
            repository,
          ) => [repository.metadata.name!, repository.metadata.annotations?.[FETCH_REQUESTED_AT] ?? ""]);
          const changed = now.filter(([name, at]) => at !== (seen.get(name!) ?? ""));
          for (const [name, at] of now) seen.set(name!, at!);
          return changed.map(([name]) => name!).sort();
        },
      });
    }));
}

/** Waits until the receiver's watch has observed the GitRepository with this URL. */
const waitUntilIndexed = (fixture: Fixture, url: string) =>
  eventually(async () => (await fixture.call({ body: JSON.stringify({ url }) })).startsWith("202"));

test("a push wakes a ReleaseSet's copy of a repository only until that has its commit", async (fixture) => {
  const url = "https://git.example.com/team/copied.git";
  for (const [name, status] of Object.entries({ fetched: "True", missing: "False" })) {
    await fixture.add(name, { url, ref: { commit: "a".repeat(40) } });
    const key = { namespace: "default", name };
    const metadata = { annotations: { [ORIGINAL_REPOSITORY_ANNOTATION]: "apps" } };
    await fixture.admin.patch(GIT_REPOSITORIES, key, { type: "merge", body: { metadata } });
    const conditions = [{
      type: "Ready",
      status,
      reason: "Any",
      message: "",
      lastTransitionTime: "2026-01-01T00:00:00Z",
    }];
    await fixture.admin.patch(GIT_REPOSITORIES, key, { type: "merge", body: { status: { conditions } } }, {
      subresource: "status",
    });
  }
  await fixture.add("apps", { url });
  assert.match(await fixture.call({ body: JSON.stringify({ url }) }), /^202/);
  assert.deepEqual(await fixture.fetchRequests(), ["apps", "missing"]);
});

test("a push from each provider requests a fetch only for GitRepositories with a matching URL and ref", async (fixture) => {
  const calls = {
    github: github(fixture.secret),
    "github, as a form": github(fixture.secret, { form: true }),
    gitlab: gitlab(fixture.secret),
    "gitlab, signed": gitlabSigned(fixture.secret, Date.now()),
    gitea: gitea(fixture.secret),
    "bitbucket cloud": bitbucketCloud(fixture.secret),
    "bitbucket data center": bitbucketDataCenter(fixture.secret, { links: true }),
    "bitbucket data center without links": bitbucketDataCenter(fixture.secret, { links: false }),
  };
  await fixture.add("a-ssh", { url: "ssh://git@git.example:7999/team/shop.git", ref: { branch: "main" } });
  await fixture.add("b-https", { url: "https://git.example/team/shop", ref: { branch: "main" } });
  await fixture.add("c-scp", { url: "git@git.example:team/shop.git" });
  await fixture.add("d-branch", { url: "https://git.example/team/shop", ref: { branch: "next" } });
  await fixture.add("e-tag", { url: "https://git.example/team/shop", ref: { semver: "*" } });
  await fixture.add("f-other", { url: "https://git.example/team/shop2" });
  await fixture.add("g-suspended", { url: "https://git.example/team/shop", suspend: true });
  await fixture.add("z", { url: "https://git.example/last" });
  await waitUntilIndexed(fixture, "https://git.example/last");
  await fixture.fetchRequests();
  for (const [service, call] of Object.entries(calls)) {
    assert.equal(await fixture.call(call), "202 Requested a fetch of 3 GitRepositories", service);
    assert.deepEqual(await fixture.fetchRequests(), ["a-ssh", "b-https", "c-scp"], service);
  }
  const plain = JSON.stringify({ url: "https://git.example/team/shop", ref: "refs/tags/v2" });
  assert.match(await fixture.call({ body: plain }), /^202 Requested a fetch of 1 GitRepository/);
  assert.deepEqual(await fixture.fetchRequests(), ["e-tag"]);
  assert.match(await fixture.call({ body: plain.replace("shop", "none") }), /^200 No GitRepository matches/);
});

test("accepts curl's form content type, a large GitHub push and an Azure DevOps push", async (fixture) => {
  const url = "https://git.example/org/team/_git/shop";
  await fixture.add("a-next", { url, ref: { branch: "next" } });
  await fixture.add("b-default", { url });
  await fixture.add("z", { url: "https://git.example/last" });
  await waitUntilIndexed(fixture, "https://git.example/last");
  await fixture.fetchRequests();
  const ref = "refs/heads/main";
  const repository = { clone_url: url, default_branch: "main" };
  const payload = { ref, repository, commits: [{ added: Array(100_000).fill("a/".repeat(25)) }] };
  const resource = { refUpdates: [{ name: ref }], repository: { remoteUrl: url, defaultBranch: ref } };
  const calls = [
    { headers: { "content-type": "application/x-www-form-urlencoded" }, body: JSON.stringify({ url, ref }) },
    github(fixture.secret, { payload }),
    github(fixture.secret, { payload, form: true }),
    { headers: { "content-type": "application/json" }, body: JSON.stringify({ eventType: "git.push", resource }) },
  ];
  for (const call of calls) {
    assert.match(await fixture.call(call), /^202/);
    assert.deepEqual(await fixture.fetchRequests(), ["b-default"]);
  }
  assert.match(await fixture.call({ ...calls[1], token: "wrong" }), /^413/);
  assert.match(await fixture.call({ body: `{"a": [${"0,".repeat(1_000_000)}0]}` }), /^413 .* limit of 1000000 values/);
});

test("rejects an invalid signature or token, and unsigned requests from a provider", async (fixture) => {
  await fixture.add("a", { url: "https://git.example/team/shop" });
  await waitUntilIndexed(fixture, "https://git.example/team/shop");
  await fixture.fetchRequests();
  const wrong = [github, gitlab, gitea, bitbucketCloud].map((service) => service("other"));
  for (const call of wrong) assert.match(await fixture.call(call), /^401 Invalid signature or token: .*convoy-hooks/);
  const changed = github(fixture.secret);
  assert.match(await fixture.call({ ...changed, body: `${changed.body} ` }), /^401/);
  const { "x-hub-signature-256": _, ...unsigned } = changed.headers;
  assert.match(await fixture.call({ ...changed, headers: unsigned }), /^401 The request is not signed/);
  assert.match(
    await fixture.call({ ...changed, headers: { ...changed.headers, "x-hub-signature-256": "sha256=" } }),
    /^401/,
  );
  assert.match(await fixture.call({ ...changed, token: fixture.token.replace(/.$/, "x") }), /^404/);
  assert.match(await fixture.call({ ...changed, token: "" }), /^404/);
  assert.match(await fixture.call({ method: "GET" }), /^405/);
  assert.match(await fixture.call({ body: "[]" }), /^400/);
  assert.match(await fixture.call({ body: "{" }), /^400/);
  assert.match(await fixture.call({}), /^400 The body contains no repository URL: send \{"url"/);
  assert.deepEqual(await fixture.fetchRequests(), []);
  assert.match(
    await fixture.call(github(fixture.secret, { event: "ping", payload: { zen: "x", hook_id: 1 } })),
    /^200 The webhook is configured correctly/,
  );
});

test("rejects a signed GitLab request that was replayed or has a different key, body, ID or timestamp", async (fixture) => {
  const call = gitlabSigned(fixture.secret, Date.now());
  const { headers, body } = call;
  const signature = headers["webhook-signature"]!;
  // This is a published Standard Webhooks test vector.
  const known = {
    "webhook-id": "msg_p5jXN8AQM9LWM0D4loKWxJek",
    "webhook-timestamp": "1614265330",
    "webhook-signature": "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=",
  };
  const verify = (now: number) =>
    verifyWebhookSignature(known, '{"test": 2432232314}', "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", now);
  assert.deepEqual([verify(1614265330_000), verify(1614265631_000)], ["valid", "expired"]);
  assert.match(await fixture.call(call), /^200 No GitRepository matches/);
  const rotating = { ...headers, "webhook-signature": `v1,AAAA v1a,${signature.slice(3)} ${signature}` };
  assert.match(await fixture.call({ headers: rotating, body }), /^200/);
  for (
    const wrong of [
      { ...call, body: `${body} ` },
      { body, headers: { ...headers, "webhook-id": "x" } },
      { body, headers: { ...headers, "webhook-timestamp": `${Number(headers["webhook-timestamp"]) + 1}` } },
      { body, headers: { ...headers, "webhook-signature": "" } },
      { body, headers: { ...headers, "webhook-signature": signature.replace("v1,", "v1a,") } },
      gitlabSigned(`whsec_${Buffer.alloc(32).toString("base64")}`, Date.now()),
    ]
  ) assert.match(await fixture.call(wrong), /^401 Invalid signature or token/);
  for (const sent of [-360_000, 360_000]) {
    assert.match(
      await fixture.call(gitlabSigned(fixture.secret, Date.now() + sent)),
      /^401 The webhook-timestamp is more than 5/,
    );
  }
});

test("a changed token takes effect immediately", async (fixture) => {
  const body = { stringData: { token: "a-new-one" } };
  await fixture.admin.patch(SECRETS, SECRET, { type: "merge", body });
  assert.match(await fixture.call({}), /^404/);
  assert.match(await fixture.call({ token: "a-new-one" }), /^400/);
});

Deno.test("readPush parses pull requests and system hooks, and normalizeGitUrl unifies equivalent URLs", () => {
  const repository = { clone_url: "https://h/a/b.git" };
  const refs = (body: Parameters<typeof readPush>[0]) => [...readPush({ repository, ...body }).refs ?? ["any"]];
  assert.deepEqual(refs({ number: 7, pull_request: { id: 1 }, action: "synchronize" }), [
    "refs/pull/7/head",
    "refs/pull/7/merge",
  ]);
  assert.ok(
    refs({ object_kind: "merge_request", object_attributes: { iid: 3 } }).includes("refs/merge-requests/3/head"),
  );
  assert.deepEqual(refs({ event_name: "repository_update", refs: ["refs/heads/x"] }), ["refs/heads/x"]);
  assert.deepEqual(refs({ ref: "v1", ref_type: "tag" }), ["refs/tags/v1"]);
  assert.deepEqual(refs({}), ["any"]);
  for (
    const url of ["https://H:8443/A/b.git", "ssh://git@h:22/a/b", "git@h:a/b.git", "git@h:/a/b", "http://u:p@h/a/b/"]
  ) assert.equal(normalizeGitUrl(url), "h/a/b", url);
  for (const url of ["", "x", "https://h", "/srv/a"]) assert.equal(normalizeGitUrl(url), undefined, url);
});

test("pull request events and pushes to other branches reach the repositories that list pull requests", async (fixture) => {
  const url = "https://git.example.com/team/apps";
  await fixture.add("plain", { url, ref: { branch: "main" } });
  await fixture.add("listing", { url, ref: { branch: "main" }, pullRequests: { type: "GitHub", limit: 1 } });
  await eventually(async () => /of 2/.test(await fixture.call({ body: JSON.stringify({ url }) })));
  await fixture.fetchRequests();
  const events = [
    { action: "closed", number: 4, pull_request: {}, repository: { html_url: url } },
    { object_kind: "merge_request", object_attributes: { iid: 4 }, project: { web_url: url } },
    { ref: "refs/heads/feature", repository: { html_url: url } },
  ];
  for (const event of events) {
    await fixture.call({ body: JSON.stringify(event) });
    assert.deepEqual(await fixture.fetchRequests(), ["listing"]);
  }
});

test("Gitea signs only the payload field of a form", async ({ call, secret }) => {
  const payload = JSON.stringify({ url: "https://git.example.com/team/apps", message: "a+b & ü" });
  const headers = {
    "content-type": "application/x-www-form-urlencoded",
    "x-gitea-signature": createHmac("sha256", secret).update(payload).digest("hex"),
  };
  const body = new URLSearchParams({ payload }).toString();
  assert.match(await call({ headers, body }), /^200/);
  // The signed text must be the one that is parsed.
  for (const other of [`payload={}&${body}`, `{"url": "https://git.example.com/a/b", "a": "&${body}&"}`]) {
    assert.match(await call({ headers, body: other }), /^401/);
  }
});

test("a registry's notification requests a fetch of the registries that use the repository", async (fixture) => {
  const { admin } = fixture;
  const registries = [
    [OCI_REGISTRIES, "own", { url: "oci://registry.example.com:5000/team" }],
    [OCI_REGISTRIES, "hub", { url: "oci://registry-1.docker.io" }],
    [OCI_REGISTRIES, "github", { url: "oci://ghcr.io/team" }],
    [OCI_REGISTRIES, "ecr", { url: "oci://123456789012.dkr.ecr.eu-west-1.amazonaws.com/shop" }],
    [OCI_REGISTRIES, "sibling", { url: "oci://registry.example.com/te" }],
    [OCI_REGISTRIES, "paused", { url: "oci://registry.example.com/team", suspend: true }],
    [HELM_REGISTRIES, "index", { url: "https://registry.example.com/team" }],
    [HELM_REGISTRIES, "charts", { url: "oci://registry.example.com/team/" }],
  ] as const;
  for (const [resource, name, spec] of registries) {
    const object = { apiVersion: API_VERSION, kind: resource.kind, metadata: { name, namespace: "default" }, spec };
    await admin.create(resource, object);
  }
  const own = await admin.get<OCIRegistry>(OCI_REGISTRIES, { namespace: "default", name: "own" });
  const status = { artifacts: [{ name: "web", reference: "tag:a" }] };
  await admin.update(OCI_REGISTRIES, { ...own, status }, { subresource: "status" });
  await fixture.add("web", { url: "https://github.com/team/web" });
  const read = (): Promise<(string | undefined)[]> =>
    Promise.all(registries.map(async ([resource, name]) => {
      const { metadata } = await admin.get(resource, { namespace: "default", name });
      return metadata.annotations?.[FETCH_REQUESTED_AT];
    }));
  async function expectFetches(payload: object, expected: string, headers = {}): Promise<void> {
    const before = await read();
    const body = JSON.stringify(payload);
    assert.match(await fixture.call({ body, headers }), expected ? /^202 / : /^200 /, body);
    const after = await read();
    assert.equal(registries.filter((_, i) => before[i] !== after[i]).map(([, name]) => name).join(" "), expected, body);
  }
  const distribution = (action: string, path?: string, repository = "team/web") => ({
    events: [{
      action,
      target: { repository, url: path && `http://internal:5000/v2/${repository}/${path}/sha256:ab` },
      request: { host: "registry.example.com:5000" },
    }],
  });
  await eventually(() => expectFetches(distribution("push", "manifests", "team/other"), "charts").then(() => true));
  await expectFetches(distribution("push", "manifests"), "own charts");
  await expectFetches(distribution("delete"), "own charts");
  await expectFetches(distribution("push", "blobs"), "");
  await expectFetches(distribution("pull", "manifests"), "");
  await expectFetches({ events: [null, { action: "push", target: 1 }] }, "");

  await expectFetches(distribution("push").events[0]!, "own charts");
  await expectFetches(distribution("quarantine").events[0]!, "");
  await expectFetches({ id: "1", action: "ping" }, "");
  const google = { action: "INSERT", digest: "registry.example.com/team/web@sha256:ab" };
  await expectFetches({ message: { data: btoa(JSON.stringify(google)) }, subscription: "s" }, "own charts");
  await expectFetches({ message: { data: "?" }, subscription: "s" }, "");
  await expectFetches({ action: "DELETE", tag: "registry.example.com/team/web:1" }, "own charts");
  const ecr = { source: "aws.ecr", account: "123456789012", region: "eu-west-1" };
  await expectFetches({ ...ecr, detail: { "action-type": "PUSH", "repository-name": "shop/web" } }, "ecr");
  await expectFetches({ ...ecr, detail: { "scan-status": "COMPLETE", "repository-name": "shop/web" } }, "");
  for (const [name, expected] of [["web", "own"], ["team/web", "own"], ["eb", ""]] as const) {
    await expectFetches(
      { domain: "docker", event_type: "pushed", data: { repo_key: "a", image_name: name } },
      expected,
    );
    await expectFetches({ action: "CREATED", repositoryName: "a", component: { format: "docker", name } }, expected);
  }
  await expectFetches({ action: "UPDATED", repositoryName: "a", asset: { name: "web" } }, "");

  const gitea = {
    owner: { login: "Team" },
    name: "web",
    html_url: "https://registry.example.com/Team/-/packages/container/web/1",
  };
  await expectFetches({ action: "created", package: { ...gitea, type: "container" } }, "own charts");
  await expectFetches({ action: "created", package: { ...gitea, type: "npm" } }, "");
  const harbor = { resources: [{ tag: "1.0.0", resource_url: "registry.example.com/team/web:1.0.0" }] };
  await expectFetches({ type: "PUSH_ARTIFACT", event_data: harbor }, "own charts");
  await expectFetches({ type: "PULL_ARTIFACT", event_data: harbor }, "");
  await expectFetches({ specversion: "1.0", type: "harbor.artifact.pushed", data: harbor }, "own charts");
  await expectFetches({ push_data: { tag: "1.0.0" }, repository: { repo_name: "team/web" } }, "hub");
  await expectFetches({ repository: "team/web", docker_url: "registry.example.com/team/web" }, "own charts");
  await expectFetches({ url: "oci://registry.example.com/team/web@sha256:ab" }, "own charts");
  await expectFetches({ url: "oci://registry.example.com/team" }, "own charts");
  await expectFetches({ url: "oci://other.example.com/team/web" }, "");

  for (const event of ["package", "registry_package"]) {
    const payload = {
      [event]: { package_version: { package_url: "ghcr.io/Team/web:1.0.0" } },
      repository: { html_url: "https://github.com/team/web" },
    };
    const body = JSON.stringify(payload);
    assert.match(await fixture.call({ body, headers: { "x-github-event": event } }), /^401 /);
    const signature = `sha256=${createHmac("sha256", fixture.secret).update(body).digest("hex")}`;
    await expectFetches(payload, "github", { "x-github-event": event, "x-hub-signature-256": signature });
  }
  assert.deepEqual(await fixture.fetchRequests(), []);
});
