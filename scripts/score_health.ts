/**
 * Scores the health rules on labeled objects: `deno run -A scripts/score_health.ts FILE`. Each line of FILE is a JSON
 * object `{id, expected, object}`. Prints the disagreements to stderr and the rates to stdout.
 * @module
 */
import { assess } from "../shared/cluster/health/mod.ts";

const [path] = Deno.args;
if (!path) throw new Error("Usage: deno run -A scripts/score_health.ts FILE");
const results = (await Deno.readTextFile(path)).trim().split("\n").map((line) => {
  const { id, expected, object }: { id: string; expected: string; object: object } = JSON.parse(line);
  const { state, message, isUnverified = false } = assess(object, { now: Date.now() });
  if (state !== expected) console.error(`${id}: expected ${expected}, got ${state}: ${message}`);
  return { expected, state, isUnverified };
});

function printRate(name: string, outcomes: boolean[]): void {
  const count = outcomes.filter(Boolean).length;
  console.log(`${name}: ${count} of ${outcomes.length} (${(100 * count / outcomes.length).toFixed(1)}%)`);
}

const expecting = (...states: string[]) => results.filter((r) => states.includes(r.expected));
printRate("agreement", results.map((r) => r.state === r.expected));
printRate("false Healthy", expecting("Degraded", "Progressing").map((r) => r.state === "Healthy"));
printRate(
  "false Healthy, not marked as unverified",
  expecting("Degraded", "Progressing").map((r) => r.state === "Healthy" && !r.isUnverified),
);
printRate("never Healthy", expecting("Healthy").map((r) => r.state !== "Healthy"));
