import { type Cluster, CLUSTERS } from "../../api/mod.ts";
import { type InformerFactory, keyOf, type KubeObject } from "../../kube/client/mod.ts";
import type { Logger } from "../../base/runtime/mod.ts";
import { type ConnectionOptions, formatClusterName } from "./connection.ts";
import { type TargetChangeHandler, TargetError, type Targets } from "./contract.ts";
import { findHubCluster } from "./hub.ts";
import { ManagedFieldsPool } from "./managed_fields_pool.ts";
import { SecretWatch } from "./secret_watch.ts";
import { ClusterTarget, type TargetOptions } from "./target.ts";

export interface TargetsOptions
  extends ConnectionOptions, Partial<Pick<TargetOptions, "maxInFlight" | "idleMs" | "lostGraceMs">> {
  informers: InformerFactory;
  logger: Logger;
  /** Closes all targets when aborted. */
  signal: AbortSignal;
}

/** Creates the registry of targets. Each target connects on first use. */
export function createTargets(options: TargetsOptions): Targets {
  const informer = options.informers.for<Cluster>(CLUSTERS);
  const targets = new Map<string, ClusterTarget>();
  const handlers = new Set<TargetChangeHandler>();
  const gauge = options.metrics?.gauge("convoy_target_reachable", "Whether the cluster is reachable (1) or not (0)", [
    "cluster",
  ]);
  const expiry = options.metrics?.gauge(
    "convoy_target_credentials_expiration_timestamp_seconds",
    "Unix time at which the credentials for the cluster expire",
    ["cluster"],
  );
  const concurrency = options.metrics?.gauge(
    "convoy_target_concurrency_limit",
    "Current limit on concurrent requests to the cluster",
    ["cluster"],
  );
  const managedFields = new ManagedFieldsPool();
  const abort = new AbortController();
  const onStop = () => close();
  options.signal.addEventListener("abort", onStop, { once: true });

  const notify: TargetChangeHandler = (key, reachable, removed) => {
    gauge?.set(reachable && !targets.get(key)?.isRejected ? 1 : 0, { cluster: key });
    for (const handler of [...handlers]) {
      try {
        handler(key, reachable, removed);
      } catch (error) {
        options.logger.error("Target change handler failed", error, { cluster: key });
      }
    }
  };
  const secrets = new SecretWatch({ ...options, signal: abort.signal }, (secretKey, isInitial) => {
    for (const target of targets.values()) {
      if (target.usesSecret(secretKey) && !(isInitial && target.reachable)) notify(target.key, true);
    }
  });
  const drop = (key: string) => {
    targets.get(key)?.close(new TargetError("ClusterNotFound", `${formatClusterName(key)} does not exist`));
    targets.delete(key);
  };
  const removeHandler = informer.addHandler({
    onAdd: (cluster) => notify(keyOf(cluster), true),
    onUpdate(old, cluster) {
      if (old.metadata.generation === cluster.metadata.generation) return;
      const key = keyOf(cluster);
      if (cluster.spec.suspend) targets.get(key)?.disconnect();
      notify(key, !cluster.spec.suspend && (targets.get(key)?.reachable ?? true));
    },
    onDelete(cluster) {
      const key = keyOf(cluster);
      drop(key);
      const { namespace = "" } = cluster.metadata;
      if (!targets.keys().some((other) => other.startsWith(`${namespace}/`))) secrets.stop(namespace);
      notify(key, false, true);
      for (const metric of [gauge, expiry, concurrency]) metric?.remove({ cluster: key });
    },
  });

  function ensureTarget(key: string, hub?: Cluster): ClusterTarget {
    // Nothing would close a target that is created after its Cluster was removed.
    if (!hub && !informer.get(key)) {
      throw new TargetError(
        "ClusterNotFound",
        `${formatClusterName(key)} does not exist; create it, or correct the name`,
      );
    }
    let target = targets.get(key);
    if (!target) {
      target = new ClusterTarget(key, {
        ...options,
        logger: options.logger.with({ cluster: key }),
        secrets,
        managedFields,
        cluster: () => hub ?? informer.get(key),
        onLimit(limit) {
          if (hub ?? informer.get(key)) concurrency?.set(limit, { cluster: key });
        },
        onReachable(reachable) {
          if (reachable) options.logger.info("Cluster is reachable again", { cluster: key });
          else options.logger.info("Cluster is unreachable", { cluster: key });
          notify(key, reachable);
        },
        onAuthenticationChange: () => notify(key, target!.reachable),
        onReplaced(replacement) {
          options.logger.info("Cluster was replaced", { cluster: key, answers: replacement });
          notify(key, true);
        },
      });
      targets.set(key, target);
    }
    return target;
  }

  function close(): void {
    options.signal.removeEventListener("abort", onStop);
    removeHandler();
    abort.abort(new DOMException("The connections to the target clusters were closed", "AbortError"));
    for (const target of targets.values()) {
      target.close(new TargetError("ClusterUnreachable", `${target.name}: Convoy is stopping`));
    }
    targets.clear();
    handlers.clear();
  }

  return {
    async get(namespace, cluster) {
      const key = `${namespace}/${cluster}`;
      abort.signal.throwIfAborted();
      if (!informer.synced) await informer.whenSynced(options.signal);
      const hub = findHubCluster(namespace, cluster);
      const target = ensureTarget(key, hub);
      await target.current();
      return target;
    },
    onChange(handler) {
      const subscription: TargetChangeHandler = (...change) => handler(...change);
      handlers.add(subscription);
      return () => void handlers.delete(subscription);
    },
    async probe(object: KubeObject) {
      const cluster = object as Cluster;
      const key = keyOf(cluster);
      if (cluster.spec.suspend) throw new TargetError("Suspended", `${formatClusterName(key)} is suspended`);
      const target = ensureTarget(key);
      try {
        return await target.probe(cluster);
      } finally {
        if (target.expiry && targets.has(key)) expiry?.set(target.expiry.notAfter / 1000, { cluster: key });
        else expiry?.remove({ cluster: key });
      }
    },
    getExpiry: (key) => targets.get(key)?.expiry,
    close,
  };
}
