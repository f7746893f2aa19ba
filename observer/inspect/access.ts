/** Connects to a Release's target cluster with its ServiceAccount and Grant. @module */
import type { LiveKey } from "../../shared/api/live/mod.ts";
import type { Release, ReleaseInventory } from "../../shared/api/mod.ts";
import type { Clock, Semaphore } from "../../shared/base/runtime/mod.ts";
import { impersonation } from "../../shared/cluster/apply/mod.ts";
import { formatObjectPath } from "../../shared/cluster/diff/mod.ts";
import type { ReadTarget } from "../../shared/cluster/inspect/mod.ts";
import {
  getReleaseTarget,
  type GrantDeps,
  type Target,
  type Targets,
  withClient,
} from "../../shared/cluster/target/mod.ts";
import { failure, type Informer, type KubeClient, type StatusError } from "../../shared/kube/client/mod.ts";
import { limitClient } from "./limits.ts";
import type { MaskLoader } from "./masks.ts";

export interface InspectDeps extends GrantDeps {
  /** The client for Convoy's API server. */
  client: KubeClient;
  clock: Clock;
  targets: Targets;
  releases: Informer<Release>;
  inventories: Informer<ReleaseInventory>;
  loadMasks: MaskLoader;
}

/** The inputs of one request. */
export interface Inspection extends InspectDeps {
  release: Release;
  inventory: ReleaseInventory | undefined;
  /** The target as the loops see it. The code that they share selects the identity of each request. */
  target: Target;
  /** The target on which every read is sent as the Release's ServiceAccount. */
  reader: ReadTarget;
  signal: AbortSignal;
}

/** @throws TargetError if the Cluster is not granted, missing, suspended or misconfigured */
export async function connectForReading(
  deps: InspectDeps,
  release: Release,
  slots: Semaphore,
  signal: AbortSignal,
): Promise<Pick<Inspection, "target" | "reader">> {
  const { namespace = "" } = release.metadata;
  const limit = (target: Target): Target => withClient(target, limitClient(target.client, slots, signal, namespace));
  const shared = await getReleaseTarget(deps, release);
  const { grant, unconfined } = shared;
  const target = Object.assign(limit(shared), grant && { grant }, unconfined && { unconfined: limit(unconfined) });
  const { client } = target;
  const as = impersonation(release);
  const reader = withClient(target, {
    ...client,
    get: (r, key, options) => client.get(r, key, { ...options, ...as }),
    list: (r, options) => client.list(r, { ...options, ...as }),
    stream: (r, key, options) => client.stream!(r, key, { ...options, ...as }),
  });
  return { target, reader };
}

/** The error for an object that does not exist, and equally for one that the Release does not own. */
export function notOwned({ metadata }: Release, key: LiveKey): StatusError {
  const message = `${formatObjectPath(key)} does not exist or does not belong to Release ${metadata.name}`;
  return failure(404, "NotFound", message, { name: key.name, group: key.group, kind: key.kind });
}
