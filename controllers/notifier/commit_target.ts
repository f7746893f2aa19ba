/** The repository whose commits a Notification reports, and where their statuses go. @module */
import {
  checkSourceGrant,
  GIT_REPOSITORIES,
  type GitRepository,
  type GrantLister,
  type Notification,
} from "../../shared/api/mod.ts";
import { sha256 } from "../../shared/hub/mod.ts";
import { keyOf, type Resource } from "../../shared/kube/client/mod.ts";
import type { RelationView, Staleness } from "../../shared/relations/mod.ts";
import { NotificationFailure } from "./failure.ts";

export interface CommitInputs {
  view: RelationView;
  listGrants: GrantLister;
  heartbeats: Staleness;
}

function getFollowedRef({ metadata, spec }: Notification): { resource: Resource; namespace: string; name: string } {
  const { name, namespace = metadata.namespace! } = spec.commitStatus!.source;
  return { resource: GIT_REPOSITORIES, namespace, name };
}

/** @throws NotificationFailure (SourceNotReady) */
export function getFollowedRepository(inputs: CommitInputs, notification: Notification): GitRepository {
  const ref = getFollowedRef(notification);
  const key = keyOf({ metadata: ref });
  const followed = inputs.view.repositories.get(key);
  const problem = checkSourceGrant(inputs.listGrants, notification.metadata.namespace!, ref) ??
    (followed ? undefined : `GitRepository ${key} not found: create it or correct spec.commitStatus.source`);
  if (problem) throw new NotificationFailure("SourceNotReady", problem);
  return followed!;
}

/** Identifies where statuses go. It is stored in the status, so its inputs must stay stable. */
export function getTargetDigest(notification: Notification): string {
  const { repository, apiURL, context } = notification.spec.commitStatus!;
  const key = keyOf({ metadata: getFollowedRef(notification) });
  return sha256([notification.spec.type, key, repository, apiURL, context].join("\n")).slice(0, 16);
}
