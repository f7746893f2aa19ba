/** Runs the guide to bootstrapping, and checks which applications the cluster has after each commit. */
import assert from "node:assert/strict";
import { eventually } from "../support/base/mod.ts";
import { deployment } from "../harness/manifests.ts";
import { DEPLOYMENTS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

const APPLICATIONS = ["api", "web"];

Deno.test("guide: manage Convoy from Git", async () => {
  await using guide = await startGuide("docs/guides/manage-convoy-from-git.md", { clusters: ["prod"] });
  async function expectInstalled(...expected: string[]): Promise<boolean> {
    const objects = await Promise.all(APPLICATIONS.map((name) => guide.read("prod", DEPLOYMENTS, name, name)));
    assert.deepEqual(APPLICATIONS.filter((_, i) => objects[i]), expected);
    return true;
  }
  await guide.system.repository.commit(
    Object.fromEntries(APPLICATIONS.map((name) => [`apps/${name}/app.yaml`, deployment(name, { namespace: name })])),
  );
  guide.after("convoy bootstrap", () => expectInstalled("web"));
  guide.after("Add api", () => expectInstalled("api", "web"));
  guide.expectExit(["convoy sync fleet --wait", 2], 1);
  guide.before("--confirm-prune", () => expectInstalled("api", "web"));
  guide.after("--confirm-prune", () => eventually(() => expectInstalled("web"), { timeout: 60_000 }));
  await guide.run();
  await expectInstalled("web");
  assert.equal((await guide.system.release("web")).metadata.deletionTimestamp, undefined);
});
