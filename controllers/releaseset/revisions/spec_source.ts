/** Finds the commit behind a revision of a set. @module */
import {
  GROUP,
  type Release,
  RELEASES,
  type ReleaseSet,
  type ReleaseSetStatus,
  type SetRevisionStatus,
} from "../../../shared/api/mod.ts";
import { canonicalJson } from "../../../shared/base/json/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { createManifestFinder, loadStoredObjects } from "../../../shared/hub/mod.ts";
import { loadBranch } from "../../../shared/hub/unaffected/mod.ts";
import { ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { Changes, createView } from "../../../shared/relations/mod.ts";
import type { SetDeps } from "../deps.ts";

export type CommittedSource = NonNullable<SetRevisionStatus["specSource"]>;

/**
 * Adds the last commit that changed the set, if that is not the fetched one.
 * @param onGuess is called if a parent has yet to record which commit that was
 */
export async function addChangingCommit(
  deps: SetDeps,
  set: ReleaseSet,
  { changedBy: _, ...source }: CommittedSource,
  reads: ReleaseSetStatus["reads"],
  onGuess: () => void,
): Promise<CommittedSource> {
  const key = `${source.namespace ?? set.metadata.namespace}/${source.name}`;
  const repository = source.kind === "GitRepository" && !source.reference && deps.repositories.get(key);
  if (!repository) return source;
  const changes = new Changes(createView(deps), await loadBranch(deps.client, repository));
  if (getOwner(set) && changes.isGuessing(source.revision)) onGuess();
  const changedBy = changes.findLastChange(set, source.revision, reads?.[key] ?? []);
  return changedBy ? { ...source, changedBy } : source;
}

/**
 * Returns the parent's last commit that changed the set or its values since the previous revision, if there is one.
 * @param sources those of the new revision
 */
export async function findSpecSource(
  { client, releases }: Pick<SetDeps, "client" | "releases">,
  set: ReleaseSet,
  sources: NonNullable<SetRevisionStatus["sources"]>,
): Promise<SetRevisionStatus["specSource"]> {
  const owner = getOwner(set);
  const cached = owner && releases.get(owner.release);
  const name = cached?.spec.source.git?.repository;
  if (!name || cached.metadata.uid !== owner!.uid) return undefined;
  if (sources.some((source) => source.kind === "GitRepository" && source.name === name)) return undefined;
  // The parent records its rollout just before it applies the set, so the cache may lack it.
  const parent = await ignoreNotFound(client.get<Release>(RELEASES, cached.metadata)) ?? cached;
  const { history = [] } = parent.status ?? {};
  const { revisions = [] } = set.status ?? {};
  const since = revisions[0]?.createdAt ?? "";
  for (const [index, { revision, commit, renderRef, finishedAt = since }] of [...history.entries()].reverse()) {
    if (finishedAt < since || revisions.some(({ specSource }) => specSource?.revision === revision)) break;
    const after = await readInputs(client, parent, renderRef, set);
    const before = index > 0 ? await readInputs(client, parent, history[index - 1]!.renderRef, set) : "";
    if (before === undefined || after === undefined) break;
    if (before !== after) return { kind: "GitRepository", name, revision, ...commit && { commit } };
  }
  return undefined;
}

/** Returns what a Render of the parent contributes to the set's Releases, or undefined if it is no longer stored. */
async function readInputs(
  client: KubeClient,
  parent: Release,
  renderRef: string,
  { kind, metadata: { namespace = "", name }, spec }: ReleaseSet,
): Promise<string | undefined> {
  const objects = await loadStoredObjects(renderRef, parent, client);
  if (!objects) return undefined;
  const find = createManifestFinder(objects, parent);
  const { template, overrides, items, variables } = Object(find({ group: GROUP, kind, namespace, name })?.spec);
  const text = canonicalJson(spec);
  const referenced = objects.filter(({ kind, metadata }) =>
    ["ConfigMap", "Secret"].includes(kind) && text.includes(`"name":"${metadata.name}"`)
  );
  return canonicalJson({ template, overrides, items, variables, referenced });
}
