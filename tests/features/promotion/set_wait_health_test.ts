/** No wait for a ReleaseSet succeeds while a Release that it has deployed is unhealthy. */
import assert from "node:assert/strict";
import { checkSetHealth } from "../../../cli/set/health.ts";
import { RELEASE_SETS } from "../../../shared/api/mod.ts";
import { failure, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { deployment } from "../../harness/manifests.ts";
import { SimulatedSet, step } from "../../harness/simulated_set.ts";
import { CONFIG_MAPS, DEPLOYMENTS } from "../../harness/system.ts";

Deno.test("a wait fails while a cluster that has finished the revision is unhealthy", async () => {
  await using system = await SimulatedSet.start({ steps: [step("staging"), step("prod")] });
  const commit = await system.push("2", { "web/server.yaml": deployment("server") });
  await system.run("wait releaseset/web");
  await system.advance(60);
  await system.platform.clusters["prod"]!.client.delete(DEPLOYMENTS, { namespace: "apps", name: "server" });
  await system.advance(30);
  for (const command of ["wait", "wait --step prod", "wait --step final", `wait --revision ${commit}`, "sync --wait"]) {
    assert.match(await system.run(`${command} releaseset/web`, 1), /Release web-prod is not healthy: .*server/);
  }
  await system.run("wait releaseset/web --step staging");

  const denial = failure(403, "Forbidden", "releases is forbidden");
  const restricted = { list: () => Promise.reject(denial) } as unknown as KubeClient;
  assert.match(JSON.stringify(await checkSetHealth(restricted, await system.read())), /cluster prod is not healthy/);
  assert.equal(await checkSetHealth(restricted, await system.read(), [1]), undefined);

  await system.run("pause web-prod");
  assert.match(await system.run("wait releaseset/web"), /warning: .*web-prod/);
  await system.run("unpause web-prod");
  await system.run("sync web-prod --no-fetch --wait");
  await system.run("wait releaseset/web");
});

Deno.test("a wait for a pin that is already deployed fails while its step is unhealthy", async () => {
  await using system = await SimulatedSet.start({ steps: [step("staging"), step("prod")] });
  await system.run("wait releaseset/web");
  await system.run("pin releaseset/web --wait");
  await system.platform.clusters["prod"]!.client.delete(CONFIG_MAPS, { namespace: "apps", name: "web" });
  await system.advance(30);
  assert.match(await system.run("pin releaseset/web --step prod --wait", 1), /web-prod is not healthy/);
  await system.run("pin releaseset/web --step staging --wait");
});

Deno.test("a wait names a listed Cluster that does not exist, also after the revision has finished", async () => {
  const strategy = { steps: [step("staging"), { name: "prod", clusters: { names: ["prod", "asia"] } }] };
  await using system = await SimulatedSet.start(strategy);
  await system.run("wait releaseset/web");
  const { spec } = await system.read();
  await system.apply(RELEASE_SETS, "web", { spec: { ...spec, clusters: { names: ["staging", "prod", "asia"] } } });
  for (const version of ["1", "2"]) {
    await system.push(version);
    await system.run("wait releaseset/web --step staging");
    for (const command of ["wait", "wait --step prod", "wait --step final"]) {
      assert.match(await system.run(`${command} releaseset/web --timeout 5`, 1), /within 5 s: .*asia/);
    }
  }
  await system.applySet(strategy);
  await system.run("wait releaseset/web");
});
