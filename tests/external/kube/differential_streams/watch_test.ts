/** Compares the watch streams of Convoy and kube-apiserver after the same writes. */
import { GADGETS } from "../differential_reads/gadget.ts";
import { isObject, type JsonObject, parseJson } from "../../../../shared/base/json/mod.ts";
import { omitComputedColumns } from "../differential_reads/allowed.ts";
import { diffValues } from "../differential_reads/compare.ts";
import { type ServerClient, ServerPair } from "../differential_reads/pair.ts";
import { buildWrites, CONFIGMAPS, normalize, normalizeEvent, RELEASES, replayWrites, VersionRanks } from "./history.ts";
import { ownControlPlane } from "../suite.ts";

const TABLE = { accept: "application/json;as=Table;v=v1;g=meta.k8s.io,application/json" };
const PARTIAL = { accept: "application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io,application/json" };

interface Case {
  path: string;
  headers?: Record<string, string>;
}

function buildWatchPath(base: string, query: Record<string, string>): string {
  return `${base}?${new URLSearchParams({
    watch: "true",
    timeoutSeconds: query["allowWatchBookmarks"] ? "2" : "1",
    ...query,
  })}`
    .replaceAll("%24%7B", "${").replaceAll("%7D", "}");
}

async function readStream(server: ServerClient, watchCase: Case): Promise<unknown> {
  const ranks = new VersionRanks(server);
  const reply = await server.watch(watchCase);
  if (reply.status !== 200) {
    let body: unknown = reply.text || reply.lines.join("\n");
    try {
      body = JSON.parse(body as string);
    } catch { /* A body that is not JSON is compared as text. */ }
    return { status: reply.status, headers: reply.headers, body: normalize(ranks, body, true) };
  }
  // A request for a named object ignores `watch` and returns the object, possibly without a trailing newline.
  if (watchCase.path.includes("/a?")) {
    return { status: 200, object: normalize(ranks, parseJson(reply.lines[0] || reply.text), true) };
  }
  // Ignore periodic bookmarks, which depend on timing. The bookmark that ends the initial events is compared.
  const isPeriodicBookmark = (l: string) =>
    l.startsWith('{"type":"BOOKMARK"') && !l.includes("k8s.io/initial-events-end");
  const lines = reply.lines.filter((l) => !isPeriodicBookmark(l)).map((l) => normalizeEvent(ranks, l));
  if (reply.text !== "") throw new Error(`${server.name}: the watch ended in the middle of an event: ${reply.text}`);
  return { status: 200, headers: reply.headers, lines };
}

/** Runs all cases on both servers and throws an error that lists any differences. */
async function compare(pair: ServerPair, cases: readonly Case[], concurrency = 24): Promise<void> {
  const pending = [...cases];
  const failures: string[] = [];
  await Promise.all(Array.from({ length: concurrency }, async () => {
    for (let watchCase = pending.shift(); watchCase; watchCase = pending.shift()) {
      const current = watchCase;
      const [first, convoy] = await Promise.all([
        readStream(pair.reference, current),
        readStream(pair.convoy, current),
      ]);
      let reference = first;
      // kube-apiserver delays its bookmark until etcd reports progress. Under load, the watch may time out first.
      for (let retry = 0; retry < 5 && countEvents(reference) < countEvents(convoy); retry++) {
        reference = await readStream(pair.reference, current);
      }
      const [a, b] = [reference, convoy].map((v) => maskAllowedDifferences(current, v as JsonObject));
      const differences = diffValues(a, b, "");
      if (differences.length === 0) continue;
      failures.push(
        [`${current.path} ${JSON.stringify(current.headers ?? {})}`, ...differences.slice(0, 6)].join("\n  ").slice(
          0,
          1500,
        ),
      );
    }
  }));
  console.log(`${cases.length} streams compared`);
  if (failures.length) {
    throw new Error(`${failures.length} of ${cases.length} streams differ:\n\n${failures.join("\n\n")}`);
  }
}

function countEvents(response: unknown): number {
  return ((response as JsonObject)["lines"] as unknown[] | undefined)?.length ?? 0;
}

/** Removes the parts of a response in which Convoy intentionally differs from kube-apiserver. */
function maskAllowedDifferences(watchCase: Case, response: JsonObject): JsonObject {
  const body = response["body"];
  if (watchCase.path.includes("resourceVersion=99999999") && !/sendInitialEvents=(true|x|&|$)/.test(watchCase.path)) {
    // kube-apiserver silently waits for a future resourceVersion, so a client misses events after a storage rollback.
    // Convoy sends an ERROR event with code 504, as kube-apiserver does with sendInitialEvents.
    return { status: response["status"]! };
  }
  if (isObject(body) && String(body["message"]).includes("strconv.ParseUint")) {
    // For a non-numeric resourceVersion, kube-apiserver returns 500 and Convoy returns 400.
    return { message: String(body["message"]).replace("invalid resource version: ", "") };
  }
  if (watchCase.path.startsWith(RELEASES) && watchCase.headers === TABLE) {
    for (const event of (response["lines"] ?? []) as JsonObject[]) {
      event["object"] = omitComputedColumns(event["object"] as JsonObject);
    }
  }
  if (watchCase.path.startsWith(CONFIGMAPS) && watchCase.headers === TABLE) {
    // Convoy has its own descriptions and types for the table columns of built-in kinds.
    for (const event of (response["lines"] ?? []) as JsonObject[]) {
      const object = event["object"] as JsonObject;
      const columns = object["columnDefinitions"];
      if (Array.isArray(columns)) object["columnDefinitions"] = (columns as JsonObject[]).map(({ name }) => name!);
    }
  }
  return response;
}

const bases = { g: GADGETS, c: CONFIGMAPS, r: RELEASES };

function listSelectors(base: string): Record<string, string>[] {
  return [
    {},
    { labelSelector: "on=yes" },
    { labelSelector: "on!=yes" },
    { labelSelector: "!on" },
    { fieldSelector: "metadata.name=a" },
    { fieldSelector: "metadata.name!=a" },
    { fieldSelector: "metadata.name=a,metadata.namespace=diff", labelSelector: "on" },
    ...(base === GADGETS
      ? [{ fieldSelector: "spec.color=red" }, { fieldSelector: "spec.color=green", labelSelector: "on=yes" }]
      : []),
  ];
}

/** Returns watches that resume from each recorded resourceVersion, with various selectors and response formats. */
function buildResumeCases(): Case[] {
  const cases: Case[] = [];
  for (const [key, base] of Object.entries(bases)) {
    for (const [i] of buildWrites(base).entries()) {
      // These writes are deletes, which return no resourceVersion.
      if (i === 9 || i === 14 || i === 19) continue;
      for (const [n, selector] of listSelectors(base).entries()) {
        if (n > 0 && (i + n) % 3 !== 0) continue;
        cases.push({ path: buildWatchPath(base, { resourceVersion: `\${rv.${key}.${i}}`, ...selector }) });
      }
    }
    for (const headers of [TABLE, PARTIAL]) {
      for (const selector of listSelectors(base)) {
        cases.push({ path: buildWatchPath(base, { resourceVersion: `\${rv.${key}.0}`, ...selector }), headers });
        cases.push({ path: buildWatchPath(base, selector), headers });
        cases.push({ path: buildWatchPath(base, { resourceVersion: "0", ...selector }), headers });
      }
      for (const includeObject of ["None", "Metadata", "Object", "x"]) {
        cases.push({ path: buildWatchPath(base, { includeObject }), headers });
      }
    }
    const all = base.replace("/namespaces/diff", "");
    cases.push({ path: buildWatchPath(all, { resourceVersion: `\${rv.${key}.0}` }) });
    cases.push({
      path: buildWatchPath(all, {
        resourceVersion: `\${rv.${key}.0}`,
        fieldSelector: "metadata.namespace=diff,metadata.name=a",
      }),
    });
    cases.push({
      path: buildWatchPath(all, { resourceVersion: `\${rv.${key}.0}`, fieldSelector: "metadata.namespace=other" }),
    });
    cases.push({ path: buildWatchPath(`${base}/a`, { resourceVersion: `\${rv.${key}.0}` }) });
    cases.push({ path: buildWatchPath(base.replace("/namespaces/", "/watch/namespaces/"), {}) });
  }
  return cases;
}

/** Returns watches for every combination of the parameters that select the starting point. */
function buildStartCases(): Case[] {
  const cases: Case[] = [];
  for (const [key, base] of Object.entries(bases)) {
    for (const rv of [undefined, "", "0", `\${rv.${key}.17}`, "99999999", "x", "-1"]) {
      for (const match of [undefined, "", "NotOlderThan", "Exact", "odd"]) {
        for (const sendInitialEvents of [undefined, "true", "false", "", "x"]) {
          for (const bookmarks of [undefined, "true", "x"]) {
            if (bookmarks === "x" && (rv || match || sendInitialEvents)) continue;
            if (key !== "g" && (match === "odd" || sendInitialEvents === "x" || rv === "-1")) continue;
            const query: Record<string, string> = {};
            if (rv !== undefined) query["resourceVersion"] = rv;
            if (match !== undefined) query["resourceVersionMatch"] = match;
            if (sendInitialEvents !== undefined) query["sendInitialEvents"] = sendInitialEvents;
            if (bookmarks !== undefined) query["allowWatchBookmarks"] = bookmarks;
            // The timeout must exceed the time that kube-apiserver waits for a future resourceVersion.
            cases.push({ path: buildWatchPath(base, rv === "99999999" ? { ...query, timeoutSeconds: "5" } : query) });
          }
        }
      }
    }
    const initial = { sendInitialEvents: "true", resourceVersionMatch: "NotOlderThan", allowWatchBookmarks: "true" };
    for (const headers of [TABLE, PARTIAL, {}] as Record<string, string>[]) {
      for (const selector of listSelectors(base)) {
        cases.push({ path: buildWatchPath(base, { ...initial, ...selector }), headers });
      }
      cases.push({ path: buildWatchPath(base, { ...initial, labelSelector: "none=none" }), headers });
    }
    for (const extra of [{ limit: "1" }, { continue: "abc" }, { timeoutSeconds: "x" }, { labelSelector: "a b" }]) {
      cases.push({ path: buildWatchPath(base, extra as Record<string, string>) });
      cases.push({ path: buildWatchPath(base, { ...initial, ...extra }) });
    }
  }
  return cases;
}

ownControlPlane.test("watch: streams match kube-apiserver for every resourceVersion, selector and response format", async (t) => {
  const pair = await ServerPair.start();
  try {
    await pair.write({
      method: "POST",
      path: "/api/v1/namespaces",
      body: { apiVersion: "v1", kind: "Namespace", metadata: { name: "diff" } },
    }, "ns");
    for (const [key, base] of Object.entries(bases)) await replayWrites(pair, key, buildWrites(base));
    await t.step("resuming from a resourceVersion", () => compare(pair, buildResumeCases()));
    await t.step("combinations of start parameters", () => compare(pair, buildStartCases()));
  } finally {
    await pair.close();
  }
});
