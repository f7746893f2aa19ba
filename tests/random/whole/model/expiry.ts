/** The expiry of pins and mutations, which follows the wall clock of Convoy's machine. @module */
import type { World } from "../world.ts";
import { type Expiring, PATCH_NAMES, type ReleaseModel } from "./release.ts";

/** The time within which a controller that is not disturbed must act on an expiry. */
const GRACE_MS = 3_000;
/** The time after a fault for which retries may back off. */
const RECOVERY_MS = 120_000;

export function findExpiry(world: World, seconds: string | undefined): number | undefined {
  return seconds ? world.platform.clock.now() + Number(seconds) * 1000 : undefined;
}

/** Whether the request exists, and does not expire soon. */
export function needsRemoval(world: World, request: Expiring | undefined): boolean {
  return request !== undefined &&
    (world.hasClockJumped || (request.expiresAt ?? Infinity) > world.platform.clock.now() + 60_000);
}

/** Either result is right between the expiry of a request and the time by which Convoy must have acted on it. */
export function updateExpiry(world: World, release: ReleaseModel): void {
  const { clock, lagMs } = world.platform;
  const canAct = world.isCalm(RECOVERY_MS) && world.isGranted(release) && release.requests.paused === undefined &&
    !world.hasClockJumped && !world.mayBeFrozen(release);
  for (const name of ["pin", ...PATCH_NAMES] as const) {
    const request = release.requests[name];
    // Timestamps have whole seconds.
    const elapsed = clock.now() - (request?.expiresAt ?? Infinity);
    if (!request || !request.hasExpired && elapsed < -1_000 - lagMs) continue;
    if (!request.hasExpired && name !== "pin") release.expiries++;
    const isOver = elapsed >= GRACE_MS + 2 * lagMs && canAct;
    release.setRequests({ [name]: isOver ? undefined : { ...request, hasExpired: true } });
  }
}

/** Marks the freezes and the pins of steps whose expiry Convoy must have seen. Setting the clock back revives none. */
export function updateFleetExpiry(world: World): void {
  const { clock, lagMs } = world.platform;
  const pins = world.apps.flatMap((app) => [...world.getSet(app).pins.values()]);
  const canAct = world.isCalm(RECOVERY_MS) && !world.hasClockJumped;
  for (const request of [...pins, ...Object.values(world.clusters).flatMap(({ freeze }) => freeze ?? [])]) {
    // A backup can be from before the expiry.
    const wasOver = request.isOver === true && world.restoredStep < 0;
    request.isOver = wasOver || canAct && clock.now() - request.expiresAt >= GRACE_MS + 2 * lagMs;
  }
}
