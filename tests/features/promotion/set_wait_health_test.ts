/** No wait for a ReleaseSet succeeds while a Release that it has deployed is unhealthy. */
import assert from "node:assert/strict";
import { deployment } from "../../harness/manifests.ts";
import { SimulatedSet, step } from "../../harness/simulated_set.ts";
import { targetResource } from "../../harness/system.ts";

const DEPLOYMENTS = targetResource("apps", "v1", "deployments", "Deployment");

Deno.test("a wait fails while a cluster that has finished the revision is unhealthy", async () => {
  await using system = await SimulatedSet.start({ steps: [step("staging"), step("prod")] });
  const commit = await system.push("2", { "web/server.yaml": deployment("server") });
  await system.run("wait releaseset/web");
  await system.advance(60);
  await system.platform.clusters["prod"]!.client.delete(DEPLOYMENTS, { namespace: "apps", name: "server" });
  await system.advance(30);
  for (const command of ["wait", "wait --step prod", "wait --step final", `wait --revision ${commit}`, "sync --wait"]) {
    assert.match(await system.run(`${command} releaseset/web`, 1), /is not healthy: Release web-prod: .*server/);
  }
  await system.run("wait releaseset/web --step staging");

  await system.run("pause web-prod");
  assert.match(await system.run("wait releaseset/web"), /warning: .*web-prod/);
  await system.run("unpause web-prod");
  await system.run("sync web-prod --no-fetch --wait");
  await system.run("wait releaseset/web");
});
