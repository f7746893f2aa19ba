/** Tests that requests designed to exhaust the server are handled in bounded time. */
import assert from "node:assert/strict";
import { builtinKinds } from "../../builtin/mod.ts";
import { parseRequest } from "../mod.ts";
import { TestServer, WIDGET, WIDGETS } from "../../../tests/support/generic/server.ts";
import { startCpuLimit } from "../../../tests/support/base/cpu_limit.ts";

// Each case takes about a second, or hours if a limit is missing.

const deep = (open: string, close: string) => open.repeat(100_000) + close.repeat(100_000);
const aliases = Array.from({ length: 30 }, (_, i) => `a${i}: &a${i} [${`*a${i - 1},`.repeat(9)}]`).slice(1).join("\n");
const head = '{"apiVersion":"demo.example/v1","kind":"Widget","metadata":{"name":"x"},"spec":';
const keys = () => Array.from({ length: 200_000 }, (_, i) => `"k${i}":1`).join(",");
const meta = '"apiVersion":"demo.example/v1","kind":"Widget","metadata":{"name":"x",';
const many = (item: (i: number) => string) => Array.from({ length: 150_000 }, (_, i) => item(i)).join(",");
const owners = Array.from(
  { length: 20_000 },
  (_, i) => `{"apiVersion":"v1","kind":"Pod","name":"p","uid":"${i}","controller":true}`,
).join(",");

const BOMBS: Record<string, [type: string, body: string]> = {
  "JSON arrays, 100,000 deep": ["application/json", deep("[", "]")],
  "JSON objects, 100,000 deep, in spec": ["application/json", `${head}${deep('{"a":', "}").replace(":}", ":1}")}}`],
  "unterminated JSON": ["application/json", "[".repeat(100_000)],
  "YAML flow, 100,000 deep": ["application/yaml", deep("[", "]")],
  "YAML blocks, 1,000 deep": [
    "application/yaml",
    Array.from({ length: 1_000 }, (_, i) => `${" ".repeat(i)}a:`).join("\n"),
  ],
  "unterminated YAML quotes": ["application/yaml", `a: [${'\\"'.repeat(1_000_000)}`],
  "repeated YAML comment markers": ["application/yaml", `a: [1 ${" #".repeat(1_000_000)}'\n]\n`],
  "YAML aliases": ["application/yaml", `a0: &a0 [x,x,x,x,x,x,x,x,x]\n${aliases}`],
  "near 3 MiB of keys": ["application/json", `${head}{${keys()}}}`],
  "one key, 400,000 times": ["application/json", `${head}{${'"k":1,'.repeat(400_000)}"k":1}}`],
  "one key, 200,000 times, 900 deep": [
    "application/json",
    `${head}${'{"aaaaaaaa":'.repeat(900)}{${'"k":1,'.repeat(200_000)}"k":1}${"}".repeat(901)}`,
  ],
  "numbers outside the float64 range": [
    "application/json",
    `${head}{"size":1e400,"low":-0,"big":9223372036854775808}}`,
  ],
  "gzip data sent as JSON": ["application/json", "\x1f\x8b\x08\x00\x00"],
  "NULs": ["application/json", "\0".repeat(100_000)],
  "invalid labels": ["application/json", `{${meta}"labels":{${many((i) => `"-${i}":"-"`)}}}}`],
  "invalid finalizers": ["application/json", `{${meta}"finalizers":[${many((i) => `"-${i}"`)}]}}`],
  "finalizers that cause warnings": ["application/json", `{${meta}"finalizers":[${many((i) => `"f${i}"`)}]}}`],
  "many controller references": ["application/json", `{${meta}"ownerReferences":[${owners}]}}`],
  ["__proto__ as a key"]: ["application/json", `${head}{"free":{"__proto__":{"polluted":true}}}}`],
};

for (const [name, [type, body]] of Object.entries(BOMBS)) {
  Deno.test(`resource exhaustion: handles ${name} in bounded time without a server error`, async () => {
    const server = new TestServer();
    try {
      const checkCpuLimit = startCpuLimit();
      const responses = [
        await server.send("POST", WIDGETS, { type, body }),
        await server.send("PATCH", `${WIDGETS}/y?fieldManager=f`, { type: "application/apply-patch+yaml", body }),
        await server.send("DELETE", `${WIDGETS}/x`, { type, body }),
      ];
      for (const response of responses) {
        assert.ok(response.status < 500, `${response.status} ${response.text.slice(0, 200)}`);
      }
      // Warnings must be truncated, because clients reject very large headers.
      for (const response of responses) assert.ok((response.headers["warning"] ?? "").length < 8_192);
      checkCpuLimit();
      assert.equal((await server.get(WIDGETS)).status, 200);
      assert.equal(({} as Record<string, unknown>)["polluted"], undefined);
    } finally {
      await server.close();
    }
  });
}

Deno.test("resource exhaustion: handles 100,000 query parameters and very long selectors", async () => {
  const server = new TestServer();
  try {
    const checkCpuLimit = startCpuLimit();
    assert.equal((await server.get(`${WIDGETS}?${"x=1&".repeat(100_000)}`)).status, 200);
    assert.equal((await server.get(`${WIDGETS}?labelSelector=${"a,".repeat(100_000)}b`)).status, 200);
    assert.equal((await server.get(`${WIDGETS}?labelSelector=${"(".repeat(1_000_000)}`)).status, 400);
    assert.equal((await server.get(`${WIDGETS}?fieldSelector=${"=".repeat(1_000_000)}`)).status, 400);
    checkCpuLimit();
  } finally {
    await server.close();
  }
});

Deno.test("resource exhaustion: parses a path with 60,000 slashes in bounded time", () => {
  const checkCpuLimit = startCpuLimit();
  for (let i = 0; i < 1_000; i++) {
    assert.equal(parseRequest("GET", `/a${"/".repeat(60_000)}b`)?.isResourceRequest, false);
  }
  checkCpuLimit();
});

Deno.test("resource exhaustion: limits the number of reported validation errors", async () => {
  const server = new TestServer({
    kinds: [WIDGET, ...builtinKinds((k) => k.kind === "ConfigMap")],
    checkNamespaces: false,
  });
  const maps = "/api/v1/namespaces/n/configmaps";
  const many = (part: (i: number) => string) => Array.from({ length: 50_000 }, (_, i) => part(i)).join(",");
  const controllers = Array.from({ length: 12_000 }, (_, i) => `{"uid":"u","name":"${i}","controller":true}`).join(",");
  const metadata = [
    `"ownerReferences":[${many(() => "{}")}]`,
    `"ownerReferences":[${controllers}]`,
    `"labels":{${many((i) => `"/${i}":"-"`)}}`,
    `"annotations":{${many((i) => `"/${i}":"-"`)}}`,
    `"finalizers":[${many((i) => `"-${i}"`)}]`,
    `"finalizers":[${many((i) => `"f${i}"`)}]`,
  ];
  try {
    const responses = [];
    for (const [base, kind] of [[WIDGETS, 'demo.example/v1","kind":"Widget'], [maps, 'v1","kind":"ConfigMap']]) {
      for (const more of metadata) {
        const body = `{"apiVersion":"${kind}","metadata":{"name":"x",${more}}}`;
        responses.push(await server.send("POST", base!, { body }), await server.send("PUT", `${base}/x`, { body }));
      }
    }
    const data = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"y"},"data":{${many((i) => `"/${i}":""`)}}}`;
    responses.push(await server.send("POST", maps, { body: data }));
    responses.push(await server.send("POST", `${maps}?fieldManager=${"%01".repeat(20_000)}`, { body: data }));
    for (const { status, text } of responses) {
      assert.ok(status < 500, `${status} ${text.slice(0, 200)}`);
      assert.ok(text.length < 32 * 1024 * 1024, `${text.length} characters`);
    }
  } finally {
    await server.close();
  }
});
