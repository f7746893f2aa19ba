import assert from "node:assert/strict";
import { EVENTS } from "../../shared/kube/controller/mod.ts";
import { eventually } from "../support/base/mod.ts";
import { deployment, namespace } from "../harness/manifests.ts";
import { DEPLOYMENTS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

Deno.test("guide: correct drift", async () => {
  await using guide = await startGuide("docs/guides/correct-drift.md", { clusters: ["prod"] });
  const { system } = guide;
  await system.repository.commit({
    "web/namespace.yaml": namespace("shop"),
    "web/web.yaml": deployment("web", { namespace: "shop", replicas: 2 }),
  });
  await system.addRepository();
  await system.addRelease("web", { cluster: "prod" });
  await system.untilRolledOut("web");
  const readLive = () => guide.read("prod", DEPLOYMENTS, "shop", "web");
  const original = await readLive();

  guide.expectExit(["convoy diff web", 1], 1);
  guide.before(["convoy sync web", 1], async () => assert.equal((await readLive()).spec.replicas, 5, "only reported"));
  const isRecorded = async (): Promise<boolean> =>
    JSON.stringify(await system.client.list(EVENTS)).includes('"Corrected"');
  guide.before("convoy events web", () => eventually(isRecorded, { timeout: 60_000, every: 50, on: "the event" }));
  guide.before("--patch-file", async () => {
    await system.untilRolledOut("web");
    const { metadata, spec } = await readLive();
    assert.notEqual(metadata.uid, original.metadata.uid);
    assert.equal(spec.replicas, 2);
  });
  guide.after("--patch-file", async () => {
    // A sync reverts all drift, so the count survives it only if the field is ignored.
    await guide.sh("convoy sync web --no-fetch --wait");
    assert.equal((await readLive()).spec.replicas, 5);
  });
  await guide.run();

  assert.equal((await readLive()).spec.replicas, 2);
  assert.equal((await system.release("web")).spec.drift.mode, "Report");
});
