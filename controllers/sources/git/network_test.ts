import assert from "node:assert/strict";
import http from "node:http";
import https from "node:https";
import { join } from "node:path";
import type { Environment } from "../../../shared/base/net/mod.ts";
import { createTestCa } from "../../../tests/support/base/mod.ts";
import { listenOnLoopback, startProxy } from "../../../tests/support/base/proxies.ts";
import { GitFixture } from "../../../tests/support/git/fixture.ts";
import { GitHarness } from "../../../tests/support/git/harness.ts";
import { parseAddress } from "./address.ts";
import { defaultFetchLimits, type FetchLimits, RemoteRepository } from "./repository.ts";

const authority = await createTestCa();
const tls = await authority.server("127.0.0.1", "git.localhost");
const COMMIT = "1".repeat(40);

/** Serves one branch with Git's dumb protocol, which is enough to list refs. */
const listRefs: http.RequestListener = (request, response) =>
  response.end(request.url!.includes("info/refs") ? `${COMMIT}\trefs/heads/main\n` : "ref: refs/heads/main\n");

/** Resolves `main`. `setUp` receives a directory that contains the CA as `ca.pem`, and returns the environment. */
async function resolve(
  url: string,
  setUp: (dir: string) => Environment | Promise<Environment> = () => ({}),
  limits: Partial<FetchLimits> = {},
): Promise<string> {
  const workDir = await Deno.makeTempDir();
  try {
    await Deno.writeTextFile(join(workDir, "ca.pem"), authority.ca);
    const remote = await RemoteRepository.open({
      workDir,
      address: parseAddress(url, { allowFile: false }),
      secret: undefined,
      signal: new AbortController().signal,
      limits: { ...defaultFetchLimits, ...limits },
      env: { HOME: workDir, GIT_CONFIG_NOSYSTEM: "1", ...await setUp(workDir) },
    });
    return (await remote.resolve({ branch: "main" })).commit;
  } finally {
    await Deno.remove(workDir, { recursive: true });
  }
}

const gitconfig = (text: string) => (dir: string) => Deno.writeTextFile(join(dir, ".gitconfig"), text).then(() => ({}));

Deno.test("git trusts the CA from the machine's variables and Git settings, and always verifies", async () => {
  await using server = await listenOnLoopback(https.createServer(tls, listRefs));
  const url = `https://127.0.0.1:${server.port}/repo.git`;
  const setUps = [
    ...["SSL_CERT_FILE", "GIT_SSL_CAINFO"].map((name) => (dir: string) => ({ [name]: join(dir, "ca.pem") })),
    ...["SSL_CERT_DIR", "GIT_SSL_CAPATH"].map((name) => (dir: string) => ({ [name]: dir })),
    gitconfig(`[http "${url}"]\nsslCAInfo = ~/ca.pem\n`),
  ];
  for (const setUp of setUps) assert.equal(await resolve(url, setUp), COMMIT);
  const unverified = async (dir: string) => ({
    ...await gitconfig("[http]\nsslVerify = false\n")(dir),
    GIT_SSL_NO_VERIFY: "1",
  });
  await assert.rejects(resolve(url, unverified), { reason: "CertificateInvalid" });
});

Deno.test("git uses the proxy variables and http.proxy, and follows Go's NO_PROXY rules", async () => {
  await using secure = await listenOnLoopback(https.createServer(tls, listRefs));
  await using plain = await listenOnLoopback(http.createServer(listRefs));
  await using proxy = await startProxy("http", { login: "me:s3cr3t" });
  const httpsUrl = `https://git.localhost:${secure.port}/r`;
  const httpUrl = `http://git.localhost:${plain.port}/r`;
  const isProxied = async (url: string, env: Environment, config = "") => {
    proxy.targets.length = 0;
    const setUp = async (dir: string) => ({ ...await gitconfig(config)(dir), SSL_CERT_DIR: dir, ...env });
    assert.equal(await resolve(url, setUp), COMMIT);
    return proxy.targets.length > 0;
  };
  assert(await isProxied(httpsUrl, { HTTPS_PROXY: proxy.url }));
  assert(await isProxied(httpUrl, { HTTP_PROXY: proxy.url }));
  assert(await isProxied(httpsUrl, {}, `[http]\nproxy = ${proxy.url}\n`));
  assert(!await isProxied(httpUrl, { HTTP_PROXY: proxy.url }, "[http]\nproxy =\n"));
  assert(!await isProxied(httpUrl, { HTTP_PROXY: proxy.url, NO_PROXY: `a.example, *.localhost:${plain.port}` }));
  assert(!await isProxied(`http://127.0.0.1:${plain.port}/r`, { HTTP_PROXY: proxy.url }));
  for (const HTTPS_PROXY of [proxy.url.replace("me:", "you:"), `${proxy.url}x`]) {
    await assert.rejects(isProxied(httpsUrl, { HTTPS_PROXY }), {
      reason: "HostUnreachable",
      message: /^(?!.*s3cr3t).*the proxy did not connect to git.localhost/,
    });
  }
});

Deno.test("git names an unreachable proxy, without its credentials", async () => {
  const closed = await listenOnLoopback(http.createServer());
  await closed[Symbol.asyncDispose]();
  const address = `127.0.0.1:${closed.port}`;
  const proxy = `http://me:s3cr3t@${address}`;
  const url = `https://git.localhost:${closed.port}/r`;
  const setUps = [
    () => ({ HTTPS_PROXY: proxy }),
    () => ({ ALL_PROXY: proxy }),
    gitconfig(`[http]\nproxy = ${proxy}\n`),
  ];
  for (const setUp of setUps) {
    await assert.rejects(resolve(url, setUp), {
      reason: "HostUnreachable",
      message: new RegExp(`^(?!.*s3cr3t)Cannot fetch: the proxy ${address} cannot be reached`),
    });
  }
  await assert.rejects(resolve(url, () => ({ HTTPS_PROXY: proxy, NO_PROXY: "git.localhost" })), /host in spec\.url/);
});

Deno.test("git reports a sign-in page as a web page", async () => {
  for (const page of ["<html>Sign in</html>", "<!doctype html>\n<html>\n\t<body>Sign in</body>\n</html>\n"]) {
    await using server = await listenOnLoopback(
      http.createServer((_, response) => response.writeHead(200, { "content-type": "text/html" }).end(page)),
    );
    await assert.rejects(resolve(`http://127.0.0.1:${server.port}/r`), /web page, such as a sign-in page/);
  }
});

Deno.test("a GitRepository waits as long as Retry-After requests", async () => {
  let headers: Record<string, string> = { "retry-after": "600" };
  await using server = await listenOnLoopback(
    http.createServer((_, response) => response.writeHead(429, headers).end()),
  );
  await using git = await GitFixture.create();
  const env = new GitHarness(git);
  env.api.put({ url: `http://127.0.0.1:${server.port}/r` });
  assert.equal(await env.reconcile(), 630_000);
  assert.match(env.api.ready.message, /rate limiting/);
  headers = {};
  assert.equal(await env.reconcile(), 20_000);
});

Deno.test(
  "an endless ref advertisement stops at git's memory limit",
  { ignore: Deno.build.os !== "linux" },
  async () => {
    const chunk = `${COMMIT}\trefs/heads/x\n`.repeat(10_000);
    await using server = await listenOnLoopback(http.createServer((_, response) => {
      // The end guards the machine's memory if the limit fails.
      const write = (left: number) =>
        left ? response.write(chunk, (error) => error || write(left - 1)) : response.end();
      write(500);
    }));
    await assert.rejects(resolve(`http://127.0.0.1:${server.port}/r`, undefined, { memoryBytes: 16 * 2 ** 20 }), {
      reason: "TooLarge",
      message: `Cannot fetch: the response from 127.0.0.1:${server.port} exceeds git's memory limit of 16 MiB`,
    });
  },
);
