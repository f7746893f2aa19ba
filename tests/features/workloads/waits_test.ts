/**
 * Tests commands that wait for a rollout, such as `convoy wait`. They succeed only once the new Pods have stayed up for
 * 30 seconds. That delay must not slow down waves, dependent Releases or the next commit.
 */
import assert from "node:assert/strict";
import { API_VERSION, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";
import { installSet, KEY, staging, version, workload } from "./pipeline.ts";

const web = (tag: string) => ({ ...version(tag[0]!), ...workload("web", tag) });
const CRASHING = "2-restart-15s";
const CHILD = {
  "hub/web.yaml": JSON.stringify({
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: KEY,
    spec: { cluster: { name: "c1" }, ...inGit("web") },
  }),
};

async function install(fleet: SimulatedFleet, spec: object = {}): Promise<void> {
  await fleet.applyRelease("web", "c1", { ...inGit("web"), ...spec });
  await fleet.run(40);
}

async function installParent(fleet: SimulatedFleet): Promise<void> {
  const { url } = fleet.platform.sources.specs.git as { url: string };
  await fleet.cli(...`bootstrap fleet --git ${url} --branch main --path hub --no-wait`.split(" "));
  await fleet.convoy.client.patch(RELEASES, { ...KEY, name: "fleet" }, { type: "merge", body: { spec: inGit("hub") } });
  await fleet.run(45);
}

/** @param everySecond is called once per simulated second until the command exits */
async function run(fleet: SimulatedFleet, line: string, everySecond?: (second: number) => unknown) {
  const command = fleet.begin(line);
  let seconds = 0;
  for (; command.code === undefined; seconds++) {
    await everySecond?.(seconds);
    await fleet.run(1);
  }
  return { code: command.code, output: command.output!, seconds };
}

async function expectExit(fleet: SimulatedFleet, line: string, code: number, [min, max] = [0, 60]): Promise<string> {
  const result = await run(fleet, line);
  assert.equal(result.code, code, result.output);
  assert.ok(result.seconds >= min && result.seconds <= max, `${line} took ${result.seconds}s`);
  return result.output;
}

async function readImage(fleet: SimulatedFleet): Promise<string | undefined> {
  return /"img:([^"]+)"/.exec(JSON.stringify(await staging(fleet).client.get(DEPLOYMENTS, KEY)))?.[1];
}

for (const line of ["wait web --revision COMMIT", "sync web --wait"]) {
  testFleet(`${line} fails for Pods that crash soon, and passes those that stay up`, web("1"), async (fleet) => {
    await install(fleet);
    const output = await expectExit(fleet, line.replace("COMMIT", await fleet.commit(web(CRASHING))), 1);
    assert.match(output, /OOMKilled/);
    await expectExit(fleet, line.replace("COMMIT", await fleet.commit(web("3"))), 0, [30, 45]);
    assert.equal(await readImage(fleet), "3");
    await expectExit(fleet, line.replace("COMMIT", await fleet.commit(version("4"))), 0, [0, 10]);
    assert.equal(await fleet.read("web"), "4 -");
  });
}

for (const line of ["wait fleet --revision COMMIT", "sync fleet --wait"]) {
  testFleet(`${line} covers the new Pods of a child`, { ...web("1"), ...CHILD }, async (fleet) => {
    await installParent(fleet);
    assert.match(await expectExit(fleet, line.replace("COMMIT", await fleet.commit(web(CRASHING))), 1), /OOMKilled/);
    await expectExit(fleet, line.replace("COMMIT", await fleet.commit(web("3"))), 0, [30, 45]);
    assert.equal(await readImage(fleet), "3");
    await expectExit(fleet, line.replace("COMMIT", await fleet.commit(version("4"))), 0, [0, 10]);
  });
}

for (const name of ["web", "fleet"]) {
  testFleet(`a wait for ${name} judges Pods that a later commit keeps`, { ...web("1"), ...CHILD }, async (fleet) => {
    await installParent(fleet);
    const commit = await fleet.commit(web("2-restart-25s"));
    await fleet.expect({ web: "2 -" }, 4);
    await fleet.commit(version("3"));
    await fleet.expect({ web: "3 -" }, 2);
    assert.match(await expectExit(fleet, `wait ${name} --revision ${commit}`, 1), /OOMKilled/);
  });
}

for (const line of ["wait web --revision COMMIT", "sync web --wait", "sync fleet --wait", "unpause web --wait"]) {
  testFleet(`${line} ends although a bot keeps starting Pods`, { ...web("1"), ...CHILD }, async (fleet) => {
    await installParent(fleet);
    if (line.startsWith("unpause")) await fleet.cli("pause", "web");
    const commit = await fleet.commit(web("2"));
    if (line.startsWith("unpause")) await fleet.run(10);
    const bot = (second: number) => second % 20 === 19 && fleet.commit(workload("worker", `${second}`));
    const { code, output, seconds } = await run(fleet, line.replace("COMMIT", commit), bot);
    assert.ok(code === 0 && seconds >= 30 && seconds < 60, `${seconds}s: ${output}`);
    assert.equal(await readImage(fleet), "2");
  });
}

for (const line of ["restart web --wait", "rollback web --wait", "resume web --wait"]) {
  testFleet(`${line} fails if the Pods that it starts crash soon`, web("1"), async (fleet) => {
    await install(fleet);
    await fleet.commit(web("2-start-3s"));
    await fleet.run(45);
    if (line.startsWith("resume")) await expectExit(fleet, "suspend web --wait", 0, [0, 10]);
    const { code, output } = await run(fleet, `${line} --timeout 60`, (second) => {
      if (second === 15) staging(fleet).crash!(["web"]);
    });
    assert.equal(code, 1, output);
    assert.match(output, /exit code 1/);
  });
}

testFleet("a set's rollback waits until the Pods have stayed up", web("1"), async (fleet) => {
  await installSet(fleet);
  await fleet.commit(web("2"));
  await fleet.expect({ web: "2 2" }, 40);
  await expectExit(fleet, "rollback releaseset/web --wait", 0, [30, 45]);
  assert.equal(await readImage(fleet), "1");
});

testFleet("a rollback to Pods that are still running ends at once", web("1"), async (fleet) => {
  await install(fleet, { timeout: "20s" });
  await expectExit(fleet, `wait web --revision ${await fleet.commit(workload("web", "broken"))}`, 1);
  await expectExit(fleet, "rollback web --wait", 0, [0, 10]);
  assert.equal(await readImage(fleet), "1");
});

testFleet("a takeover of running Pods ends at once", web("1"), async (fleet) => {
  const manifest = JSON.parse(Object.values(workload("web", "1"))[0]!);
  await staging(fleet).client.apply(DEPLOYMENTS, manifest, { fieldManager: "kubectl" });
  await fleet.run(40);
  await fleet.applyRelease("web", "c1", inGit("web"));
  await expectExit(fleet, "wait web", 0, [0, 10]);
  assert.equal(await fleet.read("web"), "1 -");
});

const WAVES = {
  ...workload("db", "1", { annotations: { "argocd.argoproj.io/sync-wave": "-1" } }),
  ...web("1"),
  "shop/shop.yaml": versioned("shop", "1"),
};

testFleet("waves, dependents and the next commit do not wait for Pods to stay up", WAVES, async (fleet) => {
  await fleet.applyRelease("web", "c1", inGit("web"));
  await fleet.applyRelease("shop", "c1", { ...inGit("shop"), dependsOn: [{ name: "web" }] });
  await fleet.run(12);
  assert.equal(await fleet.read("shop"), "1 -");
  await fleet.commit(web("2"));
  await fleet.run(10);
  assert.equal(await readImage(fleet), "2");
});

testFleet("a wait passes once the Pods of a rollout that timed out are ready", web("1"), async (fleet) => {
  await install(fleet, { timeout: "20s" });
  const commit = await fleet.commit(web("2-start-40s"));
  assert.match(await expectExit(fleet, `wait web --revision ${commit}`, 1), /TimedOut/);
  await fleet.until(() => fleet.describe(RELEASES, "web", "RolloutSucceeded"), /^Succeeded/);
  await expectExit(fleet, `wait web --revision ${commit}`, 0);
  assert.equal(await readImage(fleet), "2-start-40s");
});

testFleet("a tag that crashes does not pass with the tag that replaces it", web("1"), async (fleet) => {
  await install(fleet);
  const bad = await fleet.commit(workload("web", "broken"));
  await fleet.run(30);
  await expectExit(fleet, `wait web --revision ${await fleet.commit(web("3"))}`, 0);
  await expectExit(fleet, `wait web --revision ${bad}`, 1, [0, 5]);
  const { status } = await fleet.convoy.client.get<Release>(RELEASES, KEY);
  assert.deepEqual([await readImage(fleet), status!.history!.at(-1)!.result], ["3", "Succeeded"]);
});
