/** Lets a process use up its file descriptors. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, Socket } from "node:net";
import { createInterface } from "node:readline";
import { sendRequest } from "../../../shared/base/net/mod.ts";
import { eventually } from "../../support/base/eventually.ts";
import { freePort } from "../../support/base/ports.ts";
import type { Step } from "./open_files_process.ts";

const STEP_TIMEOUT_MS = 120_000;

/** Sends an invalid request. The kernel completes the connection, but only a server that has accepted it closes it. */
async function knock(port: number): Promise<{ closed: boolean }> {
  const socket = connect(port, "127.0.0.1").on("error", () => {}).unref();
  await new Promise((resolve) => socket.once("connect", resolve).once("close", resolve));
  return socket.resume().end("not a request\r\n\r\n");
}

Deno.test("a shortage of file descriptors", async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const dir = cleanup.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
  const server = cleanup.adopt(createServer(), (server) => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const args = ["run", "-A", "--quiet", import.meta.resolve("./open_files_process.ts"), dir, `${await freePort()}`];
  const child = spawn(Deno.execPath(), [...args, `${port}`], { stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(child, "close");
  cleanup.defer(async () => {
    child.kill("SIGKILL");
    await exited;
  });
  const [control] = await Promise.race([once(server, "connection"), exited]);
  assert.ok(control instanceof Socket, "the process did not start");
  cleanup.defer(() => void control.destroy());
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  async function run<T = string>(step: Step): Promise<T> {
    control.write(`${step}\n`);
    const timer = setTimeout(() => child.kill("SIGKILL"), STEP_TIMEOUT_MS);
    const { value } = await lines.next();
    clearTimeout(timer);
    return JSON.parse(value ?? assert.fail(`the process ended or timed out in the step ${step}`));
  }
  const ports = await run<Record<string, number>>("listen");
  assert.equal(typeof ports, "object", String(ports));
  async function probe(): Promise<string> {
    const { status, text } = await sendRequest(`http://127.0.0.1:${ports.metrics}/healthz`);
    return `${status} ${text.trim()}`;
  }

  await t.step("begins at the hard limit, and is logged", async () => {
    assert.equal(await run("findHighest"), 511);
    await run("exhaust");
    assert.match(await run("log"), /Cannot open files or accept connections/);
  });

  await t.step("fails the liveness probe while it lasts", async () => {
    await run("exhaust");
    await run("freeOne");
    assert.match(await probe(), /^503 .*too many open files; raise/);
    await run("freeAll");
    assert.equal(await probe(), "200 ok");
  });

  await t.step("ends no listener", async () => {
    // A connection that closes during the shortage must not end it.
    const earlier = connect(ports.metrics!, "127.0.0.1");
    await probe();
    await run("exhaust");
    earlier.destroy();
    const clients = new Map<string, { closed: boolean }>();
    for (const [name, port] of Object.entries(ports)) clients.set(name, await knock(port));
    // The process tries to accept the clients before its next check for a shortage.
    await run("log");
    await run("freeAll");
    for (const [name, client] of clients) await eventually(() => client.closed, { on: `the listener ${name}` });
    await eventually(async () => (await sendRequest(`http://127.0.0.1:${ports.loopbackUi}/`)).status === 302);
    assert.equal(await probe(), "200 ok");
  });

  await t.step("fails other work only while it lasts", async () => {
    const results = { git: /^git version/, roots: /BEGIN CERT/, import: /^imported$/, render: /kustomization/ };
    for (const [step, result] of Object.entries(results)) {
      await run("exhaust");
      // One descriptor suffices to read the engine, but not to start it.
      if (step === "render") await run("freeOne");
      assert.match(await run(step as Step), /too many open files/i);
      await run("freeAll");
      assert.match(await run(step as Step), result);
    }
    assert.equal(await probe(), "200 ok");
  });

  await t.step("fails the liveness probe for good if it has made a module unusable", async () => {
    assert.match(await run("importWhileExhausting"), /too many open files/i);
    await run("freeAll");
    assert.match(await probe(), /^503 .*restart/);
  });
});
