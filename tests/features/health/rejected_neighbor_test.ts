/** Drift of the objects that were applied next to a rejected one. */
import assert from "node:assert/strict";
import { CONFIG_MAPS, RELEASES } from "../../../shared/api/mod.ts";
import { PROCESSES } from "../../harness/full_installation.ts";
import { inGit, testFleet, versioned } from "../../harness/simulated_fleet.ts";

function manifest(name: string, version: string, wave: number, data: object = {}): Record<string, string> {
  const object = JSON.parse(versioned(name, version));
  object.metadata.annotations = { "convoy.kumodo.io/wave": `${wave}` };
  Object.assign(object.data, data);
  return { [`web/${name}.yaml`]: JSON.stringify(object) };
}

const files = (version: string, data: object = {}) => ({
  ...manifest("early", version, 0),
  ...manifest("good", version, 1),
  ...manifest("bad", version, 1, data),
  ...manifest("late", version, 2),
});

for (const mode of ["Report", "Correct"]) {
  testFleet(
    `the objects that were applied next to a rejected one are watched in mode ${mode}`,
    files("1"),
    async (fleet) => {
      const { client } = fleet.platform.clusters.c1!;
      const inSync = () => fleet.describe(RELEASES, "web", "InSync");
      const edit = (name: string, version: string) =>
        client.patch(CONFIG_MAPS, { namespace: "default", name }, { type: "merge", body: { data: { version } } });
      await fleet.applyRelease("web", "c1", { ...inGit("web"), drift: { mode } });
      await fleet.until(inSync, /^InSync/);
      await fleet.commit(files("2", { "not a key": "x" }));
      const applied = { early: "2 -", good: "2 -", bad: "1 -", late: "1 -" };
      await fleet.expect(applied, 400);
      assert.match(await inSync(), /^NotChecked: 2 of 4 objects not checked/);

      await edit("good", "edited");
      await edit("early", "edited");
      if (mode === "Report") {
        await fleet.until(inSync, /^Drifted: 2 of 4 objects differ/);
        for (const name of PROCESSES) {
          fleet.convoy.killProcess(name);
          fleet.convoy.startProcess(name);
        }
        await fleet.expect({ ...applied, early: "edited -", good: "edited -" }, 400);
        assert.match(await inSync(), /^Drifted: 2 of 4 objects differ.*good/);
      } else {
        await fleet.expect(applied, 20);
        await client.delete(CONFIG_MAPS, { namespace: "default", name: "good" });
        await fleet.expect(applied, 20);
        assert.match(await inSync(), /^NotChecked: 2 of 4/);
      }
      assert.match(await fleet.describe(RELEASES, "web", "Applied"), /^ApplyFailed: .*bad/);

      await fleet.commit(files("3"));
      await fleet.expect({ early: "3 -", good: "3 -", bad: "3 -", late: "3 -" });
      await fleet.until(inSync, /^InSync/);
    },
  );
}
