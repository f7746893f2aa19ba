/** A command that exited with 0 did what its help says. Each action states its own expectation. @module */
import { formatObjects } from "../model/expected.ts";
import type { World } from "../world.ts";

/** Longer than a running hook can delay the next rollout. */
const LIMIT_MS = 35_000;
/** Retries after a fault may back off for this long. */
const RECOVERY_MS = 120_000;

export function checkExpectations(world: World): void {
  const open = world.expectations.filter(({ release, step, isMet }) =>
    world.isCalm(RECOVERY_MS) && release.lastRequestStep <= step && world.isGranted(release) &&
    world.restoredStep < 0 && !isMet()
  );
  world.expectations = open.filter(({ at }) => world.now - at < LIMIT_MS);
  for (const { command, description, release, at } of open) {
    if (world.now - at < LIMIT_MS) continue;
    world.report({
      rule: `command/${command}`,
      message: `convoy ${command} ${release.name} succeeded, but ${LIMIT_MS / 1000} s later it is not true that ` +
        `${description}; the cluster has ${formatObjects(release.live.objects)}`,
      release,
    });
  }
}
