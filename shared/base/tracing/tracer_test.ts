import assert from "node:assert/strict";
import http from "node:http";
import https from "node:https";
import { createTestCa, eventually } from "../../../tests/support/base/mod.ts";
import { listenOnLoopback, startProxy } from "../../../tests/support/base/proxies.ts";
import { silentLogger } from "../runtime/mod.ts";
import { recordSpan, startTracing, stopTracing } from "./mod.ts";

Deno.test("traces use the machine's trust roots and proxies, and the collector's own TLS files", async () => {
  await using cleanup = new AsyncDisposableStack();
  const dir = cleanup.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
  const authority = await createTestCa();
  const { ca } = authority;
  const files = { ca, other: (await createTestCa()).ca, ...await authority.client("convoy") };
  for (const [name, text] of Object.entries(files)) await Deno.writeTextFile(`${dir}/${name}`, text);
  const paths: string[] = [];
  const collect: http.RequestListener = (request, response) => {
    paths.push(request.url!);
    request.resume().on("end", () => response.end());
  };
  const tls = await authority.server("127.0.0.1", "otel.localhost");
  await using plain = await listenOnLoopback(http.createServer(collect));
  await using secure = await listenOnLoopback(https.createServer(tls, collect));
  await using mutual = await listenOnLoopback(https.createServer({ ...tls, ca, requestCert: true }, collect));
  await using proxy = await startProxy("http", { login: "me:dummy" });

  /** Returns the path that a collector has received, or else the logged errors. */
  async function send(endpoint: string, env: Record<string, string>): Promise<string> {
    const errors: string[] = [];
    const logger = { ...silentLogger, error: (message: string) => void errors.push(message) };
    await startTracing({ ...env, OTEL_EXPORTER_OTLP_ENDPOINT: endpoint, OTEL_BSP_SCHEDULE_DELAY: "0" }, "1", logger);
    recordSpan({ name: "fetch", start: 0, end: 1, result: "Succeeded", attributes: {} });
    await eventually(() => paths.length + errors.length > 0).finally(stopTracing);
    return paths.pop() ?? errors.join();
  }
  const machine = { SSL_CERT_FILE: `${dir}/ca`, HTTPS_PROXY: proxy.url, HTTP_PROXY: proxy.url };
  const direct = `https://127.0.0.1:${secure.port}`;
  for (const url of [direct, `https://otel.localhost:${secure.port}`, `http://otel.localhost:${plain.port}`]) {
    assert.equal(await send(url, machine), "/v1/traces");
  }
  assert.deepEqual(proxy.targets, [`otel.localhost:${secure.port}`, `http://otel.localhost:${plain.port}/v1/traces`]);
  assert.match(await send(direct, {}), /Cannot export traces/);
  assert.match(await send(direct, { ...machine, OTEL_EXPORTER_OTLP_CERTIFICATE: `${dir}/other` }), /Cannot export/);
  assert.match(await send(direct, { OTEL_EXPORTER_OTLP_CERTIFICATE: `${dir}/missing` }), /Tracing is off/);
  const own = {
    OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE: `${dir}/ca`,
    OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: `${dir}/cert`,
    OTEL_EXPORTER_OTLP_CLIENT_KEY: `${dir}/key`,
  };
  assert.equal(await send(`https://127.0.0.1:${mutual.port}`, own), "/v1/traces");
});
