import assert from "node:assert/strict";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { createInformerFactory } from "../../../shared/kube/client/mod.ts";
import { silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { eventually } from "../../../tests/support/base/mod.ts";
import { startSystem } from "../../../tests/harness/system.ts";
import { addIndexes } from "../../../shared/release/common/mod.ts";
import { onDependencyChange } from "./releases.ts";

Deno.test("a status write enqueues the dependents, but never its own Release, also in a cycle", async () => {
  await using system = await startSystem({ clusters: [], flags: { role: ["apiserver"] } });
  const abort = new AbortController();
  const { client } = system;
  const enqueued: string[] = [];
  const a = await system.addRelease("a", { spec: { dependsOn: [{ name: "a" }, { name: "b" }] } });
  await system.addRelease("b", { spec: { dependsOn: [{ name: "a" }] } });
  await system.addRelease("unrelated");
  const informers = createInformerFactory({ client, clock: systemClock, logger: silentLogger, signal: abort.signal });
  const releases = informers.for<Release>(RELEASES);
  addIndexes(releases);
  try {
    await releases.whenSynced();
    onDependencyChange(
      { releases, commits: { wake: (key: string) => enqueued.push(key) } } as never,
      { add: (key: string) => enqueued.push(key) } as never,
    );
    const status = { source: { revision: "main@sha1:0002" } };
    const options = { subresource: "status" };
    enqueued.length = 0;
    await client.update<Release>(RELEASES, { ...a, status }, options);
    await eventually(() => releases.get("default/a")?.status?.source && enqueued.length > 0);
    assert.deepEqual(enqueued, ["default/b"]);
  } finally {
    abort.abort();
    await informers.done;
  }
});
