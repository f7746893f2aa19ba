/**
 * Ends `convoy switch` after each of its writes. The imitation of Argo CD fails as soon as both tools deploy an
 * application, or an object is deleted.
 */
import assert from "node:assert/strict";
import { versioned } from "../../harness/simulated_fleet.ts";
import { app, type SimulatedParents, testParents } from "../../support/following/simulated_parents.ts";

const FILES = { ...app("cart", "1"), ...app("pay", "1"), "root/settings.yaml": versioned("settings", "1") };

/** The commands that lead to a state from any other, and the tools that then deploy `cart`, `pay` and the root's own objects. */
const STATES = {
  following: { commands: ["c1 --back"], writers: "Argo CD,Argo CD,Argo CD" },
  one: { commands: ["cart.c1"], writers: "Convoy,Argo CD,Argo CD" },
  returned: { commands: ["cart.c1 --back"], writers: "Argo CD,Argo CD,Argo CD" },
  switched: { commands: ["c1"], writers: "Convoy,Convoy,Argo CD" },
  finished: { commands: ["c1", "c1 --finish"], writers: "Convoy,Convoy,Convoy" },
};
type State = keyof typeof STATES;

/** The first state, the one that the command leads to, and the one that undoes it. */
const CASES: [State, State, State][] = [
  ["returned", "one", "returned"],
  ["one", "returned", "one"],
  ["following", "switched", "following"],
  ["switched", "following", "switched"],
  ["switched", "finished", "following"],
  ["finished", "following", "finished"],
];

async function reach(argo: SimulatedParents, state: State, commands = STATES[state].commands): Promise<void> {
  for (const command of commands) await argo.run(`switch ${command} --yes --timeout 30`);
  await argo.settle();
  const { cart, pay, root } = await argo.listWriters();
  assert.equal([cart, pay, root].join(), STATES[state].writers);
}

for (const [from, to, undone] of CASES) {
  const command = STATES[to].commands.at(-1)!;
  for (const completes of [true, false]) {
    const name = `"switch ${command}" of a root in the state ${from} is ${
      completes ? "completed" : "undone"
    } after each write`;
    testParents(name, FILES, async (argo) => {
      let version = 1;
      for (let writes = 1;; writes++) {
        if (from === "switched") await reach(argo, "following");
        await reach(argo, from);
        const { code, output } = await argo.execute(`switch ${command} --yes --timeout 30`, writes);
        if (code === 0) return assert.ok(writes > 2);
        assert.match(output, /interrupted/);
        // The parent syncs a new version, and once a new application.
        await argo.push({ ...app("cart", `${++version}`), ...writes === 2 && app("ship", "1") });
        await (completes ? reach(argo, to, [command]) : reach(argo, undone));
        await argo.fleet.expect({ cart: `${version} -`, ...writes >= 2 && { ship: "1 -" } });
      }
    });
  }
}
