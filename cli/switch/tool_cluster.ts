/**
 * Records on a Release which cluster runs Argo CD or Flux, so that the Release's status can report an unfinished
 * `convoy switch`.
 * @module
 */
import { RELEASES, TOOL_CLUSTER } from "../../shared/api/mod.ts";
import { ignoreForbidden, type KubeClient } from "../../shared/kube/client/mod.ts";
import { SWITCH_MANAGER } from "./record.ts";
import type { Unit } from "./units.ts";

/**
 * If Argo CD or Flux runs on another cluster than the application, annotates each Release with the ID of the tool's
 * cluster. This ignores a Forbidden error, so that a user who may edit only the ReleaseSet can still switch.
 */
export async function recordToolCluster(
  hub: KubeClient,
  { deployer, site, members }: Unit["deployers"][number],
  signal: AbortSignal,
): Promise<void> {
  const id = deployer.destination && site.id;
  for (const { release: { metadata, spec } } of members) {
    if (spec.convertedFrom || metadata.annotations?.[TOOL_CLUSTER] === id) continue;
    const body = { metadata: { annotations: { [TOOL_CLUSTER]: id ?? null } } };
    await ignoreForbidden(
      hub.patch(RELEASES, metadata, { type: "merge", body }, { fieldManager: SWITCH_MANAGER, signal }),
    );
  }
}
