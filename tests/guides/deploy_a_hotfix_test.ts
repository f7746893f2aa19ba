import assert from "node:assert/strict";
import { startGuide } from "./harness/guide.ts";
import {
  addColleague,
  addShop,
  application,
  pushImage,
  readImage,
  untilImage,
  untilShopRuns,
} from "./rollout_fixtures.ts";

Deno.test("guide: deploy a hotfix", async () => {
  await using guide = await startGuide("docs/guides/deploy-a-hotfix.md", { clusters: ["staging", "prod"] });
  const { system } = guide;
  const expectImage = (name: string, image: string) => async (): Promise<void> =>
    assert.equal(await readImage(guide, "prod", name), image);
  await system.repository.commit({ ...application("web", "nginx:1.27"), ...application("shop", "nginx:1.27") });
  await system.addRepository();
  await system.addRelease("web", { cluster: "prod" });
  await addShop(guide);
  await system.untilRolledOut("web");
  await untilShopRuns(guide, "nginx:1.27");

  await addColleague(guide);
  guide.env["SHARED"] = "web shop";
  guide.before("--clear", () => pushImage(guide, "web", "nginx:1.27.1"));
  guide.after("--clear", expectImage("web", "nginx:1.27.1"));
  guide.before("convoy pin", async () => {
    // With a required approval, only the pin can bring the fix to production.
    const patch = '[{"op": "add", "path": "/spec/strategy/steps/1/approval", "value": "Required"}]';
    await guide.sh(`kubectl patch releaseset shop --type=json -p '${patch}'`);
    await pushImage(guide, "shop", "nginx:1.27.1");
  });
  guide.after("convoy pin", expectImage("shop", "nginx:1.27.1"));
  guide.expectExit(["--image nginx:1.27.2", 1], 1);
  guide.before("--override-freeze", expectImage("web", "nginx:1.27.1"));
  guide.after("--override-freeze", expectImage("web", "nginx:1.27.2"));
  guide.before("convoy unpause", expectImage("shop", "nginx:1.27.1"));
  await guide.run();

  await guide.sh("convoy mutate web --clear");
  await untilImage(guide, "prod", "web", "nginx:1.27.1");
  await expectImage("shop", "nginx:1.27.1")();
});
