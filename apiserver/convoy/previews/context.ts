/** The types that the previews of actions share. A preview tells the user what an action will do. @module */
import type { Release, ReleaseSet } from "../../../shared/api/mod.ts";
import type { PlannedRollout } from "../../../shared/api/preview/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";

export interface PreviewContext {
  /** The name of the action: the subresource, a `lifecycle` action in lowercase, `unpin`, `pause` or `unpause`. */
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

/** A set and its Releases, before the controllers have reacted to the action. Each is unset if it cannot be read. */
export interface SetSnapshot {
  set: ReleaseSet | undefined;
  members: Release[] | undefined;
}
