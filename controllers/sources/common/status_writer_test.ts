import assert from "node:assert/strict";
import type { ArtifactStore } from "../../../shared/render/artifact/mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { eventually } from "../../../tests/support/base/mod.ts";
import { startSystem } from "../../../tests/harness/system.ts";
import { FETCH_REQUESTED_AT, GIT_REPOSITORIES, type GitRepository } from "../../../shared/api/mod.ts";
import { GitSourceReconciler } from "../gitrepository/reconcile.ts";
import { DependencyReports } from "./dependency_reports.ts";
import { SourceStatusWriter } from "./status_writer.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";

const KEY = { namespace: "default", name: "apps" };
const chart = (version: string) => [{ name: "db", reference: "*", repository: "https://charts.example", version }];

Deno.test("the main loop writes dependencies during a fetch, with a lagging cache, and without fetching", async () => {
  await using system = await startSystem({ clusters: [], flags: { role: ["apiserver"] } });
  const { client } = system;
  const clock = new FakeClock();
  const dependencies = new DependencyReports();
  const enqueued: string[] = [];
  dependencies.watch({ add: (key) => void enqueued.push(key), addAfter() {} });
  // The cache never receives the status writes.
  let cached = await system.addRepository({ interval: "1m" });
  const server = Promise.withResolvers<void>();
  let fetches = 0;
  const reconciler = new GitSourceReconciler({
    client,
    clock,
    dependencies,
    artifacts: {} as ArtifactStore,
    events: { event() {} },
    get: () => cached,
    random: () => 0.5,
    fetch: { workDir: system.dir, allowFile: true },
    async fetchSource() {
      fetches++;
      await server.promise;
      return { revision: "main@sha1:1", digest: `sha256:${"a".repeat(64)}`, ref: "", message: "Fetched", pointers: [] };
    },
  });
  const reconcile = () => reconciler.reconcile("default/apps", new AbortController().signal);
  const read = () => client.get<GitRepository>(GIT_REPOSITORIES, KEY);
  const summarize = async () => {
    const { status } = await read();
    return [status?.artifact?.revision, status?.dependencies?.[0]?.version];
  };

  const running = reconcile();
  await eventually(() => fetches === 1);
  dependencies.report(cached, chart("1.0.0"));
  await eventually(async () => (await read()).status?.dependencies);
  assert.deepEqual(await summarize(), [undefined, "1.0.0"]);
  server.resolve();
  assert.deepEqual(await running, { after: 60_000 });
  assert.deepEqual([await summarize(), enqueued], [["main@sha1:1", "1.0.0"], []]);

  await clock.advance(10_000);
  clock.shiftWallClock(-3_600_000);
  dependencies.report(cached, chart("2.0.0"));
  assert.deepEqual(enqueued, ["default/apps"]);
  assert.deepEqual(await reconcile(), { after: 50_000 });
  assert.deepEqual([await summarize(), fetches], [["main@sha1:1", "2.0.0"], 1]);

  // A fetch request that coincides with a report is not lost.
  const body = { metadata: { annotations: { [FETCH_REQUESTED_AT]: "1" } } };
  cached = await client.patch<GitRepository>(GIT_REPOSITORIES, KEY, { type: "merge", body });
  dependencies.report(cached, []);
  await reconcile();
  assert.deepEqual([await summarize(), fetches], [["main@sha1:1", undefined], 2]);
});

Deno.test("the writer forgets a write that the cache has received, even if that source is never read again", async () => {
  const cache = new Map<string, GitRepository>();
  let version = 0;
  const store = (source: GitRepository) => ({
    ...source,
    metadata: { ...source.metadata, resourceVersion: `${++version}` },
  });
  const client = { update: async (_: unknown, source: GitRepository) => store(source) } as unknown as KubeClient;
  const deps = { client, clock: new FakeClock(), resource: GIT_REPOSITORIES, get: (key: string) => cache.get(key) };
  const writer = new SourceStatusWriter(deps);
  for (const name of ["a", "b", "c"]) {
    const source = store({ metadata: { namespace: "default", name } } as GitRepository);
    cache.set(`default/${name}`, source);
    await writer.write(source, { observedGeneration: 1 }, undefined, new AbortController().signal);
    // The cache lags for the first source.
    if (name !== "a") cache.set(`default/${name}`, store(source));
  }
  assert.equal(writer.size, 2);
  assert.equal(writer.get("default/a")?.status?.observedGeneration, 1);
});
