/** Waits for the rollout of a Release, and of the Releases that it manages. @module */
import { isRenderName, matchesRevision, type Release } from "../../shared/api/mod.ts";
import { type Descendants, hasIgnoredHealth, listDescendants } from "./family.ts";
import { listFileInputs, listInputs, mayBeRepaired, readSelectedProgress } from "../../shared/api/state/mod.ts";
import { keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { checkChildren } from "./children.ts";
import { evaluateRolloutWait, type Expectation } from "./evaluate.ts";
import { type PollOptions, type Progress, rereadRelease } from "./poll.ts";
import { addEarlierCommits, addUnrecordedCommits, readSources, type Sources } from "./sources.ts";
import { type Observation, pollWithValues, selectReaders } from "./suppliers.ts";
import { readWarnings } from "./warnings.ts";
import { createWaveReporter } from "./waves.ts";

/** The time that the health loop gets to notice that a sync has undone manual changes, which starts no rollout. */
const REASSESS_MS = 2_000;
/** The time that degraded objects get to recover after such a sync. */
const RECOVER_MS = 15_000;

/** Waits for the rollout and returns the Release. @throws Error with the cause of a failure or timeout */
export async function waitForRollout(
  client: KubeClient,
  release: Release,
  options: Expectation & PollOptions & {
    report?(text: string): void;
    /** Warnings then name the Release, because the user has named only its set. */
    isSetMember?: boolean;
    /** Does not wait for the suppliers of values. */
    skipsValues?: boolean;
    /** Returns a result that replaces the evaluation of the rollout. */
    evaluateFirst?(release: Release): Progress<Release> | undefined;
  },
): Promise<Release> {
  const reportWaves = options.report && createWaveReporter(options.report);
  const undoesDrift = options.isSynced && findCondition(release.status?.conditions, "InSync")?.status === "False";
  const confirmed = new Set<string | undefined>();
  let wasAttempted = false;
  let rolledOutAt: number | undefined;
  let descendants: Descendants | undefined;
  const { revision, clock } = options;
  const evaluate = async (signal: AbortSignal): Promise<Progress<{ warnings: string[] }>> => {
    // The sources are read first, so the Release's status is never older than what it is compared with.
    const { generation } = release.metadata;
    const sources = await readSources(client, release, signal);
    const stale: string[] = [];
    release = await rereadRelease(client, release, signal, (text) => stale.push(text));
    reportWaves?.(release);
    if (release.metadata.generation !== generation) return { pending: "the Release's spec has changed" };
    release = await addUnrecordedCommits(client, release, sources, { signal, revision });
    const isAttempted = revision !== undefined &&
      listInputs(release, sources.generators).some(({ image, selected }) =>
        !image && matchesRevision(selected, revision)
      );
    wasAttempted ||= isAttempted;
    const seen = revision === undefined || isAttempted
      ? release
      : await addEarlierCommits(client, release, sources, { signal });
    const checkFamily = async () => {
      descendants = await listDescendants(client, seen, signal);
      return await checkChildren(client, seen, descendants, sources, {
        expected: revision,
        confirmed,
        now: clock.now(),
        signal,
      });
    };
    const replaced = options.evaluateFirst?.(release);
    const result = replaced ??
      evaluateRolloutWait(seen, sources, { ...options, wasAttempted: wasAttempted && !isAttempted });
    if ("failed" in result && !replaced && awaitsRepair(release, sources)) {
      const family = await checkFamily();
      return "children" in family ? { pending: result.failed, failsIfLasting: result.failed } : family;
    }
    if (!("done" in result)) return result;
    const family = replaced || !release.spec.hub ? { children: [], waits: [] } : await checkFamily();
    if (!("children" in family)) return family;
    const { children, waits } = family;

    const unhealthy = [release, ...children].map(checkHealth).find(Boolean);
    rolledOutAt ??= options.clock.monotonic();
    if (undoesDrift && options.clock.monotonic() - rolledOutAt < (unhealthy ? RECOVER_MS : REASSESS_MS)) {
      return { pending: unhealthy?.pending ?? "the health of the corrected objects is being assessed" };
    }
    if (unhealthy) return unhealthy;
    return { done: { warnings: [sources.pauseWarning ?? [], stale, waits, readWarnings(release, children)].flat() } };
  };
  // A request, such as a rollback, is not about a commit.
  const needsValues = !options.skipsValues && !options.evaluateFirst &&
    !isRenderName(revision ?? "");
  const observe = async (signal: AbortSignal): Promise<Observation<{ warnings: string[] }>> => {
    const progress = await evaluate(signal);
    const readers = needsValues && !release.status?.pin ? listReaders(release, descendants) : [];
    // A child may have been read before a sibling changed its source.
    return {
      progress,
      readers: descendants || readers.length > 0 ? readers : undefined,
      isParent: descendants !== undefined,
    };
  };
  const { warnings } = await pollWithValues(client, observe, options);
  const subject = options.isSetMember ? `Release ${keyOf(release)}: ` : "";
  for (const text of new Set(warnings)) options.report?.(`warning: ${subject}${text}`);
  return release;
}

function listReaders(
  root: Release,
  { releases, sets }: Descendants = { releases: [], sets: [], uninstalls: [] },
): Release[] {
  const children = releases.map(({ object }) => object).filter((child) => !hasIgnoredHealth(child));
  return [
    ...new Set([
      ...selectReaders([root, ...children]),
      ...sets.flatMap(({ members, object }) => selectReaders(members, object)),
    ]),
  ];
}

function awaitsRepair(release: Release, { states }: Sources): boolean {
  const source = states.get(listFileInputs(release)[0]!.label);
  return readSelectedProgress(release).state === "Failed" && mayBeRepaired(release, source?.object);
}

/** Returns undefined unless the Release is degraded or progressing. `Healthy` can be older than a repair, so a failure must last. */
export function checkHealth({ metadata, status }: Release): Extract<Progress<never>, { pending: string }> | undefined {
  const healthy = findCondition(status?.conditions, "Healthy");
  if (healthy?.status !== "False" && healthy?.reason !== "Progressing") return undefined;
  const pending = `Release "${metadata.name}" is not healthy: ${healthy.reason}: ${healthy.message}`;
  return healthy.status === "False" ? { pending, failsIfLasting: pending } : { pending };
}
