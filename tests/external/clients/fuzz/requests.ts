/** Generates requests with valid HTTP framing and arbitrary content. @module */
import { type Body, randomBody, utf8 } from "./bodies.ts";
import { collection, type Resource } from "./kinds.ts";
import type { Random } from "./random.ts";
import { bomb, key, NAMES, text } from "./values.ts";

/** A request. Header names and values are sent verbatim, even if they are invalid. */
export interface Request {
  method: string;
  target: string;
  headers: [name: string, value: string][];
  body: Uint8Array | undefined;
}

const METHODS = ["GET", "POST", "PUT", "PATCH", "DELETE"] as const;
const ODD_METHODS = ["HEAD", "OPTIONS", "TRACE", "PROPFIND", "X", "get", "M-SEARCH"];
const OTHER_PATHS = [
  "/",
  "/api",
  "/apis",
  "/api/v1",
  "/apis/convoy.kumodo.io/v1alpha1",
  "/openapi/v2",
  "/openapi/v3",
  "/openapi/v3/api/v1",
  "/openapi/v3/../../x",
  "/version",
  "/healthz",
  "/readyz",
  "/livez",
  "/livez/ping",
  "/metrics",
  "/.well-known/openid-configuration",
  "/openid/v1/jwks",
  "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
  "/apis/authentication.k8s.io/v1/tokenreviews",
  "/apis/none.example/v1/things",
  "//",
  "/api//v1///configmaps",
  "/api/v1/watch/configmaps",
  "/api/v1/namespaces/default/configmaps/a/b/c/d/e",
  "/favicon.ico",
];
const PARAMETERS: Record<string, readonly string[]> = {
  limit: ["0", "1", "2", "-1", "500", "9223372036854775807", "9223372036854775808", "x", "1.5"],
  continue: ["", "x", "e30", "!!", "eyJ2IjoibWV0YS5rOHMuaW8vdjEiLCJydiI6MSwic3RhcnQiOiJhIn0", "AAAA"],
  resourceVersion: ["", "0", "1", "-1", "x", "99999999999999999999", "1e3", " 1"],
  resourceVersionMatch: ["", "Exact", "NotOlderThan", "x"],
  labelSelector: ["a", "a=b", "!a", "a in (b,c)", "a notin ()", "a,,b", "(", "a>1", ",", "é", "in in (in)", "a=b=c"],
  fieldSelector: ["metadata.name=a", "metadata.name!=a", "metadata.namespace=fuzz", "x=y", "=", "\\", "a\\,b=c", "!x"],
  fieldManager: ["m", "", "x".repeat(129), "\n", "é"],
  fieldValidation: ["", "Strict", "Warn", "Ignore", "x"],
  dryRun: ["All", "", "x", "All,All"],
  force: ["true", "false", "x", ""],
  pretty: ["true", "1", "", "x"],
  timeout: ["1s", "0", "-1s", "x", "1h", "1ns", "9999999999h", "1e3s"],
  timeoutSeconds: ["1", "0", "-1", "x"],
  gracePeriodSeconds: ["0", "-1", "x", "30"],
  propagationPolicy: ["Foreground", "Background", "Orphan", "x", ""],
  orphanDependents: ["true", "x"],
  includeObject: ["None", "Metadata", "Object", "x"],
  exclude: ["ping", "x"],
  verbose: ["", "x"],
};
const WATCH: Record<string, readonly string[]> = {
  allowWatchBookmarks: ["true", "false", "x"],
  sendInitialEvents: ["true", "false", "x", ""],
};
const ACCEPTS = [
  "application/json",
  "application/yaml",
  "*/*",
  "application/vnd.kubernetes.protobuf",
  "application/json;as=Table;v=v1;g=meta.k8s.io",
  "application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io",
  "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io",
  "application/json;as=__proto__;v=constructor;g=toString",
  "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList",
  "application/json;q=NaN,*/*;q=-1",
  "text/html",
  "",
  ";;;,,,=",
  "a/b;c",
  "/",
  "*",
];

/** Generates a request for a resource or a non-resource path. `size` is the approximate length of a bomb. */
export function randomRequest(random: Random, resources: readonly Resource[], size: number): Request {
  const resource = random.pick(resources);
  const name = random.pick(NAMES);
  // Most requests are unusual only in their body, because an invalid path or header is rejected before parsing it.
  const wild = random.percent(35);
  const method: string = resource.createOnly && !wild
    ? "POST"
    : random.percent(wild ? 90 : 100)
    ? random.weighted(METHODS.map((m) => [m === "GET" || m === "POST" ? 3 : 2, m]))
    : random.pick(ODD_METHODS);
  let path = random.percent(wild ? 85 : 99)
    ? randomPath(random, resource, method, name, wild)
    : random.pick(OTHER_PATHS);
  if (wild && random.percent(25)) path = corruptPath(random, path);
  const query = randomQuery(random, method, size, wild);
  const headers = randomHeaders(random, wild ? 1 : 0.15);
  let sent: Body | undefined;
  if (method === "POST" || method === "PUT" || method === "PATCH" || random.percent(method === "DELETE" ? 60 : 5)) {
    sent = randomBody(random, method, resource, name, random.percent(1) ? size : Math.min(size, 20_000));
    headers.push(["Content-Type", sent.type]);
    if (sent.encoding !== undefined) headers.push(["Content-Encoding", sent.encoding]);
  }
  return { method, target: query ? `${path}?${query}` : path, headers, body: sent?.bytes };
}

/** Reports whether the response to a request may be a watch stream. */
export function mayStream({ target }: Request): boolean {
  return /watch/.test(target);
}

function randomPath(random: Random, resource: Resource, method: string, name: string, wild: boolean): string {
  const base = collection(random, resource, wild);
  if (method === "POST" && !random.percent(wild ? 20 : 2)) return base;
  if (method === "GET" && random.percent(40)) return base;
  // Delete a collection occasionally to keep the storage small.
  if (method === "DELETE" && random.percent(15)) return base;
  const { subresources } = resource;
  const subs = wild ? [...subresources, "status", "scale", "finalize", "__proto__"] : subresources;
  const sub = subs.length > 0 && random.percent(20) ? `/${random.pick(subs)}` : "";
  return `${base}/${encodeURIComponent(name)}${sub}`;
}

function corruptPath(random: Random, path: string): string {
  const parts = path.split("/");
  // Keep the leading slash. Without it, the runtime closes the HTTP/2 connection without a response.
  const at = 1 + random.int(parts.length - 1);
  parts[at] = random.pick([
    "%2e%2e",
    "..",
    ".",
    "%2F",
    "%00",
    "%zz",
    "%",
    "%c0%ae",
    "%ff",
    "%F0%9F%91%A9",
    "__proto__",
    "constructor",
    "a".repeat(2_000),
    "",
    "a b",
    "a;b",
    "a#b",
    "*",
    "\\",
    "é",
    encodeURIComponent(new TextDecoder().decode(utf8(text(random)))).slice(0, 3_000),
  ]);
  return parts.join("/") || "/";
}

function randomQuery(random: Random, method: string, size: number, wild: boolean): string {
  const parts: string[] = [];
  const escaped = (v: string) => encodeURIComponent(new TextDecoder().decode(utf8(v)));
  const add = (k: string, v: string) => parts.push(`${escaped(k)}=${escaped(v)}`);
  if (method === "GET" && random.percent(12)) {
    add("watch", random.pick(["true", "1", "x"]));
    add("timeoutSeconds", "1");
    for (const [k, values] of Object.entries(WATCH)) if (random.percent(30)) add(k, random.pick(values));
  }
  if (method === "PATCH" && random.percent(90)) add("fieldManager", random.pick(["m", "n", "kubectl"]));
  if (random.percent(wild ? 50 : 15)) {
    for (let n = 1 + random.int(3); n > 0; n--) {
      const [k, values] = random.pick(Object.entries(PARAMETERS));
      add(k, random.percent(85) ? random.pick(values) : text(random));
    }
  }
  if (wild && random.percent(6)) add(key(random), text(random));
  if (wild && random.percent(6)) {
    parts.push(random.pick([
      "x=1&".repeat(500),
      "%zz=%zz",
      "a;b",
      "&&&&",
      "=",
      "?",
      `labelSelector=${"a,".repeat(2_000)}b`,
      `labelSelector=${encodeURIComponent("(".repeat(3_000))}`,
      `fieldSelector=${"=".repeat(3_000)}`,
      `continue=${encodeURIComponent(bomb(random, Math.min(size, 4_000))).slice(0, 8_000)}`,
    ]));
  }
  return parts.join("&");
}

/** Generates request headers. `share` scales the probability of each header. */
function randomHeaders(random: Random, share: number): [string, string][] {
  const headers: [string, string][] = [];
  const odd = (values: readonly string[]) => random.percent(90) ? random.pick(values) : toHeaderValue(text(random));
  const some = (percent: number) => random.int(1_000) < percent * 10 * share;
  if (some(30)) headers.push(["Accept", odd(ACCEPTS)]);
  if (some(20)) headers.push(["Accept-Encoding", odd(["gzip", "gzip;q=0", "br", "*", "identity;q=0", ",,;"])]);
  if (some(10)) headers.push(["User-Agent", odd(["kubectl/v1.36 (x)", "", "/", "x".repeat(3_000), "a b c/d"])]);
  if (some(10)) headers.push(["If-None-Match", odd(['"x"', "*", '"x", W/"y"', "x"])]);
  if (some(8)) {
    headers.push(["Authorization", odd(["Bearer x", "Bearer ", "Bearer a.b.c", "Basic YTpi", "x", "", jwt(random)])]);
  }
  if (some(8)) headers.push(["Impersonate-User", odd(["jane", "", "system:masters", "system:serviceaccount:a:b"])]);
  if (some(5)) headers.push(["Impersonate-Group", odd(["dev", "", "system:masters"])]);
  if (some(2)) headers.push([random.pick(["Impersonate-Uid", "Impersonate-Extra-x", "Impersonate-Extra-%zz"]), "x"]);
  if (some(4)) headers.push(["X-Forwarded-For", odd(["1.2.3.4", "::1, x", ""])]);
  if (some(4)) headers.push(["Range", "bytes=0-1,2-3"]);
  if (some(4)) {
    headers.push([random.pick(["__proto__", "constructor", "X-Audit", "Host2"]), toHeaderValue(text(random))]);
  }
  if (some(2)) headers.push(...Array.from({ length: 40 }, (_, i): [string, string] => [`X-${i}`, "y".repeat(50)]));
  if (some(2)) headers.push(["Cookie", "a=b; ".repeat(300)], ["Cookie", "c=d"]);
  return headers;
}

/** Generates an invalid JWT with an unusual algorithm, an unknown key or malformed JSON. */
function jwt(random: Random): string {
  const part = (value: string) => btoa(value).replaceAll("+", "-").replaceAll("/", "_").replace(/=+$/, "");
  const head = random.pick([
    '{"alg":"none"}',
    '{"alg":"HS256","kid":"x"}',
    '{"alg":"ES256","kid":"../../x"}',
    '{"alg":"RS256","jku":"https://x"}',
    "{}",
    "[]",
    "x",
    '{"alg":"ES256","crit":["x"],"x":1}',
  ]);
  const claims = random.pick([
    '{"sub":"x"}',
    '{"iss":"https://x","exp":1}',
    '{"exp":"x","iss":[]}',
    '{"__proto__":{"sub":"x"}}',
    "null",
    "{",
  ]);
  return `Bearer ${part(head)}.${part(claims)}.${random.pick(["", "AA", part("x".repeat(64))])}`;
}

/** Replaces the characters that would end a header line or do not fit in one byte. */
function toHeaderValue(value: string): string {
  // deno-lint-ignore no-control-regex
  return value.replace(/[\0\r\n]/g, " ").replace(/[^\x00-\xff]/g, "?").slice(0, 4_000);
}
