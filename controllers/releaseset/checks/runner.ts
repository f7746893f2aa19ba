/** Runs the checks that the planner asks for, and decides which result it sees. @module */
import { type CheckStatus, type ReleaseSet, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import { canonicalJson, equalJson } from "../../../shared/base/json/mod.ts";
import type { HostAllowlist } from "../../../shared/base/net/mod.ts";
import { Semaphore } from "../../../shared/base/runtime/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import type { EventRecorder } from "../../../shared/kube/controller/mod.ts";
import { sha256 } from "../../../shared/hub/mod.ts";
import type { CheckReader, CheckRequest } from "../../../shared/releaseset/steps/mod.ts";
import { Evaluation, type FindCluster } from "./evaluation.ts";
import { SecretEndpoints } from "./secret_endpoints.ts";
import { ServiceProxy, type ServiceProxyDeps } from "./service_proxy.ts";

const MAX_POLLS_PER_SET = 16;
const MAX_POLLS = 128;
/** A check stops when the planner has not read it for between one and two times this. */
const IDLE_MS = 30_000;
/** The minimum time between two results that differ only in their worst value. */
const VALUE_UPDATE_MS = 300_000;

export interface CheckRunnerDeps extends ServiceProxyDeps {
  events: EventRecorder;
  /** The hosts that the URLs in Secrets may point to. */
  hosts: HostAllowlist;
  /** Called when a result may have changed. */
  onResult(setKey: string): void;
}

interface Run {
  /** Identifies the set and the definition of the check. */
  subject: string;
  /** Identifies the soak period. */
  period: string;
  /** What a check during the soak measures. */
  measured?: { step: number; revision: string };
  evaluation: Evaluation;
  reported: CheckStatus | undefined;
  reportedAt: number;
  /** The set's sync request when the failure was first returned. A later request discards the failure. */
  failedAtSync?: string;
  wasRead: boolean;
  cancelIdle(): void;
}

interface SetRuns {
  /** The runs by step, name and revision. */
  runs: Map<string, Run>;
  polls: Semaphore;
}

export class CheckRunner {
  readonly #sets = new Map<string, SetRuns>();
  readonly #polls = new Semaphore(MAX_POLLS, { hasSpare: true });
  readonly #endpoints: SecretEndpoints;
  readonly #proxy: ServiceProxy;

  constructor(private readonly deps: CheckRunnerDeps) {
    this.#endpoints = new SecretEndpoints(deps, deps.hosts);
    this.#proxy = new ServiceProxy(deps);
  }

  /** Returns the reader for one reconcile. Reading a check starts it, and keeps it running. */
  reader(set: ReleaseSet, find: FindCluster): CheckReader {
    // The clusters of a step that has moved on say nothing about its previous revision, which a revert can bring back.
    for (const [name, { measured }] of this.#sets.get(keyOf(set))?.runs ?? []) {
      const current = measured && set.status?.steps?.[measured.step - 1]?.revision;
      if (current && current !== measured.revision) this.#stop(keyOf(set), name);
    }
    return (request) => this.#read(set, find, request);
  }

  /** Stops the checks of a set. */
  forget(setKey: string): void {
    for (const name of this.#sets.get(setKey)?.runs.keys() ?? []) this.#stop(setKey, name);
  }

  close(): void {
    for (const setKey of this.#sets.keys()) this.forget(setKey);
    this.#proxy.close();
  }

  #read(set: ReleaseSet, find: FindCluster, request: CheckRequest): CheckStatus {
    const { step, check, revision, clusters, soak } = request;
    const setKey = keyOf(set);
    const name = `${step}/${check.name}/${revision}`;
    const identity = { name: check.name, revision, digest: sha256(canonicalJson(check)).slice(0, 16) };
    const { stored: last } = request;
    const stored = last?.revision === revision && last.digest === identity.digest ? last : undefined;
    const subject = `${set.metadata.uid}/${identity.digest}`;
    const period = `${soak?.since}/${soak?.durationMs}`;

    let run = this.#sets.get(setKey)?.runs.get(name);
    if (soak && last?.state === "Failed" && last.digest === identity.digest) {
      // The planner keeps a failure for as long as the clusters run the same content, also under another revision.
      // Without the run, a later request that lacks this result evaluates the check again.
      this.#stop(setKey, name);
      return { ...last, revision };
    }
    // A failure stands until the status has it, even if the soak restarts or the cluster leaves meanwhile.
    const failure = run?.subject === subject ? run.evaluation.failure : undefined;
    const sync = set.metadata.annotations?.[SYNC_REQUESTED_AT] ?? "";
    if (failure && (run!.failedAtSync ??= sync) === sync) {
      run!.wasRead = true;
      return { ...identity, ...failure };
    }
    if (failure || run?.subject !== subject || run.period !== period) {
      this.#stop(setKey, name);
      run = {
        ...this.#start(set, name, request),
        subject,
        period,
        reported: stored,
        ...soak && { measured: { step, revision } },
      };
      this.#sets.get(setKey)!.runs.set(name, run);
    }
    run.wasRead = true;
    // Once the step has passed, only a failure matters. Until then, a pass has to come from this process.
    const status = set.status?.steps?.[step - 1];
    const isSettled = soak?.isOver && stored?.state === "Passed" && status?.passed && status.revision === revision;
    const result = run.evaluation.read(clusters, find, !isSettled && (soak?.isOver ?? false));
    return isSettled ? stored : this.#report(set, step, run, { ...identity, ...result });
  }

  #start(set: ReleaseSet, name: string, request: CheckRequest): Omit<Run, "subject" | "period" | "reported"> {
    const { clock, logger, onResult } = this.deps;
    const setKey = keyOf(set);
    const { runs, polls } = this.#sets.get(setKey) ?? { runs: new Map(), polls: new Semaphore(MAX_POLLS_PER_SET) };
    this.#sets.set(setKey, { runs, polls });
    const evaluation = new Evaluation({
      clock,
      logger: logger.with({ releaseSet: setKey, check: name }),
      namespace: set.metadata.namespace ?? "",
      endpoints: this.#endpoints,
      proxy: this.#proxy,
      onChange: () => onResult(setKey),
      // A set has only a few places in the shared queue, so the polls of another set never wait for all of its own.
      limit: (poll, signal) => polls.run(() => this.#polls.run(poll, signal, set.metadata.namespace), signal),
    }, request);
    const checkIdle = (): void => {
      const run: Run = runs.get(name);
      if (!run.wasRead) return this.#stop(setKey, name);
      run.wasRead = false;
      run.cancelIdle = clock.after(IDLE_MS, checkIdle);
    };
    return { evaluation, reportedAt: clock.monotonic(), wasRead: true, cancelIdle: clock.after(IDLE_MS, checkIdle) };
  }

  /** Returns the previous result while only the values change, and emits an event when the check cannot decide. */
  #report(set: ReleaseSet, step: number, run: Run, result: CheckStatus): CheckStatus {
    const { reported } = run;
    const { name, state, cluster, message } = result;
    const now = this.deps.clock.monotonic();
    const isSame = reported?.state === state && reported.message === message &&
      (reported.cluster === cluster || state === "Pending" || state === "Passed") &&
      (reported.worstValue !== undefined || result.worstValue === undefined);
    if (isSame && (now - run.reportedAt < VALUE_UPDATE_MS || equalJson(reported, result))) return reported;
    if (reported?.state !== state && (state === "NoData" || state === "Error")) {
      const text = `Check ${name} of step ${step} waits${cluster ? ` on cluster ${cluster}` : ""}: ${message}`;
      this.deps.events.event(set, "Warning", `Check${state}`, text);
    }
    run.reportedAt = now;
    return run.reported = result;
  }

  #stop(setKey: string, name: string): void {
    const runs = this.#sets.get(setKey)?.runs;
    runs?.get(name)?.cancelIdle();
    runs?.get(name)?.evaluation.stop();
    runs?.delete(name);
    if (runs?.size === 0) this.#sets.delete(setKey);
  }
}
