/** Answers the questions of a wait from the API. The API server runs these, or the CLI on a kube-apiserver. @module */
import type { Attempt } from "../api/history/mod.ts";
import { getPullRequestRef, isHash, isRenderName, type Release } from "../api/mod.ts";
import { findRollout, listFileInputs, listReferences } from "../api/state/mod.ts";
import type { Clock } from "../base/runtime/mod.ts";
import { getOwner } from "../cluster/target/mod.ts";
import { type Branch, loadBranch, MAX_COMMITS } from "../hub/unaffected/mod.ts";
import { keyOf, type KubeClient } from "../kube/client/mod.ts";
import { getFollowed, listReadSources } from "../releaseset/order/mod.ts";
import { findLastAge, listLoggedAttempts } from "./attempts.ts";
import { Changes } from "./changed.ts";
import { readCommit } from "./commit.ts";
import { addLaterCommits } from "./later_commits.ts";
import { readDirectResult } from "./results/direct_result.ts";
import { awaitPods } from "./results/settling.ts";
import type { CommitResult, CommitRow } from "./results/states.ts";
import { CommitScope } from "./scope.ts";
import { findStandIn, type StandIn } from "./stand_in.ts";
import { StoredHub } from "./stored_view.ts";
import { SupplyCheck, type SupplyLag } from "./supply/supply_check.ts";
import { type Application, formatApplication, isSet, type RelationView } from "./view.ts";

/** Limits the rows of each state, so that the size of a response does not depend on that of the fleet. */
const MAX_ROWS = 10;

export interface RevisionQuery {
  /** By default, what the sources have fetched last. */
  revision: string | undefined;
  clock: Clock;
  signal: AbortSignal;
}

export interface StandInQuery extends Omit<RevisionQuery, "clock"> {
  /** Asks for the commit's result too. A set has one for each step. */
  result?: { now: number; step?: number | undefined } | undefined;
}

export interface StandInAnswer extends StandIn {
  /** The commit's result, if the application's conditions do not describe it. */
  result?: CommitResult | undefined;
}

/** Returns undefined unless the revision is a recent commit of a branch that the application or its parent follows. */
export async function readStandIn(
  client: KubeClient,
  application: Application,
  query: StandInQuery,
): Promise<StandInAnswer | undefined> {
  if (!isHash(query.revision ?? "")) return undefined;
  const hub = new StoredHub(client, application.metadata.namespace!, query.signal);
  await hub.loadManagers(application);
  const view = hub.toView();
  const branch = await findBranch(view, application, query.revision);
  const age = branch?.findAge(query.revision);
  if (age === undefined) return undefined;
  const set = view.findSet(application);
  const standIn = findStandIn(
    new Changes(view, branch!),
    set && set.spec.strategy.commits !== "Follow" ? set : application,
    age,
    isSet(application) ? undefined : application,
  );
  if (!query.result) return standIn;
  // Also load the set's Releases if a revision with this commit has succeeded, failed or been replaced in some step.
  // Only the Releases show why the step failed or was cut short, and whether its clusters still run the commit.
  const isOpen = (attempt: Attempt): boolean =>
    attempt.results.some((result) => result === "Replaced" || result === "Failed" || result === "Succeeded") &&
    findLastAge(branch!, attempt) <= age;
  if (standIn.replacedBy && isSet(application) && listLoggedAttempts(application).some(isOpen)) {
    await hub.loadMembers(application);
  }
  const scope = new CommitScope(hub.toView(), branch, query.revision, query.result.now);
  const loaded = (isSet(application) ? scope.view.sets : scope.view.releases).get(keyOf(application)) ?? application;
  const result = readDirectResult(scope, loaded, query.result.step);
  return { ...standIn, result: result && awaitPods(scope, loaded, result) };
}

/**
 * Unless the revision is a recent commit, the rows cover all descendants, and not the parent itself. Those that the
 * newest commit has carried come first.
 * @throws StatusError if the client may not read a child
 */
export async function readFamily(
  client: KubeClient,
  parent: Release,
  { revision, clock, signal }: RevisionQuery,
): Promise<CommitRow[]> {
  const hub = new StoredHub(client, parent.metadata.namespace!, signal);
  await hub.loadAll();
  const view = hub.toView();
  const root = view.releases.get(keyOf(parent)) ?? parent;
  const branch = revision === undefined ? undefined : await findBranch(view, root, revision);
  // The version of a chart says nothing about the other charts of its registry.
  const artifact = root.spec.source.oci && listFileInputs(root)[0];
  const named = (branch || artifact) && !isRenderName(revision ?? "") ? revision : undefined;
  const known = branch && await addLaterCommits(view, branch);
  const scope = new CommitScope(view, known ?? artifact ?? await findBranch(view, root), named, clock.now());
  const isCommit = scope.age !== undefined;
  const all = await readCommit(scope, { roots: [root], hasWarnings: true });
  const rows = all!.filter(({ relation }) => isCommit || relation !== "Root");
  const listed = new Set(all!.map(({ application }) => application));
  for (
    const reader of view.listNeighbors(root.metadata.namespace!).releases.filter((one) =>
      listed.has(formatApplication(view.findSet(one) ?? one))
    )
  ) {
    const row = { application: formatApplication(reader), relation: "Supplier", state: "Unrelated" } as const;
    rows.push(...explainMissing(hub, reader).map(({ message }) => ({ ...row, message })));
  }
  rows.sort((a, b) =>
    (scope.changes?.branch.findAge(a.carriedBy) ?? MAX_COMMITS) -
    (scope.changes?.branch.findAge(b.carriedBy) ?? MAX_COMMITS)
  );
  return [...Map.groupBy(rows, ({ state }) => state).values()].flatMap((group) => group.slice(0, MAX_ROWS));
}

/**
 * Read the results of the readers afterward, so that they reflect what the suppliers have applied.
 * @param readers of one namespace
 * @throws StatusError if the client may not read that namespace or a supplier
 */
export async function readSupplyLags(
  client: KubeClient,
  readers: readonly Release[],
  { revision, clock, signal }: RevisionQuery,
): Promise<SupplyLag[]> {
  const hub = new StoredHub(client, readers[0]!.metadata.namespace!, signal);
  await hub.loadSuppliers(readers);
  const view = hub.toView();
  const checks = new Map<string, SupplyCheck>();
  const lags: SupplyLag[] = [];
  for (const reader of readers.map((one) => view.releases.get(keyOf(one)) ?? one)) {
    await clock.awaitTimeSlice?.();
    const named = revision === undefined ? undefined : await findBranch(view, reader, revision);
    const branch = named ?? await findBranch(view, reader);
    const check = checks.getOrInsertComputed(
      `${branch && keyOf(branch.repository)} ${branch === named}`,
      () => new SupplyCheck(new CommitScope(view, branch, named && revision, clock.now())),
    );
    lags.push(...await check.listLags(reader), ...explainMissing(hub, reader));
  }
  return lags;
}

/** Warns of missing values that a user could take for deployed. */
function* explainMissing(hub: StoredHub, reader: Release): Generator<SupplyLag> {
  const lag = { reader: reader.metadata.name, state: "Behind" } as const;
  for (
    const { kind, name, version, supplier = "" } of [reader, hub.findSet(reader)].flatMap((one) =>
      listReferences(one?.status)
    )
  ) {
    if (version !== "Missing") continue;
    if (hub.releases.get(supplier)?.spec.desiredState === "Retired") {
      yield { ...lag, message: `Release ${supplier} is retired, so ${kind} ${name} is missing from the values` };
    } else if (hub.isPartial) {
      yield {
        ...lag,
        message:
          `You may not list the Releases of other namespaces, one of which could create the missing ${kind} ${name}`,
      };
    }
  }
}

/** Returns the first branch of the application or of its ancestors that is known to have had the revision. */
export async function findBranch(
  view: RelationView,
  application: Application,
  revision?: string,
): Promise<Branch | undefined> {
  if (!isSet(application) && getPullRequestRef(application)) return undefined;
  const lineage = new Set([application]);
  for (const one of lineage) {
    lineage.add(view.findSet(one) ?? view.releases.get(getOwner(one)?.release ?? "") ?? one);
    const sources = isSet(one)
      ? listReadSources(one).map((source) => ({ source, recorded: false }))
      : listFileInputs(one).map(({ use, read }) => ({
        source: getFollowed(view, use),
        recorded: findRollout(one.status?.history ?? [], read, revision ?? "") !== undefined,
      }));
    for (const { source, recorded } of sources.filter(({ source }) => source.kind === "GitRepository")) {
      const repository = view.repositories.get(keyOf({ metadata: source }));
      const branch = repository?.status?.artifact && await loadBranch(view.client, repository);
      if (branch && (revision === undefined || recorded || branch.findAge(revision) !== undefined)) return branch;
    }
  }
  return undefined;
}
