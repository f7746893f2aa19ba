/** Implements `convoy pin` and `rollback` for ReleaseSets. @module */
import {
  type Cluster,
  CLUSTERS,
  ENVIRONMENT_PIN_ERROR,
  getClusterRef,
  parseCommit,
  type Release,
  RELEASES,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import {
  describeFreeze,
  describeRevision,
  describeStep,
  describeWaitingLimit,
  findReleaseStep,
  formatRangeEnd,
  formatRollbackOrigin,
  formatRunningVersions,
  formatStepVersions,
  getFinalStep,
  isHeldFromSet,
  isUnfinishedRollback,
  listActivePins,
  listKeptFieldsWarnings,
  listSteps,
  planRollback,
  readFreeze,
  readReleaseState,
  type StepPin,
} from "../../../shared/api/state/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { ifReadable, ignoreForbidden, ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { checkStatus, describeRollout, formatSet, type Progress } from "../../../shared/relations/mod.ts";
import { hasUnseenSteps } from "../../../shared/releaseset/steps/mod.ts";
import { fetchCommitRange, toCommitRows } from "../../explain/commits.ts";
import { resolveCommit } from "../../wait/commit.ts";
import { sendAction } from "../common/change.ts";
import { printSetPreview } from "../common/preview/rollback.ts";
import { parseExpiry } from "../common/requests.ts";
import type { CommandIo } from "../common/shared.ts";
import { formatRows } from "../../common/output.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import type { Selection } from "../../common/targets.ts";
import { poll } from "../../wait/poll.ts";
import { listMembers, requestSetSync, rereadSet, setPath } from "../../set/client.ts";
import { checkSetHealth } from "../../set/health.ts";
import { runSetRequest, type SetOptions, type SetRequestContext, type SetRequestResult } from "../common/set_run.ts";
import { findOnlyRevision, resolveStep, unknownRevision } from "../../set/selection.ts";
import { waitForSetSync } from "../../set/wait.ts";

export interface PinOptions extends SetOptions {
  revision?: string;
  for?: string;
}

/** One request. Without a step, it pins all of them. */
interface PinTarget {
  step: number | undefined;
  revision: string | undefined;
  rollback?: boolean;
  from?: string | undefined;
}

const MAX_NAMES = 5;
/** How long the command waits for the controller to process an edit of the ReleaseSet's steps. */
const STEPS_WAIT_MS = 20_000;

export function pinSets(selection: Selection, options: PinOptions, io: CommandIo): Promise<void> {
  const expiry = parseExpiry("pin", options.for, io.clock.now());
  return runSetRequest(selection, options, io, async (stored, context) => {
    const set = await awaitPinnable(stored, context);
    const step = resolveStep(set, options);
    const targets = options.revision === undefined
      ? listCurrentRevisions(set, step, io.clock.now())
      : [{ step, revision: await fetchRevision(set, options.revision, options, context) }];
    return await storePins(set, targets, { ...options, ...expiry }, context, io);
  });
}

export function rollBackSets(selection: Selection, options: PinOptions, io: CommandIo): Promise<void> {
  const expiry = parseExpiry("roll back", options.for, io.clock.now());
  return runSetRequest(selection, options, io, async (stored, context) => {
    const set = await awaitPinnable(stored, context);
    const step = resolveStep(set, options);
    const subject = `${step ? `${describeStep(set, step)} of ` : ""}${formatSet(set)}`;
    const now = io.clock.now();
    const named = options.revision && await findPastRevision(context.client, set, options.revision);
    const rollback = planRollback(set, step, now, named, true);
    if (typeof rollback === "string") throw new Error(`Cannot roll back ${subject}: ${rollback}`);
    const target = { step, revision: named, rollback: true, from: formatRollbackOrigin(set, step, now) };
    return await storePins(set, [target], { ...options, ...expiry }, context, io);
  });
}

/** Returns the ReleaseSet, after waiting for the controller to process any recent edit of its steps. */
async function awaitPinnable(set: ReleaseSet, { api, client, timeoutMs }: SetRequestContext): Promise<ReleaseSet> {
  if (set.spec.items?.pullRequests) throw new Error(`Cannot hold ${formatSet(set)}: ${ENVIRONMENT_PIN_ERROR}`);
  if (!hasUnseenSteps(set)) return set;
  return await poll<ReleaseSet>(async (signal) => {
    const current = await rereadSet(client, set, signal);
    return hasUnseenSteps(current)
      ? { pending: "the controller has not yet processed the change to the set's steps" }
      : { done: current };
  }, {
    clock: api.clock,
    timeoutMs: Math.min(timeoutMs, STEPS_WAIT_MS),
    timeoutMessage: `${formatSet(set)} was not changed`,
  });
}

/**
 * Returns the ID of the known revision that `text` names, for a rollback. It does not fetch the sources, because a
 * revision that the set has not seen has never run.
 */
async function findPastRevision(client: KubeClient, set: ReleaseSet, text: string): Promise<string> {
  const found = await findOnlyRevision(client, set, text);
  if (found) return found;
  throw new Error(`${unknownRevision(set, text).message}. To deploy a revision that has never run, use "convoy pin"`);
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
    `${formatSet(set)} has no revision for "${text}", because a later commit to the set has replaced that commit. ` +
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
  io: CommandIo,
): Promise<SetRequestResult> {
  const { client } = context;
  const { dryRun, output, expiresAt, overrideFreeze } = options;
  const reason = [...new Set([options.reason, overrideFreeze])].filter(Boolean).join("; ") || undefined;
  const path = `${setPath(before.metadata)}/pin`;
  let set = before;
  for (const target of targets) {
    const body = { ...target, reason, expiresAt, ...overrideFreeze !== undefined && { overrideFreeze: true } };
    set = await sendAction<ReleaseSet>(client, { method: "PUT", path, body }, { dryRun, output }, context.report);
    await printSetPreview(context.api, set, io);
  }
  const pins = set.spec.pins!.filter((pin) => targets.some(({ step = pin.step }) => step === pin.step));
  const lines = await mapLimit(pins, async ({ step, revision }) => {
    const { revision: current, ownClusters } = listSteps(set)[step - 1] ?? {};
    if (ownClusters === 0 && pins.length > 1) return [];
    const isRepeated = listActivePins(before, io.clock.now())
      .some((pin) => pin.step === step && pin.revision === revision && isUnfinishedRollback(before, pin));
    const status = listSteps(before)[step - 1];
    const start = current && formatRangeEnd(step, current);
    const change = isRepeated
      ? "still returns to"
      : current === revision
      ? "stays at"
      : current
      ? `changes from ${describeRevision(set, current, step)} to`
      : "gets";
    const from = status && formatRunningVersions(before, status).split(" -> ")[0];
    const to = formatStepVersions(before, step, revision);
    const rows = [
      ...from && to && from !== to ? [["Versions:", `${from} -> ${to}`]] : [],
      ...toCommitRows(await fetchCommitRange(client, before, start, formatRangeEnd(step, revision), context.report)),
    ];
    return [
      `  ${describeStep(set, step)} ${change} ${describeRevision(set, revision, step)}`,
      formatRows(rows.map(([title, text]) => [`    ${title}`, text!])),
    ].filter(Boolean);
  });
  return {
    set,
    async wait(options) {
      const members = (await listPinned(client, set, pins)).filter(({ metadata }) => !metadata.deletionTimestamp);
      const held = members.filter((release) => isHeldFromSet(readReleaseState(release)));
      const deadline = options.clock.now() + options.timeoutMs;
      const deployed = await poll(async (signal) => {
        const current = await rereadSet(client, set, signal);
        const progress = evaluatePins(current, pins, options.clock.now());
        if ("done" in progress) return await checkSetHealth(client, current, pins.map(({ step }) => step)) ?? progress;
        const hold = "pending" in progress && !checkStatus(current) &&
          (await findHold(client, current, pins, held, signal) ??
            await findClusterHold(client, current, pins, members, deadline, signal));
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
  const kept = (await listPinned(context.client, set, pins))
    .flatMap(({ spec, status }) =>
      listKeptFieldsWarnings(status).map((text) => ({ text, cluster: spec.cluster.name }))
    );
  for (const [text, rows] of Map.groupBy(kept, ({ text }) => text)) {
    context.report(`warning: on ${formatNames(rows.map(({ cluster }) => cluster), MAX_NAMES)}, ${text}`);
  }
}

/** Returns the Releases of the pinned steps, as far as the user may list them. */
async function listPinned(client: KubeClient, set: ReleaseSet, pins: readonly StepPin[]): Promise<Release[]> {
  const members = await ignoreForbidden(listMembers(client, set)) ?? [];
  return members.filter((release) => pins.some(({ step }) => step === (findReleaseStep(set, release) ?? step)));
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
  if (
    set.spec.suspend && pins.map(({ step }) => listSteps(set)[step - 1]).some((one) => one?.pending ?? one?.outdated)
  ) {
    return `it is paused: run "convoy unpause releaseset/${set.metadata.name}"`;
  }
  for (const { metadata } of held) {
    const release = await ignoreNotFound(client.get<Release>(RELEASES, metadata, { signal }));
    if (!release || !isHeldFromSet(readReleaseState(release))) continue;
    return `Release "${metadata.name}" is held (paused, pinned, stopped, retired or being deleted), so it does not get the pinned revision: see "convoy status ${metadata.name}"`;
  }
  return undefined;
}

/**
 * Returns a message if a paused or frozen Cluster blocks a pinned revision. It ignores a freeze that ends before
 * `deadline`, the time at which the command stops waiting.
 */
async function findClusterHold(
  client: KubeClient,
  set: ReleaseSet,
  pins: readonly StepPin[],
  members: readonly Release[],
  deadline: number,
  signal: AbortSignal,
): Promise<string | undefined> {
  for (const { step, overrideFreeze } of pins) {
    const outdated = listSteps(set)[step - 1]?.outdated?.releases ?? [];
    for (const release of members.filter(({ metadata }) => outdated.includes(metadata.name))) {
      const { name, namespace } = getClusterRef(release);
      const cluster = await ifReadable(client.get<Cluster>(CLUSTERS, { name, namespace }, { signal }));
      if (cluster?.spec.suspend) return `Cluster "${name}" is paused: run "convoy unpause cluster/${name}"`;
      const freeze = overrideFreeze ? undefined : readFreeze(cluster, deadline);
      if (freeze) return `${describeFreeze(name, freeze)}. Repeat the command with --override-freeze REASON`;
    }
  }
  return undefined;
}
