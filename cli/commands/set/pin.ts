/** Implements `convoy pin`, `unpin` and `rollback` for ReleaseSets. @module */
import type { ReleaseSet } from "../../../shared/api/mod.ts";
import { describeUnshownRevision } from "../../../shared/api/preview/mod.ts";
import {
  activePin,
  describeRevision,
  describeStep,
  findReleaseStep,
  findRollbackTarget,
  findUnpinDowngrade,
  getFinalStep,
  listActivePins,
  listSteps,
  type StepPin,
} from "../../../shared/api/state/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { hasReason } from "../../../shared/kube/client/mod.ts";
import { parseExpiry } from "../requests.ts";
import type { CommandIo } from "../shared.ts";
import { UsageError } from "../../common/output.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import type { Selection } from "../../common/targets.ts";
import { poll, type Progress } from "../../wait/poll.ts";
import { listMembers, requestSetSync, rereadSet, setPath } from "../../set/client.ts";
import { checkStatus, describeRollout } from "../../set/progress.ts";
import { runSetRequest, type SetOptions, type SetRequestContext, type SetRequestResult, warnIfPaused } from "./run.ts";
import { findOnlyRevision, formatSet, resolveStep, unknownRevision } from "../../set/selection.ts";
import { waitForSet, waitForSetSync } from "../../set/wait.ts";

interface PinOptions extends SetOptions {
  revision?: string;
  reason?: string;
  for?: string;
  /** The reason for overriding a freeze. */
  overrideFreeze?: string;
}

/** One request. Without a step, it pins all of them. */
interface PinTarget {
  step: number | undefined;
  revision: string;
}

const MAX_NAMES = 5;

export function pinSets(selection: Selection, options: PinOptions, io: CommandIo): Promise<void> {
  const expiry = parseExpiry("pin", options.for);
  return runSetRequest(selection, options, io, async (set, context) => {
    const step = resolveStep(set, options);
    const targets = options.revision === undefined
      ? listCurrentRevisions(set, step)
      : [{ step, revision: await fetchRevision(set, options.revision, context) }];
    const result = await storePins(set, targets, { ...options, ...expiry }, context);
    if (options.revision !== undefined) {
      for (const status of listSteps(set).filter((status) => status.step === (step ?? status.step))) {
        const unshown = describeUnshownRevision(set, { step: status.step, revision: targets[0]!.revision });
        if (unshown) context.report(`warning: ${unshown}`);
      }
    }
    return result;
  });
}

export function rollBackSets(selection: Selection, options: PinOptions, io: CommandIo): Promise<void> {
  const expiry = parseExpiry("roll back", options.for);
  return runSetRequest(selection, options, io, async (set, context) => {
    const step = resolveStep(set, options);
    const subject = `${step ? `${describeStep(set, step)} of ` : ""}${formatSet(set)}`;
    const target = findRollbackTarget(set, step, Date.now());
    if (set.spec.strategy.commits === "Follow") {
      throw new Error(
        `Cannot roll back ${subject}: with spec.strategy.commits: Follow, its revisions contain no commits. Revert the ` +
          `commit, roll back its Releases, or return to an earlier configuration with "convoy pin --revision"`,
      );
    }
    if (!target) throw new Error(`Cannot roll back ${subject}: no earlier revision has passed it`);
    if (!target.renderRef) {
      throw new Error(
        `Cannot roll back ${subject}: revision ${describeRevision(set, target.revision)} is no longer retained`,
      );
    }
    return await storePins(set, [{ step, revision: target.revision }], { ...options, ...expiry }, context);
  });
}

export function unpinSets(selection: Selection, options: PinOptions, io: CommandIo): Promise<void> {
  if (options.overrideFreeze !== undefined) {
    throw new UsageError("Cannot use --override-freeze to unpin a ReleaseSet: only a pin can override a freeze");
  }
  return runSetRequest(selection, options, io, async (before, { client, report }) => {
    // A pin outlives the removal of its step from the spec.
    const step = before.spec.pins?.find((pin) => `${pin.step}` === options.step)?.step ?? resolveStep(before, options);
    const { reason } = options;
    const query = new URLSearchParams({ ...step && { step: `${step}` }, ...reason && { reason } });
    const set = await client.raw<ReleaseSet>({ method: "DELETE", path: `${setPath(before.metadata)}/pin?${query}` });
    for (const pin of before.spec.pins?.filter((pin) => !step || pin.step === step) ?? []) {
      const older = findUnpinDowngrade(before, pin.step);
      if (!older) continue;
      report(
        `warning: ${describeStep(set, pin.step)} goes back to the older revision ${describeRevision(set, older)}, ` +
          `because ${describeRevision(set, pin.revision)} has not passed the earlier steps`,
      );
    }
    warnIfPaused(set, report);
    return {
      set,
      wait: (context) => waitForSet(client, set, { ...context, step }),
      describe: (title, waited) =>
        `${title}${step ? `: ${describeStep(set, step)}` : ""} is unpinned${waited ? `\n${title} ${waited}` : ""}`,
    };
  });
}

/** Holds each step at the revision that it has. */
function listCurrentRevisions(set: ReleaseSet, step: number | undefined): PinTarget[] {
  const pins = listActivePins(set, Date.now());
  const steps = step ? [step] : Array.from({ length: getFinalStep(set) }, (_, i) => i + 1);
  const targets = steps.map((step) => {
    const revision = pins.find((pin) => pin.step === step)?.revision ?? listSteps(set)[step - 1]?.revision;
    if (revision !== undefined) return { step, revision };
    throw new Error(
      `Cannot pin ${describeStep(set, step)} of ${formatSet(set)}: it has no revision yet; pass --revision`,
    );
  });
  const { revision } = targets[0]!;
  return targets.every((target) => target.revision === revision) ? [{ step, revision }] : targets;
}

/** Returns the ID of a revision. If the set has not seen it, its sources are fetched first. */
async function fetchRevision(
  set: ReleaseSet,
  text: string,
  { client, timeoutMs, report }: SetRequestContext,
): Promise<string> {
  const known = findOnlyRevision(set, text);
  if (known) return known;
  report(`fetching, because the ReleaseSet has not seen ${text}`);
  const fetched = await waitForSetSync(client, await requestSetSync(client, set.metadata, { retry: false }), {
    timeoutMs,
  });
  const found = findOnlyRevision(fetched, text);
  if (found) return found;
  throw unknownRevision(fetched, text);
}

async function storePins(
  before: ReleaseSet,
  targets: readonly PinTarget[],
  options: PinOptions & { expiresAt?: string },
  context: SetRequestContext,
): Promise<SetRequestResult> {
  const { client } = context;
  const { dryRun, expiresAt, overrideFreeze } = options;
  const reason = [...new Set([options.reason, overrideFreeze])].filter(Boolean).join("; ") || undefined;
  const path = `${setPath(before.metadata)}/pin${dryRun ? "?dryRun=All" : ""}`;
  let set = before;
  for (const target of targets) {
    const body = { ...target, reason, expiresAt, ...overrideFreeze !== undefined && { overrideFreeze: true } };
    set = await client.raw<ReleaseSet>({ method: "PUT", path, body });
  }
  const pins = set.spec.pins!.filter((pin) => targets.some(({ step = pin.step }) => step === pin.step));
  await warnIfNotDeployed(set, pins, context);
  const lines = pins.flatMap(({ step, revision }) => {
    const { revision: current, ownClusters } = listSteps(set)[step - 1] ?? {};
    if (ownClusters === 0 && pins.length > 1) return [];
    const change = current === revision
      ? "stays at"
      : current
      ? `changes from ${describeRevision(set, current)} to`
      : "gets";
    return `  ${describeStep(set, step)} ${change} ${describeRevision(set, revision)}`;
  });
  return {
    set,
    wait: async (options) => ({
      set: await poll(async (signal) => evaluatePins(await rereadSet(client, set, signal), pins), {
        ...options,
        timeoutMessage: `${formatSet(set)} has stored the pin, but did not deploy it`,
      }),
      summary: " and rolled out",
    }),
    describe: (title, waited = "") =>
      [`${title} ${dryRun ? "would be pinned (dry run)" : `is pinned${waited}`}`, ...lines].join("\n"),
  };
}

function evaluatePins(set: ReleaseSet, pins: readonly StepPin[]): Progress<ReleaseSet> {
  const active = listActivePins(set, Date.now());
  if (!pins.every((pin) => active.some((other) => equalJson(pin, other)))) {
    return { failed: `The pin of ${formatSet(set)} has expired or was replaced: see spec.pins` };
  }
  let pending = checkStatus(set);
  if (pending) return pending;
  for (const { step, revision } of pins) {
    const status = listSteps(set)[step - 1];
    const entry = set.status?.history?.findLast((entry) => entry.step === step);
    const title = describeStep(set, step);
    if (status?.trigger !== "Pin" || status.revision !== revision) pending ??= { pending: describeRollout(set) };
    else if (status.state === "Failed") {
      return { failed: `The pin of ${formatSet(set)} failed in ${title}: ${status.message}` };
    } else if (status.ownClusters !== 0 && (entry?.revision !== revision || entry.result !== "Deployed")) {
      pending ??= { pending: `${title}: ${status.message}` };
    }
  }
  return pending ?? { done: set };
}

/** Warns about the Releases that will not get the pinned revision now. */
async function warnIfNotDeployed(
  set: ReleaseSet,
  pins: readonly StepPin[],
  { client, report }: SetRequestContext,
): Promise<void> {
  warnIfPaused(set, report);
  if (set.spec.strategy.commits === "Follow") {
    report(
      "warning: with spec.strategy.commits: Follow, a pin holds the configuration, and new commits are still deployed",
    );
  }
  const members = await listMembers(client, set).catch((error) => {
    if (!hasReason(error, "Forbidden")) throw error;
    return [];
  });
  const pinned = members.filter((release) => pins.some(({ step }) => step === (findReleaseStep(set, release) ?? step)));
  const warn = (releases: typeof pinned, state: string, end: string): void => {
    const names = formatNames(releases.map(({ metadata }) => metadata.name), MAX_NAMES);
    if (names) report(`warning: these Releases are ${state}, so they do not change ${end}: ${names}`);
  };
  warn(pinned.filter((release) => release.spec.suspend || activePin(release)), "paused or pinned", "until that ends");
  if (!pins[0]!.overrideFreeze) {
    warn(pinned.filter(({ status }) => status?.freeze), "on frozen Clusters", "without --override-freeze");
  }
}
