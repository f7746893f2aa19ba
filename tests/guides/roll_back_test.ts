import assert from "node:assert/strict";
import { DEPLOYMENTS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";
import {
  addColleague,
  addShop,
  application,
  pushImage,
  readImage,
  untilApplied,
  untilImage,
  untilShopRuns,
} from "./rollout_fixtures.ts";

Deno.test("guide: roll back", async () => {
  await using guide = await startGuide("docs/guides/roll-back.md", { clusters: ["staging", "prod"] });
  const { system } = guide;
  const readShop = (): Promise<unknown> => Promise.all(["staging", "prod"].map((c) => readImage(guide, c, "shop")));
  await system.repository.commit({ ...application("web", "nginx:1.27"), ...application("shop", "nginx:1.27") });
  await system.addRepository();
  await system.addRelease("web", { cluster: "prod" });
  await addShop(guide);
  await system.untilRolledOut("web");
  await untilShopRuns(guide, "nginx:1.27");
  await system.repository.commit(application("shop", "nginx:1.28"));
  await system.repository.commit(application("web", "nginx:1.28"));
  await untilShopRuns(guide, "nginx:1.28");
  await untilImage(guide, "prod", "web", "nginx:1.28");
  await system.untilRolledOut("web");

  await addColleague(guide);
  // Before its rollback, a commit to an application would be the change that is undone.
  const share = (name: string): Promise<string> => guide.sh(`export SHARED=${name}`);
  guide.after("web --dry-run", async () => assert.equal(await readImage(guide, "prod", "web"), "nginx:1.28"));
  guide.before("git revert", () => share("web"));
  guide.after("convoy unpin web", async () => assert.equal(await readImage(guide, "prod", "web"), "nginx:1.27"));
  guide.after("shop --step prod", () => share("shop"));
  guide.after("status releaseset/shop", async () => assert.deepEqual(await readShop(), ["nginx:1.28", "nginx:1.27"]));
  guide.before("unpin releaseset/shop", async () => {
    await pushImage(guide, "shop", "nginx:1.29");
    await guide.sh("git pull --rebase");
  });
  guide.after("unpin releaseset/shop", async () => {
    await untilShopRuns(guide, "nginx:1.29");
    // The install, the bad version, the rollback and the fix.
    assert.equal((await guide.read("prod", DEPLOYMENTS, "default", "shop")).metadata.generation, 4);
  });
  guide.before("convoy status web", async () => {
    await pushImage(guide, "web", "nginx:broken");
    await untilApplied(guide, "web", "False", "RolledBack");
    assert.equal(await readImage(guide, "prod", "web"), "nginx:1.27");
  });
  guide.replace('"timeout": "5m"', '"timeout": "10s"');
  await guide.run();

  await guide.sh(`kubectl patch releaseset shop --type=merge -p '{"spec":{"template":{"spec":{"timeout":"10s"}}}}'`);
  await pushImage(guide, "shop", "nginx:broken");
  await untilImage(guide, "staging", "shop", "nginx:broken");
  await untilImage(guide, "staging", "shop", "nginx:1.29");
  assert.equal(await readImage(guide, "prod", "shop"), "nginx:1.29");
});
