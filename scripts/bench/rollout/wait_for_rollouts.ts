/** Polls the conditions of a large fleet, which costs its API server less than a watch. @module */
import { API_VERSION } from "../../../shared/api/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { wait } from "../convoy_process.ts";

const MIN_POLL_MS = 5_000;
/**
 * The polling interval is longer by this time for each pending rollout. The API server needs seconds to list a large
 * fleet, so the benchmark polls rarely until few rollouts remain.
 */
const POLL_MS_PER_PENDING = 10;
const STUCK_MS = 300_000;

/** Waits until `goal` Releases have four True conditions. @throws Error if no condition becomes True for 5 minutes */
export async function waitForRollouts(
  client: KubeClient,
  goal: number,
  progress: (line: string) => void,
): Promise<void> {
  for (let most = -1, since = 0;;) {
    const { columnDefinitions, rows } = await client.raw<
      { columnDefinitions: { name: string }[]; rows: { cells: unknown[] }[] }
    >({
      method: "GET",
      path: `/apis/${API_VERSION}/releases?includeObject=None`,
      accept: "application/json;as=Table;v=v1;g=meta.k8s.io",
    });
    const countTrue = (cells: unknown[]) => cells.filter((cell) => cell === "True").length;
    const pending = rows.filter(({ cells }) => countTrue(cells) < 4);
    const done = rows.length - pending.length;
    const conditions = countTrue(rows.flatMap(({ cells }) => cells));
    progress(`${done} of ${rows.length} Releases have rolled out, and ${conditions} conditions are True`);
    if (done >= goal) return;
    if (conditions > most) [most, since] = [conditions, performance.now()];
    if (performance.now() - since <= STUCK_MS) {
      await wait(Math.max(MIN_POLL_MS, (goal - done) * POLL_MS_PER_PENDING));
      continue;
    }
    const example = pending[0]?.cells.map((cell, i) => `${columnDefinitions[i]!.name}=${cell}`).join(", ");
    throw new Error(
      `The rollout is stuck: ${done} of ${goal} Releases have rolled out, and no condition became True for ` +
        `${STUCK_MS / 1000}s. First pending Release: ${example ?? "none"}`,
    );
  }
}
