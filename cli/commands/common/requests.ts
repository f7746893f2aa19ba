/** Helpers of the commands that store a pin or a mutation. @module */
import { hasRefusedManifests } from "../../../shared/api/state/mod.ts";
import { getRestoreState, parseDuration, type Release } from "../../../shared/api/mod.ts";
import { activeMutations } from "../../../shared/cluster/apply/mod.ts";
import { UsageError } from "../../common/output.ts";
import type { CommandIo } from "./shared.ts";

/** Returns the `expiresAt` field for the value of `--for`. @throws UsageError */
export function parseExpiry(verb: string, duration: string | undefined, now: number): { expiresAt?: string } {
  if (duration === undefined) return {};
  const expiry = new Date(now + (parseDuration(duration) || NaN));
  if (!Number.isNaN(expiry.getTime())) return { expiresAt: expiry.toISOString() };
  throw new UsageError(`Cannot ${verb} for "${duration}": --for takes a duration such as 30m or 2h`);
}

/**
 * Warns if the Release stores a request, but does not apply it now.
 * @param unreached the warning for a Release that is active, but whose rollout has not reached the requested objects
 */
export function warnIfInactive(
  release: Release,
  io: CommandIo,
  unreached?: string,
): void {
  const { metadata: { name }, spec, status } = release;
  const applied = status?.conditions?.find(({ type }) => type === "Applied");
  const stops = [
    "Suspended",
    "ClusterUnreachable",
    "ClusterNotFound",
    ...hasRefusedManifests(status) ? [] : ["NotGranted"],
  ];
  const warn = (state: string, until: string): void =>
    io.printError(`warning: release "${name}" ${state}, so its cluster does not change until ${until}`);
  if (spec.suspend) warn("is paused", `"convoy unpause ${name}"`);
  else if (spec.observeOnly) warn("only observes", "spec.observeOnly is removed");
  else if (spec.desiredState === "Retired") warn("is retired", `"convoy resume ${name}"`);
  else if (stops.includes(applied?.reason ?? "")) {
    warn(`reports ${applied!.reason}`, "that is resolved");
  } else if (!warnIfRestored(release, io) && unreached) io.printError(`warning: release "${name}": ${unreached}`);
}

/** Warns that the cluster will not run the pinned Render as it is. */
export function warnIfMutated(release: Release, { printError, clock }: CommandIo): void {
  const { name } = release.metadata;
  const names = activeMutations(release, clock.now()).map((mutation) => mutation.name);
  if (names.length === 0) return;
  const subject = names.length === 1
    ? `mutation ${names[0]} still applies`
    : `mutations ${names.join(", ")} still apply`;
  printError(
    `warning: release "${name}": ${subject}. To deploy the Render unchanged, run "convoy mutate ${name} --clear"`,
  );
}

/** Warns and returns true if the Release was restored, and may not change its cluster yet. */
export function warnIfRestored(release: Release, { printError }: CommandIo): boolean {
  const state = getRestoreState(release);
  const reason = release.status?.conditions?.find(({ type }) => type === "Applied")?.reason;
  // Until its first rollout has a result, a restored Release has no Render to maintain while the newest one is blocked.
  if (!state || (state.checked && (reason === "Progressing" || reason === "Applied"))) return false;
  const { name } = release.metadata;
  printError(
    `warning: release "${name}" was restored from a backup, so its cluster does not change until its first rollout ` +
      `can run. "convoy status ${name}" shows what it waits for`,
  );
  return true;
}

/** Warns that a suspension cannot reach the workloads that the active rollout has not reached. */
export function warnIfUnfinished({ metadata: { name }, status }: Release, { printError }: CommandIo): void {
  if (status?.renderRef === undefined || !status.waves?.some(({ applied, objects }) => applied < objects)) return;
  printError(
    `warning: the rollout of release "${name}" is not fully applied, so workloads that wait for a hook or an earlier ` +
      `wave keep running. To stop them now, also run "convoy rollback ${name}"`,
  );
}

/** Releases of the same branch never combine its files with the specs or values of a pinned Render. */
export function warnIfManager({ metadata: { name }, spec }: Release, { printError }: CommandIo): void {
  if (!spec.hub) return;
  printError(
    `warning: Releases and sets that read the same branch as "${name}" do not deploy earlier specs and values from it. ` +
      "Roll them back too, or revert the commit",
  );
}
