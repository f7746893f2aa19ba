/** Measures commits that each change one of many applications, in a series and after an idle period. @module */
import { TestRepository } from "../../../../tests/support/sources/repository.ts";
import { freePort } from "../../../../tests/support/base/ports.ts";
import { median } from "../../apiserver/run.ts";
import { readUsage, wait } from "../../convoy_process.ts";
import { startProfile } from "../../cpu_profile.ts";
import type { Row } from "../../rows.ts";
import { countApiRequests, type Hub, startHub, sum } from "../hub.ts";
import { changedFiles, spreadApps, startTarget } from "../kustomizations.ts";
import { createObjects } from "../scenario.ts";
import { type Build, listBuilds } from "./baseline.ts";
import { Results } from "./results.ts";
import type { CompareOptions } from "./rollouts.ts";

export interface SmallCommitOptions extends CompareOptions {
  /** The seconds without a commit before each isolated one. */
  idle: number;
  /** The size of a further installation, as a multiple of `releases`. With 1, there is none. */
  scale: number;
}

interface Installation {
  name: string;
  releases: number;
  hub: Hub;
  /** Changes one application, and returns the seconds from the webhook until the target has the change. */
  change(app: number): Promise<number>;
  waitUntilIdle(): Promise<void>;
}

const COMMITS = 20;
const INTERVAL_MS = 3_000;
const SERIES_CPU = `CPU time of ${COMMITS} commits`;
const SPREAD = "slowest commit relative to the median";
const ISOLATED = "time of an isolated commit";

export async function benchSmallCommits(options: SmallCommitOptions): Promise<Row[]> {
  const { releases, rounds, scale } = options;
  await using stack = new AsyncDisposableStack();
  const results = new Results("small-commits", options.progress);
  const builds = await listBuilds(options.baseline);
  const installations: Installation[] = [];
  const inspector = options.profile && `127.0.0.1:${await freePort()}`;
  for (const build of builds) {
    installations.push(await install(stack, build, options, build === builds[0] ? inspector : undefined));
  }
  const profile = inspector && await startProfile(inspector);
  for (let round = 0; round < rounds; round++) {
    for (const installation of installations) await measureSeries(installation, results);
  }
  if (profile) await Deno.writeTextFile(options.profile!, JSON.stringify(await profile.end()));
  if (scale > 1) {
    const build = { ...builds[0]!, name: `${scale} times the Releases` };
    installations.push(await install(stack, build, { ...options, releases: releases * scale }));
  }
  for (const app of spreadApps(releases, rounds)) {
    await wait(options.idle * 1000);
    for (const { name, change, waitUntilIdle } of installations) {
      results.add(name, ISOLATED, await change(app), "s");
      await waitUntilIdle();
    }
  }
  return results.toRows({ baseline: { [SERIES_CPU]: 1, [ISOLATED]: 1 } }, { [SPREAD]: 1.5 });
}

async function measureSeries(installation: Installation, results: Results): Promise<void> {
  const { name, releases, hub: { convoy } } = installation;
  const { cpu } = await readUsage(convoy.pid);
  const requests = sum(countApiRequests(await convoy.metrics()));
  const times: number[] = [];
  for (const app of spreadApps(releases, COMMITS)) {
    const [seconds] = await Promise.all([installation.change(app), wait(INTERVAL_MS)]);
    times.push(seconds);
  }
  await installation.waitUntilIdle();
  results.add(name, SERIES_CPU, (await readUsage(convoy.pid)).cpu - cpu, "s");
  results.add(
    name,
    "API requests per Release",
    (sum(countApiRequests(await convoy.metrics())) - requests) / releases,
    "",
  );
  results.add(name, "median time of a commit", median(times), "s");
  results.add(name, SPREAD, Math.max(...times) / median(times), "");
}

async function install(
  stack: AsyncDisposableStack,
  build: Build,
  options: CompareOptions,
  inspector?: string,
): Promise<Installation> {
  const { releases } = options;
  const target = stack.use(await startTarget(options.target));
  const hub = stack.use(await startHub(inspector, [], build.command));
  const repository = await TestRepository.create(hub.dir);
  const apps = Array.from({ length: releases }, (_, app) => app);
  let commit = await repository.commit(changedFiles({ apps, version: "first" }));
  await createObjects(hub.convoy.client, repository.url, [...target.kubeconfigs], releases);
  await hub.waitUntilIdle(releases);
  return {
    name: build.name,
    releases,
    hub,
    async change(app) {
      const change = { apps: [app], version: `after-${commit}` };
      commit = await repository.commit(changedFiles(change));
      return await target.time(change, () => hub.sendWebhook(repository.url));
    },
    waitUntilIdle: () => hub.waitUntilIdle(releases, commit),
  };
}
