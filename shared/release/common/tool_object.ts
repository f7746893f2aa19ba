/**
 * Reads an Argo CD or Flux object, such as an Application, directly from its cluster. This is for decisions that cannot
 * wait until `status.toolObject` is updated.
 * @module
 */
import { clusterBucket, clusterKey, type ConvertedFrom, type ConvertSettings, type Release } from "../../api/mod.ts";
import { DEPLOYER_GROUPS, parseOrigin } from "../../api/state/mod.ts";
import { getLive } from "../../cluster/apply/mod.ts";
import { getOwner, type Target } from "../../cluster/target/mod.ts";
import { listRecordedReleases, readToolState } from "../../convert/follow/tool_state.ts";
import { hasReason, keyOf, StatusError, type Unstructured } from "../../kube/client/mod.ts";
import type { ClusterReach, Shard } from "../../role/mod.ts";
import { getTarget, type TargetDeps } from "./access.ts";
import { Blocked, catchTargetErrors } from "./blocked.ts";

type Context = TargetDeps & { shard?: Shard; signal: AbortSignal };
/** The result of a successful read. `live` is undefined if the object does not exist. */
type Reading = { live: Unstructured | undefined };

/**
 * Connects to the Cluster of the Release `reader`, with that Release's access, and runs `read`. Returns undefined if
 * that fails.
 */
export type ToolConnector = (
  reader: Release,
  read: (target: Target, signal: AbortSignal) => Promise<Reading | undefined>,
) => Promise<Reading | undefined>;

/**
 * Returns a copy of the Release that targets the Cluster on which Argo CD or Flux runs. The copy serves only to connect
 * to that Cluster with the Release's access, because the Release itself may deploy to another one.
 */
export function toToolReader(release: Release, cluster: ConvertSettings["cluster"]): Release {
  const { hub: _, ...spec } = release.spec;
  return { ...release, spec: { ...spec, cluster } };
}

/**
 * Returns connections that can reach the Cluster of `reader`. This works even if the clusters are sharded, and another
 * controller replica handles that Cluster.
 */
export async function reachToolCluster(
  ctx: ClusterReach & Pick<Context, "shard" | "signal">,
  reader: Release,
): Promise<ClusterReach> {
  const { clusters, targets, shard, signal } = ctx;
  const isOwn = !shard || shard.buckets.has(clusterBucket(clusterKey(reader)));
  return isOwn ? { clusters, targets } : await shard.reachAllClusters(signal);
}

/** Returns a {@link ToolConnector} that uses a controller's connections to the Clusters. */
export function createToolConnector(ctx: Context): ToolConnector {
  return async (reader, read) => {
    const found = await catchTargetErrors(reader, async () => {
      const reach = await reachToolCluster(ctx, reader);
      return await read(await getTarget({ ...ctx, ...reach, release: reader }), ctx.signal);
    }).catch((error) => {
      if (!(error instanceof StatusError)) throw error;
    });
    return !found || found instanceof Blocked ? undefined : found;
  };
}

/**
 * Reads the live Argo CD or Flux object from which the Release was converted. Returns undefined if it cannot be read.
 */
export async function readOrigin(
  release: Release,
  readRoot: (key: string | undefined) => Promise<Release | undefined>,
  connect: ToolConnector,
): Promise<Reading & { settings: ConvertSettings } | undefined> {
  const origin = release.spec.convertedFrom;
  const settings = origin && (await readRoot(getOwner(release)?.release))?.spec.render.convert;
  const found = settings && await readToolObject(connect, toToolReader(release, settings.cluster), origin);
  return found && { settings, ...found };
}

/**
 * Whether the cluster shows that `convoy switch` has stopped an Argo CD or Flux object. It is false if the object
 * cannot be read.
 * @param root the Release that converts the repository with this object
 * @param key the object, as `KIND NAMESPACE/NAME`
 */
export async function isStoppedOnCluster(ctx: Context, root: Release, key: string): Promise<boolean> {
  const origin = parseOrigin(key);
  const reader = toToolReader(root, root.spec.render.convert!.cluster);
  const { live } = origin && await readToolObject(createToolConnector(ctx), reader, origin) || {};
  return live !== undefined && !live.metadata.deletionTimestamp && readToolState(live) === "Stopped";
}

/**
 * Whether the annotation that `convoy switch` puts on an Argo CD or Flux object names this Release as its replacement.
 * If so, the Release may read the object's state. Otherwise, a Release that uses a Cluster through a Grant can read the
 * object only if its permissions on that Cluster allow it.
 */
export function isRecordedFor(live: Unstructured | undefined, release: Release): boolean {
  return live !== undefined && listRecordedReleases(live).includes(keyOf(release));
}

async function readToolObject(
  connect: ToolConnector,
  reader: Release,
  origin: Pick<ConvertedFrom, "kind" | "namespace" | "name">,
): Promise<Reading | undefined> {
  const group = DEPLOYER_GROUPS.get(origin.kind);
  if (!group) return undefined;
  return await connect(reader, async (target, signal) => {
    const resource = await target.resourceFor({ group, kind: origin.kind });
    if (!resource) return undefined;
    try {
      return { live: await getLive(target, resource, origin, signal) };
    } catch (error) {
      if (!target.unconfined || !hasReason(error, "Forbidden")) throw error;
      const live = await getLive(target.unconfined, resource, origin, signal);
      return isRecordedFor(live, reader) ? { live } : undefined;
    }
  });
}
