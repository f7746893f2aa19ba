import assert from "node:assert/strict";
import type { GitRepository, HelmRegistry, Release } from "../../shared/api/mod.ts";
import type { ArtifactStore } from "../../shared/render/artifact/mod.ts";
import type { Informer, KubeObject, Resource } from "../../shared/kube/client/mod.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { silentLogger } from "../../shared/base/runtime/mod.ts";
import { createPruner, Pruner, referencedDigests } from "./artifact_pruner.ts";

function pruner(needed: () => Set<string> | undefined, prune: (keep: ReadonlySet<string>) => Promise<void>) {
  const clock = new FakeClock();
  const artifacts = { prune } as unknown as ArtifactStore;
  return { clock, it: new Pruner({ artifacts, clock, logger: silentLogger, needed }) };
}

const source = (digest?: string) => ({ status: digest ? { artifact: { digest } } : {} }) as unknown as GitRepository;
const registry = (...digests: (string | undefined)[]) =>
  ({
    status: digests.length > 0 ? { artifacts: digests.map((digest) => ({ digest })) } : {},
  }) as unknown as HelmRegistry;
/** Builds a source with chart dependencies that have these digests. */
const sourceWithDependencies = (...digests: (string | undefined)[]) =>
  ({ status: { dependencies: digests.map((digest) => ({ digest })) } }) as unknown as GitRepository & HelmRegistry;
const release = (digest?: string) => ({ status: digest ? { source: { digest } } : undefined }) as unknown as Release;

Deno.test("referencedDigests() includes the artifacts of sources, dependencies and Releases", () => {
  const needed = referencedDigests({
    repositories: [source("a"), source(), source("b"), sourceWithDependencies("common")],
    registries: [registry("chart", undefined), registry(), sourceWithDependencies("redis", undefined)],
    releases: [release("old"), release(), release("a")],
  });
  assert.deepEqual([...needed].sort(), ["a", "b", "chart", "common", "old", "redis"]);
});

Deno.test("createPruner() retains the artifacts of all source kinds and waits for the informers to sync", async () => {
  const objects: Record<string, KubeObject[]> = {
    gitrepositories: [source("git")],
    helmregistries: [registry("chart")],
    ociregistries: [registry("oci")],
    releases: [release("live")],
  };
  const synced = new Set(["gitrepositories", "helmregistries", "releases"]);
  const clock = new FakeClock();
  const pruned: string[][] = [];
  const pruner = createPruner({
    clock,
    logger: silentLogger,
    artifacts: { prune: async (keep: Set<string>) => void pruned.push([...keep].sort()) } as unknown as ArtifactStore,
    informers: {
      for: ({ plural }: Resource) =>
        ({
          list: () => objects[plural]!,
          get synced() {
            return synced.has(plural);
          },
        }) as unknown as Informer<never>,
      whenSynced: () => Promise.resolve(),
    },
  });
  pruner.request();
  await clock.advance(600_000);
  assert.deepEqual(pruned, []);
  synced.add("ociregistries");
  await clock.advance(600_000);
  assert.deepEqual(pruned, [["chart", "git", "live", "oci"]]);
  await pruner.stop();
});

Deno.test("Pruner coalesces requests for ten minutes and waits until the references are known", async () => {
  const pruned: string[][] = [];
  let known = false;
  const { clock, it } = pruner(() => known ? new Set(["k"]) : undefined, (keep) => {
    pruned.push([...keep]);
    return Promise.resolve();
  });
  for (let i = 0; i < 5; i++) it.request();
  assert.equal(clock.pending, 1);
  await clock.advance(600_000);
  assert.deepEqual(pruned, []);
  known = true;
  await clock.advance(600_000);
  assert.deepEqual(pruned, [["k"]]);
  await clock.advance(3_600_000);
  assert.equal(pruned.length, 1);
});

Deno.test("Pruner continues after a failure, and stop() cancels its timer", async () => {
  let tries = 0;
  const { clock, it } = pruner(() => new Set(), () => Promise.reject(new Error(`disk ${++tries}`)));
  it.request();
  await clock.advance(600_000);
  it.request();
  await clock.advance(600_000);
  assert.equal(tries, 2);
  it.request();
  await it.stop();
  assert.equal(clock.pending, 0);
});

Deno.test("Pruner retains the artifacts that another running pruner of the store needs", async () => {
  const pruned: string[] = [];
  const clock = new FakeClock();
  const logger = silentLogger;
  const artifacts = {
    prune: async (keep: Set<string>) => void pruned.push([...keep].join()),
  } as unknown as ArtifactStore;
  const shard = new Pruner({ artifacts, clock, logger, needed: () => new Set(["mine"]) });
  const source = new Pruner({ artifacts, clock, logger, needed: () => new Set(["other"]) });
  shard.request();
  await clock.advance(600_000);
  await source.stop();
  shard.request();
  await clock.advance(600_000);
  assert.deepEqual(pruned, ["mine,other", "mine"]);
});
