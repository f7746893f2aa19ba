/** Runs checks against a real Prometheus that scrapes an exporter whose values the test controls. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { CheckStatus } from "../../../../shared/api/mod.ts";
import { systemClock } from "../../../../shared/base/runtime/mod.ts";
import { eventually } from "../../../support/base/mod.ts";
import { freePort } from "../../../support/base/ports.ts";
import { CheckHarness } from "../../../support/checks/harness.ts";
import { condaBin, hasMicromamba } from "../../../support/programs/conda.ts";

const SOAK_MS = 6000;
const WAIT = { timeout: 90_000, every: 100 };
/** A label that breaks a query unless it is escaped. */
const NAME = `a"'\\.|b`;

Deno.test("checks on a real Prometheus", { ignore: !hasMicromamba }, async (t) => {
  const bin = await condaBin("prometheus");
  await using cleanup = new AsyncDisposableStack();
  const dir = await Deno.makeTempDir({ prefix: "convoy-checks-" });
  cleanup.defer(() => Deno.remove(dir, { recursive: true }));
  const counters = { requests: 0, errors: 0 };
  let errorRatio = 0;
  const exporter = cleanup.use(Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, () => {
    counters.requests += 100;
    counters.errors += 100 * errorRatio;
    const labels = `{cluster=${JSON.stringify(NAME)}}`;
    const lines = Object.entries({ ...counters, ratio: errorRatio }).map(([name, n]) => `${name}${labels} ${n}\n`);
    return new Response(`${lines.join("")}ratio{cluster="b"} 1\n`, { headers: { "content-type": "text/plain" } });
  }));
  const scrape = { job_name: "web", static_configs: [{ targets: [`127.0.0.1:${exporter.addr.port}`] }] };
  const config = { global: { scrape_interval: "250ms" }, scrape_configs: [scrape] };
  await Deno.writeTextFile(join(dir, "prometheus.yml"), JSON.stringify(config));
  const address = `127.0.0.1:${await freePort()}`;
  const spawn = (): Deno.ChildProcess =>
    new Deno.Command(join(bin, "prometheus"), {
      args: [`--web.listen-address=${address}`, "--log.level=error"],
      cwd: dir,
    }).spawn();
  let prometheus = spawn();
  cleanup.defer(() => prometheus[Symbol.asyncDispose]());

  function start(query: string, options: object = {}): CheckHarness {
    const check = { prometheus: { secretRef: { name: "endpoint" }, query }, pass: "value < 0.01", ...options };
    const harness = cleanup.use(new CheckHarness(systemClock, `http://${address}`, check, SOAK_MS));
    harness.clusters = [NAME];
    return harness;
  }
  const until = (harness: CheckHarness, state: CheckStatus["state"]): Promise<CheckStatus> =>
    eventually(() => {
      assert.equal(harness.read().state, state, harness.stored?.message);
      return harness.stored;
    }, WAIT);
  const RATIO = 'sum(rate(errors{cluster="${{ cluster.name }}"}[2s])) / sum(rate(requests[2s]))';
  const GAUGE = "ratio{cluster=~'${{ cluster.name }}'}";
  const ALERTS = 'count(ALERTS{severity="critical"}) or vector(0)';

  await t.step("a query passes, has no data or is rejected", async () => {
    const before = (query: string): CheckHarness => start(query, { when: "Before", interval: "1s" });
    await Promise.all([RATIO, GAUGE, ALERTS, "0"].map((query) => until(before(query), "Passed")));
    for (const query of ["absent_metric", "errors / errors"]) await until(before(query), "NoData");
    assert.match((await until(before("rate(errors)"), "Error")).message!, /rejected the query with status 400/);
    assert.equal((await until(before("ratio"), "Failed")).worstValue, "1");
  });

  /** Interrupts Prometheus during a soak. Convoy does not see the outage, and has only the stored samples. */
  async function interrupt(whileStopped: () => Promise<unknown>): Promise<void> {
    const harnesses = [RATIO, GAUGE, ALERTS].map((query) => start(query));
    await prometheus[Symbol.asyncDispose]();
    await until(harnesses[0]!, "Error");
    await whileStopped();
    await eventually(() => Date.now() > harnesses[0]!.since + SOAK_MS, WAIT);
    const restartedAt = Date.now();
    prometheus = spawn();
    await Promise.all(harnesses.map(async (harness) => {
      harness.restart();
      await until(harness, "Passed");
      assert.ok(Date.now() >= restartedAt + SOAK_MS, `${harness.stored!.query} passed with a gap`);
      assert.ok(harness.writes.some(({ state }) => state === "NoData"));
    }));
  }
  await t.step("a stopped Prometheus leaves a gap", () => interrupt(() => Promise.resolve()));
  await t.step("so does an emptied one", () => interrupt(() => Deno.remove(join(dir, "data"), { recursive: true })));

  await t.step("errors that occurred while Convoy was down fail the check", async () => {
    const harness = start(RATIO);
    const current = start(RATIO, { when: "Before", interval: "1s" });
    errorRatio = 0.5;
    await until(current, "Failed");
    errorRatio = 0;
    await until(current, "Passed");
    assert.ok(Number((await until(harness, "Failed")).worstValue) >= 0.01);
  });
});
