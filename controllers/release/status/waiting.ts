/**
 * Reports in the condition `Delayed` why a change has been waiting for a shared resource for several seconds. The next
 * computed status removes it. `Applied` must not carry this report: gates, handovers and `convoy wait` take a current
 * `Applied` as proof that the controller has handled the spec.
 * @module
 */
import { getRestoreState, type Release, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import {
  activePin,
  getSelectedRevisions,
  haveSameRevisions,
  isCurrent,
  reasonHas,
  selectMode,
} from "../../../shared/api/state/mod.ts";
import { sleep } from "../../../shared/base/runtime/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { findCondition, setCondition } from "../../../shared/kube/controller/mod.ts";
import { Blocked } from "../../../shared/release/common/mod.ts";
import { StatusWriter } from "../common/status_writer.ts";
import type { ReconcileContext, ReconcilerDeps } from "../context.ts";
import { currentArtifact, getRevisions } from "../../../shared/release/render/source.ts";
import { hasFailedWrite } from "./failed_write.ts";

const DELAY_MS = 5_000;
/** A wait behind renders of normal length is reported later, because a write for each would slow the backlog down. */
const BACKLOG_DELAY_MS = 30_000;
const SAMPLE_MS = 1_000;

/** The messages name no other object, which could belong to another team. */
const CAUSES = {
  Worker: {
    reason: "WaitingForWorker",
    message: "Waiting for a worker: slow reconciles of other Releases occupy every worker that this Release may use. " +
      "Fix those Releases, or raise --workers or --workers-per-cluster",
  },
  Engine: {
    reason: "WaitingForEngine",
    message: "Waiting for a render engine: other renders occupy all of them, and namespaces take turns",
  },
  Memory: {
    reason: "WaitingForMemory",
    message: "Waiting for other large renders to finish: their number is limited, and namespaces take turns",
  },
  Decryption: { reason: "WaitingForDecryption", message: "Waiting for sops to decrypt a data key" },
  Render: { reason: "SlowRender", message: `Rendering takes longer than ${DELAY_MS / 1000}s` },
} as const;

type Cause = keyof typeof CAUSES;

/** Reports that a Release is queued. No reconcile of the Release may be running. */
export async function reportQueued(deps: ReconcilerDeps, key: string): Promise<void> {
  const cached = deps.releases.get(key);
  if (!cached) return;
  const release = deps.writer.writeCache.newest(cached);
  if (hasPendingChange(deps, release)) await writeDelay(deps, new StatusWriter(deps, release), "Worker");
}

/** Runs `select`, which must not write the status, and reports a render that takes long meanwhile. */
export async function withRenderReports<T>(ctx: ReconcileContext, select: () => Promise<T>): Promise<T> {
  const abort = new AbortController();
  let reporting: Promise<void> | undefined;
  // The reconcile's own write reports an API server that fails.
  const cancel = ctx.clock.after(SAMPLE_MS, () => reporting = reportRender(ctx, abort.signal).catch(() => {}));
  try {
    return await select();
  } finally {
    cancel();
    if (reporting) abort.abort();
    await reporting;
    ctx.slowRenders.delete(keyOf(ctx.release));
  }
}

/** Samples what the Release's render is doing until `signal` aborts, and reports a cause that has lasted for long. */
async function reportRender(ctx: ReconcileContext, signal: AbortSignal): Promise<void> {
  const { clock, release, renderer, statusWriter, slowRenders } = ctx;
  const durations = new Map<Cause, number>();
  while (!ctx.signal.aborted) {
    const progress = renderer.getProgress(release);
    if (progress) {
      const cause = progress.waitsFor ?? "Render";
      const ms = (durations.get(cause) ?? 0) + SAMPLE_MS;
      durations.set(cause, ms);
      if (cause === "Render" && ms >= DELAY_MS) slowRenders.add(keyOf(release));
      const limitMs = cause === "Engine" && slowRenders.size === 0 ? BACKLOG_DELAY_MS : DELAY_MS;
      if (ms >= limitMs && hasPendingChange(ctx, release)) await writeDelay(ctx, statusWriter, cause);
    }
    await sleep(clock, SAMPLE_MS, signal);
  }
}

/**
 * Whether the current spec, revision or sync request is still to be applied. Other waits are not worth a write, as when
 * all Releases are rendered again after a restart.
 */
function hasPendingChange(deps: ReconcilerDeps, release: Release): boolean {
  const { metadata, status = {} } = release;
  if (selectMode(release) !== "Manage" || getRestoreState(release)) return false;
  const applied = findCondition(status.conditions, "Applied");
  if (!applied || !isCurrent(applied, release) || applied.reason === "Progressing") return true;
  if (reasonHas(applied.reason, "needsUser") || reasonHas(applied.reason, "targetUnavailable")) return false;
  if (status.observedGeneration !== metadata.generation) return true;
  const found = currentArtifact({ ...deps, release });
  if (found instanceof Blocked || activePin(release, deps.clock.now())) return false;
  return !haveSameRevisions(getSelectedRevisions(status), getRevisions(found)) ||
    metadata.annotations?.[SYNC_REQUESTED_AT] !== status.handledSyncRequest;
}

async function writeDelay({ clock }: ReconcilerDeps, statusWriter: StatusWriter, cause: Cause): Promise<void> {
  const { metadata, status } = statusWriter.written;
  if (hasFailedWrite(status)) return;
  const delayed = {
    type: "Delayed",
    status: "True" as const,
    ...CAUSES[cause],
    observedGeneration: metadata.generation,
  };
  await statusWriter.write({ ...status, conditions: setCondition(status?.conditions, delayed, clock.now()) });
}
