/** Helpers of the commands that store a pin or a mutation. @module */
import type { Release } from "../../shared/api/mod.ts";
import { UsageError } from "../output.ts";
import { parseDuration } from "../wait/poll.ts";
import type { CommandIo } from "./shared.ts";

/** Returns the `expiresAt` field for the value of `--for`. @throws UsageError */
export function parseExpiry(verb: string, duration: string | undefined): { expiresAt?: string } {
  if (duration === undefined) return {};
  const expiry = new Date(Date.now() + (parseDuration(duration) || NaN));
  if (!Number.isNaN(expiry.getTime())) return { expiresAt: expiry.toISOString() };
  throw new UsageError(`Cannot ${verb} for "${duration}": --for takes a duration such as 30m or 2h`);
}

/** Warns if the Release stores a request, but does not apply anything now. */
export function warnIfInactive({ metadata: { name }, spec, status }: Release, { printError }: CommandIo): void {
  const applied = status?.conditions?.find(({ type }) => type === "Applied");
  const warn = (state: string, until: string): void =>
    printError(`warning: release "${name}" ${state}, so its cluster does not change until ${until}`);
  if (spec.suspend) warn("is paused", `"convoy unpause ${name}"`);
  else if (spec.observeOnly) warn("only observes", "spec.observeOnly is removed");
  else if (spec.desiredState === "Retired") warn("is retired", `"convoy resume ${name}"`);
  else if (["Suspended", "ClusterUnreachable", "ClusterNotFound", "NotGranted"].includes(applied?.reason ?? "")) {
    warn(`reports ${applied!.reason}`, "that is resolved");
  }
}
