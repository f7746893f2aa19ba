import assert from "node:assert/strict";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { ArtifactError, ArtifactPendingError, ArtifactRecovery } from "./mod.ts";

const ref = (digest: string, peer = "old") => ({
  digest,
  revision: "r",
  lastUpdateTime: "",
  url: `http://${peer}.test/`,
});

Deno.test("a silent peer delays one read, and neither later reads nor those from its successor", async () => {
  const clock = new FakeClock();
  const recovery = new ArtifactRecovery(clock);
  const never = new Promise(() => {});
  await Promise.all([assert.rejects(recovery.wait(ref("a"), never), ArtifactPendingError), clock.advance(1_000)]);
  await assert.rejects(recovery.wait(ref("b"), never), ArtifactPendingError);
  assert.equal(await recovery.wait(ref("a", "new"), Promise.resolve("tree")), "tree");
});

Deno.test("a missing artifact fails two minutes after the last one was recovered", async () => {
  const clock = new FakeClock();
  const recovery = new ArtifactRecovery(clock);
  const read = (digest: string) => recovery.wait(ref(digest), Promise.reject(new ArtifactError("FetchFailed", "down")));
  for (const digest of ["a", "b"]) await assert.rejects(read(digest), ArtifactPendingError);
  await clock.advance(100_000);
  recovery.recordStored("b");
  await clock.advance(119_000);
  await assert.rejects(read("a"), ArtifactPendingError);
  await clock.advance(1_000);
  await assert.rejects(read("a"), ArtifactError);
});
