/** Fetches before a switch if an application differs, because the other tool may already have a later commit. @module */
import type { Release } from "../../shared/api/mod.ts";
import { isSyncedByReport, MANIFEST_REJECTED, readReleaseState } from "../../shared/api/state/mod.ts";
import { listAttempts } from "../../shared/api/history/mod.ts";
import { RootFetcher } from "../commands/deploy/root_sync.ts";
import type { ApiConnection } from "../common/connect.ts";
import { assessApplications, countPending, listChildren } from "../follow/outcome.ts";
import { findFollowingRoot } from "../wait/conversion.ts";
import { poll } from "../wait/poll.ts";

/** The comparisons are taken as they are when none has changed for this long. */
const QUIET_MS = { settled: 2_000, pending: 15_000 };
const MAX_SETTLING_MS = 60_000;
/** Argo CD polls every three minutes, and a sync takes a few more. */
const DEPLOYMENT_MS = 600_000;

export async function catchUp(
  api: ApiConnection,
  selected: readonly Release[],
  options: { timeoutMs: number; report(text: string): void },
): Promise<void> {
  const { client, clock } = api;
  const roots = new Map<string | undefined, Release>();
  for (const release of selected) {
    const isRoot = release.spec.render.convert !== undefined;
    if (!(isRoot ? (await listChildren(api, release)).releases : [release]).some(differs)) continue;
    const root = isRoot ? release : await findFollowingRoot(client, release);
    if (root) roots.set(root.metadata.uid, root);
  }
  const waiting = { ...options, clock, startedAt: clock.monotonic() };
  for (const root of roots.values()) {
    if (await new RootFetcher(api, waiting).fetch(root)) await awaitComparisons(api, root);
  }
}

/** Whether the Release differs after a recent commit, which the tool has neither reported as synced nor been refused. */
export function isBeingDeployed(release: Release, now: number): boolean {
  const { spec, status } = release;
  const inSync = readReleaseState(release).conditions.InSync.current;
  return differs(release) && inSync!.reason !== MANIFEST_REJECTED && !isSyncedByReport(inSync) &&
    spec.syncPolicy !== "Manual" && !spec.suspend && !spec.convertedFrom!.blockers &&
    listAttempts(release).length > 1 && now < Date.parse(status!.next?.time ?? "") + DEPLOYMENT_MS;
}

function differs(release: Release): boolean {
  const { observeOnly, convertedFrom } = release.spec;
  return observeOnly === true && convertedFrom !== undefined &&
    readReleaseState(release).conditions.InSync.current?.status === "False";
}

/** The switch itself compares the live objects, so a result that is still pending only blocks its application. */
async function awaitComparisons(api: ApiConnection, root: Release): Promise<void> {
  const { clock } = api;
  const startedAt = clock.monotonic();
  let last = { text: "", at: startedAt };
  await poll<true>(async () => {
    const applications = assessApplications(await listChildren(api, root), new Map());
    const text = JSON.stringify(applications);
    const now = clock.monotonic();
    if (text !== last.text) last = { text, at: now };
    const isQuiet = now - last.at >= QUIET_MS[countPending(applications) > 0 ? "pending" : "settled"];
    return isQuiet || now - startedAt >= MAX_SETTLING_MS ? { done: true } : { pending: "" };
  }, { clock, timeoutMs: 2 * MAX_SETTLING_MS, timeoutMessage: "Cannot list the applications" });
}
