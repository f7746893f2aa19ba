import assert from "node:assert/strict";
import type { Resource } from "../../shared/kube/client/mod.ts";
import { DEPLOYMENTS, targetResource } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";
import { application, editImage, pushImage, readImage, untilApplied, untilImage } from "./rollout_fixtures.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const CRON_JOBS = targetResource("batch", "v1", "cronjobs", "CronJob");

Deno.test("guide: order Releases", async () => {
  await using guide = await startGuide("docs/guides/order-releases.md", { clusters: ["prod"] });
  const { system } = guide;
  /** A simulated cluster numbers all of its writes in one sequence. */
  const lastWrite = async (resource: Resource, name: string): Promise<number> =>
    Number((await guide.read("prod", resource, "default", name)).metadata.resourceVersion);
  await system.repository.commit({
    ...application("database", "postgres:17"),
    ...application("web", "web:1.3"),
    ...application("ingress", "ingress:1"),
  });
  await system.addRepository();

  guide.before("convoy status web", () => untilApplied(guide, "web", "Unknown", "WaitingForDependency"));
  guide.before("create release database", async () => assert.equal(await readImage(guide, "prod", "web"), undefined));
  guide.after("create release database", async () => {
    assert.ok(await lastWrite(DEPLOYMENTS, "database") < await lastWrite(DEPLOYMENTS, "web"));
  });
  guide.before("git add web", () => editImage(guide, "web", "web:1.4"));
  guide.after("git add web", async () => {
    assert.ok(await lastWrite(JOBS, "migrate") < await lastWrite(DEPLOYMENTS, "web"));
    assert.ok(await lastWrite(DEPLOYMENTS, "web") < await lastWrite(CRON_JOBS, "report"));
  });
  await guide.run();

  await editImage(guide, "database", "postgres:18");
  await pushImage(guide, "ingress", "ingress:broken");
  await untilImage(guide, "prod", "ingress", "ingress:broken");
  await untilApplied(guide, "database", "Unknown", "WaitingForClusterWave");
  assert.equal(await readImage(guide, "prod", "database"), "postgres:17");
});
