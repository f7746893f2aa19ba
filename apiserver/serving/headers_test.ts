import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { parseWarnings } from "../../shared/base/format/mod.ts";
import { json, requestHttp1, requestHttp2, startListener } from "../../tests/support/serving/listener.ts";

/** Returns one character per UTF-8 byte, which is how header values are represented. */
const toByteString = (text: string) => Buffer.from(text).toString("latin1");

for (const protocol of ["HTTP/1.1", "HTTP/2"]) {
  Deno.test(`serveHttps encodes a non-ASCII Warning header as UTF-8 exactly once over ${protocol}`, async () => {
    const text = "größe Ċ … 🚀";
    const warning = toByteString(`299 - "${text}"`);
    const bodies = {
      "/empty": "",
      "/small": "ü",
      "/large": "ü".repeat(200_000),
      "/stream": ReadableStream.from(["ü"]),
    };
    const r = await startListener(({ path }) => ({
      status: 200,
      headers: { warning },
      body: bodies[path as "/empty"],
    }));
    try {
      for (const [path, body] of Object.entries(bodies)) {
        const response =
          await (protocol === "HTTP/2" ? requestHttp2(r.h2(), { ":path": path }) : requestHttp1(r, { path }));
        assert.equal(response.headers["warning"], warning, path);
        assert.deepEqual(parseWarnings(response.headers["warning"]), [text]);
        assert.equal(response.body.toString(), typeof body === "string" ? body : "ü");
      }
    } finally {
      await r.close();
    }
  });
}

Deno.test("serveHttps decodes HTTP/2 request headers as UTF-8 and rejects invalid bytes", async () => {
  const r = await startListener(() => json({}), {
    authorizer: { authorize: () => Promise.resolve({ allowed: true }) },
  });
  try {
    const name = toByteString("jürgen");
    await requestHttp2(r.h2(), { ":path": `/${name}`, "user-agent": name, "impersonate-user": name });
    const { path, headers, user } = r.requests[0]!;
    assert.deepEqual([path, headers["user-agent"], user.name], ["/jürgen", "jürgen", "jürgen"]);
    assert.equal((await requestHttp2(r.h2(), { ":path": "/x", "impersonate-user": "\xff" })).status, 400);
  } finally {
    await r.close();
  }
});
