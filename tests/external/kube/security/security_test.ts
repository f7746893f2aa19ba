/** Checks each row of the tables in docs/operations/security.md, in standalone and aggregated mode, with a real target cluster. */
import assert from "node:assert/strict";
import { parseDocuments } from "../../../../shared/base/yaml/mod.ts";
import { readPage } from "../../../support/docs/markdown.ts";
import { startSystem } from "../../../harness/system.ts";
import { startHost } from "../aggregated/host.ts";
import { ACTIONS, isAllowed } from "./actions.ts";
import { GRANT_RULES } from "./grant_rules.ts";
import { HUB_RULES } from "./hub_rules.ts";
import { WRITE_RULES } from "./write_rules.ts";
import { World } from "./world.ts";
import { ownControlPlane } from "../suite.ts";

/** Returns the header and the rows of the table whose first column has this title. */
function readTable(title: string): string[][] {
  const [table] = new RegExp(`^\\| ${title} \\|(.+\\n)+`, "m").exec(readPage("docs/operations/security.md"))!;
  return table.trim().split("\n").toSpliced(1, 1).map((row) => row.slice(2, -2).replaceAll("`", "").split(" | "));
}

const [[, ...ROLES] = [], ...ACTION_ROWS] = readTable("Action");
const RULES = { ...GRANT_RULES, ...WRITE_RULES, ...HUB_RULES };

Deno.test("every row of the security tables has a check", () => {
  assert.deepEqual(ACTION_ROWS.map(([action]) => action), Object.keys(ACTIONS));
  assert.deepEqual(readTable("Rule").slice(1).map(([rule]) => rule), Object.keys(RULES));
});

ownControlPlane.test("who can do what", async (t) => {
  await using stack = new AsyncDisposableStack();
  const host = await startHost(stack);
  // The roles that the chart adds to the host's view, edit and admin.
  for (const { value } of parseDocuments(readPage("deploy/install.yaml"))) {
    if (JSON.stringify(value).includes("aggregate-to-admin")) await host.kubectl("create -f -", value);
  }
  // On a busy machine a leader can miss its renewal, which would stop the loops.
  await host.startLoops(false);

  for (const mode of ["standalone", "aggregated"]) {
    // Every team's source polls each second, so the standalone hub must stop before the next mode starts.
    await using standalone = mode === "standalone" ? await startSystem({ clusters: [] }) : undefined;
    const kubeconfig = standalone?.ready.kubeconfig ?? host.plane.kubeconfig;
    const world = await World.connect(stack, mode, kubeconfig, host.plane);
    await t.step(`${mode}: roles`, async () => {
      const team = await world.addTeam();
      for (const [column, role] of ROLES.entries()) {
        const user = await team.addUser(role);
        for (const [action, ...cells] of ACTION_ROWS) {
          for (const [i, attempt] of ACTIONS[action!]!(user, team).entries()) {
            assert.equal(await isAllowed(attempt) ? "Yes" : "No", cells[column], `${role}: ${action} (request ${i})`);
          }
        }
      }
    });
    // The checks mostly wait, so they run concurrently.
    const results = Object.entries(RULES).map(([rule, check]) => ({ rule, done: Promise.allSettled([check(world)]) }));
    for (const { rule, done } of results) {
      await t.step(`${mode}: ${rule}`, async () => {
        const [result] = await done;
        if (result.status === "rejected") throw result.reason;
      });
    }
  }
});
