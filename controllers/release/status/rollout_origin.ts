/** Determines the commit after which a rollout is named, and for a parent, which commit has changed which object. @module */
import type { HistoryEntry } from "../../../shared/api/history/mod.ts";
import { GROUP, parseCommit } from "../../../shared/api/mod.ts";
import { unlessRejected } from "../../../shared/base/errors/mod.ts";
import { equalJson, isObject } from "../../../shared/base/json/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { createManifestFinder, loadStoredObjects } from "../../../shared/hub/mod.ts";
import {
  type Application,
  type ChangedObject,
  type Changes,
  isChildId,
  listNamedPaths,
  usesObject,
} from "../../../shared/relations/mod.ts";
import type { DesiredState } from "../../../shared/release/desired/mod.ts";
import { readBranchChanges } from "../../../shared/release/peers/branch_changes.ts";
import { ArtifactError } from "../../../shared/render/artifact/mod.ts";
import {
  cleanPath,
  definesObject,
  getGroupVersionKind,
  hasTemplates,
  isHook,
  listArtifact,
  listDefinitions,
} from "../../../shared/render/pipeline/mod.ts";
import { entryId, entryKey, managedEntries } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../context.ts";

export type RolloutOrigin = Pick<HistoryEntry, "changedBy" | "changes">;
type Context = Uses<"release" | "status" | "client" | "artifacts" | "peers" | "inventory">;
type Difference = Omit<ChangedObject, "commits">;

/** These limit the size of the status. */
const MAX_OBJECTS = 100;
const MAX_LENGTH = 16_384;
const HASH_LENGTH = 12;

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
  const differences = release.spec.hub && last ? await listDifferences(ctx, desired, last) : undefined;
  if (!differences) return { changedBy };
  const attributed = changes
    ? await attribute(ctx, changes, desired, differences)
    : differences.map((one) => ({ ...one, commits: [] }));
  // This rollout gives their result to the objects of one that it cuts short. A child has a result of its own.
  const inherited = (last!.result === "Progressing" ? last!.changes ?? [] : [])
    .filter(({ object }) => !isChildId(object) && !differences.some((one) => one.object === object));
  const all = [...attributed, ...listUsers(desired, attributed), ...inherited];
  return { changedBy, changes: all.length > MAX_OBJECTS || JSON.stringify(all).length > MAX_LENGTH ? undefined : all };
}

/** Returns the unchanged children that use a changed source, Cluster, ConfigMap or Secret. */
function listUsers({ items }: DesiredState, changes: readonly ChangedObject[]): ChangedObject[] {
  const used = changes.slice(0, MAX_OBJECTS).filter(({ object }) => !isChildId(object));
  return items.filter(({ id, object }) =>
    isChildId(id) && isObject(object.spec) && !changes.some((one) => one.object === id)
  ).flatMap(({ id, object }) => {
    const own = used.filter((one) => usesObject({ ...object, status: {} } as unknown as Application, one.object));
    return own.length > 0 ? { object: id, commits: [...new Set(own.flatMap(({ commits }) => commits))] } : [];
  });
}

async function listDifferences(
  { release, client, inventory }: Context,
  { rendered, items }: DesiredState,
  last: HistoryEntry,
): Promise<Difference[] | undefined> {
  const previous = await loadStoredObjects(last.renderRef, release, client);
  if (!previous) return undefined;
  const findOld = createManifestFinder(previous, release);
  const findNew = createManifestFinder(rendered.objects, release);
  const edited = items.filter((item) => !equalJson(findOld(item) ?? null, findNew(item) ?? null)).map(({ id }) => id);
  const hooks = rendered.objects.filter(isHook).map((hook) =>
    entryId({ ...getGroupVersionKind(hook), ...hook.metadata })
  );
  const removed = managedEntries(inventory()).map(entryKey).filter((key) => findOld(key) && !findNew(key)).map(
    (key) => {
      const { spec } = findOld(key)!;
      const path = getField(getField(spec, "template", "spec") ?? spec, "source", "git", "path");
      return {
        object: entryId(key),
        removed: true,
        ...typeof path === "string" && key.group === GROUP && { path: cleanPath(path) },
      };
    },
  );
  return [...[...edited, ...hooks].map((object) => ({ object })), ...removed];
}

/** An object belongs to the commits that changed a file with its manifest, or a file that can concern any object. */
async function attribute(
  { release, status, artifacts }: Context,
  changes: Changes,
  { rendered, source }: DesiredState,
  differences: readonly Difference[],
): Promise<ChangedObject[]> {
  const { branch } = changes;
  const { revision, digest = "" } = rendered;
  const paths = [...source.reads?.paths ?? ["."], ...changes.listPaths(release)];
  const started = branch.findAge(status.history!.at(-1)!.revision) ?? Infinity;
  const ages = branch.listSince(status.source?.revision, branch.findAge(revision)).filter((age) =>
    age < started && branch.touches(age, paths)
  );
  const files = ages.length > 1
    ? await unlessRejected(ArtifactError, listArtifact(artifacts, { revision, digest, lastUpdateTime: "" }))
    : undefined;
  const commits = await mapLimit(ages, async (age) => {
    const changed = branch.listChanged(age, paths).map((path) => files?.listFiles(path) ?? []);
    const definitions = await mapLimit(changed.flat(), listDefinitions);
    return {
      hash: parseCommit(branch.commits[age]!.revision)!.slice(0, HASH_LENGTH),
      definitions: definitions.flat(),
      deletesFile: changed.some((found) => found.length === 0),
      hasSharedFile: hasTemplates(release.spec.render, files?.listFiles(listNamedPaths(release.spec)[0]!)) &&
        definitions.some((found) => found.length === 0),
    };
  });
  return differences.map((difference) => {
    const [, kind = "", namespace = "", name = ""] = difference.object.split("|");
    // A commit that adds or deletes a manifest changes a kustomization only to list it.
    const direct = commits.filter((one) =>
      difference.removed ? one.deletesFile : definesObject(one.definitions, { kind, namespace, name })
    );
    const shared = commits.filter((one) =>
      one.hasSharedFile && (direct.length === 0 || (one.definitions.length === 0 && !one.deletesFile))
    );
    const found = new Set([...direct, ...shared]);
    return {
      ...difference,
      commits: commits.filter((one) => found.size === 0 || found.has(one)).map(({ hash }) => hash),
    };
  });
}
