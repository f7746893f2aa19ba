/** Keeps the artifacts of running plans in the store, and prunes them afterward. @module */
import type { RoleContext } from "../../../shared/role/mod.ts";
import { createPruner } from "../../common/mod.ts";

/** The time for which the store keeps a new artifact even if nothing references it. */
const GRACE_MS = 600_000;

interface Retention {
  retained: Set<string>;
  release(): void;
}

/** Prunes until the role stops, starting with what an earlier process left. Returns a function to call for each plan. */
export function startRetention(ctx: RoleContext): () => Retention {
  const running = new Set<Set<string>>();
  const pruner = createPruner(ctx, () => [...running].flatMap((digests) => [...digests]));
  let cancel: (() => void) | undefined;
  pruner.request();
  ctx.signal.addEventListener("abort", () => {
    cancel?.();
    void pruner.stop();
  }, { once: true });
  return () => {
    const retained = new Set<string>();
    running.add(retained);
    return {
      retained,
      release() {
        if (!running.delete(retained) || ctx.signal.aborted) return;
        pruner.request();
        // A prune that was already scheduled comes too early for these artifacts.
        cancel?.();
        cancel = ctx.clock.after(GRACE_MS, () => pruner.request());
      },
    };
  };
}
