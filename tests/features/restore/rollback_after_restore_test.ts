/** Tests that a rollback right after `convoy restore` does not wait until the other applications have caught up. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { GIT_REPOSITORIES, type Release, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import type { Transport } from "../../../shared/kube/client/mod.ts";
import { PROCESSES } from "../../harness/full_installation.ts";
import { inGit, type SimulatedFleet, startFleet, versioned } from "../../harness/simulated_fleet.ts";

const OTHERS = ["a", "b", "c", "d", "e", "f"];

interface Restored {
  fleet: SimulatedFleet;
  /** The controller manager's requests since the restore, such as `c1 GET /api/v1/pods`. */
  requests: string[];
  /** Holds the matching requests until the returned function is called. */
  hold(pattern: RegExp): () => void;
}

/**
 * Deploys version 1 of each application from its own commit, and then version 2 of `web`. Then backs Convoy up and
 * restores it, leaving the controllers stopped. `web` sorts last by name, so the controllers reconcile it first only if
 * they prioritize its rollback.
 */
async function restore(stack: AsyncDisposableStack, kind: "Release" | "ReleaseSet"): Promise<Restored> {
  const requests: string[] = [];
  const holds = new Map<RegExp, Promise<void>>();
  const tamper = (inner: Transport, process: string, side: string): Transport => ({
    close: () => inner.close(),
    async request(request) {
      const line = `${side} ${request.method} ${request.path}`;
      if (process !== "manager") return await inner.request(request);
      for (const [pattern, released] of holds) if (pattern.test(line)) await released;
      requests.push(line);
      return await inner.request(request);
    },
  });
  const fleet = await startFleet(stack, ["c1"], { tamper });
  const deploy = async (name: string, version: string): Promise<void> => {
    await fleet.commit({ [`${name}/app.yaml`]: versioned(name, version) });
    await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "1h" } });
    await fleet.cli("sync", "gitrepo/apps", "--wait");
    if (kind === "Release") await fleet.applyRelease(name, "c1", inGit(name));
    else await fleet.applySet(name, inGit(name), { clusters: { names: ["c1"] } });
    await fleet.cli("wait", `${kind.toLowerCase()}/${name}`);
  };
  for (const name of [...OTHERS, "web"]) await deploy(name, "1");
  await deploy("web", "2");
  await fleet.expect({ web: "2" }, 10);

  const file = join(fleet.platform.dir, "backup");
  await fleet.cli("backup", file);
  for (const name of PROCESSES) fleet.convoy.killProcess(name);
  await fleet.cli("restore", file, "--overwrite");
  await Deno.remove(join(fleet.platform.dir, "manager"), { recursive: true });
  requests.length = 0;
  const hold = (pattern: RegExp): () => void => {
    const { promise, resolve } = Promise.withResolvers<void>();
    holds.set(pattern, promise);
    stack.defer(resolve);
    return resolve;
  };
  return { fleet, requests, hold };
}

function startControllers({ convoy }: SimulatedFleet): void {
  convoy.workers = 1;
  for (const name of PROCESSES) convoy.startProcess(name);
}

/** Returns the distinct values of the first capture group of `pattern` in `requests`, in order. */
function listMatches(requests: readonly string[], pattern: RegExp): string[] {
  return [...new Set(requests.flatMap((line) => pattern.exec(line)?.[1] ?? []))];
}

Deno.test("a pending fetch does not stop the rollback of a restored set", async () => {
  await using stack = new AsyncDisposableStack();
  const { fleet, hold } = await restore(stack, "ReleaseSet");
  const finishFetches = hold(/^hub PUT .*\/gitrepositories\//);
  startControllers(fleet);
  await fleet.until(() => fleet.describe(RELEASE_SETS, "web", "RolloutSucceeded"), /^WaitingForSource: Restored/);
  assert.doesNotMatch(await fleet.output("rollback web-c1 --dry-run"), /could not be fetched/);
  await fleet.cli("rollback", "releaseset/web");
  await fleet.run(3);
  finishFetches();
  await fleet.expect({ web: "1" });
});

Deno.test("a restored set that is rolled back waits only for its own snapshots, which are fetched first", async () => {
  await using stack = new AsyncDisposableStack();
  const { fleet, requests, hold } = await restore(stack, "ReleaseSet");
  const finishFetches = hold(/^hub PUT .*\/gitrepositories\//);
  const { items } = await fleet.convoy.client.list<Release>(RELEASES, {});
  const foreign = items.filter(({ metadata }) => metadata.name !== "web-c1").map(({ spec }) =>
    spec.source.git!.repository
  );
  await fleet.cli("rollback", "releaseset/web");
  // Each ReleaseSet has its own GitRepository for the commit that it deploys. Block the fetches for all sets but `web`.
  // There is only one fetch worker. After `finishFetches()`, it must fetch for `web` before any other set. Otherwise it
  // hangs, and the test fails.
  hold(new RegExp(`^hub PUT .*/gitrepositories/(${foreign.join("|")})/`));
  startControllers(fleet);
  await fleet.run(3);
  finishFetches();
  await fleet.expect({ web: "1" });
  assert.equal(listMatches(requests, /^hub PUT .*\/releasesets\/(\w+)/)[0], "web");
});

for (const [kind, target] of [["Release", "web"], ["ReleaseSet", "releaseset/web"]] as const) {
  Deno.test(`the rollback of a restored ${kind} goes first, and the Releases share a search of the cluster`, async () => {
    await using stack = new AsyncDisposableStack();
    const { fleet, requests, hold } = await restore(stack, kind);
    const answer = hold(/^c1 GET .*\/configmaps\//);
    startControllers(fleet);
    await fleet.run(3);
    await fleet.cli("rollback", target);
    await fleet.run(3);
    answer();
    await fleet.expect({ web: "1" }, 10);
    const order = listMatches(requests, /^c1 GET .*\/configmaps\/(\w+)/);
    assert.equal(order.length, OTHERS.length + 1);
    // `web` is second to read its ConfigMap, because another Release's reconcile started before the rollback.
    assert.equal(order[1], "web", order.join());
    assert.equal(requests.filter((line) => line.startsWith("c1 GET /api/v1/limitranges?")).length, 1);
  });
}
