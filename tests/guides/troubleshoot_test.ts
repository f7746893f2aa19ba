import assert from "node:assert/strict";
import { join } from "node:path";
import { API_VERSION, RELEASE_SETS } from "../../shared/api/mod.ts";
import { eventually } from "../support/base/mod.ts";
import { deployment } from "../harness/manifests.ts";
import { condition, DEPLOYMENTS, NS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

const manifest = (name: string, tag: string): string =>
  deployment(name, { namespace: "shop", image: `${name}:${tag}` });

Deno.test("guide: find out why a rollout is stuck", async () => {
  await using guide = await startGuide("docs/guides/troubleshoot.md", { clusters: ["staging", "prod"] });
  const { system } = guide;
  const readImage = async (cluster: string, name: string): Promise<string> =>
    (await guide.read(cluster, DEPLOYMENTS, "shop", name)).spec.template.spec.containers[0].image;
  const untilReported = (name: string, text: string) =>
    system.until(name, (release) => !!condition(release, "RolloutSucceeded")?.message.includes(text), text);
  const edit = (name: string, tag: string) =>
    Deno.writeTextFile(join(guide.cwd, name, "deployment.yaml"), manifest(name, tag));

  await system.repository.commit({
    "web/deployment.yaml": manifest("web", "1"),
    "api/deployment.yaml": manifest("api", "1"),
  });
  await system.addRepository();
  const placement = { createNamespace: {}, render: { targetNamespace: "shop" } };
  await system.addRelease("web", { cluster: "prod", spec: placement });
  await system.untilRolledOut("web");
  await system.repository.commit({ "web/deployment.yaml": manifest("web", "broken") });
  await untilReported("web", "ImagePullBackOff");

  guide.before("Correct the image tag", () => edit("web", "2"));
  guide.before(["convoy status releaseset/api", 1], async () => {
    assert.equal(await readImage("prod", "web"), "web:2");
    guide.cluster("staging").faults.set({ crash: [{ name: "api" }] });
    await system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name: "api", namespace: NS },
      spec: {
        clusters: { selector: {} },
        template: { spec: { source: { git: { repository: "apps", path: "api" } }, ...placement } },
        strategy: {
          steps: [{ name: "staging", clusters: { names: ["staging"] } }, { name: "prod", approval: "Required" }],
        },
      },
    });
    await eventually(() => system.release("api-staging"), { timeout: 60_000, every: 50, on: "the set's Release" });
    await untilReported("api-staging", "CrashLoopBackOff");
  });
  guide.before("Fix the crash", async () => {
    await edit("api", "2");
    guide.cluster("staging").faults.set({});
  });
  await guide.run();

  assert.equal(await readImage("staging", "api"), "api:2");
  assert.equal(await readImage("prod", "api"), "api:2");
});
