/** A set reuses the snapshot of an earlier commit that has the same files. That commit says nothing about its neighbors. */
import assert from "node:assert/strict";
import { CONFIG_MAPS } from "../../../shared/api/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { BROKEN, child, type Files, installRoot, manifest } from "../reporting/commit_cases.ts";

const set = (name: string, spec: object = {}, fields: object = {}): Files =>
  manifest("ReleaseSet", name, {
    clusters: { names: ["c1"] },
    template: { spec: { ...inGit(name), ...spec } },
    ...fields,
  });
const FILES = {
  ...set("a"),
  "a/Chart.yaml": "{apiVersion: v2, name: a, version: 1.0.0}",
  "a/templates/marker.yaml": versioned("a", "1"),
  "a/templates/optional.yaml": `{{ if .Values.store }}${versioned("store", "1")}{{ end }}`,
  "b/marker.yaml": versioned("b", "1"),
};
const readUid = async (fleet: SimulatedFleet) =>
  (await fleet.platform.clusters["c1"]!.client.get(CONFIG_MAPS, { namespace: "default", name: "store" })).metadata.uid;

/** The commits that add the object and that remove it again. */
const GIVERS: Record<string, [Files, Files]> = {
  "returns to earlier files": [{ "a/templates/store.yaml": versioned("store", "1") }, {
    "a/templates/store.yaml": undefined,
  }],
  "changes only its values": [
    set("a", { render: { helm: { values: { store: true } } } }),
    set("a", { render: { helm: { values: { store: false } } } }),
  ],
};
/** The neighbor's manifest, and what keeps it from rolling out the commit. */
const NEIGHBORS: Record<string, [Files, Files]> = {
  "a paused set": [set("b"), set("b", {}, { suspend: true })],
  "a set that cannot render": [set("b"), { "b/marker.yaml": BROKEN }],
  "a Release that cannot render": [child("b"), { "b/marker.yaml": BROKEN }],
};

for (const [giver, [addition, removal]] of Object.entries(GIVERS)) {
  for (const [neighbor, [files, obstacle]] of Object.entries(NEIGHBORS)) {
    const test = (title: string, run: (fleet: SimulatedFleet) => Promise<void>) =>
      testFleet(`a set that ${giver} ${title} ${neighbor}`, { ...FILES, ...files }, async (fleet) => {
        await installRoot(fleet);
        await fleet.commit(addition);
        await fleet.expect({ store: "1 -" }, 15);
        await run(fleet);
      });

    test("keeps an object that moves to", async (fleet) => {
      const uid = await readUid(fleet);
      await fleet.commit({ ...removal, ...obstacle, "b/store.yaml": versioned("store", "2") });
      await fleet.run(40);
      assert.equal(await fleet.read("store"), "1 -");
      await fleet.commit({ ...files, "b/marker.yaml": versioned("b", "1") });
      await fleet.expect({ store: "2 -" });
      assert.equal(await readUid(fleet), uid);
    });

    test("deletes an object next to", async (fleet) => {
      await fleet.commit(obstacle);
      await fleet.commit(removal);
      await fleet.run(20);
      assert.equal(await fleet.read("store"), "- -");
    });
  }
}
