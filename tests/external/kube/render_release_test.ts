/** Applies charts to a real control plane and checks that a second apply changes nothing. */
import assert from "node:assert/strict";
import { cp, glob } from "node:fs/promises";
import { createRestMapper, type KubeClient, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { systemClock } from "../../../shared/base/runtime/mod.ts";
import { condition, hasCondition, startSystem, type System } from "../../harness/system.ts";
import { CHARTS_DIR } from "../../inputs/mod.ts";
import { realCluster } from "./suite.ts";

const RENDER_SETTINGS: Record<string, object> = {
  database: {},
  operator: {},
  web: { helm: { values: { serviceType: "ClusterIP", autoscaling: { enabled: true } } } },
};

/** Returns the generation of each object of a Release and the time at which Convoy last changed it. */
async function readLastWrites(system: System, client: KubeClient, name: string): Promise<Record<string, string>> {
  const mapper = createRestMapper(client, { clock: systemClock });
  const out: Record<string, string> = {};
  for (const { group, kind, namespace, name: object } of (await system.inventory(name)).inventory ?? []) {
    const resource = await mapper.resourceFor({ group, kind });
    assert.ok(resource, `${group}/${kind}`);
    const live = await client.get<Unstructured>(resource, { ...(namespace ? { namespace } : {}), name: object });
    const convoyEntry = live.metadata.managedFields?.find((m) => m.manager === "convoy");
    out[`${kind} ${namespace}/${object}`] = `${live.metadata.generation} ${convoyEntry?.time}`;
  }
  return out;
}

Deno.test("charts are applied to a real cluster, and applied again without a write", async (t) => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [] });
  await system.addCluster("real", real.kubeconfigText);
  await cp(CHARTS_DIR, system.repository.folder, { recursive: true });
  for await (const file of glob(`${system.repository.folder}/*/templates/*.yaml`)) {
    const image = file.endsWith("hooks.yaml") ? "job:1" : "img:1";
    await Deno.writeTextFile(file, (await Deno.readTextFile(file)).replace(/image: (".*"|.*)/g, `image: ${image}`));
  }
  await system.repository.commit({});
  await system.addRepository();
  for (const [name, render] of Object.entries(RENDER_SETTINGS)) {
    await t.step(name, async () => {
      await system.addRelease(name, { cluster: "real", spec: { render } });
      await system.until(
        name,
        (r) => hasCondition(r, "Applied", "True") && hasCondition(r, "InSync", "True"),
        "applied, in sync",
        120_000,
      );
      const before = await readLastWrites(system, real.client, name);
      assert.ok(Object.keys(before).length >= 5);
      // Changing the spec reapplies all objects.
      await system.addRelease(name, { cluster: "real", spec: { render, interval: "11m" } });
      await system.until(
        name,
        (r) =>
          hasCondition(r, "Applied", "True") && condition(r, "Applied")!.observedGeneration === r.metadata.generation,
        "applied again",
        90_000,
      );
      assert.deepEqual(await readLastWrites(system, real.client, name), before);
    });
  }
});
