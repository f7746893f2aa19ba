/** Implements `convoy unpin` for ReleaseSets. @module */
import type { ReleaseSet } from "../../../../shared/api/mod.ts";
import {
  describeRevision,
  describeStep,
  findRolledBackRevision,
  getRevision,
  listSteps,
} from "../../../../shared/api/state/mod.ts";
import { UsageError } from "../../../common/output.ts";
import type { Selection } from "../../../common/targets.ts";
import { requestSetSync, rereadSet, setPath } from "../../../set/client.ts";
import { resolveStep } from "../../../set/selection.ts";
import { waitForSet, waitForSetSync } from "../../../set/wait.ts";
import { poll } from "../../../wait/poll.ts";
import { sendAction } from "../../common/change.ts";
import { runSetRequest, type SetRequestContext } from "../../common/set_run.ts";
import type { CommandIo } from "../../common/shared.ts";
import { fetchRevision, type PinOptions } from "../set_pin.ts";
import { askForFix, OPTIONAL_WAIT_MS, warnOnFailure } from "./ask_for_fix.ts";
import { fetchManifest } from "./fetch_manifest.ts";

export function unpinSets(selection: Selection, options: PinOptions, io: CommandIo): Promise<void> {
  if (options.overrideFreeze !== undefined) {
    throw new UsageError("Cannot use --override-freeze to unpin a ReleaseSet: only a pin can override a freeze");
  }
  return runSetRequest(selection, options, io, async (stored, context) => {
    const { client, report } = context;
    // A pin outlives the removal of its step from the spec.
    const step = stored.spec.pins?.find((pin) => `${pin.step}` === options.step)?.step ?? resolveStep(stored, options);
    const rolledBack = listSteps(stored).map((one) => one.step)
      .filter((one) => one === (step ?? one) && findRolledBackRevision(stored, one));
    let before = stored;
    if (rolledBack.length > 0 && !options.dryRun && !getRevision(stored, options.revision)) {
      const limit = { clock: context.api.clock, timeoutMs: Math.min(context.timeoutMs, OPTIONAL_WAIT_MS) };
      await warnOnFailure(fetchManifest(client, stored, limit), report);
    }
    let fix = options.revision && await fetchRevision(stored, options.revision, options, context, true);
    if (!fix && rolledBack.length > 0 && !options.dryRun) {
      before = await warnOnFailure(fetchAndCompare(stored, rolledBack, context), report) ?? stored;
      const newest = before.status!.revision!;
      const undone = findRolledBackRevision(stored, rolledBack[0]!)!;
      const question = { undone, newest, title: describeRevision(before, newest) };
      if (io.confirm && newest !== undone && await askForFix(client, before, question, io)) fix = newest;
    }
    const query = { step: step?.toString(), revision: fix, reason: options.reason || undefined };
    const path = `${setPath(before.metadata)}/pin`;
    const set = await sendAction<ReleaseSet>(client, { method: "DELETE", path, query }, options, report);
    const lines = (before.spec.pins ?? []).filter((pin) => !step || pin.step === step).map((pin) =>
      `  ${describeStep(set, pin.step)} is pinned to ${
        describeRevision(set, pin.revision, pin.step)
      }, and would again get revisions that pass its gates`
    );
    const commit = getRevision(set, options.revision) ? undefined : options.revision;
    return {
      set,
      wait: (context) => waitForSet(client, set, { ...context, step, ...fix && { revision: fix, commit } }),
      describe(title, waited) {
        const subject = `${title}${step ? `: ${describeStep(set, step)}` : ""}`;
        if (options.dryRun) return [`${subject} would be unpinned (dry run)`, ...lines].join("\n");
        return `${subject} is unpinned${waited ? `\n${title} ${waited}` : ""}`;
      },
    };
  });
}

/** Fetches a fix that has just been pushed, and waits until the steps have compared it with what they rolled back. */
async function fetchAndCompare(
  set: ReleaseSet,
  steps: readonly number[],
  { api, client, timeoutMs }: SetRequestContext,
): Promise<ReleaseSet> {
  const { clock } = api;
  const limit = { clock, timeoutMs: Math.min(timeoutMs, OPTIONAL_WAIT_MS), startedAt: clock.monotonic() };
  await waitForSetSync(client, await requestSetSync(client, set.metadata, { retry: false }), limit);
  return await poll<ReleaseSet>(async (signal) => {
    const current = await rereadSet(client, set, signal);
    const newest = current.status!.revision!;
    const isCompared = steps.every((step) =>
      !findRolledBackRevision(current, step) || listSteps(current)[step - 1]?.repeatsRollback?.[newest] !== undefined
    );
    return isCompared ? { done: current } : { pending: `revision ${newest} is being rendered` };
  }, { ...limit, timeoutMessage: "The newest revision was not compared with the rolled-back revision" });
}
