/** Fails when code connects to a server, or reads a login for one, without the shared modules. */
import assert from "node:assert/strict";
import { walkSource } from "./source_files.ts";

/** The shared module itself, the browser's code and type declarations. */
const EXEMPT = /^(shared\/base\/net|apiserver\/ui\/app)\/|\.d\.ts$/;

const CLIENTS = [
  /\bfetch(?<!([.#]|async |function )fetch)\((?!\s*\w+: |\{)|\b(globalThis|self)\.fetch\b/,
  /\bDeno\.(connect\w*|startTls|createHttpClient)\b|\bnew (WebSocket|EventSource)\b|\bcreateRemoteJWKSet\b/,
  /\b(https?|http2|net|tls)\.(connect|createConnection|request|get|Agent)\(/,
  /from "node:(https?|http2|net|tls)"(?<=\b(connect|createConnection|request|get|Agent)\b[\w\s,]*\} from ".*)/,
  /"(@opentelemetry\/exporter-.*|@kubernetes\/client-node|oauth4webapi|undici|socks|.*-proxy-agent)"|\.createSsl\(/,
];

/** The files with a client of their own, and how each passes the shared settings to it. */
const ADAPTERS: Record<string, RegExp> = {
  "apiserver/storage/etcd/connection.ts": /systemRoots\(/,
  "shared/base/runtime/http2_guard.ts": /createConnection:/,
  "shared/base/tracing/otlp_sink.ts": /new LibraryAgent\(/,
  "shared/kube/client/http/http_pool.ts": /openSocket\(/,
};

function hasClient(text: string): boolean {
  const shadowsFetch = /\bfetch: \(|function fetch\(/.test(text);
  return CLIENTS.slice(shadowsFetch ? 1 : 0).some((pattern) => pattern.test(text));
}

async function findFiles(matches: (text: string) => boolean, folder = ""): Promise<string[]> {
  const files = (await walkSource()).filter(({ path }) => path.startsWith(folder) && !EXEMPT.test(path));
  return files.filter(({ text }) => matches(text)).map(({ path }) => path);
}

Deno.test("every client gets its connections or its trust roots from shared/base/net", async () => {
  assert.deepEqual(await findFiles(hasClient), Object.keys(ADAPTERS));
  for (const [path, pattern] of Object.entries(ADAPTERS)) {
    assert.deepEqual(await findFiles((text) => pattern.test(text), path), [path]);
  }
});

Deno.test("the variables for proxies and trust roots are read elsewhere only to pass them to git", async () => {
  const read = /\benv(\.|\["|\.get\(")((https?|all|no)_proxy|SSL_CERT_(FILE|DIR))\b|getCACertificates/i;
  assert.deepEqual(await findFiles((text) => read.test(text)), ["controllers/sources/git/network.ts"]);
});

Deno.test("controllers read TLS keys and user names, and format logins, in one module", async () => {
  const login = /[(\[]"(ca\.crt|tls\.crt|tls\.key|username)"|`(Basic|Bearer) \$/;
  const files = await findFiles((text) => login.test(text), "controllers/");
  assert.deepEqual(files, ["controllers/common/remote/credentials.ts"]);
});

Deno.test("the rule recognizes clients, but not servers or methods that are named fetch", () => {
  const clients = ["await fetch(url)", "Deno.connectTls(a)", "https.get(a)", 'import { connect as c } from "node:tls"'];
  const others = ["session.fetch(a)", "fetch(\n  request: A", 'import { createServer } from "node:http"'];
  assert.deepEqual([...clients, ...others].filter(hasClient), clients);
});
