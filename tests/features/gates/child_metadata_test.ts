/** A gate can read a child's metadata, so the child must not get a commit's files before its labels and annotations. */
import { testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { child, installRoot } from "../reporting/commit_cases.ts";

const version = (text: string) => ({ "web/web.yaml": versioned("web", text) });

for (const field of ["labels", "annotations"]) {
  testFleet(
    `a child waits until its parent has changed its ${field}`,
    { ...child("web"), ...version("1") },
    async (fleet) => {
      await installRoot(fleet);
      const manifest = JSON.parse(child("web")["hub/web.yaml"]!);
      for (const [before, after, values] of [["1", "2", { ticket: "open" }], ["2", "3", undefined]] as const) {
        await fleet.cli("pause", "root");
        manifest.metadata[field] = values;
        await fleet.commit({ "hub/web.yaml": JSON.stringify(manifest), ...version(after) });
        await fleet.expect({ web: `${before} -` }, 15);
        await fleet.cli("unpause", "root");
        await fleet.expect({ web: `${after} -` });
      }
      await fleet.cli("pause", "root");
      await fleet.commit(version("4"));
      await fleet.expect({ web: "4 -" });
    },
  );
}
