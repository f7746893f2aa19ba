/** Checks that a successful wait warns about unhealthy Releases. @module */
import { listConditions } from "../../../../shared/api/state/mod.ts";
import { findCondition } from "../../../../shared/kube/controller/mod.ts";
import type { CommandResult } from "../../../harness/run_convoy.ts";
import type { ReleaseModel } from "../model/release.ts";
import type { World } from "../world.ts";

/** Runs `convoy wait`. A success needs a warning if any of these Releases was unhealthy during the entire wait. */
export async function runWait(
  world: World,
  releases: readonly ReleaseModel[],
  args: readonly string[],
): Promise<CommandResult> {
  const before = new Map(releases.map((release) => [release, world.readRelease(release)]));
  const result = await world.run(["wait", ...args, "--timeout", "20"]);
  await world.runUntil(() => false, world.platform.lagMs);
  if (result.code !== 0 || /Healthy was last reported as|last reported as not healthy/.test(result.err)) return result;
  for (const [release, stored] of before) {
    if (!stored || stored.metadata.resourceVersion !== world.readRelease(release)?.metadata.resourceVersion) continue;
    if (findCondition(listConditions(stored), "Healthy")?.status !== "False") continue;
    const message = `convoy wait ${args[0]} did not warn that ${release.name} is unhealthy`;
    world.report({ rule: "command/wait/warning", message, release });
  }
  return result;
}
