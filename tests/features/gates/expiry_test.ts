/** An expiry that Convoy has acted on is final. */
import assert from "node:assert/strict";
import { CLUSTERS, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { inGit, testFleet, versioned } from "../../harness/simulated_fleet.ts";

const NAMES = ["pinned", "mutated", "set", "frozen"];
const files = (version: string): Record<string, string> =>
  Object.fromEntries(NAMES.map((name) => [`${name}/app.yaml`, versioned(name, version)]));

testFleet("setting the clock back revives no pin, mutation or freeze", files("1"), async (fleet) => {
  const { clock } = fleet.platform;
  const inSeconds = (seconds: number): string => rfc3339(clock.now() + seconds * 1000);
  const mutate = (expiresAt: string): Promise<void> =>
    fleet.applyRelease("mutated", "c1", {
      ...inGit("mutated"),
      mutations: [{ name: "m", target: { kind: "ConfigMap" }, mergePatch: { data: { version: "m" } }, expiresAt }],
    });
  const expectAll = (version: string, seconds: number): Promise<void> => {
    const onC1 = `${version} -`;
    return fleet.expect({ pinned: onC1, mutated: onC1, set: onC1, frozen: `- ${version}` }, seconds);
  };
  const applySet = (spec: object): Promise<void> =>
    fleet.applySet("set", inGit("set"), { clusters: { names: ["c1"] }, ...spec });
  for (const name of ["pinned", "mutated"]) await fleet.applyRelease(name, "c1", inGit(name));
  await fleet.applyRelease("frozen", "c2", inGit("frozen"));
  await applySet({});
  await expectAll("1", 3);
  const { revision } = (await fleet.getSet("set")).status!;
  const pinned = await fleet.convoy.client.get<Release>(RELEASES, { namespace: "default", name: "pinned" });

  const expiresAt = inSeconds(20);
  const { renderRef } = pinned.status!;
  await fleet.applyRelease("pinned", "c1", { ...inGit("pinned"), pin: { renderRef, expiresAt } });
  await mutate(expiresAt);
  await applySet({ pins: [{ step: 1, revision, reason: "test", expiresAt }] });
  const freeze = { reason: "test", expiresAt };
  await fleet.apply(CLUSTERS, "c2", { spec: { kubeconfigSecretRef: { name: "c2" }, freeze } });
  await fleet.commit(files("2"));
  await fleet.expect({ pinned: "1 -", mutated: "m -", set: "1 -", frozen: "- 1" }, 10);
  await expectAll("2", 3);

  clock.shiftWallClock(-3_600_000);
  fleet.convoy.killProcess("manager");
  fleet.convoy.startProcess("manager");
  await fleet.commit(files("3"));
  await expectAll("3", 10);
  assert.match(await fleet.describe(RELEASES, "mutated", "InSync"), /^InSync/);
  assert.equal(await fleet.describe(CLUSTERS, "c2", "Frozen"), "");

  // A new request takes effect, although it ends before the time at which the old one expired.
  await mutate(inSeconds(60));
  await fleet.expect({ mutated: "m -" });
});
