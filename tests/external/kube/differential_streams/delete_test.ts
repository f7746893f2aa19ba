/** Compares deletes on Convoy and kube-apiserver by status code, response body and remaining objects. */
import { isObject, type JsonObject, parseJson } from "../../../../shared/base/json/mod.ts";
import { diffValues } from "../differential_reads/compare.ts";
import { GADGETS } from "../differential_reads/gadget.ts";
import { type ServerClient, ServerPair, type TestRequest } from "../differential_reads/pair.ts";
import { buildManifest, CONFIGMAPS, normalize, RELEASES, VersionRanks } from "./history.ts";
import { ownControlPlane } from "../suite.ts";

const NAMES = ["a", "b", "c", "d", "e"];

/** Recreates the objects that each case starts with. Some of them have finalizers. */
async function resetObjects(pair: ServerPair, base: string): Promise<void> {
  await deleteObjects(pair, base);
  for (const [i, name] of NAMES.entries()) {
    const metadata: JsonObject = i === 1 ? { finalizers: ["example.com/hold"] } : {};
    if (i === 3) metadata["finalizers"] = ["foregroundDeletion", "example.com/x"];
    const body = buildManifest(base, name, { n: String(i % 2) }, "red", metadata);
    await pair.write({ method: "POST", path: base, body }, name);
  }
}

/** Deletes all test objects, removing their finalizers first. */
async function deleteObjects(pair: ServerPair, base: string): Promise<void> {
  for (const server of [pair.reference, pair.convoy]) {
    for (const name of NAMES) {
      const headers = { "content-type": "application/merge-patch+json" };
      await server.send({
        method: "PATCH",
        path: `${base}/${name}`,
        headers,
        body: '{"metadata":{"finalizers":null}}',
      });
      await server.send({ method: "DELETE", path: `${base}/${name}` });
    }
    const remaining = parseJson((await server.send({ path: base })).text) as JsonObject;
    if ((remaining["items"] as unknown[]).length > 0) {
      throw new Error(`${server.name}: cleanup left objects in ${base}`);
    }
  }
}

/** Sends a delete and returns the normalized response and remaining objects. */
async function runDelete(server: ServerClient, base: string, request: TestRequest): Promise<JsonObject> {
  const ranks = new VersionRanks(server);
  // Node does not set Content-Length for the body of a DELETE.
  const body = typeof request.body === "string" ? request.body : JSON.stringify(request.body ?? "");
  const length = String(new TextEncoder().encode(server.expand(body)).length);
  const reply = await server.send(
    request.body === undefined ? request : { ...request, headers: { "content-length": length } },
  );
  const remaining = await server.send({ path: base });
  const normalizeBody = (text: string): unknown => {
    try {
      const json = parseJson(text);
      // A list has the resourceVersion of the entire store, which differs between the servers.
      if (isObject(json) && isObject(json["metadata"]) && Array.isArray(json["items"])) {
        delete json["metadata"]["resourceVersion"];
      }
      return normalize(ranks, json, false);
    } catch {
      return text;
    }
  };
  return {
    status: reply.status,
    body: normalizeBody(reply.text),
    remaining: normalizeBody(remaining.text),
  } as JsonObject;
}

const OPTIONS: readonly (JsonObject | string)[] = [
  {},
  { kind: "DeleteOptions", apiVersion: "v1" },
  { kind: "DeleteOptions", apiVersion: "meta.k8s.io/v1" },
  { kind: "DeleteOptions", apiVersion: "odd/v9" },
  { kind: "Odd", apiVersion: "v1" },
  { apiVersion: "v1" },
  { kind: "DeleteOptions" },
  { propagationPolicy: "Foreground" },
  { propagationPolicy: "Background" },
  { propagationPolicy: "Orphan" },
  { propagationPolicy: "Odd" },
  { propagationPolicy: "" },
  { propagationPolicy: 1 },
  { orphanDependents: true },
  { orphanDependents: false },
  { orphanDependents: "x" },
  { orphanDependents: true, propagationPolicy: "Orphan" },
  { gracePeriodSeconds: 0 },
  { gracePeriodSeconds: 30 },
  { gracePeriodSeconds: -1 },
  { gracePeriodSeconds: "5" },
  { gracePeriodSeconds: 1.5 },
  { dryRun: ["All"] },
  { dryRun: ["Odd"] },
  { dryRun: [] },
  { dryRun: "All" },
  { dryRun: ["All", "All"] },
  { dryRun: ["All"], propagationPolicy: "Foreground" },
  { preconditions: {} },
  { preconditions: null },
  { preconditions: "x" },
  { preconditions: { uid: "nope" } },
  { preconditions: { uid: "" } },
  { preconditions: { uid: 1 } },
  { preconditions: { uid: "${uid.a}" } },
  { preconditions: { resourceVersion: "1" } },
  { preconditions: { resourceVersion: "${rv.a}" } },
  { preconditions: { resourceVersion: "${rv.a}", uid: "nope" } },
  { odd: 1 },
  { ignoreStoreReadErrorWithClusterBreakingPotential: true },
  "{",
  "null",
  "[]",
  "1",
  '"x"',
  '{"propagationPolicy":"Orphan","propagationPolicy":"Foreground"}',
  " ",
];

const QUERIES = [
  "propagationPolicy=Foreground",
  "propagationPolicy=Odd",
  "orphanDependents=true",
  "orphanDependents=x",
  "gracePeriodSeconds=0",
  "gracePeriodSeconds=x",
  "gracePeriodSeconds=-5",
  "dryRun=All",
  "dryRun=",
  "dryRun=x",
  "pretty=true",
];

const COLLECTION = [
  "labelSelector=n%3D1",
  "labelSelector=n%21%3D1",
  "labelSelector=a%20b",
  "fieldSelector=metadata.name%3Da",
  "fieldSelector=spec.color%3Dred",
  "fieldSelector=odd%3Dx",
  "limit=x",
  "labelSelector=n%3D0&dryRun=All",
  "labelSelector=none",
  // resourceVersion=0 is omitted, because kube-apiserver may then list from a stale cache and report a conflict.
  "resourceVersion=x",
  "resourceVersionMatch=Exact",
  "continue=abc",
  "timeoutSeconds=60",
];

function buildCases(base: string, short: boolean): TestRequest[] {
  const cases: TestRequest[] = [];
  for (const name of short ? ["a", "b"] : ["a", "b", "d", "none"]) {
    for (const body of OPTIONS) cases.push({ method: "DELETE", path: `${base}/${name}`, body });
    for (const query of QUERIES) cases.push({ method: "DELETE", path: `${base}/${name}?${query}` });
  }
  for (const query of [...QUERIES, ...COLLECTION]) cases.push({ method: "DELETE", path: `${base}?${query}` });
  for (const body of OPTIONS) cases.push({ method: "DELETE", path: base, body });
  return cases;
}

ownControlPlane.test("delete and deletecollection: responses and remaining objects match kube-apiserver", async (t) => {
  const pair = await ServerPair.start();
  try {
    await pair.write({
      method: "POST",
      path: "/api/v1/namespaces",
      body: { apiVersion: "v1", kind: "Namespace", metadata: { name: "diff" } },
    }, "ns");
    for (const base of [GADGETS, CONFIGMAPS, RELEASES]) {
      await t.step(base, async () => {
        const failures: string[] = [];
        const cases = buildCases(base, base === RELEASES);
        // A rejected delete changes nothing, so the next case can reuse the objects.
        let fresh = false;
        for (const request of cases) {
          if (!fresh) await resetObjects(pair, base);
          const [reference, convoy] = await Promise.all([
            runDelete(pair.reference, base, request),
            runDelete(pair.convoy, base, request),
          ]);
          fresh = Number(reference["status"]) >= 400 && Number(convoy["status"]) >= 400;
          const differences = diffValues(reference, convoy, "");
          if (differences.length === 0) continue;
          const body = JSON.stringify(request.body) ?? "";
          failures.push(
            [`${request.path} ${body}`, ...differences.slice(0, 5).map((d) => d.slice(0, 500))].join("\n  "),
          );
        }
        console.log(`${cases.length} deletes compared`);
        if (failures.length) {
          throw new Error(`${failures.length} of ${cases.length} deletes differ:\n\n${failures.join("\n\n")}`);
        }
      });
    }
  } finally {
    await pair.close();
  }
});
