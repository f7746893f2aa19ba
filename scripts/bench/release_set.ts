/** Compares the time of one reconcile of a ReleaseSet with 100 and with 1,000 clusters. @module */
import { RELEASE_SETS } from "../../shared/api/mod.ts";
import { ReleaseSetFixture } from "../../tests/support/release/release_set_fixture.ts";

const SIZES = [100, 1000] as const;
const ROUNDS = 41;
const PLANNED = new Error("The plan is complete");
const KEY = { namespace: "default", name: "web" };
const STEPS = [{ upTo: "10%", soak: "1h" }, { upTo: "50%", approval: "Required" }, { approval: "Required" }];

export async function benchReleaseSet(log: (line: string) => void): Promise<void> {
  const fixtures: ReleaseSetFixture[] = [];
  for (const size of SIZES) fixtures.push(await startSoaking(size));
  const report = async (name: string, prepare: (fixture: ReleaseSetFixture, round: number) => Promise<void>) => {
    const samples: number[][] = fixtures.map(() => []);
    // The sizes take turns, so that other load on the machine affects both.
    for (let round = 0; round < ROUNDS; round++) {
      for (const [i, fixture] of fixtures.entries()) {
        await prepare(fixture, round);
        const start = performance.now();
        await fixture.reconcile().catch((error) => {
          if (error !== PLANNED) throw error;
        });
        samples[i]!.push(performance.now() - start);
      }
    }
    const [small = 0, large = 0] = samples.map((times) => times.sort((a, b) => a - b)[ROUNDS >> 1]!);
    log(`${name}: ${small.toFixed(2)} ms and ${large.toFixed(2)} ms, ratio ${(large / small).toFixed(1)}`);
  };
  log(`Median of ${ROUNDS} reconciles with ${SIZES.join(" and ")} clusters`);
  await report("Poll during a soak period", (fixture) => fixture.clock.advance(10));
  await report("Plan after a restart", (fixture) => fixture.restart());
  await report("Plan a new revision", async (fixture, round) => {
    const body = { spec: { suspend: true, template: { spec: { timeout: `${round + 10}m` } } } };
    await fixture.client.patch(RELEASE_SETS, KEY, { type: "merge", body });
    fixture.sets.replace([await fixture.client.get(RELEASE_SETS, KEY)]);
  });
  for (const fixture of fixtures) await fixture[Symbol.asyncDispose]();
}

/** Returns a set whose first step soaks a second revision, while the other steps have the first. */
async function startSoaking(size: number): Promise<ReleaseSetFixture> {
  const fixture = new ReleaseSetFixture();
  await fixture.applyClusters(Array.from({ length: size }, (_, i) => `cluster-${String(i).padStart(4, "0")}`));
  const strategy = { maxUnavailable: "100%", onChange: "Queue" };
  const settle = async (rounds: number): Promise<void> => {
    for (let round = 0; round < rounds; round++) {
      await fixture.runReconciles();
      await fixture.finishRollouts("True");
    }
    await fixture.runReconciles(2);
  };
  await fixture.set({ strategy: { ...strategy, steps: STEPS.map(({ upTo }) => ({ upTo })) } });
  await settle(STEPS.length);
  await fixture.set({ strategy: { ...strategy, steps: STEPS } }, "v2");
  await settle(1);
  const { outcome } = await fixture.read();
  if (outcome !== "Unknown Soaking") throw new Error(`The set with ${size} clusters is ${outcome}`);
  // The measurement ends at the first write of a Release, after the plan and the status.
  fixture.onRequest = ({ path }) => {
    if (path.includes("/releases/")) throw PLANNED;
  };
  return fixture;
}
