import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import http from "node:http";
import https from "node:https";
import type { TLSSocket } from "node:tls";
import { gzipSync } from "node:zlib";
import { createSelfSignedServer } from "../../../tests/support/base/certs.ts";
import { createTestCa } from "../../../tests/support/base/mod.ts";
import { listenOnLoopback, startProxy } from "../../../tests/support/base/proxies.ts";
import { HttpClient, readBody } from "./http.ts";

const authority = await createTestCa();
const { ca } = authority;
const tls = await authority.server("127.0.0.1", "localhost", "charts.localhost");
const ok: http.RequestListener = (_, response) => response.end("ok");

async function get(url: string, ...[credentials = {}, options]: Partial<Rest>): Promise<string> {
  const client = new HttpClient(new URL(url).origin, credentials, options);
  try {
    const response = await client.send(new URL(url), { signal: new AbortController().signal });
    return Buffer.from(await readBody(response, 1024, "index.yaml")).toString("latin1");
  } finally {
    client.close();
  }
}
type Rest = ConstructorParameters<typeof HttpClient> extends [string, ...infer R] ? R : never;

Deno.test("HttpClient trusts SSL_CERT_FILE and uses HTTPS_PROXY", async () => {
  await using server = await listenOnLoopback(https.createServer(tls, ok));
  await using proxy = await startProxy("http", { login: "me:s3cr3t" });
  const SSL_CERT_FILE = await Deno.makeTempFile();
  const url = `https://charts.localhost:${server.port}/`;
  await Deno.writeTextFile(SSL_CERT_FILE, ca);
  await assert.rejects(get(url, {}, { env: { HTTPS_PROXY: proxy.url } }), { reason: "CertificateInvalid" });
  const fetched = get(url, {}, { env: { SSL_CERT_FILE, HTTPS_PROXY: proxy.url } });
  assert.equal(await fetched.finally(() => Deno.remove(SSL_CERT_FILE)), "ok");
  await assert.rejects(get(url, { ca }, { env: { HTTPS_PROXY: proxy.url.replace("me:", "you:") } }), {
    reason: "HostUnreachable",
    message: /^(?!.*s3cr3t).*the proxy 127.0.0.1:\d+ cannot be used.*407/,
  });
});

Deno.test("HttpClient accepts a self-signed CA certificate as the server's only if it is ca.crt", async () => {
  const own = await createSelfSignedServer("127.0.0.1");
  const other = await createSelfSignedServer("127.0.0.1");
  await using server = await listenOnLoopback(https.createServer(own, ok));
  const url = `https://127.0.0.1:${server.port}/`;
  assert.equal(await get(url, { ca: own.cert }), "ok");
  for (const credentials of [{}, { ca }, { ca: other.cert }]) {
    await assert.rejects(get(url, credentials), { reason: "CertificateInvalid" });
  }
  const misnamed = await createSelfSignedServer("127.0.0.2");
  await using second = await listenOnLoopback(https.createServer(misnamed, ok));
  await assert.rejects(get(`https://127.0.0.1:${second.port}/`, { ca: misnamed.cert }), {
    reason: "CertificateInvalid",
  });
});

Deno.test("HttpClient presents only its own client certificate, and reports a missing or invalid one", async () => {
  const client = await authority.client("alice");
  const whoami: http.RequestListener = (request, response) =>
    response.end((request.socket as TLSSocket).getPeerCertificate().subject?.CN ?? "anonymous");
  const listen = (rejectUnauthorized: boolean) =>
    listenOnLoopback(https.createServer({ ...tls, ca, requestCert: true, rejectUnauthorized }, whoami));
  await using optional = await listen(false);
  await using required = await listen(true);
  const url = `https://127.0.0.1:${optional.port}/`;
  assert.deepEqual([await get(url, { ca, client }), await get(url, { ca })], ["alice", "anonymous"]);
  await assert.rejects(get(`https://127.0.0.1:${required.port}/`, { ca }), { reason: "AuthFailed" });
  const broken = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----";
  for (const credentials of [{ ca: broken }, { client: { ...client, key: tls.key } }]) {
    await assert.rejects(get(url, credentials), { reason: "SecretInvalid" });
  }
});

Deno.test("HttpClient limits a decompressed index, and does not decompress a chart archive", async () => {
  const compressed = gzipSync(Buffer.alloc(100_000));
  await using server = await listenOnLoopback(
    http.createServer((_, response) => response.writeHead(200, { "content-encoding": "gzip" }).end(compressed)),
  );
  const host = `127.0.0.1:${server.port}`;
  await assert.rejects(get(`http://${host}/index.yaml`), {
    reason: "TooLarge",
    message: `Cannot fetch index.yaml: the response from ${host} exceeds the limit of 1 KiB`,
  });
  assert.equal(await get(`http://${host}/app-1.0.0.tgz`), compressed.toString("latin1"));
});

Deno.test("HttpClient follows 10 redirects", async () => {
  await using server = await listenOnLoopback(http.createServer(({ url }, response) => {
    const hops = Number(url!.slice(1));
    response.writeHead(hops > 0 ? 302 : 200, { location: `/${hops - 1}` }).end("ok");
  }));
  assert.equal(await get(`http://127.0.0.1:${server.port}/10`), "ok");
  await assert.rejects(get(`http://127.0.0.1:${server.port}/11`), /redirects more than 10 times/);
});

Deno.test("HttpClient selects the path and the login of a redirected request", async (t) => {
  let location = "";
  const echo: http.RequestListener = ({ url, headers }, response) => response.end(`${url} ${headers.authorization}`);
  await using from = await listenOnLoopback(http.createServer((_, r) => r.writeHead(301, { location }).end()));
  await using plain = await listenOnLoopback(http.createServer(echo));
  await using secure = await listenOnLoopback(https.createServer(tls, echo));
  const cases = [
    ["UTF-8", `http://127.0.0.1:${plain.port}/b\xc3\xbcro`, "/b%C3%BCro undefined"],
    ["a login in the URL", `http://u:p%40w@127.0.0.1:${plain.port}/b`, `/b Basic ${btoa("u:p@w")}`],
    ["the same URL with TLS", `https://127.0.0.1:${secure.port}/a`, "/a Bearer own"],
    ["another path with TLS", `https://127.0.0.1:${secure.port}/b`, "/b undefined"],
    ["another query with TLS", `https://127.0.0.1:${secure.port}/a?signed`, "/a?signed undefined"],
    ["another host with TLS", `https://localhost:${secure.port}/a`, "/a undefined"],
    ["another port without TLS", `http://127.0.0.1:${plain.port}/a`, "/a undefined"],
  ] as const;
  for (const [name, target, expected] of cases) {
    await t.step(name, async () => {
      location = target;
      const url = new URL(`http://127.0.0.1:${from.port}/a`);
      using cleanup = new DisposableStack();
      const client = cleanup.adopt(new HttpClient(url.origin, { ca }, { env: {} }), (client) => client.close());
      const response = await client.send(url, { authorization: "Bearer own", signal: new AbortController().signal });
      assert.equal(await response.text(), expected);
      assert.doesNotMatch(response.url, /@/);
    });
  }
});
