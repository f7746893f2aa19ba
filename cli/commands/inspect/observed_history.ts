/**
 * Lists the commits that have changed the rendered manifests of an observed application. Argo CD or Flux deploys such
 * an application, and Convoy only compares it with the cluster.
 * @module
 */
import { listAttempts } from "../../../shared/api/history/mod.ts";
import type { Release, ReleaseStatus } from "../../../shared/api/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { resolveCommit } from "../../wait/commit.ts";

/** The maximum number of changes to list. Looking up the commit of each one takes a request. */
const MAX_CHANGES = 20;

export type ObservedChange = NonNullable<NonNullable<ReleaseStatus["next"]>["changedBy"]> & {
  result: "Observed" | "Rejected";
};

/**
 * Returns the changes, oldest first. The start of the observation counts as a change too. Its entry shows the commit at
 * which Convoy first saw the application.
 */
export async function listObservedChanges(client: KubeClient, release: Release): Promise<ObservedChange[]> {
  const attempts = listAttempts(release).filter(({ results }) => results[0] === "Observed").slice(-MAX_CHANGES);
  const changes = await mapLimit(attempts, async (attempt): Promise<ObservedChange[]> => {
    const result = attempt.results[1] === "Rejected" ? "Rejected" : "Observed";
    const recorded = attempt === attempts.at(-1) ? release.status?.next?.changedBy : undefined;
    if (recorded) return [{ ...recorded, result }];
    // The Release records the head commit of each fetch, which may be another team's unrelated commit. So look up the
    // commit that actually changed the application's rendered manifests.
    return await mapLimit(attempt.first, async (revision) => ({
      revision,
      ...(await resolveCommit(client, release, revision))?.changedBy,
      result,
    }));
  });
  return changes.flat().filter(({ revision }, index, all) =>
    all.findIndex((one) => one.revision === revision) === index
  );
}
