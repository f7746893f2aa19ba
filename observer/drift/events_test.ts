import assert from "node:assert/strict";
import type { ReleaseInventory } from "../../shared/api/mod.ts";
import { monitoredEntries } from "../../shared/status/inventory/mod.ts";
import { describeDrift } from "./events.ts";
import { configMap, createEnvironment } from "../../tests/support/observer/environment.ts";
import { driftRole } from "./mod.ts";

Deno.test("each drift causes one event, which a restart does not repeat", async () => {
  await using env = await createEnvironment();
  await env.createRelease("shop");
  env.start(driftRole);
  const cfg = configMap("cfg", { a: "1" });
  await env.rollOut("shop", cfg);
  await env.untilCondition("shop", "InSync", "True/InSync");
  await env.edit(cfg, { data: { a: "2" } }, "kubectl-edit");
  await env.untilCondition("shop", "InSync", "False/Drifted");
  assert.match(env.events.join(), /Drifted.*ConfigMap t1.cfg .changed by kubectl-edit at 2.*: .data.a$/);

  await env.stop();
  await env.edit(cfg, { data: { b: "1" } }, "kubectl-edit");
  env.start(driftRole);
  const isRechecked = async () => (await env.entry("shop", "ConfigMap/cfg"))?.drift?.added?.[0] === "/data/b";
  await env.until("the object is checked again", isRechecked, 1000);
  await env.apply("shop", cfg);
  await env.untilCondition("shop", "InSync", "True/InSync");
  assert.equal(env.events.length, 1);

  await env.edit(cfg, { data: { a: "2" } }, "kubectl-edit");
  await env.untilCondition("shop", "InSync", "False/Drifted");
  assert.equal(env.events.length, 2);
});

Deno.test("the manager of an observed object is not said to have changed it", () => {
  const key = { group: "", kind: "ConfigMap", namespace: "t1", name: "cfg" };
  const [entry] = monitoredEntries({ inventory: [{ ...key, observedRenderRef: "r1" }] } as ReleaseInventory);
  const drift = { state: "Drifted" as const, changedBy: [{ manager: "argocd-controller" }] };
  assert.equal(describeDrift(entry!, drift), "ConfigMap t1/cfg (managed by argocd-controller)");
});
