/** Production gets an approved revision while staging is slow to roll out the next one. */
import assert from "node:assert/strict";
import { describeSet as createSet } from "../../../cli/pipeline/set_files.ts";
import { testFleet } from "../../harness/simulated_fleet.ts";
import { installSet, version, workload } from "./pipeline.ts";

const web = (tag: string) => ({ ...version(tag[0]!), ...workload("web", tag) });
const { objects: [created] } = createSet("web", { cluster: ["c1", "c2"] } as never, {});
const { maxUnavailable } = Object(created).spec.strategy;

for (const [name, limit, waits] of [["a created set", maxUnavailable, false], ["a set with a limit of one", 1, true]]) {
  testFleet(`${name} is approved while staging is busy`, web("1"), async (fleet) => {
    const strategy = { onChange: "Queue", maxUnavailable: limit };
    await installSet(fleet, { soak: "1s" }, {}, { strategy, prod: { approval: "Required" } });
    const commit = await fleet.commit(web("2"));
    await fleet.expect({ web: "2 1" }, 45);
    await fleet.commit(web("3-start-200s"));
    await fleet.expect({ web: "3 1" });
    const approval = fleet.start(`approve web --revision ${commit} --wait --timeout 20`);
    await fleet.run(25);
    if (!waits) return assert.equal(await fleet.read("web"), "3 2");

    assert.equal(await fleet.read("web"), "3 1");
    const cause = /Waiting for maxUnavailable, which is used up by c1/;
    assert.match(await approval(), cause);
    assert.match(await fleet.output(`status --revision ${commit}`), cause);
    await fleet.run(200);
    assert.equal(await fleet.read("web"), "3 2");
    assert.doesNotMatch(await fleet.output("status releaseset/web"), cause);
  });
}
