/** Finds the Render and the Secrets that a rollback returns to, for a Release or for each Release of a set. @module */
import {
  activeRender,
  API_VERSION,
  type Cluster,
  CLUSTERS,
  type Release,
  RELEASE_SET,
  RELEASES,
  type ReleaseSet,
  SECRETS,
  SET_ITEM,
  SET_REVISION,
} from "../../../shared/api/mod.ts";
import { findClusterStep, isNewerRevision, listSteps, planRollback } from "../../../shared/api/state/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { setLabel } from "../../../shared/hub/mod.ts";
import { ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { findSkipMarker } from "../../../shared/cluster/apply/mod.ts";
import { createValueReader, withClusterValues, withLiveSecrets } from "../../../shared/release/desired/mod.ts";
import {
  compareSecrets,
  explainUnreadConfig,
  listChangedSecrets,
  selectRolloutHooks,
} from "../../../shared/release/diff/mod.ts";
import { findPastRender } from "../../../shared/releaseset/members/past_render.ts";
import { loadRevision, type SetRevision } from "../../../shared/releaseset/resolve/mod.ts";
import { listHubReferences } from "../../../shared/render/inputs/mod.ts";
import {
  type ClusterValue,
  readValue,
  selectManagedObjects,
  type StoredRender,
  tryGetRender,
} from "../../../shared/render/pipeline/mod.ts";
import { badRequest, type ReadContext, type ServerResponse } from "../../generic/mod.ts";
import { negotiateFormat, streamResponse } from "./output_format.ts";

export interface RollbackPreview {
  /** The name of the Release. */
  name: string;
  /** The name of the Render object with the manifests to return to. It is unset if that object is no longer stored. */
  renderRef?: string | undefined;
  /**
   * The Secrets whose values differ between the two versions. The list covers rendered Secrets, and Secrets that the
   * Release's spec references, for example for Helm values.
   */
  secrets: string[];
  /** The Secret keys that keep their live values because the chart reads them from the cluster, each as `name (keys)`. */
  keptSecrets?: string[];
  /**
   * The workloads that are not restarted, although the rollback reverts their ConfigMaps or Secrets. Each is written as
   * `Kind/name`.
   */
  unrestarted?: string[];
}

/** The Releases of a step mostly have the same Secrets, so only this many Renders of each step are compared. */
const MAX_COMPARED = 50;

export function respondWithRollback(ctx: ReadContext, items: readonly RollbackPreview[]): Promise<ServerResponse> {
  const list = { apiVersion: API_VERSION, kind: "RollbackPreviewList", items };
  return streamResponse(negotiateFormat(ctx, ["json"]), [JSON.stringify(list)]);
}

export async function previewReleaseRollback(
  client: KubeClient,
  release: Release,
  from: string,
  to: string,
): Promise<RollbackPreview> {
  const { metadata, spec, status } = release;
  const { secrets, ...effects } = await describeReturn(client, release, from, to);
  const renderedAt = Date.parse(
    status?.history?.findLast(({ renderRef, action }) => renderRef === to && action !== "Rollback")?.startedAt ?? "",
  );
  // A Release keeps no copy of the data that it references, so the time of a Secret's last change has to tell.
  for (const { name } of listHubReferences(spec).filter(({ kind }) => kind === "Secret" && from !== to)) {
    const secret = await ignoreNotFound(client.get(SECRETS, { namespace: metadata.namespace!, name }));
    const writes = secret?.metadata.managedFields?.filter(({ fieldsV1 = {} }) =>
      ["f:data", "f:stringData"].some((field) => Object.hasOwn(fieldsV1, field))
    );
    if (writes?.some(({ time = "" }) => Date.parse(time) > renderedAt)) secrets.push(name);
  }
  return {
    name: metadata.name,
    renderRef: to,
    secrets: [...new Set(secrets)],
    ...effects,
  };
}

/** Gives both Renders the latest known state of the values that a rollback leaves on the cluster. */
export async function compareForRollback<T extends StoredRender & { renderRef: string }>(
  client: KubeClient,
  release: Release,
  renders: readonly [T, T],
): Promise<[T, T]> {
  const read = createValueReader(client, release);
  return await mapLimit(renders, async (stored) => {
    const render = await withClusterValues(client, release, stored.renderRef, stored);
    return { ...render, objects: await withLiveSecrets(render, read) };
  }) as [T, T];
}

async function describeReturn(
  client: KubeClient,
  release: Release,
  ...refs: (string | undefined)[]
): Promise<Pick<RollbackPreview, "secrets" | "keptSecrets" | "unrestarted">> {
  const [active, target] = await mapLimit(refs, async (renderRef) => {
    const render = renderRef && await tryGetRender(client, release.metadata, renderRef);
    return render ? { ...render, renderRef } : undefined;
  });
  if (!active || !target || active.renderRef === target.renderRef) return { secrets: [] };
  const [from, to] = await compareForRollback(client, release, [active, target]);
  const { hooks } = selectRolloutHooks(
    release,
    undefined,
    to.objects,
    { renderRef: to.renderRef, isPinned: true },
    Date.now(),
  );
  const written = [...selectManagedObjects(to.objects), ...hooks.map(({ object }) => object)]
    .filter((object) => !findSkipMarker(object, object));
  // The chart of the target version may have read a Secret key from the cluster. The rollback keeps that key's live
  // value, unless the running version sets the key to a value that differs from the target version's.
  const stays = (value: ClusterValue): boolean =>
    [undefined, readValue(to.objects, value)].includes(readValue(from.objects, value));
  const whole = to.clusterValues?.filter((value) => !value.spans && stays(value)) ?? [];
  const keptSecrets = [...Map.groupBy(whole, ({ secret }) => secret.split("/")[1])]
    .map(([name, values]) => `${name} (${values.map(({ key }) => key).join(", ")})`);
  // Omit the workloads that Convoy restarts whenever their ConfigMaps or Secrets change. The rollback restarts them
  // too, even if neither version has the `config-digest` annotation in the Pod template.
  const unrestarted = explainUnreadConfig(
    from.objects,
    to.objects,
    release,
    (_, changed) => changed.some(({ effect, writer }) => effect === "Restart" && writer === "Convoy"),
  ).map(({ kind, name }) => `${kind}/${name}`);
  return {
    secrets: compareSecrets(from.objects, written),
    ...keptSecrets.length > 0 && { keptSecrets },
    ...unrestarted.length > 0 && { unrestarted },
  };
}

/**
 * Previews a rollback of the set, or a pin to an older revision. Returns one preview for each Release that changes.
 * @param step the step to roll back or pin. By default, all steps
 * @param revision the revision to return to. By default, each cluster returns to what it ran before
 * @param options.members the Releases of the set, if the caller has already read them
 * @param options.isRollback true for a rollback, where some clusters can have their own target, and false for a pin
 * @throws StatusError 400 if the set cannot be rolled back
 */
export async function previewSetRollback(
  client: KubeClient,
  set: ReleaseSet,
  step: number | undefined,
  revision: string | undefined,
  { members: known, isRollback = !revision }: { members?: readonly Release[]; isRollback?: boolean } = {},
): Promise<RollbackPreview[]> {
  const rollback = isRollback ? planRollback(set, step, Date.now(), revision) : undefined;
  if (typeof rollback === "string") throw badRequest(`Cannot roll back: ${rollback}`);
  const { items } = await client.list<Cluster>(CLUSTERS, {
    namespace: set.spec.clusters.namespace ?? set.metadata.namespace!,
  });
  const clusters = new Map(items.map((cluster) => [cluster.metadata.name, cluster]));
  const revisions = new Map<string, Promise<SetRevision | undefined>>();
  const changes = new Map<string, Promise<string[]>>();
  const compare = (...refs: [string | undefined, string | undefined]): Promise<string[]> =>
    changes.getOrInsertComputed(refs.join(), () => listChangedSecrets(client, set.metadata, refs));
  const previews: RollbackPreview[] = [];
  const releases = known ?? (await client.list<Release>(RELEASES, {
    namespace: set.metadata.namespace!,
    labelSelector: `${RELEASE_SET}=${setLabel(set.metadata.name)}`,
  })).items;
  const byStep = Map.groupBy(releases, ({ spec }) => findClusterStep(set, spec.cluster.name));
  for (
    const [number, members] of byStep.entries().filter(([number]) =>
      number !== undefined && number === (step ?? number)
    )
  ) {
    const limit = previews.length + MAX_COMPARED;
    for (const release of members) {
      const { metadata: { name, labels, annotations }, spec, status } = release;
      const cluster = clusters.get(spec.cluster.name);
      const own = rollback?.exceptions.find((one) => one.clusters.includes(spec.cluster.name)) ??
        rollback?.pins.find((pin) => pin.step === number);
      const id = rollback ? own?.revision : revision;
      if (!id || !cluster || (!rollback && !isNewerRevision(set, listSteps(set)[number! - 1]?.revision, id))) continue;
      const stored = await revisions.getOrInsertComputed(id, () => loadRevision(client, set, id));
      const content = stored?.resolveCluster(cluster).find(({ item }) => item === labels?.[SET_ITEM])?.content;
      if (!content || !("digest" in content) || content.digest === annotations?.[SET_REVISION]) continue;
      const renderRef = findPastRender(release, content.digest, [id]);
      const referenced = await compare(spec.pinnedInputs?.references, content.spec.pinnedInputs?.references);
      const from = previews.length < limit ? activeRender(status)?.renderRef : undefined;
      const { secrets, ...effects } = await describeReturn(client, release, from, renderRef);
      previews.push({
        name,
        renderRef,
        secrets: [...new Set([...referenced, ...secrets])],
        ...effects,
      });
    }
  }
  return previews;
}
