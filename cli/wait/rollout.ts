/** Waits for the rollout of a Release, and of the Releases that it manages. @module */
import {
  getSourceRef,
  type GitRepository,
  GROUP,
  matchesRevision,
  parseCommit,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
} from "../../shared/api/mod.ts";
import { followsSource, listFileInputs, listInputs, readReleaseState } from "../../shared/api/state/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { managedEntries } from "../../shared/status/inventory/mod.ts";
import { evaluateRollout, type Expectation } from "./evaluate.ts";
import { poll, type PollOptions, type Progress, rereadRelease } from "./poll.ts";
import { areTwins, readSources, type Sources } from "./sources.ts";
import { readWarnings } from "./warnings.ts";
import { createWaveReporter } from "./waves.ts";

/** The time that the health loop gets to notice that a sync has undone manual changes, which starts no rollout. */
const REASSESS_MS = 2_000;
/** The time that degraded objects get to recover after such a sync. */
const RECOVER_MS = 15_000;

/** Waits for the rollout and returns the Release. @throws Error with the cause of a failure or timeout */
export function waitForRollout(
  client: KubeClient,
  release: Release,
  options: Expectation & PollOptions & {
    report?(text: string): void;
    /** Warnings then name the Release, because the user has named only its set. */
    isSetMember?: boolean;
    /** Returns a result that replaces the evaluation of the rollout. */
    evaluateFirst?(release: Release): Progress<Release> | undefined;
  },
): Promise<Release> {
  const reportWaves = options.report && createWaveReporter(options.report);
  const undoesDrift = options.isSynced && findCondition(release.status?.conditions, "InSync")?.status === "False";
  let wasAttempted = false;
  let rolledOutAt: number | undefined;
  return poll(async (signal) => {
    // The sources are read first, so the Release's status is never older than what it is compared with.
    const { generation } = release.metadata;
    const sources = await readSources(client, release, signal);
    const stale: string[] = [];
    release = await rereadRelease(client, release, signal, (text) => stale.push(text));
    reportWaves?.(release);
    if (release.metadata.generation !== generation) return { pending: "the Release's spec has changed" };
    const { revision } = options;
    const isAttempted = revision !== undefined &&
      listInputs(release, sources.generators).some(({ image, selected }) =>
        !image && matchesRevision(selected, revision)
      );
    wasAttempted ||= isAttempted;
    const replaced = options.evaluateFirst?.(release);
    const result = replaced ??
      evaluateRollout(release, sources, { ...options, wasAttempted: wasAttempted && !isAttempted });
    if (!("done" in result)) return result;
    const children = replaced ? [] : await checkChildren(client, release, sources, revision, signal);
    if (!Array.isArray(children)) return children;

    const unhealthy = [release, ...children].map(checkHealth).find(Boolean);
    rolledOutAt ??= options.clock.monotonic();
    if (undoesDrift && options.clock.monotonic() - rolledOutAt < (unhealthy ? RECOVER_MS : REASSESS_MS)) {
      return { pending: unhealthy?.pending ?? "the health of the corrected objects is being assessed" };
    }
    if (unhealthy) return unhealthy;
    const subject = options.isSetMember ? `Release ${keyOf(release)}: ` : "";
    for (const text of [sources.pauseWarning, ...stale, ...readWarnings(release, children)]) {
      if (text) options.report?.(`warning: ${subject}${text}`);
    }
    return result;
  }, options);
}

/** Returns the Releases below `root` that read its source through any input, once all of them are rolled out. */
async function checkChildren(
  client: KubeClient,
  root: Release,
  { states }: Sources,
  expected: string | undefined,
  signal: AbortSignal,
): Promise<Release[] | Progress<never>> {
  const { label, selected } = listFileInputs(root)[0]!;
  const shared = states.get(label);
  // The source's revision is the same for all children only in Git.
  const revision = root.spec.source.git && matchesRevision(selected, expected ?? "") ? expected : undefined;
  const family = new Map([[keyOf(root), root]]);
  const cache = new Map<string, GitRepository | undefined>();
  let pending: Progress<never> | undefined;
  for (const parent of family.values()) {
    for (const child of await listChildren(client, parent, signal)) {
      if (family.has(keyOf(child))) continue;
      const sources = await readSources(client, child, signal, cache);
      const twins = [...sources.states.values()].filter((own) => areTwins(own, shared) && !own.object.spec.suspend);
      const refs = listInputs(child, sources.generators).map(({ use }) => getSourceRef(use));
      if (twins.length === 0 && !refs.some((ref) => equalJson(ref, getSourceRef(root)))) continue;
      family.set(keyOf(child), child);
      const behind = twins.find((twin) => parseCommit(twin.revision) !== parseCommit(shared!.revision));
      const progress = behind && revision === undefined
        ? { pending: `${behind.title} is at another commit than ${shared!.title}` }
        : evaluateRollout(child, sources, { revision });
      if ("failed" in progress) return progress;
      if ("pending" in progress) pending ??= { ...progress, pending: `Release ${keyOf(child)}: ${progress.pending}` };
    }
  }
  return pending ?? [...family.values()].slice(1);
}

/** Returns the Releases that `parent` applies to the hub and that no user holds back. */
async function listChildren(client: KubeClient, { metadata, spec }: Release, signal: AbortSignal): Promise<Release[]> {
  if (!spec.hub) return [];
  const inventory = await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, metadata, { signal }));
  const entries = managedEntries(inventory).filter(({ group, kind }) => group === GROUP && kind === RELEASES.kind);
  const keys = new Set(entries.map((metadata) => keyOf({ metadata })));
  const children: Release[] = [];
  for (const namespace of new Set(entries.map((entry) => entry.namespace))) {
    const { items } = await client.list<Release>(RELEASES, { namespace, signal });
    children.push(...items.filter((child) => keys.has(keyOf(child)) && followsSource(readReleaseState(child))));
  }
  return children;
}

/** Returns undefined unless the Release is degraded or progressing. `Healthy` can be older than a repair, so a failure must last. */
export function checkHealth({ metadata, status }: Release): Extract<Progress<never>, { pending: string }> | undefined {
  const healthy = findCondition(status?.conditions, "Healthy");
  if (healthy?.status !== "False" && healthy?.reason !== "Progressing") return undefined;
  const pending = `Release "${metadata.name}" is not healthy: ${healthy.reason}: ${healthy.message}`;
  return healthy.status === "False" ? { pending, failsIfLasting: pending } : { pending };
}
