/** Tests the Release controller end to end, from a source revision to applied objects and status. */
import assert from "node:assert/strict";
import { healthRole } from "../../observer/health/mod.ts";
import { managedEntries } from "../../shared/status/inventory/mod.ts";
import type { KubeObject } from "../../shared/kube/client/mod.ts";
import { condition } from "../harness/hub_user.ts";
import { CONFIG_MAPS } from "../../shared/api/mod.ts";
import { configMap, SelectedRoles } from "../harness/selected_roles.ts";

Deno.test("a Release is rolled out, updated and pruned, and its status reports each step", async () => {
  await using env = await SelectedRoles.start();
  env.run();
  const first = await env.push({ "web/a.yaml": configMap("a"), "web/b.yaml": configMap("b") });
  await env.server.addRelease("web");
  const applied = await env.untilApplied("web");
  assert.equal(applied.status?.source?.revision, first);
  assert.equal(applied.status?.waves?.[0]?.applied, 2);
  assert.equal(condition(applied, "RolloutSucceeded")?.status, "Unknown");
  const target = await env.target();
  const a = await target.get<KubeObject & { data: unknown }>(CONFIG_MAPS, { namespace: "default", name: "a" });
  assert.equal(a.metadata.labels?.["convoy.kumodo.io/release-uid"], applied.metadata.uid);
  assert.equal(a.metadata.annotations?.["convoy.kumodo.io/release"], "default/web");

  const second = await env.push({ "web/a.yaml": configMap("a", { a: "2" }) });
  await env.until("web", (r) => r.status?.source?.revision === second, "second revision");
  // Pruning waits for health.
  await target.get(CONFIG_MAPS, { namespace: "default", name: "b" });
  env.run([healthRole]);
  await env.until("web", (r) => condition(r, "RolloutSucceeded")?.status === "True", "success");
  await assert.rejects(target.get(CONFIG_MAPS, { namespace: "default", name: "b" }), /not found/);
  assert.deepEqual(managedEntries(await env.server.inventory("web")).map((m) => m.name), ["a"]);
  target.close();
});
