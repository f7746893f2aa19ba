/** Creates the objects that the read comparison runs against. @module */
import type { JsonObject } from "../../../../shared/base/json/mod.ts";
import { gadget, GADGETS } from "./gadget.ts";
import type { ServerPair } from "./pair.ts";

const NS = "/api/v1/namespaces";
const RELEASES = "/apis/convoy.kumodo.io/v1alpha1/namespaces/diff/releases";

/** Gadget specs with edge cases for printer columns and selectors. */
export const SPECS: readonly JsonObject[] = [
  {},
  {
    color: "red",
    size: 1,
    ratio: 0.5,
    on: true,
    at: "2001-01-01T00:00:00Z",
    tags: ["a", "b"],
    free: { a: { b: "x" } },
  },
  {
    color: "green",
    size: 0,
    ratio: 1,
    on: false,
    at: "not a time",
    tags: [],
    items: [{ name: "i", value: 1 }],
    free: {},
  },
  { color: "", size: -5, ratio: 1e21, tags: [""], items: [{ name: "i", value: 2 }, { name: "j", value: 3 }] },
  { color: "blue", size: 9007199254740, ratio: 1.5e-7, free: { a: { b: ["x", { y: null }, 1.0] }, z: "<&>" } },
  {
    color: "red",
    size: 4611686018427387,
    text: '<b>\u2028é☃𝄞"\\\n',
    free: { a: { b: true } },
    items: [{ value: 7 }],
  },
  { color: "a,b=c\\d", size: 10, tags: ["x y", "<z>"], free: { a: "b", list: [[1], []] } },
  { color: "red", ratio: 100, size: 1000000, on: true, free: { a: { b: 1.5 } } },
];

/** Creates the test objects on both servers and records their resourceVersions and UIDs. */
export async function createObjects(pair: ServerPair): Promise<void> {
  for (const name of ["diff", "other", "empty"]) {
    await pair.write(
      { method: "POST", path: NS, body: { apiVersion: "v1", kind: "Namespace", metadata: { name } } },
      name,
    );
  }
  for (const [i, spec] of SPECS.entries()) {
    const labels: JsonObject = {
      i: String(i),
      ...(i % 2 ? { odd: "true" } : {}),
      ...(i > 4 ? { "x.io/big": "" } : {}),
    };
    const metadata: JsonObject = i === 0 ? {} : { labels };
    if (i === 3) metadata["finalizers"] = ["example.com/hold"];
    if (i === 2) metadata["annotations"] = { note: "<a> & b" };
    await pair.write({ method: "POST", path: GADGETS, body: gadget(`g${i}`, spec, metadata) }, `g${i}`);
  }
  await pair.write(
    {
      method: "POST",
      path: GADGETS.replace("diff", "other"),
      body: gadget("far", { color: "red" }, { labels: { i: "1" } }),
    },
    "far",
  );
  await pair.write({
    method: "PUT",
    path: `${GADGETS}/g1/status`,
    body: {
      ...gadget("g1", {}, { resourceVersion: "${rv.g1}" }),
      status: { conditions: [{ type: "Other", status: "False" }, { type: "Ready", status: "True" }] },
    },
  }, "g1s");
  for (const i of [0, 1, 2]) {
    await pair.write({
      method: "POST",
      path: `${NS}/diff/configmaps`,
      body: {
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { name: `c${i}`, labels: { i: String(i) } },
        data: { a: "<b>" },
      },
    }, `c${i}`);
    await pair.write({
      method: "POST",
      path: `${NS}/diff/secrets`,
      body: {
        apiVersion: "v1",
        kind: "Secret",
        metadata: { name: `s${i}` },
        type: i === 1 ? "example.com/odd" : "Opaque",
        ...(i === 2 ? {} : { stringData: { password: "x", user: "y" } }),
      },
    }, `s${i}`);
    await pair.write({
      method: "POST",
      path: `${NS}/diff/events`,
      body: {
        apiVersion: "v1",
        kind: "Event",
        metadata: { name: `e${i}`, namespace: "diff" },
        involvedObject: { kind: "Gadget", namespace: "diff", name: `g${i}`, apiVersion: "demo.example/v1" },
        reason: i ? "Done" : "Begun",
        message: "A message\nof two lines",
        type: i === 2 ? "Warning" : "Normal",
        source: { component: "test", ...(i ? { host: "h" } : {}) },
        firstTimestamp: "2001-01-01T00:00:00Z",
        lastTimestamp: "2001-01-02T00:00:00Z",
        count: i + 1,
      },
    }, `e${i}`);
    await pair.write({
      method: "POST",
      path: "/apis/coordination.k8s.io/v1/namespaces/diff/leases",
      body: {
        apiVersion: "coordination.k8s.io/v1",
        kind: "Lease",
        metadata: { name: `l${i}` },
        spec: i ? { holderIdentity: `h${i}`, leaseDurationSeconds: 15, renewTime: "2001-01-01T00:00:00.000001Z" } : {},
      },
    }, `l${i}`);
    await pair.write({
      method: "POST",
      path: RELEASES,
      body: {
        apiVersion: "convoy.kumodo.io/v1alpha1",
        kind: "Release",
        metadata: { name: `r${i}`, labels: { i: String(i) } },
        spec: { cluster: { name: i ? "one" : "two" }, source: { git: { repository: "shop" } } },
      },
    }, `r${i}`);
  }
}
