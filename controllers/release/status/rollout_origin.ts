/** Determines the commit after which a rollout is named, and for a parent, which objects the rollout changes. @module */
import type { HistoryEntry } from "../../../shared/api/history/mod.ts";
import { loadStoredObjects } from "../../../shared/hub/mod.ts";
import { isChildId } from "../../../shared/relations/mod.ts";
import type { DesiredState } from "../../../shared/release/desired/mod.ts";
import { readBranchChanges } from "../../../shared/release/peers/branch_changes.ts";
import { entryId, managedEntries } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { addChildResults, attribute, indexManifests, listDifferences, listUsers } from "./manifest_differences.ts";

export type RolloutOrigin = Pick<HistoryEntry, "changedBy" | "changes">;
type Context = Uses<"release" | "status" | "client" | "artifacts" | "peers" | "sets" | "inventory">;

/** These limit the size of the status. */
const MAX_OBJECTS = 100;
const MAX_LENGTH = 16_384;

export async function findRolloutOrigin(ctx: Context, desired: DesiredState): Promise<RolloutOrigin> {
  const { release, status, peers, client } = ctx;
  const { rendered, source } = desired;
  const last = status.history?.at(-1);
  if (last?.renderRef === rendered.renderRef) {
    // A retry has the branch's newest revision, but the objects of the commit that started the first attempt.
    const first = last.changedBy ?? { revision: last.revision, ...last.commit && { commit: last.commit } };
    const isEarlier = release.spec.source.git && first.revision !== rendered.revision;
    return { changedBy: isEarlier ? first : undefined, changes: last.changes };
  }
  const changes = rendered.digest === undefined ? undefined : await readBranchChanges(peers, client, release);
  const paths = source.reads?.paths ?? ["."];
  const changedBy = changes?.findLastChange(peers.sets?.findSet(release) ?? release, rendered.revision, paths);
  const previous = release.spec.hub && last && await loadStoredObjects(last.renderRef, release, client);
  if (!previous) return { changedBy };
  const listed = new Set(managedEntries(ctx.inventory()).map(entryId));
  const known = listed.union(new Set(desired.items.map(({ id }) => id)));
  const manifests = indexManifests(release, rendered.objects, known);
  const differences = listDifferences(indexManifests(release, previous, known), manifests, rendered.objects)
    .filter(({ object, removed }) => !removed || listed.has(object));
  let attributed = differences.map((one) => ({ ...one, commits: [] as string[] }));
  if (changes) {
    const { branch } = changes;
    const { revision, digest = "" } = rendered;
    const read = [...paths, ...changes.listPaths(release)];
    const started = branch.findAge(last.revision) ?? Infinity;
    const ages = branch.listSince(status.source?.revision, branch.findAge(revision))
      .filter((age) => age < started && branch.touches(age, read));
    const artifact = { revision, digest, lastUpdateTime: "" };
    attributed = await attribute(
      ctx,
      changes,
      { ages, paths: read, artifact },
      await addChildResults(ctx, changes, differences),
    );
  }
  // This rollout gives their result to the objects of one that it cuts short. A child has a result of its own.
  const inherited = (last.result === "Progressing" ? last.changes ?? [] : [])
    .filter(({ object }) => !isChildId(object) && !differences.some((one) => one.object === object));
  const all = [...attributed, ...listUsers(manifests, attributed), ...inherited];
  return { changedBy, changes: all.length > MAX_OBJECTS || JSON.stringify(all).length > MAX_LENGTH ? undefined : all };
}
