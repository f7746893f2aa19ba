/** How `convoy restore` reports to the Release controller that a Release may be outdated. @module */
import * as z from "zod";
import { parseJson } from "../../base/json/mod.ts";
import type { KubeObject } from "../../kube/client/mod.ts";
import { releaseSpec } from "../kinds/release.ts";
import { RESTORED } from "../resources.ts";

/** Setting this Release annotation to "true" accepts the changes that `RestoreBlocked` reports. */
export const RESTORE_CONFIRMED = "convoy.kumodo.io/restore-confirmed";

/**
 * A special value of the annotation `FETCH_REQUESTED_AT`. After a restore from a backup, a ReleaseSet sets it on the
 * GitRepositories that it needs for a rollback. The source controller gives these fetches priority, even if the
 * annotation was set before the controller started.
 */
export const ROLLBACK_FETCH = "rollback-after-restore";

const restoreState = z.object({
  /** A list with an older resourceVersion predates the restore. */
  revision: z.number(),
  /** The active Render in the backup. A controller that ran during the restore can overwrite the one in the status. */
  renderRef: z.string().optional(),
  /** The last sync request in the backup. */
  syncRequest: z.string().optional(),
  /** What users had requested in the backup. If it is absent, every request counts as one from the backup. */
  requests: releaseSpec.pick({ pin: true, mutations: true, lifecycle: true, desiredState: true }).optional(),
  /** The Release was terminating when it was backed up. */
  deleting: z.boolean().optional(),
  /** The controller has compared the Release with its cluster, and may change the cluster. */
  checked: z.boolean().optional(),
  /** A user accepted the changes that the comparison found. */
  confirmed: z.boolean().optional(),
});
export type RestoreState = z.infer<typeof restoreState>;

/** Returns undefined unless the Release is catching up. A malformed annotation counts as an unchecked restore. */
export function getRestoreState({ metadata }: Pick<KubeObject, "metadata">): RestoreState | undefined {
  const text = metadata.annotations?.[RESTORED];
  try {
    return text === undefined ? undefined : restoreState.parse(parseJson(text));
  } catch {
    return { revision: 0 };
  }
}
