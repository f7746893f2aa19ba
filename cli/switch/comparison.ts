/** Decides whether a Release can take over without changing an object. @module */
import type { Release } from "../../shared/api/mod.ts";
import { readReleaseState } from "../../shared/api/state/mod.ts";
import { formatCount } from "../../shared/base/format/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { compareThroughHub, compareWithCluster, readStoredSide } from "../commands/preview/compare.ts";
import { tryOnCluster } from "../commands/preview/preview_request.ts";
import { releasePath } from "../commands/shared.ts";
import type { ApiConnection } from "../common/connect.ts";

/** The reasons of `Applied` with which `status.next` is the Render that a takeover applies. */
const READY_REASONS = ["ObserveOnly", "WaitingForSync", "WaitingForDependency"];

/** Returns why the Release is not known to match its cluster. It reads the live objects, because `InSync` can lag. */
export async function findDifference(api: ApiConnection, release: Release): Promise<string | undefined> {
  const { namespace = "", name } = release.metadata;
  const title = `Release ${keyOf(release)}`;
  const { Applied: { current: applied }, InSync: { current: inSync } } = readReleaseState(release).conditions;
  const to = release.status?.next?.renderRef;
  if (applied && !READY_REASONS.includes(applied.reason)) {
    return `${title} is not ready to take over: ${applied.reason}: ${applied.message}`;
  }
  if (!applied || !to || inSync?.status !== "True" && inSync?.status !== "False") {
    const cause = inSync ? ` (${inSync.reason}: ${inSync.message})` : "";
    return `${title} is not compared with its cluster yet${cause}. See "convoy status ${name}".`;
  }
  const hint = `See "convoy diff ${name}".`;
  if (inSync.status === "False") return `${title} differs from its cluster: ${inSync.message}. ${hint}`;
  const options = { isInventoryOnly: true, format: "text" } as const;
  const hub = await compareThroughHub(api.client, releasePath(namespace, name), { from: "live", to, ...options });
  const result = hub.result?.unknown === 0 ? hub.result : await tryOnCluster(api, release, async (cluster, signal) => {
    const side = await readStoredSide(api.client, release, to);
    return await compareWithCluster(api, cluster, release, side, { ...options, signal });
  });
  if (typeof result === "string" || result.unknown > 0) {
    return `${title} cannot be compared with its cluster: ${
      typeof result === "string" ? result : result.warnings?.[0]
    }`;
  }
  if (result.changedObjects === 0) return undefined;
  return `${title} differs from its cluster in ${formatCount(result.changedObjects, "object")}. ${hint}`;
}
