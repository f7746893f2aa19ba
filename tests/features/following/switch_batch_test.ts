/**
 * When `convoy switch` moves several applications of one root Release to Convoy, it records all of them in a single
 * update of that Release.
 */
import assert from "node:assert/strict";
import { app, testParents } from "../../support/following/simulated_parents.ts";

const NAMES = ["cart", "pay", "ship", "mail"];
const FILES = Object.assign({}, ...NAMES.map((name) => app(name, "1")));

testParents("applications that stop one after another share a write, without a stuck one", FILES, async (argo) => {
  const { clock } = argo.fleet.platform;
  const startedAt = clock.now();
  const answerAfter = { cart: 0, pay: 7_000, ship: 14_000 };
  for (const name of NAMES) argo.stuck.add(name);
  let switchedAfter: number | undefined;
  argo.onTick = async () => {
    const elapsed = clock.now() - startedAt;
    for (const [name, ms] of Object.entries(answerAfter)) if (elapsed >= ms) argo.stuck.delete(name);
    if ((await argo.listWriters())["cart"] === "Convoy") switchedAfter ??= elapsed;
  };
  await argo.run("switch c1 --yes --timeout 35", 1);
  assert.equal(argo.writes.filter((path) => path.endsWith("/releases/c1")).length, 1);
  assert.ok(switchedAfter! < 30_000, `${switchedAfter}`);
  const { root: _, ...writers } = await argo.listWriters();
  assert.deepEqual(writers, { cart: "Convoy", pay: "Convoy", ship: "Convoy", mail: "Argo CD" });
});
