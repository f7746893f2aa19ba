import assert from "node:assert/strict";
import { SYSTEM_NAMESPACE } from "../../../../shared/api/mod.ts";
import { eventually } from "../../../support/base/mod.ts";
import { namespace } from "../../../harness/manifests.ts";
import { startSystem, targetResource } from "../../../harness/system.ts";

const LEASES = targetResource("coordination.k8s.io", "v1", "leases", "Lease");

Deno.test("only the leader exports conditions, and a new term does not count a rollout again", async () => {
  await using system = await startSystem({ flags: { leaderElect: true } });
  const untilScraped = (on: string, predicate: (text: string) => boolean) =>
    eventually(async () => {
      const text = await (await fetch(`http://${system.ready.metrics}/metrics`)).text();
      return predicate(text) ? text : undefined;
    }, { timeout: 60_000, every: 100, on });
  const countConditions = (text: string) => text.match(/^convoy_(release|object)_condition\{/gm)?.length ?? 0;
  const setHolder = (holderIdentity: string) =>
    system.client.patch(LEASES, { namespace: SYSTEM_NAMESPACE, name: "convoy-controller-manager" }, {
      type: "merge",
      body: { spec: { holderIdentity, leaseDurationSeconds: 3600 } },
    });

  await system.repository.commit({ "web/namespace.yaml": namespace() });
  await system.addRepository();
  await system.addRelease("web");
  const { startedAt, finishedAt } = (await system.untilRolledOut("web")).status!.history![0]!;
  await untilScraped("the Release, its Cluster and its source", (text) => countConditions(text) === 6);
  await setHolder("another-process");
  await untilScraped("the end of the term", (text) => countConditions(text) === 0);
  await setHolder("");
  const text = await untilScraped("the next term", (text) => countConditions(text) === 6);
  const seconds = (Date.parse(finishedAt!) - Date.parse(startedAt)) / 1000;
  assert.ok(text.includes('convoy_release_rollout_duration_seconds_count{result="Succeeded"} 1\n'), text);
  assert.ok(text.includes(`convoy_release_rollout_duration_seconds_sum{result="Succeeded"} ${seconds}\n`), text);
});
