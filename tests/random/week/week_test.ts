/** Runs one working week. `CONVOY_SEED` selects it. */
import assert from "node:assert/strict";
import { SEED } from "../../support/base/seed.ts";
import { type Finding, formatFinding, runWeek } from "./week.ts";

const isRemoval = ({ change }: Finding) => change.startsWith("a removed");
const deletes = ({ change, after }: Finding) =>
  ["a deleted CronJob", "a renamed Deployment"].includes(change) ||
  (change === "a new setting" && after.format === "kustomization");

/** The ways in which teams still wait for each other. A finding belongs to the first that matches. */
const KNOWN_FAULTS: Record<string, (finding: Finding) => boolean> = {
  "a commit that is fetched together with a later one is unknown": (one) =>
    one.isOvertaken && one.output !== "plan" && (one.output === "status" || !isRemoval(one)),
  "another team's commit supersedes a status": ({ output, detail }) =>
    output === "status" && /^Superseded/.test(detail),
  "another team's state decides a status": ({ output, result }) =>
    output === "status" && ["pending", "failure"].includes(result),
  "a syntax error in hub stops all applications": ({ trouble }) => trouble === "has a syntax error in hub",
  "an application that does not render holds the deletions of others": (one) =>
    one.trouble === "does not render" && deletes(one),
  "a failing application blocks the removal of another": (one) =>
    isRemoval(one) && ["was rolled back", "does not render"].includes(one.trouble),
  "a wait fails for a set that the root has yet to create": ({ output, detail }) =>
    output === "wait" && detail.includes("NotFound"),
};

Deno.test("in a working week, harmless commits meet only the known faults", async () => {
  const names = Object.keys(KNOWN_FAULTS);
  const byFault = Map.groupBy(await runWeek(SEED), (finding) => names.find((name) => KNOWN_FAULTS[name]!(finding)));
  assert.deepEqual(byFault.get(undefined)?.map(formatFinding) ?? [], []);
  // The default seed meets each fault, so the entry of a fixed one cannot stay and hide its return.
  if (SEED === 1) assert.deepEqual(names.filter((name) => !byFault.has(name)), [], "Remove the faults that are fixed");
});
