/** Adds metrics to the storage and the authenticator. @module */
import type { Clock, Metrics } from "../../shared/base/runtime/mod.ts";
import type { Authenticator } from "../serving/mod.ts";
import { openStorage, type OpenStorageOptions, type Storage } from "../storage/mod.ts";

export function openInstrumentedStorage(
  url: string,
  clock: Clock,
  metrics: Metrics,
  extra: OpenStorageOptions,
): Promise<Storage> {
  const writes = metrics.counter("convoy_storage_writes_total", "Number of writes committed to storage");
  const seconds = metrics.histogram(
    "convoy_storage_commit_seconds",
    "Duration of storage transactions in seconds. One transaction can contain many writes",
    [],
    [0.0001, 0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1],
  );
  const compaction = metrics.gauge(
    "convoy_storage_compaction_failing",
    "1 if this API server's last attempt to compact etcd failed, and otherwise 0",
  );
  return openStorage(url, {
    ...extra,
    etcd: { ...extra.etcd, onCompaction: (isFailing) => compaction.set(isFailing ? 1 : 0) },
    clock,
    onCommit(count, duration) {
      writes.inc({}, count);
      seconds.observe(duration);
    },
  });
}

/** Wraps an authenticator to count its results and log why credentials were rejected. */
export function instrumentAuthenticator(
  authenticator: Authenticator,
  metrics: Metrics,
  logRejection: (reason: string) => void,
): Authenticator {
  const results = metrics.counter(
    "convoy_apiserver_authentication_total",
    "Number of authentication attempts, by result",
    ["result"],
  );
  return {
    async authenticate(credentials) {
      let reason: string | undefined;
      const result = await authenticator.authenticate({ ...credentials, onRejected: (text) => reason ??= text });
      if (result === "invalid") logRejection(reason ?? "the credential type is not recognized");
      results.inc({ result: result === "invalid" ? "invalid" : result ? "user" : "none" });
      return result;
    },
  };
}
