/** Tracks the versions of the ConfigMaps and Secrets that sets reference, without caching their data. @module */
import type { Clock, Logger } from "../../../shared/base/runtime/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { DATA_RESOURCES, type DataReference, ReferenceWatches } from "../../../shared/render/inputs/mod.ts";

export interface DataWatches {
  /**
   * Replaces the list of ConfigMaps and Secrets that are watched for a set. An ID has the form `Secret/NAME` or
   * `ConfigMap/NAME`.
   */
  follow(setKey: string, ids: readonly string[]): void;
  /** Returns the object's resourceVersion, "absent" if it does not exist, or "unknown" without a working watch. */
  getVersion(namespace: string, id: string): string;
}

export function watchData(deps: { client: KubeClient; clock: Clock; logger: Logger }): DataWatches & Disposable {
  const { client, clock, logger } = deps;
  const watches = new ReferenceWatches({ clock, logger });
  const locate = (namespace: string, id: string): Parameters<typeof watches.getVersion>[0] => {
    const [kind, name] = id.split("/") as [DataReference["kind"], string];
    return { client, cluster: "", resource: DATA_RESOURCES[kind], namespace, name };
  };
  return {
    follow: (setKey, ids) => watches.follow(setKey, ids.map((id) => locate(setKey.split("/")[0]!, id))),
    getVersion: (namespace, id) => watches.getVersion(locate(namespace, id)),
    [Symbol.dispose]: () => watches.close(),
  };
}
