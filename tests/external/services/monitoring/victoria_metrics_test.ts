/** Runs checks against a real VictoriaMetrics, which replaces the newest points of a range query with older ones. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { systemClock } from "../../../../shared/base/runtime/mod.ts";
import { eventually } from "../../../support/base/mod.ts";
import { freePort } from "../../../support/base/ports.ts";
import { CheckHarness } from "../../../support/checks/harness.ts";

const SOAK_MS = 6000;
const WAIT = { timeout: 90_000, every: 100 };
const ignore = spawnSync("victoria-metrics", ["-version"]).status !== 0;

Deno.test("checks on a real VictoriaMetrics (needs victoria-metrics)", { ignore }, async () => {
  await using cleanup = new AsyncDisposableStack();
  const dir = await Deno.makeTempDir({ prefix: "convoy-checks-" });
  cleanup.defer(() => Deno.remove(dir, { recursive: true }));
  const address = `127.0.0.1:${await freePort()}`;
  const url = `http://${address}`;
  // The default offset of 30 seconds would only make the test longer.
  const args = [`-httpListenAddr=${address}`, `-storageDataPath=${dir}`, "-search.latencyOffset=5s"];
  cleanup.use(new Deno.Command("victoria-metrics", { args: [...args, "-loggerLevel=ERROR"] }).spawn());
  async function post(path: string, body = ""): Promise<string> {
    const response = await fetch(url + path, { method: "POST", body });
    const text = await response.text();
    assert.ok(response.ok, text);
    return text;
  }
  await eventually(() => post("/health").catch(() => false), WAIT);

  // Samples are stored ahead of their time, so that a busy machine leaves no gap.
  const since = Date.now();
  const lines = Array.from({ length: 400 }, (_, i) => since + (i - 40) * 500).flatMap((time) => [
    `good 0 ${time}`,
    `bad 1 ${time}`,
    `just_broken ${Number(time >= since - 1000)} ${time}`,
    `broken_at_end ${Number(time >= since + SOAK_MS - 2000)} ${time}`,
    `broken_before ${Number(time < since - 500)} ${time}`,
  ]);
  await post("/api/v1/import/prometheus", lines.join("\n"));
  await eventually(async () => {
    await post("/internal/force_flush");
    return (await post("/api/v1/query?query=broken_before")).includes('"value"');
  }, WAIT);

  const before = { when: "Before", interval: "1s" };
  const cases: [query: string, options: object, state: string][] = [
    ["good", before, "Passed"],
    ["bad", { ...before, onNoData: "Pass" }, "Failed"],
    ["just_broken", before, "Failed"],
    ["absent_metric", before, "NoData"],
    ["good", {}, "Passed"],
    ["broken_before", {}, "Passed"],
    ["broken_at_end", {}, "Failed"],
    ["broken_at_end", { onNoData: "Pass" }, "Failed"],
  ];
  const results = await Promise.all(cases.map(async ([query, options]) => {
    const check = { prometheus: { secretRef: { name: "endpoint" }, query }, pass: "value < 0.01", ...options };
    const harness = cleanup.use(new CheckHarness(systemClock, url, check, SOAK_MS));
    harness.since = since;
    await eventually(() => harness.read().state !== "Pending", WAIT);
    return [query, options, harness.stored!.state];
  }));
  assert.deepEqual(results, cases);
});
