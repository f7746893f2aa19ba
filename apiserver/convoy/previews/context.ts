/** Types for the previews that tell a user what an action, such as a sync, a pin or a rollback, will do. @module */
import type { Release, ReleaseSet } from "../../../shared/api/mod.ts";
import type { PlannedRollout } from "../../../shared/api/preview/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";

export interface PreviewContext {
  /**
   * The name of the action. Usually it is the name of the subresource, such as `sync`. The exceptions are:
   * - For `lifecycle`, it is the requested action in lowercase, such as `restart`.
   * - For a DELETE of `pin`, it is `unpin`.
   * - For a patch of `spec.suspend`, it is `pause` or `unpause`.
   */
  action: string;
  body: JsonObject;
  query: URLSearchParams;
  isDryRun: boolean;
  /** The current time, in milliseconds since the epoch. */
  now: number;
  /** A client with the user's permissions, so that the preview names only what the user may read. */
  client: KubeClient;
  /** A client with the server's permissions. Use it only to read what {@link mayDiff} allows the user to see. */
  hub: KubeClient;
  /** Whether the user may read the diffs of the action's object. */
  mayDiff(): Promise<boolean>;
  /** Adds a warning to the response. If the preview fails or times out, the warnings added so far are still sent. */
  warn(text: string): void;
  rollouts: PlannedRollout[];
}

/**
 * A ReleaseSet and its Releases, before the controllers have reacted to the action. A field is undefined if reading it
 * has failed.
 */
export interface SetSnapshot {
  set: ReleaseSet | undefined;
  members: Release[] | undefined;
}
