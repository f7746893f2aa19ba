/**
 * Records which content has passed and failed on each cluster. A record outlasts edits of the steps, a move to another
 * step and the deletion of a Release. A revision only locates content, and many revisions give a cluster the same one.
 * @module
 */
import type { PassedContent, SetRecord, SetRevisionStatus } from "../../api/mod.ts";
import { MAX_PASSES } from "../../api/state/mod.ts";
import { sha256 } from "../../hub/mod.ts";
import type { ClusterState, PlanInput } from "./types.ts";

const MAX_UNTESTED = 16;
const DIGEST_LENGTH = 8;

export interface ClusterRecord extends Omit<SetRecord, "clusters" | "passed"> {
  /** Clusters share these lists, so they are replaced instead of changed. */
  passed: readonly PassedContent[];
  /** Describes the last pass: the digest of its Renders, then that of each workload without Pods, separated by spaces. */
  digests: string;
}

export class ClusterRecords {
  readonly #records = new Map<string, ClusterRecord>();
  readonly #views = new Map<string, Map<string, ClusterState>>();

  constructor(
    private readonly input:
      & Pick<PlanInput, "progress" | "observe" | "formerClusters">
      & Partial<Pick<PlanInput, "spec">>,
  ) {
    for (
      const { clusters, step, joined, passed = [], unproven, rolledBack, failure, hold } of input.progress.records ?? []
    ) {
      for (const [name, digests] of Object.entries(clusters)) {
        this.#records.set(name, { step, joined, passed, unproven, rolledBack, failure, hold, digests });
      }
    }
  }

  get(cluster: string): ClusterRecord {
    let record = this.#records.get(cluster);
    if (record) return record;
    record = { passed: [], digests: "", joined: this.input.progress.revisions[0]!.sequence };
    this.#records.set(cluster, record);
    return record;
  }

  /** Compares a cluster with a revision. Returns undefined if that is not retained. */
  compare(cluster: string, id: string | undefined): ClusterState | undefined {
    if (id === undefined) return undefined;
    let view = this.#views.get(id);
    if (!view) {
      const isRetained = this.input.progress.revisions.some(({ revision, renderRef }) => revision === id && renderRef);
      view = new Map((isRetained ? this.input.observe(id) : []).map((state) => [state.cluster, state]));
      this.#views.set(id, view);
    }
    return view.get(cluster);
  }

  /** Compares a cluster with the content that passed on it last. */
  compareWithPassed(cluster: string): ClusterState | undefined {
    return this.compare(cluster, this.get(cluster).passed[0]?.revision);
  }

  /** Whether two revisions give the cluster the same Releases. */
  isSame(cluster: string, id: string | undefined, other: string): boolean {
    if (id === other) return true;
    const a = this.compare(cluster, id)?.members;
    const b = a && this.compare(cluster, other)?.members;
    return a !== undefined && a.length === b?.length &&
      a.every(({ item, digest }, i) => digest !== undefined && digest === b[i]!.digest && item === b[i]!.item);
  }

  /** Whether the revision has the content that passed on the cluster last. Different specs can render the same objects. */
  isProven(cluster: string, id: string): boolean {
    const { passed: [last], digests } = this.get(cluster);
    if (!last) return false;
    if (this.isSame(cluster, last.revision, id)) return true;
    const renders = digestRenders(this.compare(cluster, id));
    return renders !== undefined && digests.startsWith(renders);
  }

  /** Whether the cluster's last pass already had this template without Pods, or these deferred deletions. */
  wasAccepted(cluster: string, digest: string): boolean {
    return this.get(cluster).digests.includes(` ${digest.slice(-DIGEST_LENGTH)}`);
  }

  /** Whether the cluster has not recovered from a failure of the revision's content. */
  hasFailed(cluster: string, id: string): boolean {
    return this.isSame(cluster, this.get(cluster).failure?.revision, id);
  }

  pass(cluster: string, { revision, sequence = 0 }: SetRevisionStatus): void {
    const record = this.get(cluster);
    this.revokeAfter(cluster, sequence);
    const [last] = record.passed;
    if (!this.isProven(cluster, revision)) {
      // The content can have come with an earlier revision, whose step had not passed when this one replaced it.
      const update = this.compare(cluster, revision)?.lastUpdate?.revision;
      const origin = this.input.progress.revisions.find((other) => other.revision === update)?.sequence ?? sequence;
      const isEarlier = origin < sequence && origin > (last?.last ?? 0) && this.isSame(cluster, update, revision);
      record.passed = [
        { revision, first: isEarlier ? origin : sequence, last: sequence },
        ...record.passed.slice(0, MAX_PASSES - 1),
      ];
      record.digests = "";
    } else if (last!.last !== sequence) record.passed = record.passed.with(0, { ...last!, revision, last: sequence });
    const state = this.compare(cluster, revision);
    const renders = digestRenders(state);
    if (!renders || state!.podsUnknown && record.digests) return;
    const { members } = state!;
    const deletions = members.map(({ deferredPrune }) => deferredPrune?.digest);
    const templates = members.flatMap(({ workloads = [] }) => workloads).map((one) => one.untestedTemplate);
    const untested = [...deletions, ...templates].flatMap((digest) => digest?.slice(-DIGEST_LENGTH) ?? []);
    record.digests = [renders, ...untested.slice(0, MAX_UNTESTED)].join(" ");
  }

  /** Drops the contents that first passed after a sequence number, so that no rollback returns to them. */
  revokeAfter(cluster: string, sequence: number): void {
    const record = this.get(cluster);
    if ((record.passed[0]?.first ?? 0) <= sequence) return;
    record.passed = record.passed.filter(({ first }) => first <= sequence);
    record.digests = "";
  }

  /** Returns the stored form, in which clusters with the same history share an entry. */
  toStatus(): SetRecord[] {
    const { progress: { revisions }, spec, observe, formerClusters = [] } = this.input;
    const selected = new Set(observe(revisions[0]!.revision).map(({ cluster }) => cluster));
    const oldest = revisions.findLast(({ renderRef }) => renderRef)?.sequence ?? 0;
    const valid = new Set(revisions.flatMap(({ revision, withdrawn }) => withdrawn ? [] : revision));
    const groups = new Map<string, SetRecord>();
    for (const name of [...selected, ...formerClusters.filter((name) => this.#records.has(name)).sort()]) {
      const { step, joined = 0, passed, unproven, rolledBack, failure, hold, digests } = this.get(name);
      const text = JSON.stringify({
        step: selected.has(name) ? step : undefined,
        joined: joined > oldest ? joined : undefined,
        // Equal records must have equal text, whichever order the API server gave their keys.
        passed: passed.length > 0 ? passed.map(({ revision, first, last }) => ({ revision, first, last })) : undefined,
        unproven: unproven || undefined,
        rolledBack,
        failure: failure && { revision: failure.revision, step: failure.step, rolledBack: failure.rolledBack },
        // A hold keeps a cluster from starting the rollout of certain revisions. Drop it once the ReleaseSet no longer
        // selects the cluster, because promotion gates then no longer apply. Keep it anyway in two cases:
        // - The ReleaseSet is paused, so the cluster must start no rollout.
        // - The hold names a revision that the ReleaseSet has stopped deploying, so the cluster must not start it.
        hold: selected.has(name) || spec?.suspend || hold?.revisions.some((id) => !valid.has(id)) ? hold : undefined,
      });
      if (!groups.has(text)) groups.set(text, { clusters: {}, ...JSON.parse(text) });
      groups.get(text)!.clusters[name] = digests;
    }
    return [...groups.values()];
  }
}

/** Returns undefined unless every Release has rolled out the spec of the revision. */
function digestRenders(state: ClusterState | undefined): string | undefined {
  const names = state?.members.map(({ current, renderRef }) => current ? renderRef : undefined) ?? [];
  if (names.length === 0 || names.includes(undefined)) return undefined;
  return (names.length === 1 ? names[0]! : sha256(names.join())).slice(-DIGEST_LENGTH);
}
