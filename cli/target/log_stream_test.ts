import assert from "node:assert/strict";
import type { LogQuery } from "../../shared/api/live/mod.ts";
import { openLog } from "../../shared/cluster/inspect/mod.ts";
import { createKubeClient, httpTransport, TransportError } from "../../shared/kube/client/mod.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { resumeLog, splitLog } from "./log_stream.ts";

const POD = { namespace: "shop", pod: "web", follow: true };
const A = "2030-01-31T12:00:00.100000000Z a";
const B = "2030-01-31T12:00:00.200000000Z b";
const C = "2030-01-31T12:00:07.000000000Z c";
const BREAK = new TransportError("the connection was lost");

/** Follows a log with one list per response. A number is a silence in milliseconds. */
async function follow(query: Partial<LogQuery>, ...responses: (string | number | Error)[][]) {
  const clock = new FakeClock();
  const result = { lines: [] as string[], queries: [] as LogQuery[], error: "" };
  async function* respond(): AsyncIterable<string> {
    for (const item of responses.shift()!) {
      if (item instanceof Error) throw item;
      if (typeof item === "number") await clock.advance(item);
      else yield item;
    }
  }
  async function open(query: LogQuery): Promise<AsyncIterable<string>> {
    result.queries.push(JSON.parse(JSON.stringify(query)));
    return respond();
  }
  try {
    for await (const line of await resumeLog(open, { ...POD, ...query }, clock)) result.lines.push(line);
  } catch (error) {
    result.error = (error as Error).message;
  }
  return result;
}

Deno.test("splitLog() yields lines as they arrive, including empty and unterminated ones", async () => {
  const { readable, writable } = new TextEncoderStream();
  const writer = writable.getWriter();
  let url = "";
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (request) => {
    url = request.url;
    return new Response(readable);
  });
  const client = createKubeClient(httpTransport({ server: `http://127.0.0.1:${server.addr.port}` }));
  const lines: string[] = [];
  const written = writer.write("first\n\n");
  try {
    for await (const line of splitLog(await openLog(client, { ...POD, container: "app" }))) {
      if (lines.push(line) === 2) await written.then(() => writer.write("last")).then(() => writer.close());
    }
  } finally {
    client.close();
  }
  assert.deepEqual(lines, ["first", "", "last"]);
  assert.match(url, /\/api\/v1\/namespaces\/shop\/pods\/web\/log\?container=app&follow=true$/);
});

Deno.test("resumeLog() continues a broken log without repeating or losing a line", async () => {
  const { lines, queries, error } = await follow({ tailLines: 1 }, [B, BREAK], [A, B, 600_000, BREAK], [A, B, C]);
  assert.deepEqual([lines, error], [["b", "c"], ""]);
  assert.deepEqual(queries[2], { ...POD, timestamps: true, sinceTime: "2030-01-31T12:00:00.000Z" });
  assert.deepEqual((await follow({ timestamps: true }, [A, BREAK], [A, B])).lines, [A, B]);

  const silent = await follow({ tailLines: 0 }, [600_000, BREAK], [C]);
  assert.deepEqual([silent.lines, silent.queries[1]], [["c"], { ...POD, timestamps: true, sinceSeconds: 600 }]);
});

Deno.test("resumeLog() fails if lines may be lost, or if the log breaks again immediately", async () => {
  for (const restarted of [[], [C], [A, 600_000, C]]) {
    const { lines, error } = await follow({}, [B, BREAK], restarted);
    assert.deepEqual(lines, ["b"]);
    assert.match(error, /no longer continues where it ended/);
  }
  assert.equal((await follow({}, [BREAK])).error, BREAK.message);
  assert.equal((await follow({}, [A, BREAK], [A, BREAK])).error, BREAK.message);
});
