import assert from "node:assert/strict";
import { startGuide } from "./harness/guide.ts";
import { application, editImage, pushImage, readImage, untilApplied, untilImage } from "./rollout_fixtures.ts";

Deno.test("guide: review and sync", async () => {
  await using guide = await startGuide("docs/guides/review-and-sync.md", { clusters: ["prod"] });
  const { system } = guide;
  await system.repository.commit(application("web", "nginx:1.27"));
  await system.addRepository();
  await system.addRelease("web", { cluster: "prod" });
  await system.untilRolledOut("web");

  guide.before("git commit", () => editImage(guide, "web", "nginx:1.28"));
  guide.before("convoy status web", () => untilApplied(guide, "web", "Unknown", "WaitingForSync"));
  guide.expectExit("convoy diff web", 1);
  guide.after("convoy diff web", async () => {
    assert.equal(await readImage(guide, "prod", "web"), "nginx:1.27");
    guide.replace("sha256-RENDER", /exactly this Render: .* --revision (\S+)/.exec(guide.output)![1]!);
  });
  guide.before('"syncPolicy": null', async () => {
    await pushImage(guide, "web", "nginx:1.29");
    await untilApplied(guide, "web", "Unknown", "WaitingForSync");
    assert.equal(await readImage(guide, "prod", "web"), "nginx:1.28");
  });
  await guide.run();
  await untilImage(guide, "prod", "web", "nginx:1.29");
});
