/** The work for one changed Release does not grow with the number of its neighbors. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES } from "../../../shared/api/mod.ts";
import type { Tamper } from "../../harness/full_installation.ts";
import { startFleet, versioned } from "../../harness/simulated_fleet.ts";
import { child, installRoot } from "../reporting/commit_cases.ts";

/** Counts from a commit that prunes an object until a wait for the root has passed it. */
async function measure(neighbors: number) {
  await using stack = new AsyncDisposableStack();
  const counts = { requests: 0, downloadedBytes: 0 };
  const tamper: Tamper = (transport, process) => ({
    ...transport,
    async request(request) {
      const response = await transport.request(request);
      // Each neighbor notes the commit in its status later, which nothing waits for.
      if (process === "manager" && !/\/idle-\d+\/status/.test(request.path)) counts.requests++;
      if (process !== "user") return response;
      const text = await response.text();
      counts.downloadedBytes += text.length;
      return { ...response, text: () => Promise.resolve(text) };
    },
  });
  const fleet = await startFleet(stack, ["c1"], { tamper });
  const names = ["web", ...Array.from({ length: neighbors }, (_, i) => `idle-${i}`)];
  const apps = names.map((name) => ({ ...child(name), [`${name}/map.yaml`]: versioned(name, "1") }));
  await fleet.commit(Object.assign({ "web/old.yaml": versioned("old", "1") }, ...apps));
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "1s" } });
  await installRoot(fleet);
  Object.assign(counts, { requests: 0, downloadedBytes: 0 });
  const commit = await fleet.commit({ "web/map.yaml": versioned("web", "2"), "web/old.yaml": undefined });
  assert.match(await fleet.output(`wait root --revision ${commit}`), /"root" rolled out/);
  assert.deepEqual([await fleet.read("web"), await fleet.read("old")], ["2", "-"]);
  return { ...counts };
}

Deno.test("a prune and its wait cost about the same with 100 and 1,000 neighbors", async () => {
  const few = await measure(100);
  const many = await measure(1_000);
  for (const name of ["requests", "downloadedBytes"] as const) {
    assert.ok(few[name] > 0 && many[name] < 1.5 * few[name], JSON.stringify({ few, many }));
  }
});
