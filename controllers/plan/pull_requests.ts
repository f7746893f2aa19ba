/** Keeps a current Plan for each open pull request of a GitRepository. @module */
import {
  API_VERSION,
  getPullRequests,
  type GitRepository,
  parseCommit,
  type Plan,
  PLANS,
  PULL_REQUEST_PLAN_PREFIX,
} from "../../shared/api/mod.ts";
import {
  listPullRequestPlans,
  PLAN_BASE,
  PLAN_INPUTS,
  PLAN_SEQUENCE,
  readPlanSequence,
} from "../../shared/api/plan/mod.ts";
import { ignoreReasons } from "../../shared/kube/client/mod.ts";
import type { Action } from "../../shared/kube/controller/mod.ts";
import type { RoleContext } from "../../shared/role/mod.ts";
import { truncateName } from "../../shared/hub/mod.ts";
import { digestBaseInputs, digestReaders, listReaders } from "./base_inputs.ts";
import { isUnrendered } from "./predict/existing_failures.ts";
import { deletePlan } from "./reconcile.ts";
import { readReason } from "./status.ts";

/** Annotation: a digest of the Releases and sets that read the repository when the Plan was created. */
const KNOWN_READERS = "convoy.kumodo.io/plan-readers";
/**
 * Annotation: a digest of the Releases that read the repository, and that could not be fetched or rendered when the
 * Plan was created.
 */
const KNOWN_FAILURES = "convoy.kumodo.io/plan-failures";
/** Annotation: how many consecutive Plans before this one had a transient failure. */
const RETRIES = "convoy.kumodo.io/plan-retries";
/** Annotation: how many consecutive Plans before this one were superseded soon after they had finished, or earlier. */
const STREAK = "convoy.kumodo.io/plan-streak";

const MIN_PAUSE_MS = 10_000;
const MAX_PAUSE_MS = 3_600_000;
/** A pause lasts at least this multiple of the Plan's duration, which includes its time in the queue. */
const PAUSE_FACTOR = 4;
const MAX_STREAK = 5;

interface Renewal {
  /** The ms until the next Plan is due. */
  delay: number;
  streak: number;
}

const NEVER: Renewal = { delay: Infinity, streak: 0 };
const IMMEDIATELY: Renewal = { delay: 0, streak: 0 };

/** What a Plan depends on in addition to its head commit. */
interface Basis {
  base: string;
  readers: string;
  failures: string;
}

interface PlanRequest extends Basis {
  inputs: string | undefined;
  number: number;
  commit: string;
  retries: number;
  streak: number;
  sequence: number;
}

/** @param plans the Plans that were created for the repository's pull requests */
export async function reconcilePullRequests(
  ctx: RoleContext,
  repository: GitRepository | undefined,
  plans: readonly Plan[],
  signal: AbortSignal,
): Promise<Action> {
  const listing = getPullRequests(repository);
  if (repository?.spec.pullRequests && !listing) return { await: "change" };
  const base = parseCommit(repository?.status?.artifact?.revision) ?? "";
  const heads = [...listing?.mergeQueue ?? [], ...listing?.items ?? []];
  const readers = heads.length > 0 ? listReaders(ctx, repository!) : { releases: [], sets: [] };
  const failures = digestReaders({ releases: readers.releases.filter(isUnrendered), sets: [] });
  const basis = { base, readers: digestReaders(readers), failures };
  let inputs: Promise<string | undefined> | undefined;
  const needed = new Set<Plan | undefined>();
  let after = Infinity;
  for (const { number, commit } of heads) {
    const all = listPullRequestPlans(plans, repository!, number);
    const ofHead = all.filter(({ spec }) => spec.ref === commit);
    const [newest] = ofHead;
    // The last result stays readable while its successor is in progress.
    needed.add(newest).add(ofHead.find(({ status }) => status?.result));
    const { delay, streak } = newest ? scheduleRenewal(newest, basis, ctx.clock.now()) : IMMEDIATELY;
    if (delay > 0) after = Math.min(after, delay);
    else {
      const retries = newest && isTransient(newest) ? readRetries(newest) + 1 : 0;
      const sequence = all[0] ? readPlanSequence(all[0]) + 1 : 1;
      inputs ??= digestBaseInputs(ctx, repository!, readers);
      const request = { ...basis, inputs: await inputs, number, commit, retries, streak, sequence };
      await createPlan(ctx, repository!, request, signal);
    }
  }
  for (const plan of plans) if (!needed.has(plan)) await deletePlan(ctx, plan, signal);
  return after === Infinity ? { await: "change" } : { after };
}

function isTransient(plan: Plan): boolean {
  return readReason(plan) === "TransientFailure";
}

function readRetries({ metadata }: Plan): number {
  return Number(metadata.annotations?.[RETRIES]) || 0;
}

function readStreak({ metadata }: Plan): number {
  return Number(metadata.annotations?.[STREAK]) || 0;
}

/**
 * The successor of a Plan can withdraw its commit status, so it starts immediately. Two exceptions give a pull request a result
 * under frequent commits: a Plan in progress finishes first, and one in a series of renewals stands for a while.
 */
function scheduleRenewal(plan: Plan, { base, readers, failures }: Basis, now: number): Renewal {
  const { metadata, status } = plan;
  if (!status?.completionTime) return NEVER;
  const hasNewBase = base !== "" && base !== status.baseCommit && base !== metadata.annotations?.[PLAN_BASE];
  // Plan again when the set of failing Releases changes, because a broken application can be repaired outside Git, for
  // example by creating a Secret. The timed retries do not cover this, because they are only for transient failures.
  const mayBeRepaired = status.verdict === "Unavailable" && !isTransient(plan) &&
    failures !== metadata.annotations?.[KNOWN_FAILURES];
  const hasMoved = hasNewBase || mayBeRepaired || readers !== metadata.annotations?.[KNOWN_READERS];
  if (!hasMoved && !isTransient(plan)) return NEVER;
  const completed = Date.parse(status.completionTime);
  const age = now - completed;
  // The clock was set back, so the age of the Plan is unknown.
  if (age < 0) return IMMEDIATELY;
  const streak = readStreak(plan);
  const duration = completed - Date.parse(metadata.creationTimestamp!);
  const backoff = MIN_PAUSE_MS * 2 ** (hasMoved ? streak : readRetries(plan));
  const pause = Math.min(MAX_PAUSE_MS, Math.max(backoff, PAUSE_FACTOR * duration));
  return {
    delay: hasMoved && streak === 0 ? 0 : pause - age,
    streak: hasMoved && age < 2 * pause ? Math.min(streak + 1, MAX_STREAK) : 0,
  };
}

async function createPlan(
  ctx: RoleContext,
  repository: GitRepository,
  request: PlanRequest,
  signal: AbortSignal,
): Promise<void> {
  const { number, commit, base, readers, failures, inputs, retries, streak, sequence } = request;
  const { namespace = "", name } = repository.metadata;
  const metadata = {
    namespace,
    name: truncateName(`${PULL_REQUEST_PLAN_PREFIX}${name}-${number}-${commit.slice(0, 7)}-${sequence}`, 253),
    annotations: {
      [PLAN_SEQUENCE]: `${sequence}`,
      [PLAN_BASE]: base,
      [KNOWN_READERS]: readers,
      [KNOWN_FAILURES]: failures,
      ...(inputs && { [PLAN_INPUTS]: inputs }),
      [RETRIES]: `${retries}`,
      [STREAK]: `${streak}`,
    },
  };
  const spec = { source: { name }, ref: commit, pullRequest: number };
  // AlreadyExists means that the cache is behind.
  await ignoreReasons(
    ctx.client.create<Plan>(PLANS, { apiVersion: API_VERSION, kind: PLANS.kind, metadata, spec }, { signal }),
    "AlreadyExists",
  );
}
