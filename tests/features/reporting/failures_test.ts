/** A failure is listed once, with its cause and the commit that introduced it, while another team keeps committing. */
import assert from "node:assert/strict";
import { type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";
import { type Files, installRoot } from "./commit_cases.ts";
import { GENERATING_ROOT, tag } from "./generating_root.ts";

/** Commits the change, and then changes `pay` while the retries run. Returns the abbreviated commits. */
async function commitAmongOthers(fleet: SimulatedFleet, change: Files): Promise<{ own: string; others: RegExp }> {
  const own = (await fleet.commit(change)).slice(0, 7);
  const others: string[] = [];
  for (const seconds of [6, 45]) {
    await fleet.run(6);
    others.push((await fleet.commit(tag("pay", { tag: `v${own}-${seconds}` }))).slice(0, 7));
    await fleet.run(seconds);
  }
  return { own, others: new RegExp(others.join("|")) };
}

testFleet("retries keep the commit of a rollout in the history", GENERATING_ROOT, async (fleet) => {
  await installRoot(fleet);
  fleet.platform.clusters["c1"]!.crash(["cart"]);
  const { own, others } = await commitAmongOthers(fleet, tag("cart", { tag: 2 }));
  const history = await fleet.output("history cart");
  assert.match(history, new RegExp(`TimedOut +main@sha1:${own} .*Retry 2`));
  assert.doesNotMatch(history, others);
});
