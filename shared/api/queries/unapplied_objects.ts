/** Reads which objects of its active Render a Release has applied. @module */
import type { ReleaseStatus } from "../kinds/release_status.ts";

export type UnappliedObject = NonNullable<ReleaseStatus["unapplied"]>[number];

/** Limits the size of `status.unapplied`. */
export const MAX_UNAPPLIED = 100;

/** @param id the object, as group|kind|namespace|name */
export function findUnapplied(status: ReleaseStatus | undefined, id: string): UnappliedObject | undefined {
  return status?.unapplied?.find(({ object }) => object === id);
}

/** Whether each object of the wave is either applied or listed in `status.unapplied`. */
function isWaveDecided(status: ReleaseStatus | undefined, wave: number): boolean {
  const counts = status?.waves?.find((one) => one.wave === wave);
  const listed = status?.unapplied?.filter((one) => one.wave === wave).length ?? 0;
  return counts !== undefined && counts.applied > 0 && counts.applied + listed === counts.objects;
}

/** Whether the status shows that an object of the active Render is applied, even if others of its wave are not. */
export function hasAppliedObject(status: ReleaseStatus | undefined, id: string, wave: number): boolean {
  return isWaveDecided(status, wave) && !findUnapplied(status, id);
}

/** Whether `NotGranted` concerns only some manifests of a parent, which still reads its source and applies the others. */
export function hasRefusedManifests(status: ReleaseStatus | undefined): boolean {
  return status?.unapplied?.some(({ reason }) => reason === "NotGranted") ?? false;
}

/** Whether the rollout has stopped at a refused object, and has applied this one nevertheless. */
export function isAppliedDespiteRefusal(status: ReleaseStatus | undefined, id: string, wave = 0): boolean {
  if (!status?.waves?.some(({ unapplied }) => unapplied)) return false;
  const { applied = 0, objects, unapplied = [] } = status.waves.find((one) => one.wave === wave) ?? {};
  return applied + unapplied.length === objects && !unapplied.includes(id);
}
