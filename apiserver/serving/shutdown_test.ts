import assert from "node:assert/strict";
import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import type { ServerResponse } from "../generic/mod.ts";
import { startListener } from "../../tests/support/serving/listener.ts";

/** Shuts the server down between two chunks of a stream. Returns the received text and whether it ended cleanly. */
async function shutDownMidStream(
  finite: boolean,
  finishesInTime: boolean,
): Promise<{ text: string; complete: boolean }> {
  const gate = Promise.withResolvers<void>();
  const running = await startListener((): ServerResponse => ({
    status: 200,
    headers: {},
    body: (async function* () {
      yield "one ";
      await gate.promise;
      yield "two";
    })(),
    ...(finite ? { finite } : {}),
  }));
  try {
    const session = running.h2();
    const stream = session.request({ ":path": "/x", authorization: "Bearer alice-token" });
    let text = "";
    let complete = false;
    const closed = new Promise<void>((resolve) => stream.on("close", resolve));
    stream.on("error", () => {}).on("end", () => complete = !stream.aborted && stream.rstCode === 0);
    await new Promise<void>((resolve) =>
      stream.on("data", (chunk) => {
        text += chunk;
        resolve();
      })
    );
    const closing = running.server.close(10_000);
    if (!finishesInTime) {
      await once(session, "goaway");
      // The server completes its write of that frame in the next turn.
      await setImmediate();
      // After the grace period, sessions get 500 ms to send their buffered responses.
      await running.clock.advance(10_500);
    }
    if (finishesInTime && finite) gate.resolve();
    await Promise.all([closed, closing]);
    return { text, complete };
  } finally {
    gate.resolve();
    await running.close();
  }
}

Deno.test("serveHttps shutdown ends watches, waits for finite streams and resets those that exceed the grace period", async () => {
  assert.deepEqual(await shutDownMidStream(false, true), { text: "one ", complete: true });
  assert.deepEqual(await shutDownMidStream(true, true), { text: "one two", complete: true });
  assert.deepEqual(await shutDownMidStream(true, false), { text: "one ", complete: false });
});
