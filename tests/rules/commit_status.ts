/** Asks the notifier for a commit status without running it. @module */
import { CommitTracker, type CommitUpdate } from "../../controllers/notifier/commit_state.ts";
import { type Notification, type Release, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../shared/api/mod.ts";
import { NO_REGISTRIES } from "../../shared/hub/unaffected/mod.ts";
import { createView, type Staleness, toSnapshot } from "../../shared/relations/mod.ts";
import type { ViewDeps } from "../../shared/relations/view.ts";

/** Returns the first status of the newest commit of the GitRepository `apps`, for a Notification that selects one Release. */
export function readFirstStatus(
  releases: Release[],
  repositories: ViewDeps["repositories"],
  heartbeats?: Staleness,
): Promise<CommitUpdate | undefined> {
  const { name, namespace } = releases[0]!.metadata;
  const caches = {
    releases: toSnapshot(RELEASES, releases),
    sets: toSnapshot<ReleaseSet>(RELEASE_SETS, []),
    clusters: new Map(),
  };
  const view = createView({ ...caches, repositories, registries: NO_REGISTRIES, client: undefined as never });
  const spec = { commitStatus: { source: { name: "apps" } }, releases: { names: [name] } };
  const context = { now: 0, findIncompleteSets: async () => [], missingSets: new Set<string>() };
  return new CommitTracker(
    { view, heartbeats, listGrants: () => [] },
    { metadata: { namespace }, spec } as Notification,
    context,
  ).findUpdate({});
}
