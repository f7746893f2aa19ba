/** Decides the Secret values with which a stored Render is applied, compared or previewed in a rollback. @module */
import { activeRender, getSelectedRender, type Release } from "../../api/mod.ts";
import { mapLimit } from "../../base/runtime/mod.ts";
import type { Target } from "../../cluster/target/mod.ts";
import type { KubeClient, Unstructured } from "../../kube/client/mod.ts";
import { isSecret } from "../../masking/mod.ts";
import {
  createCounterpartFinder,
  decodeSecret,
  estimateClusterValues,
  findLastValues,
  identifySecret,
  keepClusterValues,
  newestRender,
  type RenderContent,
  requireRead,
  TargetReader,
  tryGetRender,
  type ValueReader,
} from "../../render/pipeline/mod.ts";

type Content = Pick<RenderContent, "objects" | "clusterValues">;

/** Whether a pin or a rollback has selected the active Render, so that its lookups were not repeated. */
export function runsStoredRender(release: Pick<Release, "metadata" | "status">): boolean {
  const { status } = release;
  return status?.pin !== undefined || status?.history?.at(-1)?.action === "Rollback" ||
    getSelectedRender(release) === (activeRender(status)?.renderRef ?? "");
}

/** Completes a Render that has no record of its cluster values, such as one of version 0.4.0. */
export async function withClusterValues<T extends RenderContent>(
  client: KubeClient,
  release: Release,
  renderRef: string,
  render: T,
): Promise<T> {
  const inputs = release.status?.renders?.find((row) => row.renderRef === renderRef)?.inputs;
  if (render.clusterValues || !inputs || inputs.pure || !render.objects.some(isSecret)) return render;
  const newest = await loadNewest(client, release);
  // An install finds nothing, so only a later Render shows that the chart reads Secrets.
  const mayRead = render.lookedUpSecrets || newest?.lookedUpSecrets || release.spec.render.helm?.keepGenerated;
  if (!mayRead && !newest?.clusterValues) return render;
  return { ...render, clusterValues: estimateClusterValues(render.objects, newest?.clusterValues) };
}

/**
 * Returns a function that reads the live values of a Secret. If the live Secret lacks a key, the function uses the last
 * stored value of that key.
 *
 * The function omits a value that came from the Release's own inputs, such as its Helm values, if the live value still
 * equals the one in the newest manifests. Nothing on the cluster has rotated such a value.
 *
 * @param target the cluster to read. Without it, all values come from stored manifests
 *
 * @throws RenderError, from the returned function, if a Secret cannot be read
 */
export function createValueReader(client: KubeClient | undefined, release: Release, target?: Target): ValueReader {
  const reader = target && new TargetReader(release, () => Promise.resolve(target));
  const rows = release.status?.renders ?? [];
  const load = async (renderRef: string) => client && await tryGetRender(client, release.metadata, renderRef);
  return async (secret) => {
    const newest = client && await loadNewest(client, release);
    const live = reader && requireRead(await reader.readLive(secret), `read Secret "${secret.metadata.name}"`);
    const stored = decodeSecret(createCounterpartFinder(newest?.objects.filter(isSecret) ?? [])(secret));
    const isWritten = (key: string, text: string): boolean =>
      text === stored.get(key) &&
      newest?.clusterValues?.every((one) => one.secret !== identifySecret(secret) || one.key !== key) === true;
    const current = new Map([...stored, ...decodeSecret(live)]);
    const missing = [...decodeSecret(secret).keys()].filter((key) => !current.has(key));
    const last = await findLastValues(secret, { release, rows, load, reader }, missing);
    return new Map(
      new Map([...decodeSecret({ ...secret, stringData: {}, data: Object.fromEntries(last) }), ...current]).entries()
        .filter(([key, text]) => !isWritten(key, text)),
    );
  };
}

/** Returns the objects with the current state of the values that the chart takes from the cluster. */
export async function withLiveSecrets(render: Content, read: ValueReader): Promise<readonly Unstructured[]> {
  if (!render.clusterValues?.length) return render.objects;
  return await mapLimit(render.objects, (object) => keepClusterValues(object, render, read));
}

async function loadNewest(client: KubeClient, { metadata, status = {} }: Release): Promise<RenderContent | undefined> {
  const row = newestRender(status);
  return row && await tryGetRender(client, metadata, row.renderRef);
}
