/**
 * Checks that no network input makes the API server return a 500, crash, hang or leak. The test sends 3,000 exchanges,
 * or 100,000 with `CONVOY_LONG=1`. `CONVOY_FUZZ_SEED` overrides the seed.
 */
import assert from "node:assert/strict";
import { measureCpuBudget } from "./fuzz/cpu_budget.ts";
import { BusyThreadMonitor } from "./fuzz/busy.ts";
import { checkLeaks } from "./fuzz/leaks.ts";
import { BOMBS, sendBomb } from "./fuzz/bombs.ts";
import { discoverResources } from "./fuzz/kinds.ts";
import { INJECTED_FAULTS } from "./fuzz/planted.ts";
import { createNamespaces, fuzz } from "./fuzz/run.ts";
import { type FuzzTarget, startFuzzTarget } from "./fuzz/server.ts";
import { runStalledClients } from "./fuzz/stalled.ts";
import { SEED as DEFAULT_SEED } from "../../support/base/seed.ts";

const COUNT = Deno.env.get("CONVOY_LONG") === "1" ? 100_000 : 3_000;
const SEED = Number(Deno.env.get("CONVOY_FUZZ_SEED") ?? DEFAULT_SEED);

async function withServer<T>(plant: string | undefined, run: (server: FuzzTarget) => Promise<T>): Promise<T> {
  const server = await startFuzzTarget(plant);
  try {
    await createNamespaces(server);
    return await run(server);
  } finally {
    await server.stop();
  }
}

Deno.test(`fuzz: ${COUNT} malformed HTTP/1.1 and HTTP/2 exchanges cause no 500, crash, hang or leak`, async () => {
  await withServer(undefined, async (server) => {
    const resources = await discoverResources(server.text);
    const { faults, ...found } = await fuzz({ server, resources, seed: SEED, count: COUNT, leakTimeoutMs: 60_000 });
    console.log(JSON.stringify(found));
    assert.deepEqual(faults, [], faults.join("\n\n"));
    for (const status of [200, 201, 400, 401, 403, 404, 409, 415, 422]) {
      assert.ok(found.statuses[status], `no response had status ${status}`);
    }
  });
});

Deno.test("fuzz: 3 MiB bombs stay within the CPU budget, and stalled clients time out", async (t) => {
  await withServer(undefined, async (server) => {
    const budgetMs = measureCpuBudget();
    const openFiles = await server.files();
    // The server's 30 s timeouts elapse while the bombs are sent.
    const notTimedOut = runStalledClients(server);
    for (const name of Object.keys(BOMBS)) {
      await t.step(
        name,
        async () => assert.deepEqual([...await sendBomb(server, name, budgetMs), ...server.faults()], []),
      );
    }
    await t.step("stalled clients time out without leaks", async () => {
      assert.deepEqual(await notTimedOut, []);
      await checkLeaks(server, openFiles, 60_000);
    });
  });
});

Deno.test("fuzz: each injected fault is detected", async (t) => {
  const find = (name: string) =>
    withServer(name, async (server) => {
      const resources = await discoverResources(server.text);
      const { fuzzOptions } = INJECTED_FAULTS[name]!;
      return await fuzz({ server, resources, seed: SEED, count: 3_000, maxFaults: 1, ...fuzzOptions });
    });
  for (const [name, { expectedReport }] of Object.entries(INJECTED_FAULTS)) {
    await t.step(name, async () => {
      const { faults, exchanges } = await find(name);
      assert.match(faults[0] ?? "nothing", expectedReport);
      console.log(`after ${exchanges} exchanges: ${faults[0]!.split("\n")[0]}`);
    });
  }
});

Deno.test("fuzz: a server that has exited is not reported as busy", () => {
  const samples = [1, undefined];
  const reports: number[] = [];
  const server = { mainThreadCpuTimeMs: () => samples.shift() } as FuzzTarget;
  const monitor = new BusyThreadMonitor(server, (ms) => reports.push(ms), 0);
  monitor.recordResponse();
  monitor.stop();
  assert.deepEqual(reports, []);
});
