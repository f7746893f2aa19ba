/** Extends a wait to the Releases that apply the values of the awaited ones. @module */
import { API_VERSION, listValueReferences, type Release, RELEASE_SET, type ReleaseSet } from "../../shared/api/mod.ts";
import { listReferences } from "../../shared/api/state/mod.ts";
import { hasReason, ifReadable, type KubeClient } from "../../shared/kube/client/mod.ts";
import { type Progress, readSupplyLags, type RevisionQuery, type SupplyLag } from "../../shared/relations/mod.ts";
import type { ClusterWait } from "./clusters.ts";
import { poll, type PollOptions } from "./poll.ts";

export interface Observation<T> {
  progress: Progress<T>;
  /** The Releases that read values. Omitted if no other Release can have changed the result during the observation. */
  readers?: readonly Release[] | undefined;
}

/** A result counts only if it is observed after the values have arrived, because they can cause a failure or end one. */
export function pollWithValues<T extends { warnings: string[] }>(
  client: KubeClient,
  observe: (signal: AbortSignal) => Promise<Observation<T>>,
  options: PollOptions & { revision?: string | undefined; clusters?: ClusterWait | undefined },
): Promise<T> {
  const { revision, clock } = options;
  /** Checking a fleet is expensive, so only this reader is checked while it has to wait. */
  let slowest: Release | undefined;
  const check = async (signal: AbortSignal): Promise<Progress<T>> => {
    const { progress: first, readers } = await observe(signal);
    if (!readers || ("pending" in first && !first.failsIfLasting)) return first;
    // A hold does not delay the report of a failure.
    const delaying = {
      Waiting: true,
      Verifying: true,
      Held: "done" in first,
      Failed: false,
      Superseded: false,
      Behind: false,
      Unrendered: false,
    };
    const groups = [...Map.groupBy(readers, ({ metadata }) => metadata.namespace).values()];
    const lags: SupplyLag[] = [];
    for (const group of slowest ? [[slowest], ...groups] : groups) {
      const found = await listLags(client, group, { revision, clock, signal });
      const delay = found.some(({ state }) => state === "Failed")
        ? undefined
        : found.findLast(({ state }) => delaying[state]);
      slowest = delay && group.find(({ metadata }) => metadata.name === delay.reader);
      if (delay) {
        return { pending: "failed" in first ? `${delay.message}; until then, ${first.failed}` : delay.message };
      }
      lags.push(...found);
    }
    const { progress } = await observe(signal);
    if (!("done" in progress)) return progress;
    if (!("done" in first)) return { pending: "the result has just changed" };
    const failure = lags.find(({ state }) => state === "Failed" || state === "Superseded")?.message;
    if (failure) return { pending: failure, failsIfLasting: failure };
    progress.done.warnings.push(...lags.map(({ message }) => message));
    return progress;
  };
  return poll<T>((signal) => options.clusters?.check(signal, () => check(signal)) ?? check(signal), options);
}

/** The API server decides, because the user may be unable to read suppliers and Renders. A kube-apiserver cannot. */
async function listLags(client: KubeClient, readers: readonly Release[], query: RevisionQuery): Promise<SupplyLag[]> {
  const { namespace, name, labels } = readers[0]!.metadata;
  const { revision, signal } = query;
  const set = labels?.[RELEASE_SET];
  const isOneSet = set && readers.every(({ metadata }) => metadata.labels?.[RELEASE_SET] === set);
  const parameters = new URLSearchParams({ part: "supply", ...revision && { revision } });
  if (readers.length > 1) parameters.set("releases", isOneSet ? `${RELEASE_SET}=${set}` : "");
  const path = `/apis/${API_VERSION}/namespaces/${namespace}/releases/${name}/source?${parameters}`;
  const response = await ifReadable(client.raw<{ lags?: SupplyLag[] }>({ method: "GET", path, signal }));
  const names = new Set(readers.map(({ metadata }) => metadata.name));
  try {
    return response?.lags?.filter(({ reader }) => names.has(reader)) ?? await readSupplyLags(client, readers, query);
  } catch (error) {
    if (!hasReason(error, "Forbidden")) throw error;
    const message =
      `Cannot check the Releases that apply the ConfigMaps and Secrets with the values of release "${name}": ${
        (error as Error).message
      }. Ask for the role view`;
    const isNeeded = revision !== undefined && readers.some(mayGetLaterValues);
    return [{ reader: name, state: isNeeded ? "Failed" : "Behind", message }];
  }
}

/** Whether values can arrive after the files of their commit. The controllers wait only for the known suppliers in the hub. */
export function mayGetLaterValues({ spec, status }: Release | ReleaseSet): boolean {
  const template = "template" in spec ? spec.template.spec.render as Release["spec"]["render"] : undefined;
  return listValueReferences(template).some(({ clusterNamespace }) => clusterNamespace) ||
    listReferences(status).some(({ clusterNamespace, supplier, version }) =>
      version === "Missing" || (clusterNamespace && supplier)
    );
}
