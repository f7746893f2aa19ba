/** A set's revisions use the files that its GitRepository has stored, and go to the Git host only if those are lost. */
import assert from "node:assert/strict";
import { ChildProcess } from "node:child_process";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { API_VERSION, GIT_REPOSITORIES, RELEASE_SET, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import type { TransportRequest } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import type { MemorySources } from "../../harness/platform/memory_sources.ts";
import { RESTART_MODE } from "../../harness/restarts.ts";
import { inGit, type SimulatedFleet, startFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { CONFIG_MAPS, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const NAMES = ["a", "b", "c"];
const atVersion = (version: string) =>
  Object.fromEntries(NAMES.map((name) => [`${name}/app.yaml`, versioned(name, version)]));
const all = (versions: string) => Object.fromEntries(NAMES.map((name) => [name, versions]));
const requested = (fleet: SimulatedFleet): string[] => (fleet.platform.sources as MemorySources).requestedCommits;

/** Leaves version 2 on c1 and version 1 on c2. Returns the commit of version 2, which is not the newest. */
async function stage(fleet: SimulatedFleet): Promise<string> {
  const steps = [{ clusters: { names: ["c1"] } }, { clusters: { names: ["c2"] }, approval: "Required" }];
  for (const name of NAMES) await fleet.applySet(name, inGit(name), { strategy: { steps } });
  for (const name of NAMES) await fleet.approve(name);
  await fleet.expect(all("1 1"));
  const commit = await fleet.commit(atVersion("2"));
  await fleet.expect(all("2 1"));
  await fleet.commit({ "README.md": "Hello" });
  await fleet.run(10);
  return commit;
}

async function restart(fleet: SimulatedFleet, { losesFiles = false } = {}): Promise<void> {
  fleet.convoy.killProcess("manager");
  if (losesFiles) await rm(join(fleet.platform.dir, "manager/artifacts"), { recursive: true });
  fleet.convoy.startProcess("manager");
}

testFleet("stored commits are promoted without the Git host, also after a restart", atVersion("1"), async (fleet) => {
  await stage(fleet);
  const before = requested(fleet).length;
  if (!RESTART_MODE) assert.equal(before, 0);
  fleet.platform.sources.setDown!(true);
  const spec = { ...fleet.platform.sources.specs.git, interval: "1h" };
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec });
  await restart(fleet);
  await fleet.run(700);
  for (const name of NAMES) await fleet.approve(name);
  await fleet.expect(all("2 2"));
  assert.equal(requested(fleet).length, before);
});

testFleet("a copy that sets share stays until the last of them has no use for it", atVersion("1"), async (fleet) => {
  const { client } = fleet.convoy;
  const countCopies = async (): Promise<number> =>
    (await client.list(GIT_REPOSITORIES, { labelSelector: RELEASE_SET })).items.length;
  const remove = async (name: string): Promise<void> => {
    await client.delete(RELEASE_SETS, { namespace: NS, name });
    await client.delete(RELEASES, { namespace: NS, name: `${name}-c1` });
    await fleet.run(10);
  };
  const names = ["a", "b"];
  for (const name of names) await fleet.applySet(name, inGit(name), { clusters: { names: ["c1"] } });
  await fleet.expect({ a: "1 -", b: "1 -" }, 3);
  await fleet.commit(atVersion("2"));
  await fleet.expect({ a: "2 -", b: "2 -" }, 3);
  assert.equal(await countCopies(), 2);

  // For each commit that a ReleaseSet deploys, Convoy keeps a copy of the GitRepository that is fixed at that commit.
  // Once the set `a` is removed, only the history of `b` needs the copy for version 1. That copy must survive a
  // restart.
  await remove("a");
  fleet.platform.sources.setDown!(true);
  await restart(fleet);
  await fleet.run(30);
  assert.equal(await countCopies(), 2);
  await fleet.cli("rollback", "releaseset/b", "--revision", (await fleet.getSet("b")).status!.revisions![1]!.revision);
  await fleet.expect({ b: "1 -" });

  // Delete the set `b`. Its Release still reads one copy of the GitRepository, so that copy stays until the Release is
  // deleted too.
  await client.delete(RELEASE_SETS, { namespace: NS, name: "b" });
  await fleet.run(10);
  assert.equal(await countCopies(), 1);
  await client.delete(RELEASES, { namespace: NS, name: "b-c1" });
  await fleet.run(10);
  assert.equal(await countCopies(), 0);
});

testFleet("a lost commit is fetched once for all sets", atVersion("1"), async (fleet) => {
  const commit = await stage(fleet);
  const count = (): number => requested(fleet).filter((one) => one === commit).length;
  requested(fleet).length = 0;
  await restart(fleet, { losesFiles: true });
  await fleet.run(30);
  for (const name of NAMES) await fleet.approve(name);
  await fleet.expect(all("2 2"));
  assert.equal(count(), 1);
});

testFleet("lost commits are fetched when the Git host is back", atVersion("1"), async (fleet) => {
  await stage(fleet);
  fleet.platform.sources.setDown!(true);
  await restart(fleet, { losesFiles: true });
  await fleet.run(30);
  fleet.platform.sources.setDown!(false);
  await fleet.run(30);
  for (const name of NAMES) await fleet.approve(name);
  await fleet.expect(all("2 2"));
});

Deno.test({
  name: "a revision of a set writes only what lasts",
  ignore: !!RESTART_MODE,
  async fn() {
    await using stack = new AsyncDisposableStack();
    const counts = new Map<string, number>();
    const count = ({ method, path, body }: TransportRequest): void => {
      const [, resource, status = ""] = /namespaces\/default\/(\w+)(?:\/[^/?]+(\/status)?)?/.exec(path) ?? [];
      const text = typeof body === "string" ? body : JSON.stringify(body ?? "");
      const writer = path.includes("convoy-drift") ? " drift" : text.includes('"kind":"ReleaseSet"') ? " set" : "";
      const key = `${method} ${resource}${status}${writer}`;
      counts.set(key, (counts.get(key) ?? 0) + 1);
    };
    const fleet = await startFleet(stack, ["c1"], {
      tamper: (transport, process, side) => ({
        ...transport,
        request(request) {
          if (side === "hub" && process !== "user") count(request);
          return transport.request(request);
        },
      }),
    });
    const expectCounts = async (version: string, expected: Record<string, number>): Promise<void> => {
      await fleet.expect(all(version), 15);
      assert.deepEqual(Object.fromEntries(Object.keys(expected).map((key) => [key, counts.get(key) ?? 0])), expected);
      counts.clear();
    };
    await fleet.commit(atVersion("1"));
    await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
    await fleet.run(5);
    for (const name of NAMES) await fleet.applySet(name, inGit(name), { clusters: { names: ["c1"] } });
    const perRevision = {
      "PUT releasesets/status set": 6,
      "PATCH releases/status drift": 3,
      "POST renders set": 3,
      "PATCH gitrepositories": 1,
    };
    // The three `GET renders` come from the observer, which reads the Render of each new Release.
    await expectCounts("1", { ...perRevision, "POST events set": 3, "GET renders": 3 });
    await fleet.commit(atVersion("2"));
    await expectCounts("2", perRevision);
  },
});

Deno.test({
  name: "a commit to a set runs the same git commands as one to a Release",
  // A restart loses the retained clone.
  ignore: !!RESTART_MODE,
  async fn() {
    await using system = await startVirtualSystem();
    const file = (name: string, value: string) => ({ [`${name}/map.yaml`]: configMap(name, { value }, NS) });
    await system.repository.commit({ ...file("solo", "1"), ...file("web", "1") });
    await system.addRepository();
    await system.addRelease("solo");
    await system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name: "web", namespace: NS },
      spec: { clusters: { names: ["c1"] }, template: { spec: inGit("web") } },
    });
    const target = await system.cluster().client();
    const untilDeployed = (name: string, value: string) =>
      eventually(async () =>
        Object(await target.get(CONFIG_MAPS, { namespace: NS, name }).catch(() => {})).data?.value === value
      );
    const prototype = ChildProcess.prototype as unknown as { spawn(options: { args: string[] }): unknown };
    const { spawn } = prototype;
    const listCommands = async (name: string, value: string): Promise<string[]> => {
      const commands: string[] = [];
      await system.repository.commit(file(name, value));
      prototype.spawn = function (options) {
        commands.push(options.args.slice(1).find((arg) => /^\w[\w-]*$/.test(arg))!);
        return spawn.call(this, options);
      };
      await untilDeployed(name, value).finally(() => prototype.spawn = spawn);
      return commands.sort();
    };
    try {
      for (const name of ["solo", "web"]) await untilDeployed(name, "1");
      const ofRelease = await listCommands("solo", "2");
      assert.ok(ofRelease.includes("fetch"), ofRelease.join());
      assert.deepEqual(await listCommands("web", "2"), ofRelease);
    } finally {
      await target.close();
    }
  },
});
