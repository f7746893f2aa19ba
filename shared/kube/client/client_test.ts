import assert from "node:assert/strict";
import {
  type ApiHandler,
  inProcessTransport,
  type ServerRequest,
  type ServerResponse,
} from "../../../apiserver/generic/mod.ts";
import { createMetrics } from "../../base/runtime/mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import {
  createKubeClient,
  failure,
  type KubeClientOptions,
  type KubeObject,
  type Resource,
  StatusError,
  type Transport,
  TransportError,
  type TransportRequest,
} from "./mod.ts";

const RELEASES: Resource = {
  group: "convoy.kumodo.io",
  version: "v1alpha1",
  plural: "releases",
  kind: "Release",
  namespaced: true,
};
const NODES: Resource = { group: "", version: "v1", plural: "nodes", kind: "Node", namespaced: false };
const base = "/apis/convoy.kumodo.io/v1alpha1/namespaces/team";
const release: KubeObject = {
  apiVersion: "convoy.kumodo.io/v1alpha1",
  kind: "Release",
  metadata: { namespace: "team", name: "shop" },
};

/** A body that has the form of an object, a list and a version. */
const ANY_RESULT = JSON.stringify({ metadata: { name: "x" }, items: [], gitVersion: "v1" });

/** Returns a handler that records each request and delegates to `respond`. */
function createHandler(
  respond: (request: ServerRequest) => Partial<ServerResponse> | Promise<Partial<ServerResponse>>,
) {
  const requests: ServerRequest[] = [];
  const handler: ApiHandler = {
    async handle(request) {
      requests.push(request);
      return { status: 200, headers: {}, body: ANY_RESULT, ...await respond(request) };
    },
    close: () => Promise.resolve(),
  };
  return { handler, requests };
}

function createClient(respond: Parameters<typeof createHandler>[0], options: KubeClientOptions = {}) {
  const { handler, requests } = createHandler(respond);
  const transport = inProcessTransport(handler, { name: "me", groups: ["g"] });
  return { client: createKubeClient(transport, options), requests };
}

Deno.test("createKubeClient() sends the right method, path, query, headers and body for each verb", async () => {
  const { client, requests } = createClient(() => ({}));
  const key = release.metadata;
  await client.get(RELEASES, key);
  await client.get(NODES, { name: "n1" }, { subresource: "status" });
  await client.list(RELEASES);
  await client.list(RELEASES, { namespace: "team", labelSelector: "a in (b,c)", limit: 5, continue: "t/=" });
  await client.create(RELEASES, release, { fieldManager: "m", dryRun: true, fieldValidation: "Strict" });
  await client.update(RELEASES, release, { subresource: "status" });
  await client.patch(RELEASES, key, { type: "merge", body: { a: 2n ** 60n } });
  await client.patch(RELEASES, key, { type: "json", body: [{ op: "remove", path: "/a" }] });
  await client.apply(RELEASES, release, { fieldManager: "convoy", force: true, subresource: "status" });
  await client.delete(RELEASES, key, { preconditions: { uid: "u" }, propagationPolicy: "Orphan", dryRun: true });
  await client.raw({ method: "POST", path: `${base}/releases/shop/sync`, body: { reason: "x" } });
  await client.get(RELEASES, key);
  const seen = requests.map((r) => `${r.method} ${r.path} ${r.headers["content-type"] ?? ""} ${r.body ?? ""}`.trim());
  const json =
    '{"apiVersion":"convoy.kumodo.io/v1alpha1","kind":"Release","metadata":{"namespace":"team","name":"shop"}}';
  assert.deepEqual(seen, [
    `GET ${base}/releases/shop`,
    "GET /api/v1/nodes/n1/status",
    "GET /apis/convoy.kumodo.io/v1alpha1/releases",
    `GET ${base}/releases?labelSelector=a+in+%28b%2Cc%29&limit=5&continue=t%2F%3D`,
    `POST ${base}/releases?fieldManager=m&dryRun=All&fieldValidation=Strict application/json ${json}`,
    `PUT ${base}/releases/shop/status application/json ${json}`,
    `PATCH ${base}/releases/shop application/merge-patch+json {"a":1152921504606846976}`,
    `PATCH ${base}/releases/shop application/json-patch+json [{"op":"remove","path":"/a"}]`,
    `PATCH ${base}/releases/shop/status?fieldManager=convoy&force=true application/apply-patch+yaml ${json}`,
    `DELETE ${base}/releases/shop?dryRun=All application/json ` +
    '{"apiVersion":"v1","kind":"DeleteOptions","preconditions":{"uid":"u"},"propagationPolicy":"Orphan","dryRun":["All"]}',
    `POST ${base}/releases/shop/sync application/json {"reason":"x"}`,
    `GET ${base}/releases/shop`,
  ]);
  assert.equal(requests[0]!.user.name, "me");
  assert.equal(requests[0]!.headers.accept, "application/json");
});

Deno.test("createKubeClient() sends impersonation headers", async () => {
  const { client, requests } = createClient(() => ({}));
  await client.apply(RELEASES, release, { fieldManager: "m", impersonate: { user: "sa", groups: ["a", "b"] } });
  assert.equal(requests[0]!.headers["impersonate-user"], "sa");
  assert.equal(requests[0]!.headers["impersonate-group"], "a, b");
  await client.get(RELEASES, { namespace: "a", name: "shop" }, { impersonate: { user: "reader" } });
  assert.equal(requests[1]!.headers["impersonate-user"], "reader");
});

Deno.test("createKubeClient() reports warnings from both successful and failed responses", async () => {
  let status = 200;
  const client = createKubeClient({
    request: () =>
      Promise.resolve({
        status,
        headers: { warning: '299 - "deprecated", 299 - "unknown field \\"spec.x\\""' },
        text: () => Promise.resolve(status === 200 ? ANY_RESULT : JSON.stringify(failure(status, "", "no").status)),
        async *lines() {},
      }),
    close() {},
  });
  const warnings: string[] = [];
  const options = { fieldManager: "m", onWarning: (text: string) => void warnings.push(text) };
  await client.apply(RELEASES, release, options);
  assert.deepEqual(warnings, ["deprecated", 'unknown field "spec.x"']);
  status = 422;
  await assert.rejects(client.apply(RELEASES, release, options), /no/);
  assert.equal(warnings.length, 4);
});

Deno.test("createKubeClient() rejects a missing name or namespace without sending a request", async () => {
  const { client, requests } = createClient(() => ({}));
  await assert.rejects(client.get(RELEASES, { name: "x" }), /Release "x": the kind is namespaced/);
  await assert.rejects(client.get(RELEASES, { namespace: "a", name: "" }), /its name is empty/);
  await assert.rejects(client.delete(RELEASES, { namespace: "a", name: "" }), TypeError);
  assert.equal(requests.length, 0);
});

Deno.test("createKubeClient(): integers beyond 2^53 keep their value", async () => {
  const { client } = createClient(() => ({ body: '{"metadata":{"name":"x"},"serial":9007199254740993}' }));
  const got = await client.get<KubeObject & { serial: bigint }>(RELEASES, release.metadata);
  assert.equal(got.serial, 9007199254740993n);
});

Deno.test("createKubeClient(): a Status with an error code becomes a StatusError", async () => {
  const status = failure(409, "Conflict", "the object has been modified", { name: "shop", kind: "releases" }).status;
  const { client } = createClient(() => ({ status: 409, body: JSON.stringify(status) }));
  await assert.rejects(client.update(RELEASES, release), (error: unknown) => {
    assert(error instanceof StatusError);
    assert.deepEqual(error.status, status);
    assert.equal(error.reason, "Conflict");
    return true;
  });
});

Deno.test("createKubeClient() reports a successful non-JSON response as a TransportError without quoting it", async () => {
  const { client } = createClient(() => ({ body: "<html>s3cr3t</html>" }));
  await assert.rejects(
    client.get(RELEASES, release.metadata),
    (error: Error) => error instanceof TransportError && !error.message.includes("s3cr3t"),
  );
});

Deno.test("createKubeClient() retries a 429 after Retry-After, within maxRetries and maxRetryWaitMs", async () => {
  const clock = new FakeClock();
  let remaining = 2;
  const { client, requests } = createClient(
    () => remaining-- > 0 ? { status: 429, headers: { "retry-after": "7" }, body: "slow down" } : {},
    { clock, maxRetries: 3, maxRetryWaitMs: 5000 },
  );
  const got = client.get(RELEASES, release.metadata);
  await clock.advance(4999);
  assert.equal(requests.length, 1);
  await clock.advance(5001);
  await got;
  assert.equal(requests.length, 3);
  remaining = 100;
  const rejected = client.get(RELEASES, release.metadata);
  rejected.catch(() => {});
  await clock.advance(60_000);
  await assert.rejects(rejected, (error: unknown) => error instanceof StatusError && error.code === 429);
  assert.equal(requests.length, 3 + 4);
});

Deno.test("createKubeClient() does not retry a 429 without Retry-After", async () => {
  const { client, requests } = createClient(() => ({ status: 429 }));
  await assert.rejects(client.get(RELEASES, release.metadata), { code: 429 });
  assert.equal(requests.length, 1);
});

Deno.test("createKubeClient() throws a TransportError when a request times out", async () => {
  const clock = new FakeClock();
  const { client } = createClient(() => new Promise(() => {}), { clock, requestTimeoutMs: 3000 });
  const got = assert.rejects(
    client.get(RELEASES, release.metadata),
    (error: Error) => error instanceof TransportError && error.message.endsWith("no response within 3 s"),
  );
  await clock.advance(3000);
  await got;
  assert.equal(clock.pending, 0);
});

Deno.test("createKubeClient() rejects an aborted request with the abort reason", async () => {
  const { client } = createClient(() => new Promise(() => {}));
  const abort = new AbortController();
  const got = client.get(RELEASES, release.metadata, { signal: abort.signal });
  abort.abort(new Error("enough"));
  await assert.rejects(got, /enough/);
});

Deno.test("createKubeClient() throttles requests according to qps and burst", async () => {
  const clock = new FakeClock();
  const { client, requests } = createClient(() => ({}), { clock, qps: 10, burst: 2 });
  const all = Promise.all(Array.from({ length: 5 }, () => client.get(RELEASES, release.metadata)));
  await clock.advance(0);
  assert.equal(requests.length, 2);
  await clock.advance(100);
  assert.equal(requests.length, 3);
  await clock.advance(200);
  await all;
  assert.equal(requests.length, 5);
});

Deno.test("createKubeClient() counts requests by server, verb and code, including those without a response", async () => {
  const metrics = createMetrics({ process: false });
  const { client } = createClient((request) => request.method === "PUT" ? { status: 409 } : {}, {
    metrics,
    name: "target",
  });
  await client.get(RELEASES, release.metadata);
  await assert.rejects(client.update(RELEASES, release));
  client.close();
  await assert.rejects(client.list(RELEASES));
  const lines = (await metrics.text()).split("\n").filter((line) => line.startsWith("convoy_kube_requests_total"));
  assert.deepEqual(lines, [
    'convoy_kube_requests_total{server="target",verb="GET",code="200"} 1',
    'convoy_kube_requests_total{server="target",verb="PUT",code="409"} 1',
    'convoy_kube_requests_total{server="target",verb="GET",code="none"} 1',
  ]);
});

/** A stream that ends when its request is aborted. */
async function* streamUntilAborted(request: ServerRequest, ...chunks: string[]): AsyncIterable<string> {
  yield* chunks;
  await new Promise<void>((resolve) => request.signal!.addEventListener("abort", () => resolve()));
}

Deno.test("watch() yields events that span chunks and ends without an error when aborted", async () => {
  const { client, requests } = createClient((request) => ({
    body: streamUntilAborted(
      request,
      '{"type":"ADDED","object":{"metadata":{"name":"a"}}}\n{"type":"BOO',
      'KMARK","object":{}}\n',
    ),
  }));
  const abort = new AbortController();
  const types: string[] = [];
  const stream = await client.watch(RELEASES, {
    resourceVersion: "5",
    allowWatchBookmarks: true,
    signal: abort.signal,
  });
  for await (const event of stream) {
    types.push(event.type);
    if (event.type === "BOOKMARK") abort.abort();
  }
  assert.deepEqual(types, ["ADDED", "BOOKMARK"]);
  assert.equal(requests[0]!.signal!.aborted, true);
  assert.equal(
    requests[0]!.path,
    "/apis/convoy.kumodo.io/v1alpha1/releases?watch=true&resourceVersion=5&allowWatchBookmarks=true",
  );
});

Deno.test("watch(): leaving the loop ends the request", async () => {
  const { client, requests } = createClient((request) => ({
    body: streamUntilAborted(request, '{"type":"ADDED","object":{}}\n'),
  }));
  for await (const _ of await client.watch(RELEASES)) break;
  assert.equal(requests[0]!.signal!.aborted, true);
});

Deno.test("watch() stays open beyond the request timeout", async () => {
  const clock = new FakeClock();
  const { client } = createClient(
    (request) => ({ body: streamUntilAborted(request, '{"type":"ADDED","object":{}}\n') }),
    {
      clock,
      requestTimeoutMs: 1000,
    },
  );
  const abort = new AbortController();
  const stream = (await client.watch(RELEASES, { signal: abort.signal }))[Symbol.asyncIterator]();
  assert.equal((await stream.next()).value.type, "ADDED");
  let ended = false;
  const next = stream.next().then(() => ended = true);
  await clock.advance(10_000);
  assert.equal(ended, false);
  abort.abort();
  await next;
});

Deno.test("watch() throws on an error response and on malformed events", async () => {
  const expired = failure(410, "Expired", "too old").status;
  const rejected = createClient(() => ({ status: 410, body: JSON.stringify(expired) }));
  await assert.rejects(rejected.client.watch(RELEASES), { code: 410 });
  for (const line of ["not json\n", '{"type":5}\n', "[]\n", '"x"\n']) {
    const { client } = createClient(() => ({
      body: (async function* () {
        yield line;
      })(),
    }));
    await assert.rejects(async () => {
      for await (const _ of await client.watch(RELEASES));
    }, TransportError);
  }
});

Deno.test("inProcessTransport() ends open watches and rejects new requests after close()", async () => {
  const { client } = createClient((request) => ({
    body: streamUntilAborted(request, '{"type":"ADDED","object":{}}\n'),
  }));
  const stream = (await client.watch(RELEASES))[Symbol.asyncIterator]();
  await stream.next();
  const next = stream.next();
  client.close();
  await assert.rejects(next, TransportError);
  await assert.rejects(client.list(RELEASES), TransportError);
});

Deno.test("createKubeClient(): a rejection of the transport reaches the caller unchanged", async () => {
  const error = new TransportError("Cannot reach x");
  const transport: Transport = { request: (_: TransportRequest) => Promise.reject(error), close() {} };
  await assert.rejects(createKubeClient(transport).list(NODES), (e) => e === error);
});
