/** Bombs are maximum-size request bodies that make a naive server use excessive CPU time or memory. @module */
import { gzipSync } from "node:zlib";
import { VALID_OBJECTS } from "../../../support/apiserver/validation_cases.ts";
import { measureCpuBudget } from "./cpu_budget.ts";
import { utf8 } from "./bodies.ts";
import { Connection } from "./connection.ts";
import { encodeHttp1, parseHttp1Responses } from "./http1.ts";
import type { Request } from "./requests.ts";
import { checkNormalOperation } from "./run.ts";
import type { FuzzTarget } from "./server.ts";

/** The server's request body limit in bytes. */
const LIMIT = 3 << 20;

/** Repeats `part` between `start` and `end` until the text almost reaches the body limit. */
function fill(start: string, part: (i: number) => string, end: string): string {
  const parts = [start];
  for (let size = start.length + end.length, i = 0;; i++) {
    const next = part(i);
    if ((size += next.length) > LIMIT - 100) break;
    parts.push(next);
  }
  return parts.join("") + end;
}

const HEAD = '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"bomb"},"data":';
const RELEASE = '{"apiVersion":"convoy.kumodo.io/v1alpha1","kind":"Release","metadata":{"name":"bomb"},"spec":';
const aliases = Array.from({ length: 60 }, (_, i) => `a${i + 1}: &a${i + 1} [${`*a${i},`.repeat(9)}]`).join("\n");
const deep = (open: string, close: string) => {
  const n = Math.floor((LIMIT - 100) / (open.length + close.length));
  return open.repeat(n) + "1" + close.repeat(n);
};
const meta = (field: string, part: (i: number) => string) =>
  fill(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"bomb","${field}":`, part, "}}");

const many = (n: number, item: (i: number) => string) => Array.from({ length: n }, (_, i) => item(i)).join(",");

/** Functions that build the media type and the body of each bomb. */
export const BOMBS: Record<string, () => [type: string, body: string | Uint8Array]> = {
  "JSON arrays": () => ["application/json", deep("[", "]")],
  "JSON objects": () => ["application/json", deep('{"a":', "}")],
  "JSON objects in a field":
    () => ["application/json", `${RELEASE}{"render":{"helm":{"values":${deep('{"a":', "}").slice(200, -40)}}}}}`],
  "JSON never closed": () => ["application/json", "[".repeat(LIMIT - 1)],
  "3 MiB of keys": () => ["application/json", fill(`${HEAD}{`, (i) => `"k${i}":"",`, '"z":""}}')],
  "maximum number of keys": () => ["application/json", `${HEAD}{${many(50_000, (i) => `"k${i}":""`)}}}`],
  "maximum number of labels": () => [
    "application/json",
    `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"bomb","labels":{${
      many(50_000, (i) => `"k${i}":"v"`)
    }}}}`,
  ],
  "maximum number of values": () => [
    "application/json",
    `${RELEASE}{"render":{"helm":{"values":{${many(45_000, (i) => `"k${i}":{"a":1,"b":[2]}`)}}}}}}`,
  ],
  "3 MiB of unknown fields": () => ["application/json", fill(`${RELEASE}{`, (i) => `"k${i}":1,`, '"z":1}}')],
  "3 MiB of one key": () => ["application/json", fill(`${HEAD}{`, () => '"k":"",', '"z":""}}')],
  "3 MiB of one long key": () => ["application/json", `${HEAD}{"${"k".repeat(LIMIT - 200)}":""}}`],
  "3 MiB of digits": () => ["application/json", fill(`${RELEASE}{"clusterWave":1`, () => "0", "}}")],
  "3 MiB of escapes": () => ["application/json", fill(`${HEAD}{"k":"`, () => "\\u0041", '"}}')],
  "3 MiB of labels":
    () => ["application/json", meta("labels", (i) => i === 0 ? '{"a":"b"' : `,"k${i}":"v"`).replace(/}}$/, "}}}")],
  "3 MiB of finalizers":
    () => ["application/json", meta("finalizers", (i) => i === 0 ? '["a/b"' : `,"a/${i}"`).replace(/}}$/, "]}}")],
  "3 MiB of owners": () => [
    "application/json",
    meta("ownerReferences", (i) => `${i === 0 ? "[" : ","}{"uid":"${i}"}`).replace(/}}$/, "]}}"),
  ],
  "3 MiB of managers": () => [
    "application/json",
    meta(
      "managedFields",
      (i) =>
        `${
          i === 0 ? "[" : ","
        }{"manager":"m${i}","operation":"Update","apiVersion":"v1","fieldsType":"FieldsV1","fieldsV1":{}}`,
    ).replace(/}}$/, "]}}"),
  ],
  "3 MiB of list items with one key": () => [
    "application/json",
    fill(`${RELEASE}{"mutations":[`, () => '{"name":"m"},', '{"name":"m"}]}}'),
  ],
  "YAML flow": () => ["application/yaml", deep("[", "]")],
  "YAML maps": () => ["application/yaml", deep("{a: ", "}")],
  "YAML lists in lists": () => ["application/yaml", "- ".repeat(LIMIT / 2 - 10) + "a"],
  "YAML blocks": () => ["application/yaml", Array.from({ length: 2_400 }, (_, i) => `${" ".repeat(i)}a:`).join("\n")],
  "YAML aliases": () => ["application/yaml", `a0: &a0 [x,x,x,x,x,x,x,x,x]\n${aliases}`],
  "YAML merges": () => [
    "application/yaml",
    fill(`a: &a {${Array.from({ length: 9_000 }, (_, i) => `k${i}: 1`)}}\nb:\n`, () => "- {<<: *a}\n", ""),
  ],
  "YAML documents": () => ["application/yaml", fill("", () => "--- a\n", "")],
  "YAML anchors": () => ["application/yaml", fill("", (i) => `- &a${i} x\n`, "")],
  "YAML comments": () => ["application/yaml", fill("", () => "#\n", "a: b")],
  "YAML tabs": () => ["application/yaml", "\t".repeat(LIMIT - 1)],
  "YAML quotes": () => ["application/yaml", `a: "${"\\\n".repeat(LIMIT / 2 - 10)}"`],
  "NULs": () => ["application/json", "\0".repeat(LIMIT - 1)],
  "white space": () => ["application/json", " ".repeat(LIMIT - 1)],
  "gzip of 300 MiB": () => ["application/json", gzipSync(new Uint8Array(300 << 20).fill(32))],
  "JSON patch that doubles": () => [
    "application/json-patch+json",
    `[{"op":"add","path":"/data","value":{"k":"v"}},${
      many(9_000, () => '{"op":"copy","from":"/data","path":"/data/a"}')
    }]`,
  ],
  "JSON patch of copies": () => [
    "application/json-patch+json",
    `[{"op":"add","path":"/data","value":{"k":"${"v".repeat(2 << 20)}"}},${
      many(9_000, (i) => `{"op":"copy","from":"/data/k","path":"/data/k${i}"}`)
    }]`,
  ],
  "JSON patch of inserts": () => [
    "application/json-patch+json",
    `[{"op":"add","path":"/metadata/finalizers","value":[${many(40_000, (i) => `"a/${i}"`)}]},${
      many(9_900, (i) => `{"op":"add","path":"/metadata/finalizers/0","value":"b/${i}"}`)
    }]`,
  ],
  "nested protobuf": () => ["application/vnd.kubernetes.protobuf", nested()],
  "beyond the limit": () => ["application/json", " ".repeat(LIMIT + 1)],
};

/** Returns protobuf messages that are nested as deeply as the body limit allows. */
function nested(): Uint8Array {
  const bytes = new Uint8Array(LIMIT - 100);
  bytes.set([0x6b, 0x38, 0x73, 0, 0x12]);
  for (let at = 5; at + 5 < bytes.length; at += 5) {
    const left = bytes.length - at - 4;
    bytes.set([left & 127 | 128, left >> 7 & 127 | 128, left >> 14 & 127 | 128, left >> 21, 0x12], at);
  }
  return bytes;
}

/**
 * Sends a bomb with every method and patch type, and returns the problems that it caused.
 *
 * @param budgetMs The CPU time that one request may use, from {@link measureCpuBudget}.
 */
export async function sendBomb(server: FuzzTarget, name: string, budgetMs: number): Promise<string[]> {
  const [type, text] = BOMBS[name]!();
  const body = typeof text === "string" ? utf8(text) : text;
  const isRelease = typeof text === "string" && text.startsWith(RELEASE);
  const base = isRelease
    ? "/apis/convoy.kumodo.io/v1alpha1/namespaces/default/releases"
    : "/api/v1/namespaces/default/configmaps";
  const small = isRelease
    ? { ...VALID_OBJECTS["releases"], metadata: { name: "bomb" } }
    : { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "bomb" } };
  const encoding: [string, string][] = name.startsWith("gzip") ? [["Content-Encoding", "gzip"]] : [];
  const requests: Request[] = [
    ["POST", base, type],
    ["PUT", `${base}/bomb`, type],
    ["PATCH", `${base}/bomb?fieldManager=m&force=true`, "application/apply-patch+yaml"],
    ["PATCH", `${base}/bomb`, "application/merge-patch+json"],
    ["PATCH", `${base}/bomb`, "application/strategic-merge-patch+json"],
    ["PATCH", `${base}/bomb`, "application/json-patch+json"],
    ["DELETE", `${base}/bomb`, type],
  ].map(([method, target, t]) => ({
    method: method!,
    target: target!,
    headers: [["Content-Type", t!], ...encoding],
    body,
  }));
  const problems: string[] = [];
  for (const request of requests) {
    // Reset the object before each request, because a missing object causes a 404 before the body is parsed.
    await server.client.send("DELETE", `${base}/bomb`);
    if (request.method !== "POST") {
      const { status, body } = await server.client.send("POST", base, small);
      if (status !== 201) throw new Error(`Cannot create the object for the bomb: ${status} ${body.message}`);
    }
    const connection = await Connection.open({
      port: server.port,
      credentials: server.credentials("admin"),
      alpn: "http/1.1",
    });
    const before = server.cpuTimeMs();
    const isComplete = (bytes: Uint8Array) => parseHttp1Responses(bytes, () => false, false).some((a) => a.complete);
    const outcome = await connection.run([{ send: encodeHttp1(request) }], isComplete, 120_000);
    const [response] = parseHttp1Responses(outcome.bytes, () => false, outcome.closed);
    connection.close();
    const after = server.cpuTimeMs();
    const cpuMs = Math.round(before === undefined || after === undefined ? outcome.ms : after - before);
    const summary = `${name}, ${request.method} as ${
      request.headers[0]![1]
    }: ${response?.status} after ${cpuMs} ms of CPU time`;
    if (!response || response.status >= 500) problems.push(`${summary} ${response?.body.slice(0, 300)}`);
    // Measure the budget again before failing, in case the machine has slowed down.
    else if (cpuMs > budgetMs && cpuMs > measureCpuBudget()) {
      problems.push(`${summary}, but the budget is ${budgetMs} ms`);
    }
    // The server must limit warnings about unknown fields, because clients reject very large headers.
    if ((response?.headers["warning"] ?? "").length > 8_192) {
      problems.push(`${summary}: the Warning header is too long`);
    }
  }
  await checkNormalOperation(server);
  return problems;
}
