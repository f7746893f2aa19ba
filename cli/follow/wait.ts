/** Waits until a following root has rendered and its applications are compared, and copies their Secrets. @module */
import { getSourceRef, type GitRepository, type Release, SECRETS } from "../../shared/api/mod.ts";
import { isCurrent, readReleaseState } from "../../shared/api/state/mod.ts";
import { ignoreNotFound, type KubeClient, StatusError } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { poll, rereadRelease } from "../wait/poll.ts";
import { type Application, assessApplications, type Children, countPending, listChildren } from "./outcome.ts";
import { listNeededSecrets, planCopy } from "./secrets.ts";

/** A Release keeps its failure for a moment after its source or its Secret has arrived. */
const FAILURE_MS = 3_000;
/** The comparisons are given up when none has ended for this long. */
const STALL_MS = 60_000;

export interface FollowWait {
  timeoutMs: number;
  /** Set if Secrets may be copied from the cluster. */
  target: KubeClient | undefined;
  print(text: string): void;
  report(text: string): void;
}

/** A broken or slow application is a result. @throws Error if the root itself does not render */
export async function waitForApplications(
  api: ApiConnection,
  created: Release,
  options: FollowWait,
): Promise<Application[]> {
  const { client, clock } = api;
  const { timeoutMs, report } = options;
  const startedAt = clock.monotonic();
  const { name } = created.metadata;
  const root = await poll<Release>(async (signal) => {
    const root = await rereadRelease(client, created, signal);
    const applied = readReleaseState(root).conditions.Applied.current;
    const { resource, ...key } = getSourceRef(root);
    const source = await client.get<GitRepository>(resource, key, { signal });
    const pending = applied?.message || "the root has not rendered yet";
    if (!applied || applied.status === "Unknown") return { pending };
    const isNewest = root.status?.source?.revision === source.status?.artifact?.revision;
    if (applied.status === "True") {
      // Check the GitRepository too, because a failed fetch does not show in the root Release. The Release keeps
      // `Applied=True` for the last commit that was fetched.
      const ready = findCondition(source.status?.conditions, "Ready");
      if (ready?.status === "False" && isCurrent(ready, source)) {
        return { pending: ready.message, failsIfLasting: `GitRepository "${key.name}" failed: ${ready.message}` };
      }
      return isNewest ? { done: root } : { pending: "the root Release has not read the newest commit" };
    }
    if (
      ["ApplyFailed", "OwnershipConflict", "PruneBlocked"].includes(applied.reason) &&
      (await listChildren(api, root)).releases.length > 0
    ) {
      report(`warning: Release "${name}" has ${applied.reason}: ${applied.message}`);
      return { done: root };
    }
    const fix = applied.reason === "EmptyRender" ? ". Correct --path, and repeat this command" : "";
    return { pending, failsIfLasting: `Release "${name}" failed: ${applied.reason}: ${applied.message}${fix}` };
  }, { clock, timeoutMs, startedAt, timeoutMessage: `Release "${name}" did not convert the repository` });

  const children = await listChildren(api, root);
  const missing = await provideSecrets(api, children, options);
  report(`waiting: comparing ${children.releases.length} of the repository's applications with the cluster`);
  let applications = assessApplications(children, missing);
  let changedAt = clock.monotonic();
  return await poll<Application[]>(async () => {
    const previous = JSON.stringify(applications);
    applications = assessApplications(await listChildren(api, root), missing);
    const now = clock.monotonic();
    if (JSON.stringify(applications) !== previous) changedAt = now;
    const hasFailure = applications.some(({ findings }) => findings[0]?.cause === "Failure");
    const quietMs = countPending(applications) > 0 ? STALL_MS : hasFailure ? FAILURE_MS : 0;
    return now - changedAt >= quietMs || now - startedAt >= timeoutMs ? { done: applications } : { pending: "" };
  }, { clock, timeoutMs: timeoutMs + STALL_MS, startedAt, timeoutMessage: "Cannot list the applications" });
}

/** Returns what to say about each Secret that the hub still lacks, by its name. */
async function provideSecrets(
  api: ApiConnection,
  { releases, sources }: Children,
  { target, print }: FollowWait,
): Promise<Map<string, string>> {
  const missing = new Map<string, string>();
  for (const [name, origin] of new Map([...sources, ...releases].flatMap(listNeededSecrets))) {
    let advice = "repeat this command with --copy-secrets";
    try {
      const change = target && (await planCopy(api, target, name, origin)).change;
      await change?.send(false);
      if (change) print(change.summary);
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      advice = `it cannot be copied: ${error.message}`;
    }
    const exists = await ignoreNotFound(api.client.get(SECRETS, { namespace: api.namespace, name }));
    if (!exists) missing.set(name, `${name}, from ${origin.namespace}/${origin.name}: ${advice}`);
  }
  return missing;
}
