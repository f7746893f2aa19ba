/** An application moves from one ReleaseSet to another when its cluster gets other labels. */
import assert from "node:assert/strict";
import { CLUSTERS, CONFIG_MAPS, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { targetResource } from "../../harness/system.ts";
import { helmHook, job } from "../../support/release/hooks.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const CHART = {
  "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
  "web/templates/web.yaml": versioned("web", "{{ .Values.ring }}"),
  "web/templates/wipe.yaml": job("wipe", helmHook("pre-delete")),
};
const WITH_HOOK = { ...CHART, "web/templates/migrate.yaml": job("migrate", helmHook("pre-install,pre-upgrade")) };

async function setRing(fleet: SimulatedFleet, name: string, ring: string): Promise<void> {
  const body = { metadata: { labels: { ring } } };
  await fleet.convoy.client.patch(CLUSTERS, { namespace: "default", name }, { type: "merge", body });
}

async function deployRings(fleet: SimulatedFleet, spec: object = {}): Promise<void> {
  for (const cluster of ["c1", "c2"]) await setRing(fleet, cluster, "one");
  for (const ring of ["one", "two"]) {
    await fleet.applySet(ring, { ...inGit("web"), render: { helm: { releaseName: "web", values: { ring } } } }, {
      clusters: { selector: { matchLabels: { ring } } },
      onUnmatch: "Delete",
      deletionDelay: "5s",
      ...spec,
    });
  }
  await fleet.until(() => fleet.describe(RELEASE_SETS, "one", "RolloutSucceeded"), /^Succeeded/);
}

for (const [name, files] of Object.entries({ "a chart": CHART, "a chart with an install hook": WITH_HOOK })) {
  testFleet(`${name} moves to the set that selects its cluster now, without a failure`, files, async (fleet) => {
    await deployRings(fleet);
    const { client } = fleet.platform.clusters["c2"]!;
    const readUid = async () => (await client.get(CONFIG_MAPS, { namespace: "default", name: "web" })).metadata.uid;
    const uid = await readUid();
    await setRing(fleet, "c2", "two");
    const seen = new Set<string>();
    await fleet.until(async () => {
      seen.add(await fleet.describe(RELEASES, "two-c2", "Applied"));
      for (const { metadata } of (await client.list(JOBS)).items) seen.add(`Job ${metadata.name}`);
      return await fleet.describe(RELEASE_SETS, "two", "RolloutSucceeded");
    }, /^Succeeded/);
    assert.equal(await fleet.read("web"), "one two");
    assert.equal(await readUid(), uid);
    assert.doesNotMatch([...seen].join("\n"), /OwnershipConflict|Job wipe/);
  });
}

testFleet("a move that needs an approval names it, and does not time out", CHART, async (fleet) => {
  await deployRings(fleet);
  for (const cluster of ["c1", "c2"]) await setRing(fleet, cluster, "two");
  await fleet.run(400);
  assert.match(await fleet.describe(RELEASES, "two-c1", "Applied"), /^WaitingFor.*"convoy approve one --deletion"/);
  await fleet.cli("approve", "one", "--deletion");
  await fleet.until(() => fleet.describe(RELEASE_SETS, "two", "RolloutSucceeded"), /^Succeeded/);
  assert.equal(await fleet.read("web"), "two two");
});

testFleet("a Release that its set keeps is still a conflict", CHART, async (fleet) => {
  await deployRings(fleet, { onUnmatch: "Keep" });
  await setRing(fleet, "c2", "two");
  await fleet.until(() => fleet.describe(RELEASES, "two-c2", "Applied"), /^OwnershipConflict/);
});

testFleet("a move is not mistaken for the rename of a cluster that is registered twice", {
  "c1/web.yaml": versioned("first", "1"),
  "twin/web.yaml": versioned("second", "1"),
}, async (fleet) => {
  await setRing(fleet, "c1", "one");
  for (const ring of ["one", "two"]) {
    const clusters = { selector: { matchLabels: { ring } } };
    await fleet.applySet(ring, inGit("${{ cluster.name }}"), { clusters, onUnmatch: "Delete", deletionDelay: "30s" });
  }
  await fleet.expect({ first: "1 -" }, 3);
  await fleet.apply(CLUSTERS, "twin", { spec: { kubeconfigSecretRef: { name: "c1" } } });
  await setRing(fleet, "twin", "one");
  await fleet.expect({ second: "1 -" });
  await setRing(fleet, "c1", "two");
  await fleet.until(() => fleet.describe(RELEASES, "two-c1", "Applied"), /^Applied/);
});
