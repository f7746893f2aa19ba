/** Requests the subresources that show a Release's live objects. @module */
import type { LiveObject, LiveTree } from "../../../shared/api/live/mod.ts";
import { RELEASES } from "../../../shared/api/mod.ts";
import type { ReleaseDiff } from "../../../shared/cluster/diff/mod.ts";
import { type KubeClient, StatusError } from "../../../shared/kube/client/mod.ts";

type Query = Record<string, string>;

export class LiveReads {
  constructor(readonly client: KubeClient, readonly namespace: string, readonly name: string) {}

  open(subresource: string, query: Query = {}, signal?: AbortSignal): Promise<AsyncIterable<string>> {
    return this.client.stream!(RELEASES, this, { subresource, query, ...(signal && { signal }) });
  }

  async text(subresource: string, query: Query = {}): Promise<string> {
    return (await Array.fromAsync(await this.open(subresource, query))).join("");
  }

  async tree(query: Query = {}): Promise<LiveTree> {
    return JSON.parse(await this.text("objects", query));
  }

  /** @param kind such as `Pod` or `Deployment.apps` */
  async object(kind: string, namespace: string, name: string): Promise<LiveObject> {
    const [first = "", ...group] = kind.split(".");
    return JSON.parse(await this.text("objects", { group: group.join("."), kind: first, namespace, name }));
  }

  async diff(query: Query = {}): Promise<ReleaseDiff & { values?: true; valuesHidden?: true; text?: string }> {
    return JSON.parse(await this.text("diff", { values: "true", ...query }));
  }
}

/** Returns the code and message of a request that must fail. */
export function describeFailure(request: Promise<unknown>): Promise<string> {
  return request.then((result) => `succeeded: ${JSON.stringify(result)}`, (error) => {
    if (!(error instanceof StatusError)) throw error;
    return `${error.code} ${error.message}`;
  });
}

/** Returns the path from its root to each node, such as `Deployment/web > ReplicaSet > Pod`. */
export function listPaths({ objects }: LiveTree): string[] {
  const paths = new Map<string, string>();
  for (const { uid, ownerUid, kind, name } of objects) {
    paths.set(uid, ownerUid ? `${paths.get(ownerUid)} > ${kind}` : `${kind}/${name}`);
  }
  return [...paths.values()].sort();
}
