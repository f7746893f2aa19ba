/**
 * Finds the Releases and ReleaseSets that will read a commit's files once their parent Release has applied their new
 * manifests.
 * @module
 */
import { getSourceRef, GROUP, type Release, type ReleaseSet } from "../api/mod.ts";
import { hasSetExpression } from "../api/releaseset/mod.ts";
import { isCurrent } from "../api/state/mod.ts";
import { canonicalJson, cloneJson, equalJson, type JsonValue } from "../base/json/mod.ts";
import { resolveObjectNamespace } from "../cluster/apply/mod.ts";
import { loadStoredObjects } from "../hub/mod.ts";
import { ignoreForbidden, keyOf } from "../kube/client/mod.ts";
import { mergePatch } from "../kube/patch/mod.ts";
import { entryId } from "../status/inventory/mod.ts";
import { hasItemsInBranch } from "./branch_inputs.ts";
import { toFixedPath } from "./changed.ts";
import { hasIgnoredHealth } from "./family.ts";
import type { CommitScope } from "./scope.ts";
import { type Application, findApplication, isChildId } from "./view.ts";
import { describeBlock, describeWait } from "./results/parent_result.ts";
import type { CommitResult } from "./results/states.ts";

/** What the manifest of a Release or ReleaseSet says about the files that it reads. */
interface Reads {
  /** The files and directories of the branch that the manifest names. */
  paths: string[];
  /**
   * The other settings that affect which files are read, such as Kustomize components or a set's clusters. They are
   * encoded as JSON, and only compared for equality.
   */
  selection: string;
}

/**
 * Returns the commit's result for `parent` if a child will read the commit's files, but `parent` has not applied that
 * child's manifest yet. A child is a Release or ReleaseSet. For example, one commit adds a child for `apps/web`, and
 * the next commit edits `apps/web` before `parent` has applied the first.
 *
 * The parent records in `status.childReads` which files each child will read. Until that record covers this commit, any
 * pending change to a child's paths makes the result `Waiting`.
 */
export async function findUnappliedChild(scope: CommitScope, parent: Release): Promise<CommitResult | undefined> {
  const { view, age } = scope;
  const { next, history, renderRef: applied, source, unapplied, childReads } = parent.status ?? {};
  const last = history?.at(-1);
  const renderRef = (next ?? last)?.renderRef;
  if (age === undefined || !renderRef || (renderRef === applied && last?.result !== "Progressing")) return undefined;
  // If the parent has applied its manifests but its rollout is still in progress, also consider the commits since its
  // previous rollout. Until this rollout ends, a child's status can still list the files of its old manifest.
  const since = renderRef === applied ? history?.at(-2) : source;
  const changes = scope.changes!;
  const open = changes.branch.listSince(since?.revision, age).filter((one) => changes.concerns(parent, one));
  const objects = open.length > 0 ? await ignoreForbidden(loadStoredObjects(renderRef, parent, view.client)) : [];
  const recorded = childReads?.renderRef === renderRef && scope.isIn(childReads.revision)
    ? new Map(childReads.children.map(({ object, paths }) => [object, paths]))
    : undefined;
  for (const object of objects?.filter(({ apiVersion }) => apiVersion.startsWith(`${GROUP}/`)) ?? []) {
    const namespace = resolveObjectNamespace(object, parent, { namespaced: true });
    const key = { group: GROUP, kind: object.kind, namespace, name: object.metadata.name };
    const id = entryId(key);
    const manifest = { ...object, metadata: { ...object.metadata, namespace } } as Application;
    const mayChange = (one: number): boolean =>
      changes.isAwaited(parent, one) || (changes.listObjects(parent, one)?.includes(id) ?? true);
    if (!isChildId(id) || !open.some(mayChange)) continue;
    const child = findApplication(view, key);
    const [future, current] = [describeReads(scope, manifest), child && describeReads(scope, child)];
    if (!future || (child && isCurrent(child.status, child) && equalJson(future, current))) continue;
    const title = `${key.kind} ${namespace}/${key.name}`;
    if (!recorded) {
      const message = `${title} may deploy files that the commit changes, but its manifest is not in effect yet`;
      return { state: "Waiting", message };
    }
    const [path] = changes.branch.listChanged(age, recorded.get(id) ?? []);
    if (!path) continue;
    const result = unapplied?.some((one) => one.object === id) ? describeBlock(parent) : describeWait(parent);
    return {
      ...result,
      message: `${title} will read ${path}, but its manifest is not in effect yet. ${result.message}`,
    };
  }
  return undefined;
}

/**
 * Returns the files of the branch that a Release or ReleaseSet with this manifest reads. Returns undefined if it reads
 * no files and cannot apply other Releases, which might read some.
 */
function describeReads(scope: CommitScope, manifest: Application): Reads | undefined {
  const { metadata, kind } = manifest;
  try {
    const set = kind === "ReleaseSet" ? manifest as ReleaseSet : undefined;
    const releases = (set ? listSpecs(set) : [manifest.spec as Release["spec"]])
      .filter((spec) => !spec.observeOnly && spec.desiredState !== "Retired")
      .map((spec) => ({ metadata, spec: { ...spec, render: spec.render ?? {} } }) as Release);
    const items = set && releases.length > 0 ? listItemPaths(scope, set) : [];
    // A path that starts with a template expression has no fixed prefix, so it is listed as ".", the whole repository.
    // Drop that entry if the set's `items` select directories in Git, because their patterns are more precise.
    const isVague = items.length > 0 && hasSetExpression(releases[0]!.spec.source.git?.path ?? "");
    const named = releases.flatMap((one) => scope.changes!.listPaths(one)).filter((path) => path !== "." || !isVague);
    const paths = [...named, ...items];
    if (paths.length === 0 && !releases.some((one) => one.spec.hub || lacksRepository(scope, one))) return undefined;
    const { clusters, items: { list, git } = {}, where } = set?.spec ?? {};
    const settings = releases.map((
      { spec },
    ) => [spec.source.git?.path ?? ".", spec.render.kustomize?.components, spec.render.jsonnet?.libraries]);
    const members = [clusters?.names, clusters?.selector, list?.map(({ name }) => name), git?.exclude, where];
    return { paths, selection: canonicalJson([settings, members]) };
  } catch (error) {
    // The API server has not validated the manifest, so any field can be missing or have another type.
    if (error instanceof TypeError) return { paths: [], selection: "" };
    throw error;
  }
}

/**
 * Whether the Release names a GitRepository that does not exist. Its parent Release may still create that GitRepository
 * for the commit's branch, so the Release may come to read the commit.
 */
function lacksRepository({ view }: CommitScope, release: Release): boolean {
  return release.spec.source.git !== undefined && !view.repositories.get(keyOf({ metadata: getSourceRef(release) }));
}

function listSpecs(set: ReleaseSet): Release["spec"][] {
  const { template, overrides = [], items } = set.spec;
  if (items?.pullRequests || template.spec.observeOnly || hasIgnoredHealth(set)) return [];
  return [{}, ...overrides.map(({ spec = {} }) => spec)].map((patch) =>
    mergePatch(cloneJson(template.spec as JsonValue), cloneJson(patch as JsonValue)) as Release["spec"]
  );
}

function listItemPaths({ view, repository }: CommitScope, set: ReleaseSet): string[] {
  const { directories = [], files = [] } = set.spec.items?.git ?? {};
  return hasItemsInBranch(view, set, repository!) ? [...directories, ...files].map(toFixedPath) : [];
}
