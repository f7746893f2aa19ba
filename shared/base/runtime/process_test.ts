import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { fileURLToPath } from "node:url";
import { captureLogger } from "../../../tests/support/base/mod.ts";
import { createMetrics, parseListenAddress, serveHealth, stopOnSignals } from "./mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { sendRequest } from "../net/mod.ts";

Deno.test("createMetrics() reuses metrics by name and exports them in the Prometheus text format", async () => {
  const metrics = createMetrics();
  metrics.counter("convoy_x_total", "X", ["a"]).inc({ a: "1" });
  metrics.counter("convoy_x_total", "X", ["a"]).inc({ a: "1" }, 2);
  metrics.gauge("convoy_g", "G").set(4);
  metrics.histogram("convoy_h_seconds", "H", ["l"], [1, 2]).observe(1.5, { l: "z" });
  const text = await metrics.text();
  assert.match(text, /^convoy_x_total\{a="1"\} 3$/m);
  assert.match(text, /^convoy_g 4$/m);
  assert.match(text, /^convoy_h_seconds_bucket\{le="2",l="z"\} 1$/m);
  assert.match(text, /^process_resident_memory_bytes [1-9]/m);
  assert.throws(
    () => metrics.counter("convoy_x_total", "X", ["b"]),
    /with labels \[b\]: it is already registered with \[a\]/,
  );
  // Each call creates a separate registry.
  assert.doesNotMatch(await createMetrics({ process: false }).text(), /convoy_x_total/);
});

Deno.test("serveHealth() serves metrics, liveness and readiness", async () => {
  const metrics = createMetrics({ process: false });
  metrics.gauge("convoy_g", "G").set(1);
  let waiting = ["informers have not synced"];
  let broken: string[] = [];
  const server = await serveHealth({
    listen: "127.0.0.1:0",
    metrics,
    notReady: () => waiting,
    unhealthy: () => broken,
  });
  const get = async (path: string, method = "GET") => {
    const response = await sendRequest(`http://${server.address}${path}`, { method });
    return `${response.status} ${response.text.trim()}`;
  };
  try {
    assert.equal(await get("/healthz"), "200 ok");
    assert.equal(await get("/readyz"), "503 not ok: informers have not synced");
    waiting = [];
    assert.equal(await get("/readyz?verbose"), "200 ok");
    broken = ["the store is unavailable"];
    assert.equal(await get("/healthz"), "503 not ok: the store is unavailable");
    assert.match(await get("/metrics"), /^200 [\s\S]*convoy_g 1/);
    assert.equal(await get("/x"), "404 not found");
    assert.equal(await get("/healthz", "POST"), "405 method not allowed");
    await assert.rejects(
      serveHealth({ listen: server.address, metrics }),
      new RegExp(`Cannot listen on ${server.address}: .*in use`, "i"),
    );
  } finally {
    await server.close();
  }
});

Deno.test("parseListenAddress() accepts only HOST:PORT", () => {
  assert.deepEqual(parseListenAddress("0.0.0.0:80"), { host: "0.0.0.0", port: 80 });
  assert.deepEqual(parseListenAddress(":0"), { host: "127.0.0.1", port: 0 });
  assert.deepEqual(parseListenAddress("[::1]:8080"), { host: "::1", port: 8080 });
  for (const bad of ["", "80", "h:", "h:x", "h:99999", "::1:80", "http://h:1"]) {
    assert.throws(() => parseListenAddress(bad), /the address must be HOST:PORT/);
  }
});

function setUpSignals() {
  const source = new EventEmitter();
  const clock = new FakeClock();
  const exits: number[] = [];
  const logger = captureLogger();
  const stop = stopOnSignals({ logger, clock, exit: (code) => exits.push(code), source, timeoutMs: 10_000 });
  return { source, clock, exits, logger, stop };
}

Deno.test("stopOnSignals() shuts down gracefully on the first signal and exits immediately on the second", () => {
  const { source, exits, stop } = setUpSignals();
  assert.equal(stop.signal.aborted, false);
  source.emit("SIGTERM");
  assert.equal(stop.signal.aborted, true);
  assert.deepEqual(exits, []);
  source.emit("SIGINT");
  assert.deepEqual(exits, [130]);
  stop.dispose();
});

Deno.test("stopOnSignals() exits after the shutdown timeout unless dispose() is called", async () => {
  const timedOut = setUpSignals();
  timedOut.source.emit("SIGINT");
  await timedOut.clock.advance(9_999);
  assert.deepEqual(timedOut.exits, []);
  await timedOut.clock.advance(1);
  assert.deepEqual(timedOut.exits, [1]);
  const disposed = setUpSignals();
  disposed.source.emit("SIGINT");
  disposed.stop.dispose();
  await disposed.clock.advance(20_000);
  assert.deepEqual(disposed.exits, []);
  assert.equal(disposed.source.listenerCount("SIGTERM") + disposed.source.listenerCount("SIGINT"), 0);
});

Deno.test("stopOnSignals() handles a real SIGTERM", async () => {
  const code = `
    import { stopOnSignals, silentLogger } from "${import.meta.resolve("./mod.ts")}";
    const stop = stopOnSignals({ logger: silentLogger });
    const hold = setInterval(() => {}, 1000);
    stop.signal.addEventListener("abort", () => { clearInterval(hold); stop.dispose(); console.log("clean"); });
    console.log("ready");
  `;
  const child = new Deno.Command(Deno.execPath(), {
    args: ["eval", "--config", fileURLToPath(new URL("../../../deno.json", import.meta.url)), code],
    stdout: "piped",
    stderr: "null",
  }).spawn();
  let text = "";
  for await (const chunk of child.stdout.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (text === "ready\n") child.kill("SIGTERM");
  }
  assert.equal(text, "ready\nclean\n");
  assert.equal((await child.status).code, 0);
});
