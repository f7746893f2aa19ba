import assert from "node:assert/strict";
import { systemClock } from "./clock.ts";

Deno.test("awaitTimeSlice() lets sockets be read between the slices of long work", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  using client = await Deno.connect({ hostname: "127.0.0.1", port: listener.addr.port });
  using server = await listener.accept();
  const now = performance.now.bind(performance);
  let slices = 0;
  performance.now = () => now() + slices * 100;
  try {
    for (let i = 0; i < 5; i++) {
      let isRead = false;
      server.read(new Uint8Array(1)).then(() => isRead = true);
      await client.write(new Uint8Array(1));
      for (; !isRead; slices++) await systemClock.awaitTimeSlice!();
    }
  } finally {
    Reflect.deleteProperty(performance, "now");
  }
  assert.ok(slices < 50, `five reads took ${slices} slices`);
});
