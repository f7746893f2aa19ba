/** Implements `convoy pin` and `rollback` for ReleaseSets. @module */
import {
  ENVIRONMENT_PIN_ERROR,
  parseCommit,
  type Release,
  RELEASES,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import { describeUnshownRevision } from "../../../shared/api/preview/mod.ts";
import {
  activePin,
  describeRevision,
  describeRollbackExceptions,
  describeRollbackGap,
  describeStep,
  describeWaitingLimit,
  findReleaseStep,
  formatRunningVersions,
  formatStepVersions,
  getFinalStep,
  isHeldFromSet,
  isNewerRevision,
  listActivePins,
  listKeptFieldsWarnings,
  listSteps,
  planRollback,
  readReleaseState,
  type StepPin,
} from "../../../shared/api/state/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { ignoreForbidden, ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { checkStatus, describeRollout, formatSet, type Progress } from "../../../shared/relations/mod.ts";
import { fetchCommitRange, toCommitRows } from "../../explain/commits.ts";
import { resolveCommit } from "../../wait/commit.ts";
import { sendAction } from "../common/change.ts";
import { previewSetReturn } from "../common/preview/rollback.ts";
import { parseExpiry } from "../common/requests.ts";
import type { CommandIo } from "../common/shared.ts";
import { formatRows } from "../../common/output.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import type { Selection } from "../../common/targets.ts";
import { poll } from "../../wait/poll.ts";
import { listMembers, requestSetSync, rereadSet, setPath } from "../../set/client.ts";
import { checkSetHealth } from "../../set/health.ts";
import {
  runSetRequest,
  type SetOptions,
  type SetRequestContext,
  type SetRequestResult,
  warnIfPaused,
} from "../common/set_run.ts";
import { findOnlyRevision, resolveStep, unknownRevision } from "../../set/selection.ts";
import { waitForSetSync } from "../../set/wait.ts";

export interface PinOptions extends SetOptions {
  revision?: string;
  for?: string;
}

/** One request. Without a step, it pins all of them. */
interface PinTarget {
  step: number | undefined;
  revision: string;
  rollback?: boolean;
}

const MAX_NAMES = 5;

export function pinSets(selection: Selection, options: PinOptions, io: CommandIo): Promise<void> {
  const expiry = parseExpiry("pin", options.for, io.clock.now());
  return runSetRequest(selection, options, io, async (set, context) => {
    requirePinnable(set);
    const step = resolveStep(set, options);
    const targets = options.revision === undefined
      ? listCurrentRevisions(set, step, io.clock.now())
      : [{ step, revision: await fetchRevision(set, options.revision, options, context) }];
    const { revision } = targets[0]!;
    const steps = options.revision === undefined
      ? []
      : listSteps(set).filter((status) => status.step === (step ?? status.step));
    const forward = steps.filter((status) => !isNewerRevision(set, status.revision, revision));
    if (forward.length < steps.length) {
      await previewSetReturn(context, set, { step, revision }, selectPreviewIo(options, io));
    }
    const result = await storePins(set, targets, { ...options, ...expiry }, context);
    for (const status of forward) {
      const unshown = describeUnshownRevision(set, { step: status.step, revision });
      if (unshown) context.report(`warning: ${unshown}`);
    }
    return result;
  });
}

export function rollBackSets(selection: Selection, options: PinOptions, io: CommandIo): Promise<void> {
  const expiry = parseExpiry("roll back", options.for, io.clock.now());
  return runSetRequest(selection, options, io, async (set, context) => {
    requirePinnable(set);
    const step = resolveStep(set, options);
    const subject = `${step ? `${describeStep(set, step)} of ` : ""}${formatSet(set)}`;
    const rollback = planRollback(set, step, io.clock.now());
    if (typeof rollback === "string") throw new Error(`Cannot roll back ${subject}: ${rollback}`);
    await previewSetReturn(context, set, { step }, selectPreviewIo(options, io));
    const target = { step, revision: rollback.revision, rollback: true };
    const result = await storePins(set, [target], { ...options, ...expiry }, context);
    const exceptions = describeRollbackExceptions(set, rollback).map((line) => `  ${line}`);
    return { ...result, describe: (...args) => [result.describe(...args), ...exceptions].join("\n") };
  });
}

function selectPreviewIo({ dryRun, output }: PinOptions, io: CommandIo): CommandIo | undefined {
  return dryRun && output === "name" ? io : undefined;
}

function requirePinnable(set: ReleaseSet): void {
  if (set.spec.items?.pullRequests) throw new Error(`Cannot hold ${formatSet(set)}: ${ENVIRONMENT_PIN_ERROR}`);
}

/** Holds each step at the revision that it has. */
function listCurrentRevisions(set: ReleaseSet, step: number | undefined, now: number): PinTarget[] {
  const pins = listActivePins(set, now);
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

/**
 * Returns the ID of a revision. If the set has not seen it, its sources are fetched first.
 * @param acceptsLater whether the revision of a later commit may stand for a commit that has none
 */
export async function fetchRevision(
  set: ReleaseSet,
  text: string,
  { dryRun }: PinOptions,
  { api, client, timeoutMs, report }: SetRequestContext,
  acceptsLater = false,
): Promise<string> {
  const known = await findOnlyRevision(client, set, text);
  if (known) return known;
  if (dryRun) {
    throw new Error(
      `${formatSet(set)} has not seen revision "${text}", and a dry run fetches nothing. ` +
        `Run "convoy sync releaseset/${set.metadata.name}" first, which also starts its rollout`,
    );
  }
  report(`fetching, because the ReleaseSet has not seen ${text}`);
  const fetched = await waitForSetSync(client, await requestSetSync(client, set.metadata, { retry: false }), {
    clock: api.clock,
    timeoutMs,
  });
  const found = await findOnlyRevision(client, fetched, text);
  if (found) return found;
  const { replacedBy } = await resolveCommit(client, fetched, text) ?? {};
  const later = replacedBy &&
    (await findOnlyRevision(client, fetched, parseCommit(replacedBy)!) ?? fetched.status?.revision);
  if (!later) throw unknownRevision(fetched, text);
  if (acceptsLater) return later;
  throw new Error(
    `${formatSet(set)} has no revision for "${text}", because a later commit to it has replaced that one. ` +
      `Revision ${
        describeRevision(fetched, later)
      } includes both: to deploy it, repeat the command with --revision ${later}${describeWaitingLimit(fetched)}`,
  );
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
  const path = `${setPath(before.metadata)}/pin`;
  let set = before;
  for (const target of targets) {
    const body = { ...target, reason, expiresAt, ...overrideFreeze !== undefined && { overrideFreeze: true } };
    set = await sendAction<ReleaseSet>(client, { method: "PUT", path, body }, { dryRun }, context.report);
  }
  const pins = set.spec.pins!.filter((pin) => targets.some(({ step = pin.step }) => step === pin.step));
  const held = await warnIfNotDeployed(set, pins, context);
  for (const message of new Set(pins.flatMap((pin) => describeConsequences(set, pin)))) context.report(message);
  const lines = await mapLimit(pins, async ({ step, revision }) => {
    const { revision: current, ownClusters } = listSteps(set)[step - 1] ?? {};
    if (ownClusters === 0 && pins.length > 1) return [];
    const change = current === revision
      ? "stays at"
      : current
      ? `changes from ${describeRevision(set, current)} to`
      : "gets";
    const status = listSteps(before)[step - 1];
    const from = status && formatRunningVersions(before, status).split(" -> ")[0];
    const to = formatStepVersions(before, step, revision);
    const rows = [
      ...from && to && from !== to ? [["Versions:", `${from} -> ${to}`]] : [],
      ...toCommitRows(await fetchCommitRange(client, before, current, revision, context.report)),
    ];
    return [
      `  ${describeStep(set, step)} ${change} ${describeRevision(set, revision)}`,
      formatRows(rows.map(([title, text]) => [`    ${title}`, text!])),
    ].filter(Boolean);
  });
  return {
    set,
    async wait(options) {
      const deployed = await poll(async (signal) => {
        const current = await rereadSet(client, set, signal);
        const progress = evaluatePins(current, pins, options.clock.now());
        if ("done" in progress) return await checkSetHealth(client, current, pins.map(({ step }) => step)) ?? progress;
        const hold = "pending" in progress && !checkStatus(current) &&
          await findHold(client, current, pins, held, signal);
        return hold ? { ...progress, failsIfLasting: `${formatSet(set)} has stored the pin, but ${hold}` } : progress;
      }, {
        ...options,
        timeoutMessage: `${formatSet(set)} has stored the pin, but did not deploy it`,
      });
      await warnIfFieldsKept(deployed, pins, context);
      return { set: deployed, summary: " and rolled out" };
    },
    describe: (title, waited = "") =>
      [`${title} ${dryRun ? "would be pinned (dry run)" : `is pinned${waited}`}`, ...lines.flat()].join("\n"),
  };
}

async function warnIfFieldsKept(set: ReleaseSet, pins: readonly StepPin[], context: SetRequestContext): Promise<void> {
  const members = await ignoreForbidden(listMembers(context.client, set)) ?? [];
  const kept = members.filter((release) => pins.some(({ step }) => step === findReleaseStep(set, release)))
    .flatMap(({ spec, status }) =>
      listKeptFieldsWarnings(status).map((text) => ({ text, cluster: spec.cluster.name }))
    );
  for (const [text, rows] of Map.groupBy(kept, ({ text }) => text)) {
    context.report(`warning: on ${formatNames(rows.map(({ cluster }) => cluster), MAX_NAMES)}, ${text}`);
  }
}

/** Says what happens when the pin expires, and warns if it rolls back across a gap in the set's history. */
function describeConsequences(set: ReleaseSet, { step, revision, expiresAt }: StepPin): string[] {
  const { revision: current, ownClusters } = listSteps(set)[step - 1] ?? {};
  if (ownClusters === 0) return [];
  const gap = isNewerRevision(set, current, revision) && describeRollbackGap(set, revision);
  const warnings = gap ? [`warning: ${gap}`] : [];
  if (!expiresAt) return warnings;
  return [
    ...warnings,
    `${describeStep(set, step)} gets revisions that pass its gates again when the pin expires at ${expiresAt}`,
  ];
}

function evaluatePins(set: ReleaseSet, pins: readonly StepPin[], now: number): Progress<ReleaseSet> {
  const active = listActivePins(set, now);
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

/** Returns the user's hold that keeps the pins from being deployed. @param held the Releases that were held at the request */
async function findHold(
  client: KubeClient,
  set: ReleaseSet,
  pins: readonly StepPin[],
  held: readonly Release[],
  signal: AbortSignal,
): Promise<string | undefined> {
  if (set.spec.suspend && pins.some(({ step }) => listSteps(set)[step - 1]?.pending)) {
    return `it is paused: run "convoy unpause releaseset/${set.metadata.name}"`;
  }
  for (const { metadata } of held) {
    const release = await ignoreNotFound(client.get<Release>(RELEASES, metadata, { signal }));
    if (!release || !isHeldFromSet(readReleaseState(release))) continue;
    return `Release "${metadata.name}" is held, so it does not get it: see "convoy status ${metadata.name}"`;
  }
  return undefined;
}

/** Warns about the Releases that will not get the pinned revision now, and returns those that a user holds. */
async function warnIfNotDeployed(
  set: ReleaseSet,
  pins: readonly StepPin[],
  { client, report }: SetRequestContext,
): Promise<Release[]> {
  warnIfPaused(set, report);
  if (set.spec.strategy.commits === "Follow") {
    report(
      "warning: with spec.strategy.commits: Follow, a pin holds the configuration, and new commits are still deployed",
    );
  }
  const members = await ignoreForbidden(listMembers(client, set)) ?? [];
  const pinned = members.filter((release) => pins.some(({ step }) => step === (findReleaseStep(set, release) ?? step)));
  const warn = (releases: typeof pinned, state: string, end: string): void => {
    const names = formatNames(releases.map(({ metadata }) => metadata.name), MAX_NAMES);
    if (names) report(`warning: these Releases are ${state}, so they do not change ${end}: ${names}`);
  };
  warn(pinned.filter((release) => release.spec.suspend || activePin(release)), "paused or pinned", "until that ends");
  if (!pins[0]!.overrideFreeze) {
    warn(pinned.filter(({ status }) => status?.freeze), "on frozen Clusters", "without --override-freeze");
  }
  return pinned.filter((release) => !release.metadata.deletionTimestamp && isHeldFromSet(readReleaseState(release)));
}
