import assert from "node:assert/strict";
import { FakeClock } from "../../../../tests/support/base/fake_clock.ts";
import { ReadCache } from "./read_cache.ts";

Deno.test("ReadCache does not grow with the number of commits, and retains the results that are in use", async () => {
  const clock = new FakeClock(0);
  const files = async ({ digest }: { digest: string }) => [
    { path: "a", size: 0, digest, read: async () => new Uint8Array() },
  ];
  const cache = new ReadCache({ files }, clock);
  let computed = 0;
  const read = async (digest: string) => {
    const artifact = { digest, revision: "main", lastUpdateTime: "" };
    const { value } = await cache.get(artifact, "key", async (source) => (computed++, source.file("a")!.digest));
    assert.equal(value, digest);
  };
  for (let commit = 0; commit < 100; commit++) {
    await read(`commit ${commit}`);
    if (commit % 10 === 0) await read("pinned");
    await clock.advance(60_000);
  }
  assert.equal(computed, 101);
  assert.ok(cache.size < 20, `${cache.size} results are cached`);
  await read("commit 0");
});
