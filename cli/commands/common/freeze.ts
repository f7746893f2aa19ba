/** The flags with which `convoy pause` freezes Clusters, and with which other commands override a freeze. @module */
import { type Command, InvalidArgumentError } from "commander";
import { UsageError } from "../../common/output.ts";
import type { Selection } from "../../common/targets.ts";
import { parseExpiry } from "./requests.ts";

export interface FreezeOptions {
  freeze?: boolean;
  for?: string;
  until?: string;
  reason?: string;
}

const TIME_WITH_ZONE = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

export function addOverrideOption(command: Command): Command {
  return command.option(
    "--override-freeze <reason>",
    "reason for making this one change although the Cluster is frozen",
    (reason) => {
      // A forgotten reason would otherwise take the next flag, such as --dry-run, as its value.
      if (reason.trim() === "" || reason.startsWith("-")) throw new InvalidArgumentError("It takes a reason.");
      return reason;
    },
  );
}

export function addFreezeOptions(pause: Command, unpause: Command): void {
  pause
    .option("--freeze", "freeze Clusters instead: nothing new is deployed, and drift and health checks continue")
    .option("--for <duration>", "with --freeze, duration of the freeze, such as 2h or 72h")
    .option("--until <time>", "with --freeze, end of the freeze, such as 2026-01-31T08:00:00+01:00");
  unpause.option("--freeze", "end the freeze of Clusters instead");
}

/** @throws UsageError if the flags of a freeze do not fit each other or the selection */
export function checkFreezeFlags(selection: Selection, options: FreezeOptions): void {
  if ((options.freeze ?? options.for ?? options.until) === undefined) return;
  if (!options.freeze) throw new UsageError("Cannot use --for or --until without --freeze");
  const { named } = selection;
  const other = (named.length > 0 ? named : [selection]).find(({ resource }) => resource.kind !== "Cluster");
  if (other) {
    throw new UsageError(
      `Cannot use --freeze with a ${other.resource.kind}: select cluster/NAME or clusters -l LABELS`,
    );
  }
}

/** Returns the value for `spec.freeze`. @throws UsageError */
export function parseFreeze(
  { reason, until, for: duration }: FreezeOptions,
  now: number,
): { reason: string; expiresAt: string } {
  if (!reason?.trim()) throw new UsageError("Cannot freeze without a reason: pass --reason");
  if ((until === undefined) === (duration === undefined)) {
    throw new UsageError("Cannot freeze without exactly one end time: pass either --for or --until");
  }
  const end = until === undefined ? Date.parse(parseExpiry("freeze", duration, now).expiresAt!) : parseEnd(until, now);
  return { reason, expiresAt: new Date(Math.ceil(end / 1000) * 1000).toISOString().replace(".000Z", "Z") };
}

function parseEnd(text: string, now: number): number {
  const date = TIME_WITH_ZONE.exec(text)?.[1];
  const end = Date.parse(text);
  // Date.parse accepts February 30.
  if (!date || Number.isNaN(end) || !new Date(date).toISOString().startsWith(date)) {
    throw new UsageError(`Invalid --until "${text}": use a time with its zone, such as 2026-01-31T08:00:00+01:00`);
  }
  if (end <= now) throw new UsageError(`Invalid --until "${text}": it must be in the future`);
  return end;
}
