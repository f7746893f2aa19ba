/** A root's rollout does not depend on the applications that another tool deploys. */
import assert from "node:assert/strict";
import { API_VERSION, GIT_REPOSITORIES, RELEASES } from "../../../shared/api/mod.ts";
import { assess } from "../../../shared/cluster/health/mod.ts";
import { startFleet } from "../../harness/simulated_fleet.ts";
import { child, type Files, installRoot } from "../reporting/commit_cases.ts";
import { content, converted, testObserved } from "./observed_children.ts";

testObserved("broken applications neither fail a root nor delay its prune", {
  ...converted("missing"),
  ...content("missing", "1"),
  ...converted("plugin", { error: "uses a plugin" }),
  ...converted("remote", {}, { cluster: { name: "unknown" } }),
}, async (shop, fleet) => {
  assert.match(await fleet.describe(RELEASES, "missing.prod", "Healthy"), /^Degraded/);
  assert.match(await fleet.describe(RELEASES, "root", "RolloutSucceeded"), /^Succeeded/);
  await shop.push({ "hub/web.prod.yaml": undefined, "hub/db.prod.yaml": undefined, ...converted("unrendered") });
  assert.equal(await fleet.describe(RELEASES, "web.prod", "Applied"), "");
  assert.equal(await fleet.describe(RELEASES, "db.prod", "Applied"), "");
  assert.match(await fleet.describe(RELEASES, "root", "RolloutSucceeded"), /^Succeeded/);
  await fleet.expect({ web: "1 -", db: "1 -" });
});

testObserved("the removal of a switched or a hand-written child still needs a confirmation", {
  ...converted("api", {}, { observeOnly: false }),
  ...content("api", "1"),
  ...child("own", { observeOnly: true, source: { git: { repository: "apps", path: "web" } } }),
}, async (shop, fleet) => {
  await shop.push({ "hub/api.prod.yaml": undefined, "hub/own.yaml": undefined, "hub/db.prod.yaml": undefined });
  assert.match(await fleet.describe(RELEASES, "root", "Applied"), /^PruneBlocked: .* delete 2 objects in the hub/);
  await fleet.expect({ api: "1 -" });
});

Deno.test("an apply that takes several reconciles sends at most one dry run for each child", async () => {
  await using stack = new AsyncDisposableStack();
  const dryRuns: string[] = [];
  const fleet = await startFleet(stack, ["c1"], {
    tamper: (transport) => ({
      ...transport,
      request(request) {
        if (/\/releases\/app-.*dryRun=/.test(request.path)) dryRuns.push(request.path);
        return transport.request(request);
      },
    }),
  });
  await fleet.commit(child("first", { suspend: true }));
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
  await installRoot(fleet);
  // Stop the observer, so that the dry runs of its drift checks are not counted.
  fleet.convoy.killProcess("observer");
  const count = 260;
  for (const [maxPrune, expected] of [[2, 0], [1, count]]) {
    const spec = { maxPrune, suspend: true };
    const files: Files[] = Array.from({ length: count }, (_, i) => child(`app-${i}`, spec));
    const commit = await fleet.commit(Object.assign({}, ...files));
    await fleet.until(
      () => fleet.describe(RELEASES, "root", "Applied"),
      new RegExp(`^Applied: .*${commit.slice(0, 7)}`),
    );
    assert.deepEqual([dryRuns.length, new Set(dryRuns).size], [expected, expected]);
  }
});

Deno.test("a following root assesses none of its children", () => {
  const conditions = ["Ready", "Healthy", "RolloutSucceeded"].map((type) => ({
    type,
    status: "False",
    observedGeneration: 1,
  }));
  const read = (kind: string, spec: object): boolean[] =>
    [true, false].map((isFollowing) => {
      const object = { apiVersion: API_VERSION, kind, metadata: { generation: 1 }, spec, status: { conditions } };
      return assess(object, { isFollowing }).state === "Healthy";
    });
  assert.deepEqual(read("HelmRegistry", {}), [true, false]);
  assert.deepEqual(read("GitRepository", {}), [true, false]);
  assert.deepEqual(read("ReleaseSet", { template: { spec: { observeOnly: true } }, strategy: {} }), [true, false]);
  assert.deepEqual(read("Release", { observeOnly: true }), [true, false]);
  assert.deepEqual(read("Release", { convertedFrom: {} }), [true, false]);
});
