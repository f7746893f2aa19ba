/** Tests that Git server faults are reported with the right reason and that the previous artifact is retained. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { GitFixture } from "../../support/git/fixture.ts";
import { GitHarness } from "../../support/git/harness.ts";
import { startGitHttp } from "../../support/sources/git_http.ts";
import { type Interceptor, type ProxyOptions, startProxy } from "./git_proxy.ts";

/** Fetches one commit, injects a server fault for the next commit, and checks the failure and the recovery. */
async function withFault(
  fault: ProxyOptions,
  check: (failure: string, env: GitHarness) => void | Promise<void>,
  options: { files?: Record<string, string>; limits?: Record<string, number> } = {},
): Promise<void> {
  await using git = await GitFixture.create();
  const http = await startGitHttp(git.folder);
  try {
    const env = new GitHarness(git, options.limits, false);
    await git.commit({ a: "1" });
    // Change the proxy's options in place so that the repository URL stays the same.
    const proxyOptions: ProxyOptions = {};
    await using proxy = await startProxy(http.url, proxyOptions);
    env.api.put({ url: `${proxy.url}/repo.git`, ref: { branch: "main" } });
    await env.reconcile();
    assert.equal(env.api.ready.status, "True", env.api.ready.message);
    await git.commit(options.files ?? { a: "2", big: randomBytes(200_000).toString("latin1") });
    Object.assign(proxyOptions, fault);
    assert.equal(await env.reconcile(), 10_000, "the fetch must be retried after 10 seconds");
    await check(`${env.api.ready.reason}: ${env.api.ready.message}`, env);
    assert.deepEqual(await env.files(), { a: "1" });
    for (const key of Object.keys(fault)) delete proxyOptions[key as keyof ProxyOptions];
    if (!options.files) {
      await env.reconcile();
      assert.equal((await env.files())["a"], "2", env.api.ready.message);
    }
  } finally {
    await http.close();
  }
}

const test = (name: string, run: () => Promise<void>) => Deno.test(`gitrepository faults: ${name}`, run);
const respondWith = (status: number, body = "", headers: Record<string, string> = {}): Interceptor => (_, response) => {
  response.writeHead(status, headers).end(body);
  return true;
};

test("an interrupted download is reported as HostUnreachable", () =>
  withFault(
    { cutAfter: 50_000 },
    (failure) => assert.match(failure, /^HostUnreachable: .*connection to 127\.0\.0\.1:\d+ was interrupted/),
  ));

test("a corrupt pack is detected, even if only one byte differs", async () => {
  const check = (failure: string) => assert.match(failure, /^FetchFailed: .*127\.0\.0\.1:\d+ sent corrupt data/);
  await withFault({ change: (chunk, at) => chunk.map((byte, i) => at + i === 100_000 ? byte ^ 1 : byte) }, check);
  await withFault({ change: (chunk, at) => at < 20_000 ? chunk : chunk.map((byte) => byte ^ 1) }, check);
});

test("server errors and rate limiting are reported as HostUnreachable", async () => {
  await withFault(
    { before: respondWith(502) },
    (failure) => assert.match(failure, /^HostUnreachable: .* returned a server error/),
  );
  await withFault(
    { before: respondWith(429) },
    (failure) => assert.match(failure, /^HostUnreachable: .*rate limiting requests.*spec\.interval/),
  );
});

test("an HTML login page is reported as NotFound", () =>
  withFault(
    { before: respondWith(200, "<html>\n<body>\nPlease log in\n</body>\n</html>\n", { "content-type": "text/html" }) },
    (failure) => assert.match(failure, /^NotFound: .*a sign-in page, instead of a Git repository/),
  ));

test("a ref that points to a missing commit fails the fetch", () =>
  withFault({
    change(chunk) {
      const text = new TextDecoder("latin1").decode(chunk);
      const tampered = text.replace(/[0-9a-f]{40}(?= refs\/heads\/main)/, "1".repeat(40));
      return Uint8Array.from(tampered, (c) => c.charCodeAt(0));
    },
  }, (failure) => assert.match(failure, /^(RefNotFound|FetchFailed): /)));

test("a small pack that expands to huge files is rejected", () =>
  withFault({}, (failure) => assert.match(failure, /^TooLarge: .*have 20000001 bytes, but at most 10000000/), {
    files: { zeros: "\0".repeat(20_000_000) },
    limits: { totalBytes: 10_000_000 },
  }));

test("neither 20,000 pull requests nor an outage make a fetch download more", async () => {
  await using git = await GitFixture.create();
  await using stack = new AsyncDisposableStack();
  const http = stack.adopt(await startGitHttp(git.folder), (server) => server.close());
  const options: ProxyOptions = {};
  const proxy = stack.use(await startProxy(http.url, options));
  const commit = await git.commit(
    { big: randomBytes(200_000).toString("latin1") },
    "HEAD:main",
    "HEAD:refs/tags/v1.0.0",
  );
  await Deno.writeTextFile(
    `${git.bare}/packed-refs`,
    Array.from({ length: 20_000 }, (_, i) => `${commit} refs/pull/${i}/head\n`).join(""),
  );
  const env = new GitHarness(git, {}, false);
  async function expectSmallPoll() {
    const before = proxy.bytes;
    await env.reconcile();
    assert.equal(env.api.ready.status, "True", env.api.ready.message);
    assert.ok(proxy.bytes - before < 10_000, `${proxy.bytes - before} bytes`);
  }
  for (const ref of [{}, { semver: "1.x" }, { tag: "v1.0.0" }, { branch: "main" }]) {
    env.api.put({ url: `${proxy.url}/repo.git`, ref });
    await env.reconcile();
    await expectSmallPoll();
  }
  await git.commit({ a: "2" });
  options.before = respondWith(503);
  await env.requestFetch();
  assert.equal(env.api.ready.reason, "HostUnreachable");
  delete options.before;
  await expectSmallPoll();
  assert.equal((await env.files()).a, "2");
});

test("a stalled download is aborted after spec.timeout", async () => {
  await using git = await GitFixture.create();
  const http = await startGitHttp(git.folder);
  try {
    const env = new GitHarness(git, {}, false);
    await git.commit({ big: randomBytes(200_000).toString("latin1") });
    const started = Promise.withResolvers<void>();
    const change = (chunk: Uint8Array, at: number) => {
      if (at > 10_000) started.resolve();
      return chunk;
    };
    await using proxy = await startProxy(http.url, { stallAfter: 20_000, change });
    env.api.put({ url: `${proxy.url}/repo.git`, timeout: "30s" });
    const reconciling = env.reconcile();
    await started.promise;
    await env.clock.advance(30_000);
    await reconciling;
    assert.equal(env.api.ready.reason, "Timeout");
  } finally {
    await http.close();
  }
});
