import assert from "node:assert/strict";
import { deployment } from "../harness/manifests.ts";
import { DEPLOYMENTS, NS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";
import { quote } from "./harness/shell.ts";

Deno.test("guide: test a feature branch on staging", async () => {
  await using guide = await startGuide("docs/guides/test-a-branch.md", { clusters: ["staging"] });
  const { system } = guide;
  const manifest = (image: string): string => deployment("web", { image }).replace(", namespace: apps", "");
  const push = (image: string) =>
    guide.sh(
      `echo ${quote(manifest(image))} >apps/web/web.yaml\ngit commit -qam ${image}\ngit push -q origin checkout`,
    );
  const expectImages = (branch: string | undefined) => async (): Promise<void> => {
    const found = await Promise.all([NS, "web-checkout"].map((one) => guide.read("staging", DEPLOYMENTS, one, "web")));
    assert.deepEqual(found.map((one) => one?.spec.template.spec.containers[0].image), ["web:1", branch]);
  };
  await system.repository.commit({ "apps/web/web.yaml": manifest("web:1") });
  await system.addRepository();

  guide.before("convoy create", async () => {
    await guide.sh("convoy create release web --source apps --path apps/web --target-namespace default --wait");
    await guide.sh("git switch -qc checkout");
    await push("web:2");
  });
  guide.after("convoy create", expectImages("web:2"));
  guide.before("convoy sync", () => push("web:3"));
  guide.after("convoy sync", expectImages("web:3"));
  await guide.run();
  await expectImages(undefined)();
  assert.match(await guide.sh("kubectl get gitrepositories -o name"), /^\S+\/apps\n$/);
});
