import assert from "node:assert/strict";
import {
  json,
  PROXY_RESPONSES,
  type ProxyResponse,
  status,
} from "../../../../tests/support/cluster/proxy_responses.ts";
import { FakeClock } from "../../../../tests/support/base/fake_clock.ts";
import { LostConnectionError } from "./http_errors.ts";
import {
  createKubeClient,
  createRestMapper,
  type KubeClient,
  type Resource,
  streamLines,
  TransportError,
} from "../mod.ts";

const MAPS: Resource = { group: "", version: "v1", plural: "configmaps", kind: "ConfigMap", namespaced: true };
const WIDGETS: Resource = { group: "x.test", version: "v1", plural: "widgets", kind: "Widget", namespaced: true };
const KEY = { namespace: "shop", name: "web" };
const NO_ROUTE = PROXY_RESPONSES["Go's 404 page"];
const AUDITED = { "audit-id": "1" };

/** Returns the discovery documents of a server that has ConfigMaps, and Widgets in the given versions. */
function discovery(...versions: string[]): Record<string, ProxyResponse> {
  const list = (r: Resource) => json(200, { resources: [{ name: r.plural, kind: r.kind, namespaced: true }] });
  const groups = [{ name: WIDGETS.group, versions: versions.map((version) => ({ version })) }];
  return {
    "/api": json(200, { kind: "APIVersions", versions: ["v1"] }),
    "/api/v1": list(MAPS),
    "/apis": json(200, { kind: "APIGroupList", groups }),
    ...Object.fromEntries(versions.map((version) => [`/apis/${WIDGETS.group}/${version}`, list(WIDGETS)])),
  };
}

/** Returns a client that receives `fallback` for every path that is not in `routes`. */
function connect(fallback: ProxyResponse, routes: Record<string, ProxyResponse> = {}, isCutOff = false): KubeClient {
  return createKubeClient({
    async request({ path }) {
      const { status, headers, body } = routes[path] ?? fallback;
      const text = () => isCutOff && !routes[path] ? Promise.reject(new LostConnectionError()) : Promise.resolve(body);
      return {
        status,
        headers: { ...headers, "content-length": `${body.length}` },
        text,
        lines: () => streamLines([body]),
      };
    },
    close() {},
  });
}

function sendEach(client: KubeClient, resource: Resource): (() => Promise<unknown>)[] {
  const object = { apiVersion: "v1", kind: resource.kind, metadata: KEY };
  return [
    () => client.get(resource, KEY),
    () => client.list(resource),
    async () => Array.fromAsync(await client.watch(resource)),
    () => client.create(resource, object),
    () => client.update(resource, object),
    () => client.patch(resource, KEY, { type: "merge", body: {} }),
    () => client.apply(resource, object, { fieldManager: "test" }),
    () => client.delete(resource, KEY),
    () => client.raw({ method: "GET", path: "/api/v1/namespaces/shop/configmaps?limit=5" }),
    () => client.raw({ method: "GET", path: "/version" }),
  ];
}

Deno.test("a proxy's response is a TransportError for every request, even if discovery gets through", async () => {
  for (const [name, response] of Object.entries(PROXY_RESPONSES)) {
    for (const client of [connect(response), connect(response, discovery("v1"))]) {
      for (const send of [MAPS, WIDGETS].flatMap((resource) => sendEach(client, resource))) {
        await assert.rejects(send, TransportError, `${name}: ${send}`);
      }
    }
  }
});

Deno.test("discovery fails if a proxy answers any one of its requests", async () => {
  for (const [name, response] of Object.entries(PROXY_RESPONSES)) {
    for (const path of Object.keys(discovery("v1"))) {
      const client = connect(response, { ...discovery("v1"), [path]: response });
      await assert.rejects(
        createRestMapper(client, { clock: new FakeClock() }).resources(),
        TransportError,
        name + path,
      );
    }
  }
});

Deno.test("an object is absent on a Status that names it or its namespace, and on no other", async () => {
  const get = (details: object) => connect(status(404, "NotFound", "not found", details)).get(WIDGETS, KEY);
  for (const kind of ["widgets", "Widget"]) {
    await assert.rejects(get({ name: "web", group: "x.test", kind }), { reason: "NotFound" });
  }
  await assert.rejects(get({ name: "shop", kind: "namespaces" }), { reason: "NotFound" });
  await assert.rejects(get({ name: "other", kind: "namespaces" }), TransportError);
  await assert.rejects(get({ name: "other", group: "x.test", kind: "widgets" }), TransportError);
  await assert.rejects(get({ name: "web", group: "x.test", kind: "clusters" }), TransportError);
  await assert.rejects(get({ name: "web", group: "y.test", kind: "widgets" }), TransportError);
});

Deno.test("a kind is unserved only if discovery lacks it, and its objects only if no version is left", async () => {
  await assert.rejects(connect(NO_ROUTE, discovery()).get(WIDGETS, KEY), { reason: "NotFound" });
  await assert.rejects(connect(NO_ROUTE, discovery("v2")).list(WIDGETS), { reason: "NotFound" });
  await assert.rejects(connect(NO_ROUTE, discovery("v2")).delete(WIDGETS, KEY), {
    code: 503,
    message: "Cannot delete Widget shop/web: the kind is served in version v2 instead of v1",
  });
  // The API server's own page, while its discovery is ahead of its handlers or behind them.
  await assert.rejects(connect({ ...NO_ROUTE, headers: AUDITED }, discovery("v1")).get(WIDGETS, KEY), { code: 503 });
});

Deno.test("an object is not absent while discovery lacks both the old and the new version of its CRD", async () => {
  const crd = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.x.test";
  const get = (routes: Record<string, ProxyResponse>) =>
    connect({ ...NO_ROUTE, headers: AUDITED }, routes).get(WIDGETS, KEY);
  const define = (scope: string, served: boolean, established: string) => ({
    ...discovery(),
    [crd]: json(200, {
      metadata: { name: "widgets.x.test" },
      spec: { scope, versions: [{ name: "v2", served }] },
      status: { conditions: [{ type: "Established", status: established }] },
    }),
  });
  await assert.rejects(get(define("Namespaced", true, "True")), { code: 503 });
  await assert.rejects(get(define("Namespaced", true, "False")), { reason: "NotFound" });
  await assert.rejects(get(define("Namespaced", false, "True")), { reason: "NotFound" });
  await assert.rejects(get(define("Cluster", true, "True")), { reason: "NotFound" });

  const forbidden = { ...discovery(), [crd]: status(403, "Forbidden", "forbidden") };
  await assert.rejects(get(forbidden), { reason: "NotFound" });
  await assert.rejects(get({ ...forbidden, "/apis": discovery("v1")["/apis"]! }), { code: 503 });
  await assert.rejects(get({ ...forbidden, "/apis/x.test": json(200, { versions: [{ version: "v2" }] }) }), {
    code: 503,
  });
});

Deno.test("a 404 with which admission rejects a write does not mean that the object is absent", async () => {
  const denial = status(404, "NotFound", 'admission webhook "policy.test" denied the request: no such team');
  await assert.rejects(connect(denial).delete(MAPS, KEY), { code: 400, message: /no such team/ });
  const noRole = status(404, "NotFound", 'roles.x.test "r" not found', { name: "r", group: "x.test", kind: "roles" });
  await assert.rejects(connect(noRole).patch(WIDGETS, KEY, { type: "merge", body: {} }), {
    code: 400,
    message: /roles/,
  });
});

Deno.test("a 503 Status without an Audit-Id is from a proxy if the server's responses have one", async () => {
  const unavailable = status(503, "ServiceUnavailable", "error trying to reach service: cluster agent disconnected");
  const client = connect(unavailable, { "/version": json(200, { gitVersion: "v1" }, AUDITED) });
  await assert.rejects(client.get(MAPS, KEY), { name: "StatusError" });
  await client.raw({ method: "GET", path: "/version" });
  await assert.rejects(client.get(MAPS, KEY), TransportError);
});

Deno.test("a response whose body is cut off keeps its status code", async () => {
  const cutOff = (status: number, headers = {}) =>
    sendEach(connect({ status, headers, body: "" }, discovery(), true), MAPS);
  for (const send of cutOff(401)) await assert.rejects(send, { code: 401, reason: "Unauthorized" });
  for (const send of cutOff(429)) await assert.rejects(send, { code: 429 });
  for (const send of cutOff(403, AUDITED)) await assert.rejects(send, { code: 403, reason: "Forbidden" });
  for (const send of cutOff(404)) await assert.rejects(send, { name: "TransportError", message: /404/ });
  for (const send of cutOff(200)) await assert.rejects(send, { name: "TransportError", message: /200/ });
});
