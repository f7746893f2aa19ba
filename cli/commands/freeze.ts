/** The flags with which `convoy pause` freezes Clusters, and with which other commands override a freeze. @module */
import { type Command, InvalidArgumentError } from "commander";
import type { Cluster } from "../../shared/api/mod.ts";
import { describeFreeze, OVERRIDE_FREEZE, readFreeze } from "../../shared/api/state/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { type ConnectOptions, withConnection } from "../common/connect.ts";
import { UsageError } from "../common/output.ts";
import { runTargetAction, type TargetAction } from "../common/target_action.ts";
import type { Selection } from "../common/targets.ts";
import { parseExpiry } from "./requests.ts";

export interface OverrideOptions {
  overrideFreeze?: string;
}

export interface FreezeOptions {
  freeze?: boolean;
  for?: string;
  until?: string;
  reason?: string;
  wait?: boolean;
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

/** Adds the override to the path of an action subresource. */
export function withOverride(path: string, { overrideFreeze }: OverrideOptions): string {
  if (overrideFreeze === undefined) return path;
  return `${path}${path.includes("?") ? "&" : "?"}${new URLSearchParams({ [OVERRIDE_FREEZE]: overrideFreeze })}`;
}

export function addFreezeOptions(pause: Command, unpause: Command): void {
  pause
    .option("--freeze", "freeze Clusters instead: nothing new is deployed, and drift and health checks continue")
    .option("--for <duration>", "with --freeze, duration of the freeze, such as 2h or 72h")
    .option("--until <time>", "with --freeze, end of the freeze, such as 2026-01-31T08:00:00+01:00");
  unpause.option("--freeze", "end the freeze of Clusters instead");
}

/** Whether any flag of a freeze was passed. */
export function isFreezeRequested(options: FreezeOptions): boolean {
  return (options.freeze ?? options.for ?? options.until) !== undefined;
}

/** Starts, changes or ends the freeze of the selected Clusters. @throws UsageError */
export async function changeFreeze(
  isStart: boolean,
  selection: Selection,
  options: ConnectOptions & FreezeOptions,
  output: Pick<TargetAction<Cluster>, "format" | "io">,
): Promise<void> {
  if (!options.freeze) throw new UsageError("Cannot use --for or --until without --freeze");
  if (options.wait) throw new UsageError("Cannot use --wait together with --freeze");
  const { named } = selection;
  const other = (named.length > 0 ? named : [selection]).find(({ resource }) => resource.kind !== "Cluster");
  if (other) {
    throw new UsageError(
      `Cannot use --freeze with a ${other.resource.kind}: select cluster/NAME or clusters -l LABELS`,
    );
  }
  const patch = { type: "merge", body: { spec: { freeze: isStart ? parseFreeze(options) : null } } } as const;
  const wasFrozen = new Set<string>();
  await withConnection(options, (api) =>
    runTargetAction<Cluster>(api, selection, {
      ...output,
      async request(target) {
        // Only the output depends on this read, so its failure must not prevent the request.
        const before = isStart
          ? undefined
          : await api.client.get<Cluster>(target.resource, target).catch(() => undefined);
        if (before && readFreeze(before, Date.now())) wasFrozen.add(keyOf(before));
        const cluster = await api.client.patch<Cluster>(target.resource, target, patch);
        // An earlier version drops the field.
        if (isStart && !cluster.spec.freeze) throw new Error("Cannot freeze: the API server is too old; upgrade it");
        return cluster;
      },
      describe(cluster, title) {
        const { metadata, spec } = cluster;
        if (spec.freeze) return describeFreeze(metadata.name, spec.freeze);
        const outcome = wasFrozen.has(keyOf(cluster)) ? `the freeze of ${title} has ended` : `${title} is not frozen`;
        return `${outcome}${spec.suspend ? ", but it is still paused" : ""}`;
      },
    }));
}

function parseFreeze({ reason, until, for: duration }: FreezeOptions): { reason: string; expiresAt: string } {
  if (!reason?.trim()) throw new UsageError("Cannot freeze without a reason: pass --reason");
  if ((until === undefined) === (duration === undefined)) {
    throw new UsageError("Cannot freeze without one end time: pass either --for or --until");
  }
  const end = until === undefined ? Date.parse(parseExpiry("freeze", duration).expiresAt!) : parseEnd(until);
  return { reason, expiresAt: new Date(Math.ceil(end / 1000) * 1000).toISOString().replace(".000Z", "Z") };
}

function parseEnd(text: string): number {
  const date = TIME_WITH_ZONE.exec(text)?.[1];
  const end = Date.parse(text);
  // Date.parse accepts February 30.
  if (!date || Number.isNaN(end) || !new Date(date).toISOString().startsWith(date)) {
    throw new UsageError(`Invalid --until "${text}": use a time with its zone, such as 2026-01-31T08:00:00+01:00`);
  }
  if (end <= Date.now()) throw new UsageError(`Invalid --until "${text}": it must be in the future`);
  return end;
}
