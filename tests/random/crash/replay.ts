/**
 * Replays a failed crash run: `deno run -A tests/random/crash/replay.ts SCRIPT KIND "WRITE"`, with the arguments from the
 * failure report. Prints each stored write with its virtual time in seconds.
 * @module
 */
import type { Release, ReleaseInventory } from "../../../shared/api/mod.ts";
import { managedEntries, recordedHooks } from "../../../shared/status/inventory/mod.ts";
import { parseJson } from "../../../shared/base/json/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import type { StorageEvent } from "../../../apiserver/storage/mod.ts";
import { recordReference, runWithFault } from "./runner.ts";
import { type ScriptName, SCRIPTS } from "./rollout.ts";
import { FAULT_KINDS, type FaultKind } from "./fault_injector.ts";
import type { Simulation } from "../../harness/simulation.ts";

function formatEvent({ key, type, value }: StorageEvent): string {
  const object = parseJson(value) as unknown as KubeObject;
  const lines = [`${type} ${key}${object.metadata.deletionTimestamp ? " (being deleted)" : ""}`];
  if (object.kind === "Release") {
    const { conditions = [], waves = [], history = [] } = (object as Release).status ?? {};
    for (const c of conditions) lines.push(`${c.type}=${c.status} ${c.reason}: ${c.message}`);
    lines.push(`waves ${waves.map((w) => `${w.wave}: ${w.applied}/${w.healthy}/${w.objects}`).join(", ")}`);
    lines.push(`history ${history.map((h) => `${h.revision} ${h.result}`).join(", ")}`);
  }
  if (object.kind === "ReleaseInventory") {
    const inventory = object as ReleaseInventory;
    const short = (ref = "-") => ref.slice(7, 11);
    for (const m of managedEntries(inventory)) {
      const observed = `${m.state ?? "-"} at ${short(m.assessedRenderRef)}, ${m.drift?.state ?? "-"}`;
      lines.push(`${m.kind} ${m.name} of ${short(m.renderRef)}: ${observed}`);
    }
    for (const h of recordedHooks(inventory)) {
      lines.push(`${h.phase} ${h.name} of ${short(h.renderRef)}: ${h.state ?? "-"}`);
    }
  }
  return lines.join("\n             ");
}

const [script, kind, write] = Deno.args as [ScriptName, FaultKind, string];
if (!Object.hasOwn(SCRIPTS, script) || ![...FAULT_KINDS, "away"].includes(kind) || !write) {
  console.error(`Expected a script (${Object.keys(SCRIPTS)}), a fault kind (${FAULT_KINDS},away) and a write name`);
  Deno.exit(2);
}
const begin = (simulation: Simulation) => {
  const started = simulation.clock.now();
  const printEvent = (event: StorageEvent) => {
    const seconds = ((simulation.clock.now() - started) / 1000).toFixed(2).padStart(8);
    console.log(
      `${seconds} ${simulation.injector.hit ? "*" : " "} ${simulation.injector.phase}: ${formatEvent(event)}`,
    );
  };
  simulation.convoy.storage.watch("/", 1, printEvent);
  simulation.target.storage.watch("/", 1, printEvent);
};
const { hit, violations } = await runWithFault(await recordReference(script), { kind, write }, { onStart: begin });
console.log(
  [hit ? "" : "The selected write never occurred", ...violations, violations.length > 0 ? "" : "No violations"].join(
    "\n",
  ),
);
Deno.exit(violations.length > 0 ? 1 : 0);
