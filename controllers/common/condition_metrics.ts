/**
 * Exports conditions as metrics. The label names avoid `namespace`, `cluster` and `release`, which Prometheus
 * installations commonly attach to every series of a target.
 * @module
 */
import type { Release } from "../../shared/api/mod.ts";
import {
  listConditions,
  listStateWords,
  readReleaseState,
  readStaleness,
  summarizeRelease,
} from "../../shared/api/state/mod.ts";
import type { Metrics } from "../../shared/base/runtime/mod.ts";
import type { Condition, Informer, KubeObject } from "../../shared/kube/client/mod.ts";
import type { HeartbeatMonitor } from "../../shared/status/heartbeat/mod.ts";

type WithConditions = KubeObject & { status?: { conditions?: Condition[] | undefined } | undefined };

/** Exports the conditions and states of Releases until the returned function is called. Stale conditions are exported as Unknown. */
export function exportReleaseConditions(
  metrics: Metrics,
  informer: Informer<Release>,
  heartbeats?: HeartbeatMonitor,
): () => void {
  const gauge = metrics.gauge(
    "convoy_release_condition",
    "Current status and reason of each condition of a Release. The value is always 1",
    ["release_namespace", "release_name", "target_cluster", "type", "status", "reason"],
  );
  const stateGauge = metrics.gauge(
    "convoy_release_state",
    "Overall state of a Release, and each of its flags, such as Stopped, Pinned or Behind. The value is always 1",
    ["release_namespace", "release_name", "target_cluster", "state"],
  );
  const getStaleness = (release: Release) => readStaleness((loop) => heartbeats?.describeStale(loop, release));
  const collect = () => {
    const stopConditions = gauge.collect(() => informer.list(), (release) => {
      const stale = getStaleness(release);
      const shown = { ...release, status: { conditions: listConditions(release) } };
      return conditionLabels(shown, releaseLabels(release)).map((labels) =>
        stale[labels.type!] ? { ...labels, status: "Unknown", reason: "Stale" } : labels
      );
    });
    const stopStates = stateGauge.collect(() => informer.list(), (release) => {
      const words = listStateWords(summarizeRelease(readReleaseState(release, getStaleness(release))));
      return words.map((state) => ({ ...releaseLabels(release), state }));
    });
    return () => {
      stopConditions();
      stopStates();
    };
  };
  let stop = collect();
  // A collector caches the series of each unchanged Release, so it is replaced.
  const removeHandler = heartbeats?.onChange(() => {
    stop();
    stop = collect();
  });
  return () => {
    removeHandler?.();
    stop();
  };
}

/** Exports the conditions of any other kind until the returned function is called. */
export function exportConditions<T extends KubeObject>(metrics: Metrics, informer: Informer<T>): () => void {
  const gauge = metrics.gauge(
    "convoy_object_condition",
    "Current status and reason of each condition of a Cluster, source, ReleaseSet or Notification. The value is always 1",
    ["kind", "object_namespace", "object_name", "type", "status", "reason"],
  );
  return gauge.collect(() => informer.list(), (object) =>
    conditionLabels(object, {
      kind: informer.resource.kind,
      object_namespace: object.metadata.namespace ?? "",
      object_name: object.metadata.name,
    }));
}

function releaseLabels({ metadata, spec }: Release): Record<string, string> {
  return {
    release_namespace: metadata.namespace ?? "",
    release_name: metadata.name,
    target_cluster: spec.cluster.name,
  };
}

function conditionLabels(object: WithConditions, labels: Record<string, string>): Record<string, string>[] {
  return (object.status?.conditions ?? []).map(({ type, status, reason }) => ({ ...labels, type, status, reason }));
}
