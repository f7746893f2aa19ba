/** Reports the progress of a rollout by wave. @module */
import type { Release } from "../../shared/api/mod.ts";

/** Returns a function that takes each observation of a Release and reports the waves that have changed. */
export function createWaveReporter(report: (text: string) => void): (release: Release) => void {
  const reported = new Map<number, string>();
  return ({ status }) => {
    const rollout = status?.history?.at(-1);
    const waves = status?.waves ?? [];
    // The waves of a rollout that ended before the wait began are not progress.
    if (!rollout || (rollout.finishedAt && reported.size === 0)) return;
    for (const [index, { wave, objects, applied, healthy, startedAt, finishedAt }] of waves.entries()) {
      if (!startedAt) continue;
      const state = finishedAt ? "done" : `${applied}/${objects} applied, ${healthy}/${objects} healthy`;
      if (reported.get(wave) !== state) report(`wave ${wave} (${index + 1} of ${waves.length}): ${state}`);
      reported.set(wave, state);
    }
  };
}
