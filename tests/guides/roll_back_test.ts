import assert from "node:assert/strict";
import { startGuide } from "./harness/guide.ts";
import {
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

  guide.after("--dry-run", async () => assert.equal(await readImage(guide, "prod", "web"), "nginx:1.28"));
  guide.after("convoy unpin web", async () => assert.equal(await readImage(guide, "prod", "web"), "nginx:1.27"));
  guide.after("shop --step prod", async () => assert.deepEqual(await readShop(), ["nginx:1.28", "nginx:1.27"]));
  guide.after("status releaseset/shop", async () => assert.deepEqual(await readShop(), ["nginx:1.27", "nginx:1.27"]));
  guide.before("unpin releaseset/shop", () => pushImage(guide, "shop", "nginx:1.29"));
  guide.after("unpin releaseset/shop", () => untilShopRuns(guide, "nginx:1.29"));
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
