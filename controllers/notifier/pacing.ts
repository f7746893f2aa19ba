/** Keeps writes within the rate limits of Git hosts and chats, and decides which post goes first. @module */
import { VERDICT_SIGNALS } from "../../shared/api/plan/mod.ts";
import { type Clock, sleep } from "../../shared/base/runtime/mod.ts";
import { isInPipeline, type PostUpdate } from "./pull_request_state.ts";

/** GitHub asks for this pause between two writes. */
const PAUSE_MS = 1_000;
const RANKS = { Withdrawal: 0, Status: 1, Comment: 2, Refresh: 3 };

/** Runs the writes of one account one at a time, with a pause after each. */
export class WritePacer {
  readonly #turns = new Map<string, Promise<void>>();

  constructor(private readonly clock: Clock, private readonly signal: AbortSignal) {}

  run<T>(account: string, write: () => Promise<T>): Promise<T> {
    const result = Promise.resolve(this.#turns.get(account)).then(write);
    const release = (): void => {
      if (this.#turns.get(account) === next) this.#turns.delete(account);
    };
    const next = result.finally(() => sleep(this.clock, PAUSE_MS, this.signal)).then(release, release);
    this.#turns.set(account, next);
    return result;
  }
}

/** A post with a lower rank is sent first. */
export function rankPost({ post, last, plan, pipeline }: PostUpdate): number {
  const verdict = plan?.status?.verdict;
  const state = verdict ? VERDICT_SIGNALS[verdict].state : post.state;
  const before = last?.sha === post.sha ? last.state : undefined;
  const isKnown = last && !last.retry && isInPipeline(last, pipeline);
  if (isKnown && before === state) return RANKS.Refresh;
  if (post.type === "Comment") return RANKS.Comment;
  // The record of a failed post no longer shows whether it was a withdrawal.
  if (last?.retry?.attempts === 1) return RANKS.Withdrawal;
  return before === "Success" && state !== "Success" ? RANKS.Withdrawal : RANKS.Status;
}
