/** Keeps `convoy wait --revision` from succeeding while a cluster that should get the revision lacks it. @module */
import { isHash } from "../../shared/api/mod.ts";
import { ignoreForbidden, type KubeClient } from "../../shared/kube/client/mod.ts";
import {
  type Application,
  type CommitGap,
  isSet,
  type Progress,
  readCommitGaps,
  readRecordedGaps,
} from "../../shared/relations/mod.ts";
import type { WaitContext } from "../common/target_action.ts";
import { askServer, NEEDS_USER, PAUSE_FACTOR } from "./commit.ts";

/** The minimum time between two checks of the clusters, until the rollout has finished. */
const INTERVAL_MS = 2_000;
const MAX_NAMES = 5;

/**
 * Makes `convoy wait` continue until the revision has reached all of its clusters. It applies to a ReleaseSet, and to a
 * Release that applies other Releases. It can delay the wait or make it fail, but never makes it succeed sooner.
 */
export class ClusterWait {
  /**
   * Whether the last check could read the server's report of which clusters lack the revision. The server has such a
   * report only if the revision is a Git commit.
   */
  hasReport = false;
  #gaps: CommitGap[] = [];
  #validUntil = -Infinity;
  /** Whether the last check found the rollout finished, but some clusters still without the revision. */
  #isOnlyCause = false;
  #hasNoted = false;

  constructor(
    private readonly client: KubeClient,
    private readonly application: Application,
    private readonly revision: string,
    private readonly context: WaitContext,
  ) {}

  /**
   * Returns the progress of the wait, which is done when the rollout has finished and no cluster lacks the revision.
   * @param checkRollout returns the progress of the rollout alone
   */
  async check<T>(signal: AbortSignal, checkRollout: () => Promise<Progress<T>>): Promise<Progress<T>> {
    const { clock } = this.context;
    const start = clock.monotonic();
    if (this.#isOnlyCause && start < this.#validUntil) return judgeGaps(this.#gaps)!;
    const rollout = await checkRollout();
    if ("failed" in rollout) return rollout;
    const isDone = "done" in rollout;
    const hadGaps = this.#gaps.length > 0;
    if (isDone || start >= this.#validUntil) {
      this.#gaps = await this.#read(signal, isDone);
      const pauseMs = Math.max(PAUSE_FACTOR * (clock.monotonic() - start), isDone ? 0 : INTERVAL_MS);
      const isConfirming = this.#gaps.some(({ state }) => state === "Held" || (isDone && state === "Failed"));
      this.#validUntil = clock.monotonic() + (isConfirming ? 0 : pauseMs);
      this.#noteApproval();
    }
    // Ignore failed clusters until the rollout has finished. `checkRollout` handles them meanwhile, because it knows
    // whether a failure can still clear by itself.
    const gaps = isDone ? this.#gaps : this.#gaps.filter(({ state }) => state !== "Failed");
    const own = judgeGaps(gaps);
    this.#isOnlyCause = isDone && own !== undefined;
    // If the last missing cluster has just received the revision, check again. `checkRollout` ran before the clusters
    // were read, so its result may not include that cluster's health.
    if (!own) return isDone && hadGaps ? await this.check(signal, checkRollout) : rollout;
    if (isDone || (own.failsIfLasting && !rollout.failsIfLasting)) return own;
    return { ...rollout, pending: `${rollout.pending}; ${summarize(gaps)}` };
  }

  async #read(signal: AbortSignal, isDone: boolean): Promise<CommitGap[]> {
    const { client, application, revision } = this;
    const query = { revision, signal, clock: this.context.clock };
    const served = isHash(revision)
      ? await askServer<{ gaps?: CommitGap[] | null }>(client, application, "gaps", query)
      : { gaps: null };
    const gaps = served?.gaps === undefined
      ? await ignoreForbidden(readCommitGaps(client, application, query))
      : served.gaps;
    this.hasReport = Array.isArray(gaps);
    if (gaps || !isDone || !isSet(application)) return gaps ?? [];
    return await readRecordedGaps(client, application, query);
  }

  #noteApproval(): void {
    const gap = this.#gaps.find(({ approval, state }) => approval && state === "Waiting");
    if (!gap || this.#hasNoted) return;
    this.#hasNoted = true;
    const { step, earlierStepFlags } = gap.approval!;
    const [, namespace, name] = gap.application.split(/[ /]/);
    const set = `releaseset/${name} -n ${namespace}${earlierStepFlags}`;
    const { metadata } = this.application;
    const synced = isSet(this.application) ? earlierStepFlags && set : `${metadata.name} -n ${metadata.namespace}`;
    const commands = [
      earlierStepFlags && `"convoy wait ${set} --revision ${this.revision}"`,
      synced && `"convoy sync ${synced} --wait"`,
    ]
      .filter(Boolean).join(" or ");
    this.context.report(
      `note: ${step} of ${gap.application} needs an approval, and this command waits until its clusters have the commit` +
        (commands && `. To wait only for the steps before the approval, run ${commands}`),
    );
  }
}

function judgeGaps(gaps: readonly CommitGap[]): { pending: string; failsIfLasting?: string } | undefined {
  const find = (state: CommitGap["state"]): CommitGap | undefined => gaps.find((gap) => gap.state === state);
  const explain = ({ summary, cause }: CommitGap): string => [summary, cause].filter(Boolean).join(": ");
  const [failed, held] = [find("Failed"), find("Held")];
  if (failed) return { pending: explain(failed), failsIfLasting: explain(failed) };
  if (held) return { pending: explain(held), failsIfLasting: `${explain(held)}. ${NEEDS_USER}` };
  return gaps[0] && { pending: [explain(gaps[0]), summarize(gaps.slice(1))].filter(Boolean).join("; ") };
}

function summarize(gaps: readonly CommitGap[]): string {
  return gaps.slice(0, MAX_NAMES).map(({ summary }) => summary).join("; ");
}
