import assert from "node:assert/strict";
import http from "node:http";
import http2 from "node:http2";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { createTestCa, eventually } from "../../../tests/support/base/mod.ts";
import { listenOnLoopback, startProxy } from "../../../tests/support/base/proxies.ts";
import { selectClusterProxy } from "./kubeconfig/cluster_proxy.ts";
import {
  createKubeClient,
  httpTransport,
  type KubeClient,
  type KubeClientOptions,
  kubeconfigFileTransport,
  kubeconfigTransport,
  TARGET_LIMITS,
  type Transport,
} from "./mod.ts";

const authority = await createTestCa();
const tls = await authority.server("127.0.0.1", "api.localhost");
const THINGS = { group: "", version: "v1", plural: "things", kind: "Thing", namespaced: false };

const kubeconfig = (cluster: object, user: object = {}) =>
  JSON.stringify({
    clusters: [{ name: "k", cluster }],
    users: [{ name: "u", user }],
    contexts: [{ name: "c", context: { cluster: "k", user: "u" } }],
    "current-context": "c",
  });

async function getText(transport: Transport): Promise<string> {
  try {
    return await (await transport.request({ method: "GET", path: "/" })).text();
  } finally {
    transport.close();
  }
}

async function withFile(data: string | Uint8Array, use: (path: string) => Promise<void>): Promise<void> {
  const path = await Deno.makeTempFile();
  await Deno.writeFile(path, typeof data === "string" ? new TextEncoder().encode(data) : data);
  await use(path).finally(() => Deno.remove(path));
}

Deno.test("a kubeconfig without a CA trusts SSL_CERT_FILE, and one with a CA trusts only that", async () => {
  await using server = await listenOnLoopback(http2.createSecureServer(tls, (_, response) => response.end("ok")));
  const cluster = { server: `https://127.0.0.1:${server.port}` };
  const pinned = { ...cluster, "certificate-authority-data": btoa((await createTestCa()).ca) };
  await withFile(authority.ca, async (SSL_CERT_FILE) => {
    const options = { label: "x", env: { SSL_CERT_FILE } };
    assert.equal(await getText(kubeconfigTransport(kubeconfig(cluster), options)), "ok");
    await assert.rejects(getText(kubeconfigTransport(kubeconfig(pinned), options)), /certificate/);
  });
});

Deno.test("a kubeconfig uses its proxy-url, or else HTTPS_PROXY", async () => {
  await using server = await listenOnLoopback(http2.createSecureServer(tls, (_, response) => response.end("ok")));
  await using company = await startProxy("http");
  await using own = await startProxy("socks5");
  const address = `api.localhost:${server.port}`;
  const options = { label: "x", env: { HTTPS_PROXY: company.url } };
  const cluster = { server: `https://${address}`, "certificate-authority-data": btoa(authority.ca) };
  assert.equal(await getText(kubeconfigTransport(kubeconfig(cluster), options)), "ok");
  assert.equal(await getText(kubeconfigTransport(kubeconfig({ ...cluster, "proxy-url": own.url }), options)), "ok");
  assert.deepEqual([company.targets, own.targets], [[address], [address]]);

  // A process reaches Convoy's own API server directly. Whether the name resolves depends on the machine.
  await withFile(kubeconfig(cluster), async (path) => {
    await getText(await kubeconfigFileTransport(path, options)).catch(() => {});
  });
  assert.equal(company.targets.length, 1);
  assert.throws(
    () => kubeconfigTransport(kubeconfig(cluster), { label: "x", env: { https_proxy: "ftp://me:s3cr3t@proxy" } }),
    { name: "KubeconfigError", message: /^(?!.*s3cr3t).*the variable https_proxy is not an http/ },
  );
});

Deno.test("selectClusterProxy() never proxies the pod's own cluster, and ignores ALL_PROXY like kubectl", () => {
  const env = { HTTPS_PROXY: "proxy:3128", KUBERNETES_SERVICE_HOST: "10.96.0.1" };
  for (const host of ["10.96.0.1", "kubernetes.default", "kubernetes.default.svc", "a.team.svc.cluster.local"]) {
    assert.equal(selectClusterProxy(new URL(`https://${host}`), env), undefined, host);
  }
  assert.equal(selectClusterProxy(new URL("https://10.96.0.2"), env)?.host, "proxy:3128");
  assert.equal(selectClusterProxy(new URL("https://10.96.0.2"), { ALL_PROXY: "proxy:3128" }), undefined);
});

Deno.test("an exec plugin receives the cluster's exec extension as spec.cluster.config", async () => {
  await using server = await listenOnLoopback(http.createServer((request, response) => {
    response.end(atob(request.headers.authorization!.slice("Bearer ".length)));
  }));
  const apiVersion = "client.authentication.k8s.io/v1";
  const config = { audience: "prod", regions: ["a"], debug: true };
  const status = '{"token":"%s"}';
  const token = `"$(printf %s "$KUBERNETES_EXEC_INFO" | base64 | tr -d '\\n')"`;
  const script = `printf '{"apiVersion":"${apiVersion}","kind":"ExecCredential","status":${status}}' ${token}`;
  const url = `http://127.0.0.1:${server.port}`;
  const extensions = [{ name: "other", extension: {} }, {
    name: "client.authentication.k8s.io/exec",
    extension: config,
  }];
  for (const provideClusterInfo of [true, false]) {
    const exec = { apiVersion, command: "sh", args: ["-c", script], provideClusterInfo };
    const text = kubeconfig({ server: url, extensions }, { exec });
    const info = JSON.parse(await getText(kubeconfigTransport(text, { label: "x", allowExec: true })));
    assert.deepEqual(info.spec.cluster, provideClusterInfo ? { server: url, config } : undefined);
  }
});

Deno.test("kubeconfigFileTransport() reads UTF-16", async () => {
  await using server = await listenOnLoopback(http.createServer((_, response) => response.end("ok")));
  const text = `\ufeff${kubeconfig({ server: `http://127.0.0.1:${server.port}` })}`;
  await withFile(new Uint8Array(Uint16Array.from(text, (char) => char.charCodeAt(0)).buffer), async (path) => {
    assert.equal(await getText(await kubeconfigFileTransport(path)), "ok");
  });
});

async function withClient(
  protocol: "h2" | "http",
  handler: http.RequestListener,
  options: KubeClientOptions,
  use: (client: KubeClient, url: string) => Promise<void>,
): Promise<void> {
  await using server = await listenOnLoopback(
    protocol === "h2" ? http2.createSecureServer(tls, handler as never) : http.createServer(handler),
  );
  const url = `${protocol === "h2" ? "https" : "http"}://127.0.0.1:${server.port}`;
  const client = createKubeClient(httpTransport({ server: url, tls: { ca: authority.ca } }), options);
  await use(client, url).finally(() => client.close());
}

/** Writes `chunk` until the client closes the stream. */
function writeEndlessly(response: http.ServerResponse, chunk: string): void {
  response.write(chunk, (error) => error || setImmediate(() => response.destroyed || writeEndlessly(response, chunk)));
}

const LIMITS = { objectBytes: 2 ** 17, pageBytes: 2 ** 18, values: 1000, listBytes: 2 ** 20, listObjects: 50 };

for (const protocol of ["h2", "http"] as const) {
  Deno.test(`an endless response over ${protocol} fails with the server and the limit`, async () => {
    let status = 200;
    let open = 0;
    const handler: http.RequestListener = (_, response) => {
      open++;
      response.on("close", () => open--).writeHead(status, { "retry-after": "0" });
      writeEndlessly(response, "x".repeat(2 ** 15));
    };
    await withClient(protocol, handler, { responseLimits: LIMITS, maxRetries: 1 }, async (client, url) => {
      const limit = (subject: string, size: string) => ({
        name: "TransportError",
        message: `Cannot read ${subject} from ${url}: it exceeds the limit of ${size}`,
      });
      const watch = async () => await Array.fromAsync(await client.watch(THINGS));
      await assert.rejects(client.list(THINGS, { limit: 9 }), limit("a response", "256 KiB"));
      await assert.rejects(watch, limit("a watch event", "128 KiB"));
      const object = { apiVersion: "v1", kind: "Thing", metadata: { name: "a" } };
      for (status of [200, 429, 500]) {
        await assert.rejects(client.raw({ method: "GET", path: "/version" }), limit("a response", "128 KiB"));
        await assert.rejects(client.create(THINGS, object), limit("a response", "128 KiB"));
      }
      await assert.rejects(watch, limit("a response", "128 KiB"));
      await eventually(() => open === 0, { on: "the client to close every stream" });
    });
  });
}

Deno.test("the number of JSON values is limited, and text in strings does not count", async () => {
  const handler: http.RequestListener = (request, response) => {
    const many = Array.from({ length: 2000 }, () => ({ a: "\\" }));
    response.end(JSON.stringify(request.url === "/values" ? many : JSON.stringify(many)));
  };
  await withClient("http", handler, { responseLimits: LIMITS }, async (client) => {
    await assert.rejects(client.raw({ method: "GET", path: "/values" }), /limit of 1,000 JSON values/);
    await client.raw({ method: "GET", path: "/string" });
  });
});

Deno.test("a list of large objects is read in smaller pages, up to a total size and count", async () => {
  let item = { metadata: { name: "x".repeat(30_000) } };
  let isEmpty = false;
  const handler: http.RequestListener = (request, response) => {
    const query = new URL(request.url!, "http://localhost").searchParams;
    if (query.has("watch")) return writeEndlessly(response, `${JSON.stringify({ type: "ADDED", object: item })}\n`);
    const items = Array(isEmpty ? 0 : Number(query.get("limit"))).fill(item);
    response.end(JSON.stringify({ items, metadata: { continue: `${query.get("continue")}+` } }));
  };
  await withClient("http", handler, { responseLimits: LIMITS }, async (client) => {
    const listAll = async () => {
      for (let next = "";;) next = (await client.list(THINGS, { limit: 16, continue: next })).metadata.continue!;
    };
    const watch = async () => await Array.fromAsync(await client.watch(THINGS, { sendInitialEvents: true }));
    assert.equal((await client.list(THINGS, { limit: 16 })).items.length, 2);
    for (const read of [listAll, watch]) await assert.rejects(read, /a list from http:.* limit of 1 MiB/);
    item = { metadata: { name: "x" } };
    for (const read of [listAll, watch]) await assert.rejects(read, /a list from http:.* limit of 50 objects/);
    isEmpty = true;
    await assert.rejects(listAll, /limit of 50 objects/);
  });
});

Deno.test("events after the initial ones do not count toward the limits of a list", async () => {
  const end = { type: "BOOKMARK", object: { metadata: { annotations: { "k8s.io/initial-events-end": "true" } } } };
  const events = [end, ...Array(100).fill({ type: "MODIFIED", object: { metadata: { name: "x".repeat(20_000) } } })];
  const handler: http.RequestListener = (_, response) => response.end(events.map((e) => JSON.stringify(e)).join("\n"));
  await withClient("http", handler, { responseLimits: LIMITS }, async (client) => {
    assert.equal((await Array.fromAsync(await client.watch(THINGS, { sendInitialEvents: true }))).length, 101);
  });
});

Deno.test("the client waits until the date in Retry-After", async () => {
  const clock = new FakeClock();
  const delays: number[] = [];
  const handler: http.RequestListener = (_, response) => {
    const headers = { date: "Fri, 01 Jan 2027 00:00:00 GMT", "retry-after": "Fri, 01 Jan 2027 00:00:07 GMT" };
    response.writeHead(delays.includes(7000) ? 200 : 429, headers).end("{}");
  };
  const after = (ms: number, callback: () => void) => {
    delays.push(ms);
    if (ms === 7000) queueMicrotask(() => clock.advance(ms));
    return clock.after(ms, callback);
  };
  const options = {
    clock: { now: () => clock.now(), monotonic: () => clock.monotonic(), after },
    responseLimits: TARGET_LIMITS,
  };
  await withClient("http", handler, options, async (client) => {
    assert.deepEqual(await client.raw({ method: "GET", path: "/" }), {});
  });
});
