/**
 * Sends random sequences of writes to kube-apiserver and Convoy and compares the responses after each step.
 * `CONVOY_SEQUENCES` sets the number per mode, halved for built-in kinds. `CONVOY_LONG=1` runs 62,500 in total.
 */
import assert from "node:assert/strict";
import { startReferenceServer } from "./differential/reference_server.ts";
import { readKnownBugs } from "./differential/open_faults.ts";
import { runSequences, type Totals } from "./differential/run.ts";
import { getSuite, HOSTILE, PLAIN } from "./differential/suites.ts";
import { SEED } from "../../support/base/seed.ts";
import { ownControlPlane } from "./suite.ts";

const LANES = 8;
const DEFAULT_COUNT = 1000;
const count = Number(
  Deno.env.get("CONVOY_SEQUENCES") ?? (Deno.env.get("CONVOY_LONG") === "1" ? 25_000 : DEFAULT_COUNT),
);

const MODES = [
  { mode: "plain", suite: "custom", steps: PLAIN, sequences: count },
  { mode: "hostile", suite: "custom", steps: HOSTILE, sequences: count },
  { mode: "built-in kinds", suite: "builtin", steps: HOSTILE, sequences: Math.ceil(count / 2) },
];

ownControlPlane.test("writes: responses to random sequences match kube-apiserver, except for known bugs", async (t) => {
  const knownBugs = readKnownBugs();
  const seen = new Set<string>();
  const server = await startReferenceServer(getSuite("custom").kinds, LANES);
  try {
    for (const { mode, suite, steps, sequences } of MODES) {
      await t.step(`${mode}: ${sequences} sequences`, async () => {
        const totals: Totals = await runSequences({
          ...getSuite(suite),
          steps,
          reference: server.target,
          namespaces: server.namespaces,
          count: sequences,
          seed: SEED,
          maxFailures: 3,
          knownBugs,
          repeat: (seed, kind) =>
            `deno task test:differential --known${
              steps === PLAIN ? " --plain" : ""
            } --suite ${suite} --kind ${kind} --seed ${seed} --count 1 --lanes 1`,
        });
        for (const id of Object.keys(totals.open)) seen.add(id);
        console.log(
          `${mode}: ${totals.sequences} sequences, ${totals.steps} steps; ended by known bugs ${
            JSON.stringify(totals.open)
          }, by allowed differences ${JSON.stringify(totals.allowed)}`,
        );
        assert.deepEqual(totals.failures, [], totals.failures.join("\n\n"));
      });
    }
    await t.step("every listed known bug still occurs", () => {
      // A shortened run may not trigger every known bug.
      if (count < DEFAULT_COUNT) return;
      assert.deepEqual(knownBugs.map((f) => f.id).filter((id) => !seen.has(id)), []);
    });
  } finally {
    await server.close();
  }
});
