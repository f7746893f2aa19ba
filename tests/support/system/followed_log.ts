/** Follows a container's log through the hub, while the test supplies its text. @module */
import assert from "node:assert/strict";
import type { SimCluster } from "../../../apiserver/simcluster/mod.ts";
import { RELEASES } from "../../../shared/api/mod.ts";
import type { KubeClient, ObjectKey } from "../../../shared/kube/client/mod.ts";

export interface FollowedLog {
  /** Writes the container's output. */
  writer: WritableStreamDefaultWriter<string>;
  /** Reads to the end. Rejects if the log breaks. */
  readRest(): Promise<string>;
  /** Disconnects the client. */
  leave(): void;
  /** Resolves when the request to the target cluster has ended. */
  targetClosed: Promise<void>;
}

/** Resolves when a first line has reached the client. */
export async function followLog(
  cluster: SimCluster,
  client: KubeClient,
  release: ObjectKey,
  pod: { namespace: string; pod: string },
): Promise<FollowedLog> {
  const source = new TransformStream<string, string>();
  const writer = source.writable.getWriter();
  const closed = Promise.withResolvers<void>();
  cluster.logSource = ({ signal }) => {
    signal!.addEventListener("abort", () => closed.resolve());
    return source.readable;
  };
  writer.write("first\n");
  const leave = new AbortController();
  const query = { ...pod, follow: true };
  const log = await client.stream!(RELEASES, release, { subresource: "log", query, signal: leave.signal });
  const chunks = log[Symbol.asyncIterator]();
  assert.equal((await chunks.next()).value, "first\n");
  return {
    writer,
    readRest: async () => (await Array.fromAsync({ [Symbol.asyncIterator]: () => chunks })).join(""),
    leave: () => leave.abort(),
    targetClosed: closed.promise,
  };
}
