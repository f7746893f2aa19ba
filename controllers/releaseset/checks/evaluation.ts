/** Evaluates one check for one revision on the clusters of a step. @module */
import {
  compileHttpRule,
  compileValueRule,
  expandQuery,
  getCheckTiming,
  PassError,
  type ValueRule,
} from "../../../shared/api/checks/mod.ts";
import type { CheckStatus, Cluster } from "../../../shared/api/mod.ts";
import { ExpressionError, hasSetExpression } from "../../../shared/api/releaseset/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { readClusterFacts } from "../../../shared/releaseset/resolve/mod.ts";
import type { CheckRequest } from "../../../shared/releaseset/steps/mod.ts";
import { HttpProbe } from "./http_probe.ts";
import { Poller, type PollerOptions } from "./poller.ts";
import { CheckError, formatValue, type Outcome, type Probe, type ProbeSettings } from "./probe.ts";
import { PrometheusProbe } from "./prometheus_probe.ts";
import type { SecretEndpoints } from "./secret_endpoints.ts";
import type { CheckTarget, ServiceProxy } from "./service_proxy.ts";

/** The first of these states that any cluster has is the state of the check. */
const PRECEDENCE: readonly Outcome["state"][] = ["Failed", "Error", "NoData", "Pending", "Passed"];

export type FindCluster = (name: string) => CheckTarget | undefined;
export type CheckResult = Omit<CheckStatus, "name" | "revision" | "digest">;

export interface EvaluationDeps extends Omit<PollerOptions, "settings"> {
  clock: Clock;
  /** The namespace of the ReleaseSet. */
  namespace: string;
  endpoints: SecretEndpoints;
  proxy: ServiceProxy;
}

interface Finding {
  outcome: Outcome;
  cluster?: string | undefined;
  query?: string | undefined;
}

/** One request that is repeated. Clusters share it if their query and its endpoint are the same. */
interface Source {
  poller: Poller;
  cluster: string | undefined;
  query: string | undefined;
  target: CheckTarget | undefined;
}

export class Evaluation {
  readonly #settings: ProbeSettings;
  readonly #queries = new WeakMap<Cluster, string>();
  #sources = new Map<string, Source>();
  #valueRule: ValueRule | undefined;

  constructor(private readonly deps: EvaluationDeps, { check, soak }: CheckRequest) {
    const timing = getCheckTiming(check, soak?.durationMs);
    this.#settings = { ...timing, check, clock: deps.clock, start: soak && soak.since + timing.delayMs };
  }

  /** The result if a check during the soak has failed, also on a cluster that has left the step since. */
  get failure(): CheckResult | undefined {
    if (this.#settings.start === undefined) return undefined;
    const failed = this.#sources.values().find(({ poller }) => poller.outcome.state === "Failed");
    return failed && toResult({ ...failed, outcome: failed.poller.outcome });
  }

  /** Starts and stops pollers to match the clusters, and returns the worst of their results. */
  read(clusters: readonly string[], find: FindCluster, isOver: boolean): CheckResult {
    const { prometheus } = this.#settings.check;
    const isPerCluster = prometheus?.service !== undefined || hasSetExpression(prometheus?.query);
    const sources = new Map<string, Source>();
    let worst: Finding | undefined;
    for (const cluster of isPerCluster ? clusters : [undefined]) {
      let finding: Finding;
      try {
        const { poller, query } = this.#ensureSource(cluster, find, sources);
        poller.setOver(isOver);
        finding = { outcome: poller.outcome, cluster, query };
      } catch (error) {
        if (![CheckError, ExpressionError, PassError].some((type) => error instanceof type)) throw error;
        finding = { outcome: { state: "Error", message: (error as Error).message }, cluster };
      }
      if (!worst || this.#isWorse(finding.outcome, worst.outcome)) worst = finding;
    }
    for (const [key, { poller }] of this.#sources) if (!sources.has(key)) poller.stop();
    this.#sources = sources;
    return worst ? toResult(worst) : { state: "NoData", message: "The step has no cluster to query" };
  }

  stop(): void {
    for (const { poller } of this.#sources.values()) poller.stop();
  }

  #ensureSource(cluster: string | undefined, find: FindCluster, sources: Map<string, Source>): Source {
    const { prometheus } = this.#settings.check;
    const target = cluster === undefined ? undefined : find(cluster);
    if (cluster !== undefined && !target) throw new CheckError("The Cluster does not exist");
    const query = target ? this.#expandQuery(target.cluster) : prometheus?.query;
    const key = prometheus?.service ? `${cluster}/${query}` : query ?? "";
    const source: Source = sources.get(key) ?? this.#sources.get(key) ?? {
      poller: new Poller(this.#createProbe(query, () => source.target!), { ...this.deps, settings: this.#settings }),
      cluster,
      query,
      target,
    };
    source.target = target;
    sources.set(key, source);
    return source;
  }

  #expandQuery(cluster: Cluster): string {
    const { query } = this.#settings.check.prometheus!;
    if (!hasSetExpression(query)) return query;
    return this.#queries.getOrInsertComputed(
      cluster,
      () => expandQuery(query, readClusterFacts(this.deps.namespace, cluster)),
    );
  }

  #createProbe(query: string | undefined, getTarget: () => CheckTarget): Probe {
    const { namespace, endpoints, proxy } = this.deps;
    const { prometheus, http, pass } = this.#settings.check;
    if (http) {
      const secret = { namespace, name: http.secretRef.name };
      return new HttpProbe(this.#settings, compileHttpRule(pass), (signal) => endpoints.get(secret, signal));
    }
    if (!prometheus) throw new CheckError("The check needs prometheus or http");
    const get = prometheus.service
      ? proxy.connectPrometheus(prometheus.service, getTarget)
      : endpoints.connectPrometheus({ namespace, name: prometheus.secretRef!.name });
    return new PrometheusProbe(this.#settings, this.#valueRule ??= compileValueRule(pass), query!, get);
  }

  #isWorse(outcome: Outcome, other: Outcome): boolean {
    if (outcome.state !== other.state) return PRECEDENCE.indexOf(outcome.state) < PRECEDENCE.indexOf(other.state);
    // The cluster of a problem must not change with the values, because each change is written to the status.
    if (!["Pending", "Passed"].includes(outcome.state) || outcome.worstValue === undefined) return false;
    return other.worstValue === undefined || this.#valueRule!.isWorse(outcome.worstValue, other.worstValue);
  }
}

function toResult({ outcome: { state, message, worstValue }, cluster, query }: Finding): CheckResult {
  return {
    state,
    ...(cluster === undefined ? {} : { cluster }),
    ...(message === undefined ? {} : { message }),
    ...(query === undefined ? {} : { query }),
    ...(worstValue === undefined ? {} : { worstValue: formatValue(worstValue) }),
  };
}
