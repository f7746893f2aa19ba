import assert from "node:assert/strict";
import { httpTransport } from "../../shared/kube/client/mod.ts";
import { readPodLog } from "./pod_log.ts";

Deno.test("readPodLog() yields lines as they arrive, including empty and unterminated ones", async () => {
  const { readable, writable } = new TextEncoderStream();
  const writer = writable.getWriter();
  let url = "";
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (request) => {
    url = request.url;
    return new Response(readable);
  });
  const transport = httpTransport({ server: `http://127.0.0.1:${server.addr.port}` });
  const pod = { group: "", kind: "Pod", namespace: "shop", name: "web" };
  const lines: string[] = [];
  const written = writer.write("first\n\n");
  try {
    for await (const line of readPodLog(transport, pod, { follow: "true", container: "app" })) {
      if (lines.push(line) === 2) await written.then(() => writer.write("last")).then(() => writer.close());
    }
  } finally {
    transport.close();
  }
  assert.deepEqual(lines, ["first", "", "last"]);
  assert.match(url, /\/api\/v1\/namespaces\/shop\/pods\/web\/log\?follow=true&container=app$/);
});
