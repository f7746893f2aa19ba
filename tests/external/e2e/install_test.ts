/** Builds the image and installs the chart in each layout. @module */
import { join } from "node:path";
import { ROOT } from "../../../scripts/repository.ts";
import { PodCluster, podClusterSkipReason } from "../../support/node/pod_cluster.ts";
import { run } from "../../support/node/run.ts";
import { testDatabaseIncidents } from "./database.ts";
import { testDefaultLayout } from "./default_layout.ts";
import { testFailingPods } from "./failing_pods.ts";
import { testHighAvailability } from "./high_availability.ts";
import { testPlatformValues } from "./platform_values.ts";
import { testRoughStarts } from "./rough_starts.ts";
import { testStandalone } from "./standalone.ts";
import { Tools } from "./tools.ts";

type Scenarios = Record<string, (t: Deno.TestContext, tools: Tools) => Promise<void>>;

/** The scenarios mostly wait, so the groups run concurrently where each can have its own local node. */
const GROUPS: Scenarios[] = [
  { "default layout: install, deploy, upgrade, reinstall and restore": testDefaultLayout },
  {
    "standalone mode: install and deploy": testStandalone,
    "high availability: losing any pod loses no write and delays a rollout by less than 30 s": testHighAvailability,
    "the host network, other ports and an arbitrary user ID": testPlatformValues,
  },
];

/** These need no image of Convoy, so the node of each group runs some during the build. */
const EARLY: Scenarios[] = [
  {
    "workloads and hooks with failing pods say why": testFailingPods,
    "a rough start passes, and a bad setting does not": testRoughStarts,
  },
  { "a set with PostgreSQL recovers through the commands that its status suggests": testDatabaseIncidents },
];

async function buildImage(): Promise<string> {
  await run(Deno.execPath(), ["task", "--config", join(ROOT, "deno.json"), "image"]);
  return join(ROOT, "dist/convoy-image.tar");
}

async function runScenarios(
  t: Deno.TestContext,
  scenarios: Scenarios,
  archive: Promise<string> | string,
  early: Scenarios,
): Promise<void> {
  await using cluster = await PodCluster.start();
  await using tools = await Tools.start(cluster);
  for (const [name, scenario] of Object.entries(early)) await t.step(name, (t) => scenario(t, tools));
  await cluster.node.loadImage(await archive);
  for (const [name, scenario] of Object.entries(scenarios)) await t.step(name, (t) => scenario(t, tools));
}

const skipReason = podClusterSkipReason();

Deno.test({
  name: `the chart runs Convoy in real pods${skipReason ? ` (skipped: ${skipReason})` : ""}`,
  ignore: skipReason !== undefined,
  sanitizeOps: false,
  sanitizeResources: false,
  sanitizeExit: false,
  async fn(t) {
    const archive = Deno.env.get("CONVOY_IMAGE_ARCHIVE") || buildImage();
    const [groups, early] = [GROUPS, EARLY].map((all): Scenarios[] =>
      Deno.env.get("KUBECONFIG") ? [Object.assign({}, ...all)] : all
    );
    // Every group must finish, so that its node is removed.
    const results = await Promise.allSettled([
      archive,
      ...groups!.map((group, i) => runScenarios(t, group, archive, early![i]!)),
    ]);
    for (const result of results) if (result.status === "rejected") throw result.reason;
  },
});
