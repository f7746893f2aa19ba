/** Waits for the rollout of a Release, and of the Releases that it manages. @module */
import {
  getSourceRef,
  type GitRepository,
  GROUP,
  matchesRevision,
  parseCommit,
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SETS,
  type ReleaseInventory,
  RELEASES,
  type ReleaseSet,
} from "../../shared/api/mod.ts";
import {
  describeSetWait,
  DesignedWaits,
  followsSource,
  formatSetHeadline,
  getRolloutCondition,
  isAtRest,
  listFileInputs,
  listInputs,
  mayBeRepaired,
  type Neighbors,
  readProgress,
  readReleaseState,
  readSelectedProgress,
} from "../../shared/api/state/mod.ts";
import { equalJson, type JsonObject } from "../../shared/base/json/mod.ts";
import { ignoreForbidden, ignoreNotFound, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { managedEntries } from "../../shared/status/inventory/mod.ts";
import { evaluateRolloutWait, type Expectation } from "./evaluate.ts";
import { poll, type PollOptions, type Progress, rereadRelease } from "./poll.ts";
import { describeFailedStep, describeReplacedRollout } from "./replaced_children.ts";
import { addUnrecordedCommits, areTwins, readSources, type Sources } from "./sources.ts";
import { readWarnings } from "./warnings.ts";
import { createWaveReporter } from "./waves.ts";
import { isIgnored } from "../../shared/cluster/health/mod.ts";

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
    release = await addUnrecordedCommits(client, release, sources, { signal, revision });
    const isAttempted = revision !== undefined &&
      listInputs(release, sources.generators).some(({ image, selected }) =>
        !image && matchesRevision(selected, revision)
      );
    wasAttempted ||= isAttempted;
    const replaced = options.evaluateFirst?.(release);
    const result = replaced ??
      evaluateRolloutWait(release, sources, { ...options, wasAttempted: wasAttempted && !isAttempted });
    if ("failed" in result && !replaced && awaitsRepair(release, sources)) {
      const family = await checkChildren(client, release, sources, revision, signal);
      return "children" in family ? { pending: result.failed, failsIfLasting: result.failed } : family;
    }
    if (!("done" in result)) return result;
    const family = replaced
      ? { children: [], waits: [] }
      : await checkChildren(client, release, sources, revision, signal);
    if (!("children" in family)) return family;
    const { children, waits } = family;

    const unhealthy = [release, ...children].map(checkHealth).find(Boolean);
    rolledOutAt ??= options.clock.monotonic();
    if (undoesDrift && options.clock.monotonic() - rolledOutAt < (unhealthy ? RECOVER_MS : REASSESS_MS)) {
      return { pending: unhealthy?.pending ?? "the health of the corrected objects is being assessed" };
    }
    if (unhealthy) return unhealthy;
    const subject = options.isSetMember ? `Release ${keyOf(release)}: ` : "";
    for (const text of [sources.pauseWarning, ...stale, ...waits, ...readWarnings(release, children)]) {
      if (text) options.report?.(`warning: ${subject}${text}`);
    }
    return result;
  }, options);
}

function awaitsRepair(release: Release, { states }: Sources): boolean {
  const source = states.get(listFileInputs(release)[0]!.label);
  return readSelectedProgress(release).state === "Failed" && mayBeRepaired(release, source?.object);
}

/**
 * Returns the Releases below `root` that read its source through any input, once all of them are rolled out.
 * `waits` describes the children that wait as designed instead.
 */
async function checkChildren(
  client: KubeClient,
  root: Release,
  { states }: Sources,
  expected: string | undefined,
  signal: AbortSignal,
): Promise<{ children: Release[]; waits: string[] } | Progress<never>> {
  const input = listFileInputs(root)[0]!;
  const { label, selected } = input;
  const shared = states.get(label);
  // The source's revision is the same for all children only in Git.
  const revision = root.spec.source.git && matchesRevision(selected, expected ?? "") ? expected : undefined;
  const overtaken = root.spec.source.git && expected && !revision
    ? readProgress(root, input, expected).rollout
    : undefined;
  const supersede = (cause: string): Progress<never> => ({
    failed: `Revision ${expected} of release "${root.metadata.name}" was superseded by ${selected}; ${cause}`,
  });
  const family = new Map([[keyOf(root), root]]);
  const cache = new Map<string, GitRepository | undefined>();
  const waits: string[] = [];
  let pending: Progress<never> | undefined;
  for (const parent of family.values()) {
    const { releases, sets, waiting } = await listChildren(client, parent, signal);
    for (const set of sets) {
      const status = getRolloutCondition(set)?.status;
      const message = formatSetHeadline(set);
      const title = `ReleaseSet ${keyOf(set)}`;
      const failedStep = overtaken && describeFailedStep(set, overtaken);
      if (failedStep) return supersede(failedStep);
      if (!set.spec.suspend && isBehind(set, root, shared?.revision)) {
        pending ??= { pending: `${title} has not read ${shared!.revision}` };
      } else if (waiting.has(set)) waits.push(`${title} still waits: ${message}`);
      else if (status === "False") {
        pending = { pending: `${title}: ${message}`, failsIfLasting: `${title} failed: ${message}` };
      } else if (status !== "True") pending ??= { pending: `${title}: ${describeSetWait(set)}` };
    }
    for (const child of releases) {
      if (family.has(keyOf(child))) continue;
      const state = readReleaseState(child);
      const applied = state.conditions.Applied.current;
      const isHeld = waiting.has(child) && applied?.status === "Unknown";
      if (isHeld) waits.push(`Release ${keyOf(child)} still waits: ${applied.message}`);
      else if (child.status?.pin && child.status.next) waits.push(`Release ${keyOf(child)} still waits: it is pinned`);
      if (isHeld || !followsSource(state)) continue;
      const sources = await readSources(client, child, signal, cache);
      const twins = [...sources.states.values()].filter((own) => areTwins(own, shared) && !own.object.spec.suspend);
      const refs = listInputs(child, sources.generators).map(({ use }) => getSourceRef(use));
      if (twins.length === 0 && !refs.some((ref) => equalJson(ref, getSourceRef(root)))) continue;
      const replaced = overtaken && describeReplacedRollout(child, overtaken);
      if (replaced) return supersede(replaced);
      const carried = await addUnrecordedCommits(client, child, sources, { signal, revision, releases: family });
      family.set(keyOf(child), carried);
      const behind = twins.find((twin) => parseCommit(twin.revision) !== parseCommit(shared!.revision));
      const progress = behind && revision === undefined
        ? { pending: `${behind.title} is at another commit than ${shared!.title}` }
        : evaluateRolloutWait(carried, sources, { revision });
      if ("failed" in progress) return progress;
      if ("pending" in progress) pending ??= { ...progress, pending: `Release ${keyOf(child)}: ${progress.pending}` };
    }
  }
  return pending ?? { children: [...family.values()].slice(1), waits };
}

/** Whether the set follows the GitRepository of `root`, and has not seen this revision of it. */
function isBehind({ metadata, status }: ReleaseSet, root: Release, fetched: string | undefined): boolean {
  const ref = getSourceRef(root);
  const followed = status?.sources?.find(({ kind, namespace = metadata.namespace, name }) =>
    kind === "GitRepository" && kind === ref.resource.kind && namespace === ref.namespace && name === ref.name
  );
  return followed !== undefined && fetched !== undefined && followed.revision !== fetched;
}

/** Returns the objects that `parent` applies to the hub, except sets of pull requests, and those that wait as designed. */
async function listChildren(
  client: KubeClient,
  { metadata, spec }: Release,
  signal: AbortSignal,
): Promise<Neighbors & { waiting: Set<object> }> {
  const inventory = spec.hub &&
    await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, metadata, { signal }));
  const entries = managedEntries(inventory).filter(({ group, kind, stale }) =>
    group === GROUP && !stale && (kind === RELEASES.kind || kind === RELEASE_SETS.kind)
  );
  const children = { releases: [] as Release[], sets: [] as ReleaseSet[], waiting: new Set<object>() };
  for (const [namespace, listed] of Map.groupBy(entries, (entry) => entry.namespace)) {
    const sets = (await ignoreForbidden(client.list<ReleaseSet>(RELEASE_SETS, { namespace, signal })))?.items ?? [];
    const { items: releases } = await client.list<Release>(RELEASES, { namespace, signal });
    const names = new Set(listed.map(({ kind, name }) => `${kind}/${name}`));
    const ownReleases = releases.filter(({ metadata, spec }) =>
      names.has(`Release/${metadata.name}`) && spec.desiredState !== "Retired"
    );
    const ownSets = sets.filter(({ metadata, spec }) =>
      names.has(`ReleaseSet/${metadata.name}`) && !spec.items?.pullRequests &&
      !isIgnored({ metadata } as unknown as JsonObject)
    );
    const waits = new DesignedWaits(() => ({ releases, sets }));
    for (const child of [...ownReleases, ...ownSets]) if (isAtRest(waits.find(child))) children.waiting.add(child);
    children.releases.push(...ownReleases);
    children.sets.push(...ownSets);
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
