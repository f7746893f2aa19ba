/**
 * Compares the CPU time of two idle instances of Convoy. In one, ReleaseSets create the Releases. The other has the
 * same number of standalone Releases.
 * @module
 */
import { setTimeout as wait } from "node:timers/promises";
import { readUsage } from "../convoy_process.ts";
import { startProfile } from "../cpu_profile.ts";
import { createRow, type Row } from "../rows.ts";
import { KUSTOMIZATIONS } from "./app_kinds.ts";
import type { CommitOptions } from "./commits.ts";
import { withTarget } from "./kustomizations.ts";
import { withConvoy } from "./workloads.ts";

/**
 * How long to wait after the Releases are installed, so that the measurement excludes the last reconciles and the
 * garbage collections that follow them.
 */
const SETTLE_MS = 45_000;
const MAX_RATIO = 1.5;

type IdleOptions = CommitOptions & { steady: number };

export async function benchIdle(options: IdleOptions): Promise<Row[]> {
  const releases = await measure("Releases", options);
  const sets = await measure("sets", options);
  const ratio = createRow("idle: CPU time of sets relative to Releases", sets.cpu / releases.cpu, "", MAX_RATIO);
  return [...releases.rows, ...sets.rows, ratio];
}

function measure(name: "Releases" | "sets", options: IdleOptions): Promise<{ cpu: number; rows: Row[] }> {
  const { releases, steady, progress } = options;
  const kind = { ...KUSTOMIZATIONS, inSets: name === "sets" };
  return withTarget(
    options.target,
    (target) =>
      withConvoy(target, kind, options, async (run, { convoy }, inspector) => {
        progress(`idle: installing ${releases} ${name}`);
        await run({ apps: Array.from({ length: releases }, (_, i) => i), version: "first" });
        await wait(SETTLE_MS);
        const countReconciles = async (): Promise<Map<string, number>> =>
          (await convoy.metrics()).sumBy("convoy_reconcile_total", ({ loop }) => loop);
        const before = await countReconciles();
        const profile = inspector && await startProfile(inspector);
        const started = await readUsage(convoy.pid);
        await wait(steady * 1000);
        const cpu = (await readUsage(convoy.pid)).cpu - started.cpu;
        if (profile) {
          const file = options.profile!.replace(/(\.[^./]*)?$/, `.idle-${name}$1`);
          await Deno.writeTextFile(file, JSON.stringify(await profile.end()));
        }
        const loops = [...await countReconciles()].map(([loop, count]) =>
          createRow(`idle ${name}: reconciles of the loop ${loop}`, count - (before.get(loop) ?? 0), "")
        );
        return { cpu, rows: [createRow(`idle ${name}: share of a core`, 100 * cpu / steady, "%"), ...loops] };
      }),
  );
}
