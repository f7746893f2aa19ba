/** Runs the guide to fleets, and checks each cluster's settings and that a failed check stops at the canary. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { eventually } from "../support/base/mod.ts";
import { CheckEndpoint } from "../support/checks/endpoint.ts";
import { DEPLOYMENTS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

const CLUSTERS = ["eu-1", "eu-2", "us-1"];
const DEPLOYED = ["2 eu nginx:1.27", "2 eu nginx:1.27", "4 us nginx:1.27"];

Deno.test("guide: roll out to a fleet", async () => {
  await using prometheus = new CheckEndpoint();
  await using guide = await startGuide("docs/guides/roll-out-to-a-fleet.md", {
    clusters: CLUSTERS,
    flags: { notificationHosts: prometheus.url },
  });
  const readDeployments = () => Promise.all(CLUSTERS.map((cluster) => guide.read(cluster, DEPLOYMENTS, "web", "web")));
  async function expectDeployed(): Promise<void> {
    const settings = (await readDeployments()).map(({ spec }) => {
      const [{ image, env }] = spec.template.spec.containers;
      return `${spec.replicas} ${env[0].value} ${image}`;
    });
    assert.deepEqual(settings, DEPLOYED);
  }
  await guide.system.repository.commit({ "README.md": "Applications\n" });
  await guide.system.addRepository();
  guide.replace("https://prometheus.example.com", prometheus.url);
  guide.replace("soak: 30m", "soak: 4s");
  guide.replace("delay: 2m", "delay: 1s");
  guide.replace("--timeout 1h", "--timeout 90s");
  guide.before("Upgrade nginx", async () => {
    await expectDeployed();
    assert.ok(prometheus.requests.some(({ url }) => url.searchParams.get("query")?.includes('cluster="eu-1"')));
    prometheus.values = () => ({ errors: 5 });
    const file = join(guide.cwd, "apps/web/web.yaml");
    await Deno.writeTextFile(file, (await Deno.readTextFile(file)).replace("nginx:1.27", "nginx:1.28"));
  });
  guide.expectExit(["convoy wait", 2], 1);
  guide.before("convoy status", async () => {
    await eventually(() => expectDeployed().then(() => true), { timeout: 60_000, on: "the canary's rollback" });
    // Only the canary was changed, and changed back.
    assert.deepEqual((await readDeployments()).map(({ metadata }) => metadata.generation), [3, 1, 1]);
    await guide.sh("kubectl wait releaseset/web --for=jsonpath='{.status.steps[0].state}'=RolledBack --timeout=60s");
    await guide.sh("kubectl wait releaseset/web --for=jsonpath='{.status.history[-1].result}'=Deployed --timeout=60s");
  });
  await guide.run();
  assert.deepEqual(await readDeployments(), [undefined, undefined, undefined]);
});
