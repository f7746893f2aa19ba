/** Runs the guide to a repository's layout, and checks that one team deploys while the other's files are broken. */
import assert from "node:assert/strict";
import { deployment } from "../harness/manifests.ts";
import { DEPLOYMENTS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

Deno.test("guide: lay out a repository", async () => {
  await using guide = await startGuide("docs/guides/lay-out-a-repository.md", { clusters: ["staging", "prod"] });
  const { repository } = guide.system;
  async function describe(cluster: string, name: string): Promise<string | undefined> {
    const spec = (await guide.read(cluster, DEPLOYMENTS, name, name))?.spec;
    return spec && `${spec.replicas} of ${spec.template.spec.containers[0].image}`;
  }
  for (const name of ["cart", "pay"]) {
    await repository.commit({
      [`apps/${name}/base/kustomization.yaml`]: "resources: [deployment.yaml]\n",
      [`apps/${name}/base/deployment.yaml`]: deployment(name, { image: `${name}:1.0`, namespace: name }),
    });
  }
  guide.replace("soak: 1m", "soak: 1s");
  guide.replace("approval: Required", "approval: Required, soak: 1s");
  guide.before("Upgrade cart", async () => {
    await repository.commit({ "apps/pay/base/deployment.yaml": "kind: [Deployment\n" });
    await guide.sh("git pull --quiet");
  });
  await guide.run();
  assert.equal(await describe("staging", "cart"), "1 of cart:1.1");
  assert.equal(await describe("prod", "cart"), "3 of cart:1.1");
  assert.equal(await describe("staging", "pay"), "1 of pay:1.0");
  assert.equal(await describe("prod", "pay"), undefined);
});
