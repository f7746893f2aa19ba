/** Verifies that a candidate could do its work. A standby starts no loop, so no watch would reveal the problem. @module */
import * as api from "../api/mod.ts";
import { sleep } from "../base/runtime/mod.ts";
import { hasReason, type ObjectKey, type Resource } from "../kube/client/mod.ts";
import { LEASES } from "../kube/controller/mod.ts";
import type { Role, RoleContext } from "./role.ts";

const RETRY_MS = 1_000;
const RECHECK_MS = 30_000;

const OBSERVED = [api.RELEASES, api.RELEASE_INVENTORIES];
const WATCHED: Record<Role["group"], readonly Resource[]> = {
  observer: OBSERVED,
  "controller-manager": [...OBSERVED, api.RELEASE_SETS, ...api.SOURCE_RESOURCES],
};

/** Reports whether the client can list the group's resources and write its Lease, until the signal aborts. */
export async function monitorAccess(
  { client, clock, signal }: Pick<RoleContext, "client" | "clock" | "signal">,
  group: Role["group"],
  lease: ObjectKey,
  report: (error?: unknown) => void,
): Promise<void> {
  const probe = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata: { ...lease, resourceVersion: "1" } };
  while (!signal.aborted) {
    let failure: unknown;
    try {
      for (const resource of WATCHED[group]) await client.list(resource, { limit: 1, signal });
      // Authorization comes first, so a conflict or a missing Lease still shows that the write is allowed.
      await client.update(LEASES, probe, { dryRun: true, signal })
        .catch((error) => hasReason(error, "Forbidden") && Promise.reject(error));
    } catch (error) {
      failure = error;
    }
    if (!signal.aborted) report(failure);
    await sleep(clock, failure ? RETRY_MS : RECHECK_MS, signal).catch(() => {});
  }
}
