/** Finds the inputs of a Release that a change touches. @module */
import {
  checkSourceGrant,
  clusterKey,
  getClusterAccess,
  getSourceRef,
  getValuesUse,
  isHubOnly,
  listAllUses,
  listSourceUses,
  listValueReferences,
  type Release,
  RELEASE_SET,
  sourceObjectKey,
} from "../../../shared/api/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { getStableName } from "../../../shared/render/inputs/mod.ts";
import type { OpenChange, PlanSide } from "../../sources/plan/mod.ts";
import { sourceKey } from "../../../shared/hub/source_use/mod.ts";
import type { PlanSides } from "./plan_sides.ts";
import type { Edit, PlanContext } from "./types.ts";
import type { Gap } from "../../../shared/api/plan/mod.ts";
import { readFreeze } from "../../../shared/api/state/mod.ts";
import type { Exclusion } from "../predict/types.ts";
import { unlessRejected } from "../../../shared/base/errors/mod.ts";
import { digestSourcePath } from "../../../shared/release/render/source.ts";
import { getFollowed } from "../../../shared/releaseset/order/mod.ts";
import { ArtifactError, type ArtifactRef } from "../../../shared/render/artifact/mod.ts";
import { digestValuesInputs } from "../../../shared/render/pipeline/mod.ts";
import { excuseExistingFailure } from "../predict/existing_failures.ts";

/** Whether the merge may change files of the GitRepository with this key. */
export function changesRepository({ repositories }: OpenChange, key: string): boolean {
  const repository = repositories.get(key);
  return repository !== undefined &&
    ("notFetched" in repository || repository.base.digest !== repository.merged.digest);
}

export function readsChangedRepository(change: OpenChange, release: Release): boolean {
  return change.dependents.has(sourceKey(release)) ||
    listSourceUses(release).some((use) => use.spec.source.git && changesRepository(change, sourceObjectKey(use)));
}

/**
 * Whether the change may edit the files that the Release reads from Git. This test downloads no chart or dependency.
 */
export async function mayEditFiles(ctx: PlanContext, release: Release): Promise<boolean> {
  const { change, artifacts } = ctx;
  const { source: { git }, render } = release.spec;
  const differs = async (use: Release, digest: (artifact: ArtifactRef) => Promise<string>): Promise<boolean> => {
    const followed = getFollowed(ctx, use);
    const key = `${followed.namespace}/${followed.name}`;
    if (!use.spec.source.git || !changesRepository(change, key)) return false;
    const repository = change.repositories.get(key)!;
    if ("notFetched" in repository) return true;
    const base = await unlessRejected(ArtifactError, digest(repository.base));
    return base === undefined || base !== await unlessRejected(ArtifactError, digest(repository.merged));
  };
  if (await differs(release, (artifact) => digestSourcePath(artifacts, { artifact, path: git!.path }, release))) {
    return true;
  }
  const values = getValuesUse(release);
  const { namespace } = release.metadata;
  return values !== undefined &&
    await differs(values, (artifact) => digestValuesInputs(artifacts, artifact, render.helm, namespace));
}

/**
 * Determines whether the plan's pass-or-fail result ignores the Release's problems. Two lists can exclude a Release:
 * the Plan's `spec.exclude`, and `spec.hub.excludeFromCheck` of a direct or indirect parent Release. This reads the
 * live parents, so a change cannot exclude the Releases that it edits.
 */
export function findExclusion(
  { exclude }: PlanContext,
  view: PlanSides,
  release: Pick<Release, "metadata"> & { spec: Pick<Release["spec"], "convertedFrom"> },
): Exclusion {
  const { metadata, spec: { convertedFrom: origin } } = release;
  const set = metadata.labels?.[RELEASE_SET];
  const names = [origin, set && { ...metadata, name: set }, metadata].flatMap((one) =>
    one ? [one.name, `${one.namespace}/${one.name}`] : []
  );
  const parents = view.listParents(release);
  const excluded = [exclude, ...parents.map(({ spec }) => spec.hub?.excludeFromCheck ?? [])].flat();
  return { name: names[0]!, isExcluded: names.some((name) => excluded.includes(name)), hasParent: parents.length > 0 };
}

/** A set renews the pins of its Releases when the referenced data changes. */
export function unpinInputs(release: Release): Release {
  return { ...release, spec: { ...release.spec, pinnedInputs: undefined } };
}

/** Lists the ConfigMaps and Secrets whose current data the Release reads. */
export function listDataReferences(view: PlanSides, release: Release): Pick<Edit, "location" | "kind" | "key">[] {
  const { metadata, spec: { render, pinnedInputs } } = release;
  return listValueReferences(render)
    .filter(({ clusterNamespace }) => clusterNamespace || !pinnedInputs?.references)
    .map((reference) => ({
      location: reference.clusterNamespace ? view.locate(release) : view.location,
      kind: reference.kind,
      key: `${reference.clusterNamespace || metadata.namespace}/${getStableName(release, reference)}`,
    }));
}

/** Lists the edits of the Release's sources and references. */
export function listInputEdits(view: PlanSides, release: Release): Edit[] {
  return [
    ...listAllUses(release).map((use) => view.findEdit(getSourceRef(use).resource.kind, sourceObjectKey(use))),
    ...listDataReferences(view, release).map(({ kind, key, location }) => view.findEdit(kind, key, location)),
  ].filter((edit) => edit !== undefined);
}

/** Explains how the change alters where or with which permissions the Release deploys. A plan uses only the current ones. */
export function findChangedAccess(view: PlanSides, release: Release): Gap | undefined {
  if (view.findEdit("Namespace", `/${release.metadata.namespace}`)?.merged === null) {
    return { cause: "Failure", message: "The change deletes its namespace in the hub, which deletes the Release" };
  }
  const changedCluster = isHubOnly(release) ? undefined : findChangedCluster(view, release);
  if (changedCluster) return changedCluster;
  const live = readGrantedAccess(view, "live", release);
  const merged = readGrantedAccess(view, "merged", release);
  if (equalJson(live, merged)) return undefined;
  if (!merged.denied) {
    return {
      cause: "Limitation",
      message:
        "The change edits what a Grant allows the Release, and a plan uses only the current Grants. Merge the Grant first",
    };
  }
  const error = readGrantedAccess(view, "base", release).denied;
  const existing = excuseExistingFailure({ message: merged.denied }, { error });
  return existing ?? { cause: "Failure", message: `After the change, the Release cannot be updated: ${merged.denied}` };
}

/** Names the freeze of the Release's Cluster, if the change removes it. */
export function listLiftedFreeze({ clock }: PlanContext, view: PlanSides, release: Release): string[] {
  const isFrozen = (side: PlanSide): boolean => readFreeze(view.cluster(side, release), clock.now()) !== undefined;
  return isFrozen("base") && !isFrozen("merged") ? ["the freeze of its Cluster"] : [];
}

function findChangedCluster(view: PlanSides, release: Release): Gap | undefined {
  const live = view.cluster("live", release);
  const merged = view.cluster("merged", release);
  const title = `Cluster ${clusterKey(release)}`;
  if (!merged) {
    return live && { cause: "Failure", message: `The change deletes ${title}, which the Release still uses` };
  }
  if (!live) return { cause: "Limitation", message: `${title} is new, and a plan does not connect to a new cluster` };
  if (live.spec.suspend && !merged.spec.suspend) {
    const effect = "so the Release deploys its pending changes. A plan does not connect to a suspended cluster";
    return { cause: "Limitation", message: `The change resumes ${title}, ${effect}` };
  }
  const secret = live.spec.kubeconfigSecretRef;
  const edit = secret && view.findEdit("Secret", `${live.metadata.namespace}/${secret.name}`);
  return equalJson(secret, merged.spec.kubeconfigSecretRef) &&
      (edit?.merged === undefined || equalJson(edit.base, edit.merged))
    ? undefined
    : {
      cause: "Limitation",
      message: `The change edits the kubeconfig of ${title}, and a plan does not connect to a new address`,
    };
}

function readGrantedAccess(
  view: PlanSides,
  side: PlanSide | "live",
  release: Release,
): { denied: string; limits: object } {
  const listGrants = view.grants(side);
  const { grant, denied } = getClusterAccess(listGrants, release, view.cluster(side, release));
  const deniedSources = listAllUses(release).map((use) => {
    const ref = getSourceRef(use);
    const source = view.objects(side, ref.resource.kind).get(sourceObjectKey(use));
    return checkSourceGrant(listGrants, release.metadata.namespace ?? "", ref, source);
  });
  const { namespaces: _namespaces, clusters: _clusters, sources: _sources, ...limits } = grant?.spec ?? {};
  return { denied: denied ?? deniedSources.find(Boolean) ?? "", limits };
}
