/** Asks the API server about a commit, because the user may be unable to read all that decides it. A kube-apiserver cannot answer. @module */
import {
  API_VERSION,
  isHash,
  matchesRevision,
  MIN_HASH_LENGTH,
  parseCommit,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
} from "../../shared/api/mod.ts";
import { findRevisions } from "../../shared/api/state/mod.ts";
import { mapLimit } from "../../shared/base/runtime/mod.ts";
import {
  hasReason,
  ifReadable,
  ignoreForbidden,
  ignoreNotFound,
  keyOf,
  type KubeClient,
  type ObjectKey,
  type Resource,
} from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import {
  type Application,
  type CommitResult,
  type CommitRow,
  EFFECTS,
  isSet,
  type Progress,
  readFamily,
  readStandIn,
  type RevisionQuery,
  type StandInAnswer,
  type StandInQuery,
} from "../../shared/relations/mod.ts";
import { rejectKnownName } from "../common/known_name.ts";
import { poll, type PollOptions } from "./poll.ts";

/** A wait uses at most a fifth of the API server's time, however large the fleet is. */
export const PAUSE_FACTOR = 4;
export const NEEDS_USER = "The revision waits for a user";

export async function askServer<T>(
  client: KubeClient,
  application: Application,
  part: string,
  { revision, from, result, signal }: StandInQuery & { from?: string },
): Promise<T | undefined> {
  const { namespace, name } = application.metadata;
  const { plural } = isSet(application) ? RELEASE_SETS : RELEASES;
  const parameters = new URLSearchParams({ part, ...revision && { revision }, ...from && { from } });
  if (result) parameters.set("step", String(result.step ?? 0));
  const path = `/apis/${API_VERSION}/namespaces/${namespace}/${plural}/${name}/source?${parameters}`;
  return await ifReadable(client.raw<T>({ method: "GET", path, signal }));
}

/** Returns undefined unless the text is a commit that Convoy has fetched recently. */
export async function resolveCommit(
  client: KubeClient,
  application: Application,
  revision: string | undefined,
  signal: AbortSignal = new AbortController().signal,
  result?: StandInQuery["result"],
): Promise<StandInAnswer | undefined> {
  if (!isHash(revision ?? "")) return undefined;
  const query = { revision, signal, result };
  const { standIn } = await askServer<{ standIn?: StandInAnswer | null }>(client, application, "commit", query) ?? {};
  return standIn === undefined ? await ignoreForbidden(readStandIn(client, application, query)) : standIn ?? undefined;
}

/** Returns the text under which a set lists the revision that a user means. */
export async function resolveSetCommit(client: KubeClient, set: ReleaseSet, text: string): Promise<string> {
  return findRevisions(set, text).length > 0 ? text : (await resolveCommit(client, set, text))?.revision ?? text;
}

/** Returns the text under which a Release lists the Render that a user means. */
export async function resolveRenderCommit<T extends string | undefined>(
  client: KubeClient,
  key: ObjectKey,
  text: T,
): Promise<T | string> {
  const release = text && isHash(text) ? await ifReadable(client.get<Release>(RELEASES, key)) : undefined;
  const { renders = [], next } = release?.status ?? {};
  if (!release || [...renders, next].some((row) => matchesRevision(row?.revision, text!))) return text;
  return (await resolveCommit(client, release, text))?.rendered ?? text;
}

/** Reads a Release or a set. One that does not exist is awaited until the parents have applied the commit, which may add it. */
export async function awaitCreation<T extends Application>(
  client: KubeClient,
  resource: Resource,
  key: ObjectKey,
  options: Omit<PollOptions, "timeoutMessage"> & { revision: string | undefined },
): Promise<T> {
  const { revision = "" } = options;
  if (!isHash(revision)) return await client.get<T>(resource, key);
  const existing = await ignoreNotFound(client.get<T>(resource, key));
  if (existing) return existing;
  if (resource === RELEASES) await rejectKnownName({ client, namespace: key.namespace! }, key.name);
  return await poll<T>(async (signal) => {
    const query = { fieldSelector: "spec.hub.scope!=", signal };
    const list = await ignoreForbidden(client.list<Release>(RELEASES, query)) ??
      await ignoreForbidden(client.list<Release>(RELEASES, { ...query, namespace: key.namespace! }));
    const parents = await mapLimit(
      list?.items.filter(({ spec }) => spec.source.git) ?? [],
      async (parent) => ({ parent, standIn: await resolveCommit(client, parent, revision, signal) }),
    );
    const fetched = parents.filter(({ standIn }) => standIn);
    const behind = (fetched.length > 0 ? fetched : parents).find(({ standIn }) => !standIn?.isApplied);
    // The name of a set is not awaited as that of a Release.
    const isAwaited = behind && !(resource === RELEASES && await ifReadable(client.get(RELEASE_SETS, key, { signal })));
    const reading = client.get<T>(resource, key, { signal });
    const found = await (isAwaited ? ignoreNotFound(reading) : reading);
    if (found) return { done: found };
    const { reason, message } = findCondition(behind!.parent.status?.conditions, "Applied") ?? {};
    return {
      pending: `it does not exist, and Release ${
        keyOf(behind!.parent)
      } has not applied ${revision}; ${reason}: ${message}`,
    };
  }, { ...options, timeoutMessage: `${resource.kind} "${key.name}" was not created` });
}

export function describeSkipped(revision: string, title: string, { replacedBy }: StandInAnswer): string {
  const cause = replacedBy ? `was superseded by ${replacedBy}` : "has broken its parent";
  return `Revision ${revision} of ${title} ${cause}, and has no record of a rollout`;
}

/** Follows the result of a revision in the applications below a parent. */
export class FamilyWait {
  #last: { progress: Progress<Success>; validUntil: number } | undefined;
  /**
   * Maps each application to the start time of its awaited rollout. `#judge` sets this map once, when every unfinished
   * application is settling: its new Pods are ready, but are still watched for an early crash. `#judge` then ignores
   * rollouts that start later.
   */
  #settling: Map<string, string> | undefined;
  #wasOnlySettling = false;

  constructor(private readonly client: KubeClient) {}

  /** @throws Error if the user may not read a child */
  async check(parent: Release, query: RevisionQuery): Promise<Progress<Success>> {
    const { clock } = query;
    const start = clock.monotonic();
    if (this.#last && start < this.#last.validUntil) return this.#last.progress;
    const first = this.#judge(await this.#read(parent, query), query);
    if ("pending" in first) {
      this.#last = {
        progress: { pending: first.pending },
        validUntil: clock.monotonic() + PAUSE_FACTOR * (clock.monotonic() - start),
      };
      if (first.failsIfLasting) this.#last = undefined;
      return first;
    }
    // The objects are not read at one moment, so a child may have been read before another Release changed it.
    const second = this.#judge(await this.#read(parent, query), query);
    return "done" in second && !("done" in first) ? { pending: "the result has just changed" } : second;
  }

  /**
   * Computes the progress of the wait from `all`, the states of the applications under the parent Release.
   *
   * An application is settling while its new Pods are ready but Convoy still watches them for an early crash. In a busy
   * fleet, some application is always settling, so a wait without a revision might never end. Such a wait ignores newer
   * rollouts once two consecutive calls find every unfinished application settling.
   */
  #judge(all: readonly CommitRow[], { revision }: RevisionQuery): Progress<Success> {
    const awaited = this.#settling;
    const rows = all.filter(({ application, state, settling }) => {
      if (!awaited || EFFECTS[state].wait !== "Continues") return true;
      return awaited.has(application) && (settling?.oldest ?? "") <= awaited.get(application)!;
    });
    const open = rows.filter(({ state }) => EFFECTS[state].wait === "Continues");
    const isOnlySettling = open.length > 0 && open.every(({ state }) => state === "Settling");
    if (isOnlySettling && this.#wasOnlySettling && revision === undefined) {
      this.#settling ??= new Map(open.map(({ application, settling }) => [application, settling?.startedAt ?? ""]));
    }
    this.#wasOnlySettling = isOnlySettling;
    return judgeResults(rows);
  }

  async #read(parent: Release, query: RevisionQuery): Promise<CommitRow[]> {
    const { family } = await askServer<{ family?: CommitRow[] }>(this.client, parent, "family", query) ?? {};
    try {
      return family ?? await readFamily(this.client, parent, query);
    } catch (error) {
      if (!hasReason(error, "Forbidden")) throw error;
      const fix = "Ask for the role view in that namespace, or wait for each Release that you may read";
      throw new Error(
        `Cannot check the children of release "${parent.metadata.name}": ${(error as Error).message}. ${fix}`,
      );
    }
  }
}

export interface Success {
  warnings: string[];
  /** The revision of the later commit with which the awaited one was rolled out. */
  carriedBy?: string | undefined;
}

/** Turns the results of a commit into the progress of a wait. */
export function judgeResults(rows: readonly (CommitResult & Pick<CommitRow, "isParent">)[]): Progress<Success> {
  // Children are sorted first, because they name the cause more precisely than their parents.
  const byEffect = Map.groupBy(
    rows.toSorted((a, b) => Number(a.isParent ?? false) - Number(b.isParent ?? false)),
    ({ state }) => EFFECTS[state].wait,
  );
  const open = byEffect.get("Continues") ?? [];
  const failures = byEffect.get("Fails") ?? [];
  const failure = failures.find(({ state }) => state === "Failed") ?? failures[0];
  const isOpen = rows.every(({ state }) => !["Failure", "Superseded"].includes(EFFECTS[state].status));
  if ((failure?.state === "Blocked" || failure?.state === "RolledBack") && isOpen) {
    return { failed: `${failure.message}. ${NEEDS_USER}` };
  }
  if (failure) return { failed: failure.message };
  const lasting = byEffect.get("FailsIfLasting")?.find(({ isParent }) => !isParent || open.length === 0);
  if (lasting) return { pending: lasting.message, failsIfLasting: lasting.message };
  if (open[0]) return { pending: open[0].message };
  const warnings = byEffect.get("Warns")?.map(({ message }) => message) ?? [];
  return { done: { warnings, carriedBy: rows.find(({ carriedBy }) => carriedBy)?.carriedBy } };
}

/** Returns the end of a success's first line, and the line from which a script reads the commit. */
export function describeCarrier(carriedBy: string | undefined): { suffix: string; lines: string[] } {
  const commit = parseCommit(carriedBy);
  return commit
    ? { suffix: ` with ${commit.slice(0, MIN_HASH_LENGTH)}`, lines: [`commit: ${commit}`] }
    : { suffix: "", lines: [] };
}
