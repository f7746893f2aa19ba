/** Reads a Release's Pods and logs through the hub, or from the target cluster if the hub cannot serve them. @module */
import type { LiveTree, LogQuery } from "../../shared/api/live/mod.ts";
import { type Release, type ReleaseInventory, RELEASES } from "../../shared/api/mod.ts";
import { openLog, readTree } from "../../shared/cluster/inspect/mod.ts";
import { collectionPath, createRestMapper, hasReason } from "../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import {
  addHubError,
  connectToTarget,
  isAccessError,
  type TargetConnection,
  type TargetOptions,
} from "./connection.ts";
import { resumeLog, splitLog } from "./log_stream.ts";

export class LiveObjects implements Disposable {
  #connecting: Promise<TargetConnection> | undefined;
  #connection: TargetConnection | undefined;
  #usesHub: boolean;
  readonly #key: { namespace: string; name: string };

  constructor(
    private readonly api: ApiConnection,
    private readonly release: Release,
    private readonly options: TargetOptions,
  ) {
    this.#usesHub = !options.targetContext && !options.targetKubeconfig;
    this.#key = { namespace: api.namespace, name: release.metadata.name };
  }

  [Symbol.dispose](): void {
    this.#connection?.close();
  }

  /** @throws ClusterAccessError, StatusError, TransportError */
  async readTree(inventory: ReleaseInventory | undefined, labelSelector?: string): Promise<LiveTree> {
    const readDirectly = async (): Promise<LiveTree> => {
      const { client } = await this.#connect();
      const { resourceFor } = createRestMapper(client, { clock: this.api.clock });
      return await readTree({ client, resourceFor }, this.release, inventory, {
        labelSelector,
        trustsNames: true,
        now: this.api.clock.now(),
      });
    };
    if (!this.#usesHub) return await readDirectly();
    const { namespace, name } = this.#key;
    const query = labelSelector ? `?${new URLSearchParams({ labelSelector })}` : "";
    const path = `${collectionPath(RELEASES, namespace)}/${encodeURIComponent(name)}/objects${query}`;
    let tree: LiveTree;
    try {
      tree = await this.api.client.raw({ method: "GET", path });
    } catch (error) {
      this.#usesHub = false;
      return await fallBack(error, readDirectly);
    }
    // The hub omits what the Release only observes, and what its ServiceAccount may not read.
    if (!this.release.status?.observedSince && tree.unreadable.length === 0) return tree;
    const direct = await readDirectly().catch((error) => isAccessError(error) ? undefined : Promise.reject(error));
    if (!direct || direct.unreadable.length > tree.unreadable.length) return tree;
    this.#usesHub = false;
    return direct;
  }

  /** Opens the log of a Pod in the tree. @throws ClusterAccessError, StatusError, TransportError */
  async openLog(query: LogQuery): Promise<AsyncIterable<string>> {
    const openDirectly = async () => splitLog(await openLog((await this.#connect()).client, query));
    if (!this.#usesHub) return await openDirectly();
    const open = async (query: LogQuery) =>
      splitLog(
        await this.api.client.stream!(RELEASES, this.#key, {
          subresource: "log",
          query: { ...query, truncate: false },
        }),
      );
    try {
      return await (query.follow ? resumeLog(open, query, this.api.clock) : open(query));
    } catch (error) {
      // The cluster itself has rejected the request, for example because the container has not started.
      if (hasReason(error, "BadRequest")) throw error;
      return await fallBack(error, openDirectly);
    }
  }

  async #connect(): Promise<TargetConnection> {
    return this.#connection = await (this.#connecting ??= connectToTarget(this.api, this.release, this.options));
  }
}

async function fallBack<T>(hubError: unknown, readDirectly: () => Promise<T>): Promise<T> {
  if (!isAccessError(hubError)) throw hubError;
  try {
    return await readDirectly();
  } catch (error) {
    if (!isAccessError(error)) throw error;
    throw addHubError(error, hubError, ". To use your own credentials, pass --target-context");
  }
}
