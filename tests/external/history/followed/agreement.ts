/** Compares the observing Releases with what Argo CD says about the cluster. @module */
import { type Release, RELEASE_INVENTORIES, type ReleaseInventory, RELEASES } from "../../../../shared/api/mod.ts";
import type { KubeClient } from "../../../../shared/kube/client/mod.ts";
import { condition } from "../../../harness/system.ts";
import { formatId } from "../../../support/comparison/cases.ts";
import { formatList } from "../generated/answers.ts";
import type { ArgoResult } from "./argo_cluster.ts";

export interface Observation {
  release: Release;
  objects: string[];
  differing: string[];
}

/** What both tools say after a commit, by the ID of the Application. */
export interface State {
  argo: ReadonlyMap<string, ArgoResult>;
  convoy: ReadonlyMap<string, Observation>;
}

export async function readObservations(hub: KubeClient): Promise<Map<string, Observation>> {
  const { items: releases } = await hub.list<Release>(RELEASES);
  const { items: inventories } = await hub.list<ReleaseInventory>(RELEASE_INVENTORIES);
  return new Map(releases.flatMap((release) => {
    const from = release.spec.convertedFrom;
    if (!from) return [];
    const entries = inventories.find(({ metadata }) => metadata.name === release.metadata.name)?.inventory ?? [];
    const list = (own: typeof entries): string[] =>
      own.map((one) => formatId(one.kind, one.namespace, one.name)).sort();
    const differing = list(entries.filter(({ drift }) => drift?.state !== "InSync"));
    return [[formatId(from.kind, from.namespace, from.name), { release, objects: list(entries), differing }]];
  }));
}

export function listDisagreements(now: State, before?: State): string[] {
  return [...new Set([...now.argo.keys(), ...now.convoy.keys()])].flatMap((id) => {
    const problem = findDisagreement(id, now, before);
    return problem ? [`${id}: ${problem}`] : [];
  });
}

function findDisagreement(id: string, now: State, before: State | undefined): string | undefined {
  const argo = now.argo.get(id);
  const observation = now.convoy.get(id);
  if (!argo) return "it has a Release, but Argo CD has no such Application";
  const own = (ids: readonly string[]): string[] =>
    ids.filter((one) => !/^(Application|ApplicationSet|AppProject) /.test(one));
  if (!observation) return argo.isRendered && own(argo.objects).length === 0 ? undefined : "it has no Release";
  const { metadata, status } = observation.release;
  const inSync = condition(observation.release, "InSync");
  const applied = condition(observation.release, "Applied");
  if (status?.observedGeneration !== metadata.generation) return "its Release has not been reconciled";
  const { chart: remote } = observation.release.spec.source;
  const chart = remote && `${remote.name} ${remote.version}`;
  if (chart !== argo.remoteChart) return `its chart is ${argo.remoteChart}, but its Release has ${chart}`;
  if (!argo.isRendered) {
    return applied?.reason === "ObserveOnly" ? `Convoy renders it, but Argo CD says: ${argo.refusal}` : undefined;
  }
  if (applied?.reason !== "ObserveOnly") return `Argo CD renders it, but Convoy says: ${applied?.message}`;
  const renderRef = status?.next?.renderRef;
  if (!renderRef || !status.checkedRenderRef?.startsWith(renderRef)) {
    return `InSync is ${inSync?.reason}: ${inSync?.message}`;
  }
  const objects = listOnlyOnOneSide(own(argo.objects), observation.objects);
  if (objects.length > 0) return `only one tool renders ${formatList(objects)}`;
  const differing = listOnlyOnOneSide(own(argo.outOfSync), observation.differing);
  if (differing.length > 0 || (inSync?.status === "True") !== (observation.differing.length === 0)) {
    return `only one tool finds a difference in ${formatList(differing)}. InSync says: ${inSync?.message}`;
  }
  if (observation.differing.length > 0 && !argo.refusal) return "it differs, although no sync has failed";
  // Otherwise a Release that has missed both the commit and the sync would pass.
  const isLeaf = own(argo.objects).length === argo.objects.length;
  const hasDeployed = before && isLeaf && !argo.refusal && argo.syncedAt !== before.argo.get(id)?.syncedAt;
  const isUnchanged = before && renderRef === getRenderRef(before, id);
  return hasDeployed && isUnchanged ? "Argo CD has deployed a change, but the Render is the same" : undefined;
}

export function getRenderRef({ convoy }: State, id: string): string | undefined {
  return convoy.get(id)?.release.status?.next?.renderRef;
}

function listOnlyOnOneSide(a: readonly string[], b: readonly string[]): string[] {
  return [...new Set(a).symmetricDifference(new Set(b))];
}
