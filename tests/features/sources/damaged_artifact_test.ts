import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { configMap } from "../../harness/manifests.ts";
import { CONFIG_MAPS, startSystem } from "../../harness/system.ts";

Deno.test("a Release recovers from a damaged file of its artifact without a new commit", async () => {
  await using system = await startSystem();
  const text = configMap("web", { value: "right" }, "default");
  await system.repository.commit({ "web/map.yaml": text, "other/map.yaml": configMap("other", {}, "default") });
  await system.addRepository();
  await system.addRelease("other");
  await system.untilRolledOut("other");
  const hash = createHash("sha256").update(text).digest("hex");
  const blob = join(system.dir, "data/artifacts/blobs", hash.slice(0, 2), hash.slice(2));
  await Deno.writeTextFile(blob, text.replace("right", "wrong"), { create: false });

  await system.addRelease("web");
  await system.untilRolledOut("web", 120_000);
  const target = await system.cluster().client();
  const live = await target.get(CONFIG_MAPS, { namespace: "default", name: "web" }).finally(() => target.close());
  assert.equal(Object(live).data.value, "right");
});
