/**
 * Replaces each ReleaseSet with the Releases that a Convoy server would create for it, because a local plan runs no
 * controllers. The ReleaseSets come from converting ApplicationSets whose generators read another repository or pull
 * requests. Other ApplicationSets are converted directly to Releases.
 * @module
 */
import { applyExclusion, excuseExistingFailure } from "../../controllers/plan/mod.ts";
import type { EditedSources, OpenChange, PlanSide } from "../../controllers/sources/plan/mod.ts";
import { API_VERSION, type Cluster, type ReleaseSet } from "../../shared/api/mod.ts";
import type { Gap } from "../../shared/api/plan/mod.ts";
import { formatOrigin } from "../../shared/api/state/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import type { OutputObject } from "../../shared/convert/conversion.ts";
import { listSourceNames, readOrigin } from "../../shared/convert/follow/assemble.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { resolveSet } from "../../shared/releaseset/resolve/mod.ts";
import { joinName } from "../../shared/convert/follow/release_names.ts";
import type { ArtifactStore } from "../../shared/render/artifact/mod.ts";
import { type ConvertedRoot, NAMESPACE, REPOSITORY } from "./conversions.ts";
import { admit, createCluster, listSources } from "./hub.ts";

const SIDES = ["base", "merged"] as const;

/**
 * Replaces the ReleaseSets of one converted Argo CD installation with their Releases. A ReleaseSet that the change
 * cannot affect is left out, so that nothing is downloaded for it. `gaps` has a message for each ReleaseSet whose
 * Releases cannot be determined.
 * @param exclude the values of `--exclude`
 */
export async function expandSets(
  root: ConvertedRoot,
  change: OpenChange,
  artifacts: ArtifactStore,
  exclude: readonly string[],
): Promise<{ root: ConvertedRoot; gaps: Gap[] }> {
  const find = (side: PlanSide, kind: string, name: string): OutputObject | undefined =>
    root[side].objects.find((object) => object.kind === kind && object.metadata.name === name);
  const names = SIDES.flatMap((side) => root[side].objects.filter(isSet).map(({ metadata }) => metadata.name));
  const edited = new Map(listSources(root.merged.objects).map((one) => [`${one.kind} ${keyOf(one)}`, one]));
  const members: Record<PlanSide, OutputObject[]> = { base: [], merged: [] };
  const gaps: Gap[] = [];
  for (const name of new Set(names)) {
    const sets = SIDES.map((side) => find(side, "ReleaseSet", name));
    const set = (sets[1] ?? sets[0])!;
    const isEdited = !equalJson(sets[0], sets[1]) ||
      [...edited.values()].some(({ kind, metadata }) =>
        listSourceNames(set).includes(metadata.name) &&
        !equalJson(find("base", kind, metadata.name), find("merged", kind, metadata.name))
      );
    // A ReleaseSet that creates one Release for each open pull request deploys the commits of those pull requests. It
    // never reads the change's target branch, so edits to the clone's files do not affect its Releases.
    const readsClone = listSourceNames(set).includes(REPOSITORY) && !toSet(set).spec.items?.pullRequests;
    if (!isEdited && !readsClone) continue;
    const [base, merged] = await Promise.all(
      SIDES.map((side, i) => sets[i] ? listMembers(toSet(sets[i]), side, { change, artifacts, edited }) : []),
    );
    const origin = readOrigin(set);
    const gap = weighFailures(base!, merged!, { name: origin.name, isExcluded: isExcluded(origin, exclude), isEdited });
    if (gap) gaps.push({ ...gap, message: `${formatOrigin(origin)}: ${gap.message}` });
    else {
      members.base.push(...base as OutputObject[]);
      members.merged.push(...merged as OutputObject[]);
    }
  }
  const [base, merged] = SIDES.map((side) => ({
    ...root[side],
    objects: [...root[side].objects.filter((object) => !isSet(object)), ...members[side]],
  }));
  return { root: { ...root, base: base!, merged: merged! }, gaps };
}

/**
 * Returns the report's entry for an ApplicationSet whose Releases are unknown before or after the change. Returns
 * undefined if they are known in both versions. A Convoy server follows these rules too:
 * - If the ApplicationSet fails with one error both before and after the change, the plan passes. It fails only if the
 *   change edits the ApplicationSet and `--exclude` does not name it.
 * - If the change causes the failure, the plan fails even if `--exclude` names the ApplicationSet.
 */
function weighFailures(
  base: OutputObject[] | Gap,
  merged: OutputObject[] | Gap,
  { name, isExcluded, isEdited }: { name: string; isExcluded: boolean; isEdited: boolean },
): Gap | undefined {
  const exclusion = { name, isExcluded, hasParent: false };
  if (Array.isArray(merged)) return Array.isArray(base) ? undefined : applyExclusion(base, exclusion);
  if (Array.isArray(base) && merged.cause === "Failure") return merged;
  const existing = Array.isArray(base) ? undefined : excuseExistingFailure(merged, { error: base.message });
  if (existing && !isEdited) return existing;
  return applyExclusion(existing ? { ...existing, cause: "Broken" } : merged, exclusion);
}

/** Whether `--exclude` names this Argo CD or Flux object, as `NAME` or `NAMESPACE/NAME`. */
export function isExcluded(
  { namespace, name }: { namespace: string; name: string },
  exclude: readonly string[],
): boolean {
  return exclude.includes(name) || exclude.includes(`${namespace}/${name}`);
}

function isSet({ kind }: OutputObject): boolean {
  return kind === "ReleaseSet";
}

function toSet(object: OutputObject): ReleaseSet {
  return admit(object) as unknown as ReleaseSet;
}

async function listMembers(
  set: ReleaseSet,
  side: PlanSide,
  { change, artifacts, edited }: { change: OpenChange; artifacts: ArtifactStore; edited: EditedSources },
): Promise<OutputObject[] | Gap> {
  const { clusters: { names }, items } = set.spec;
  if (items?.pullRequests || !names) {
    const input = names ? "the open pull requests" : "both another repository and cluster labels";
    return { cause: "Limitation", message: `its applications depend on ${input}` };
  }
  const repository = items?.git && await change.getRepository(`${NAMESPACE}/${items.git.repository}`, side, edited);
  if (repository && "notFetched" in repository) return { cause: repository.cause, message: repository.notFetched };
  const result = await resolveSet({
    artifacts,
    repositories: { get: () => repository },
    listGrants: () => [],
    listClusters: () => names.map((name) => createCluster(name) as unknown as Cluster),
    getConfigMap: () => undefined,
  }, set);
  const desired = "error" in result ? result.error : result.desired;
  if (typeof desired === "string") return { cause: "Failure", message: desired };
  const members: OutputObject[] = [];
  for (const { cluster, item = "", content } of desired) {
    if (!("spec" in content)) return { cause: "Failure", message: content.message };
    const metadata = { namespace: NAMESPACE, name: joinName([item, cluster.metadata.name], set.metadata.name) };
    members.push({ apiVersion: API_VERSION, kind: "Release", metadata, spec: content.spec } as OutputObject);
  }
  return members;
}
