/**
 * Finds the Renders (stored snapshots of manifests) that hold the last copy of a value that a chart has generated, such
 * as a random password.
 * @module
 */
import { LRUCache } from "lru-cache";
import type { Release } from "../../../api/mod.ts";
import { limitEntries } from "../../../base/runtime/mod.ts";
import type { KubeClient, Unstructured } from "../../../kube/client/mod.ts";
import { isSecret } from "../../../masking/mod.ts";
import { sha256 } from "../../artifact/mod.ts";
import { locateSecret, selectGeneratedData } from "../helm/last_values.ts";
import { identifySecret } from "../secrets/cluster_values.ts";
import { secretData } from "../secrets/secret_data.ts";
import { tryGetRender } from "./store.ts";

/**
 * The maximum number of expired Renders to keep for their generated values. Some charts give their Secret a new name in
 * each rollout, so without a limit none of their Renders would ever be deleted.
 */
const MAX_RENDERS = 20;

/**
 * Caches the results of {@link selectLastCopies}, which would otherwise compare the same Renders in each reconcile.
 * Renders never change, so a result stays valid.
 */
const results = new LRUCache<string, string[]>(limitEntries(10_000));

/**
 * Selects the Renders in `expired` that must not be deleted yet. Such a Render has a generated value in a Secret, and
 * no later Render has that value.
 */
export async function selectLastCopies(
  client: KubeClient,
  release: Release,
  expired: readonly string[],
): Promise<string[]> {
  if (release.spec.render.helm?.keepGenerated === false) return [];
  const rows = release.status?.renders ?? [];
  const id = sha256([release.metadata.uid, ...rows.map(({ renderRef }) => renderRef), "", ...expired].join());
  const known = results.get(id);
  if (known) return known;
  const identify = (secret: Unstructured, key: string, value: unknown = ""): string =>
    `${locateSecret(release, secret)}/${key}/${value}`;
  const selected: string[] = [];
  for (const [at, row] of rows.entries()) {
    if (row.inputs?.pure || !expired.includes(row.renderRef)) continue;
    const render = await tryGetRender(client, release.metadata, row.renderRef);
    // This Render can be deleted if later Renders cover each of its generated keys:
    // - If the key holds only a generated value, a later Render must have that value. A user may have overridden the
    //   value by mistake, and then needs the old one back.
    // - If the key also holds other text, such as a URL around a password, a later Render only needs to have the key.
    //   The URL can change routinely while the password stays the same.
    const isWhole = (secret: Unstructured, key: string): boolean =>
      render?.clusterValues?.some((one) => one.secret === identifySecret(secret) && one.key === key && !one.spans) ??
        false;
    const keys = new Set(
      render?.objects.filter(isSecret).flatMap((secret) =>
        [...selectGeneratedData(secret, render, row)]
          .map(([key, value]) => identify(secret, key, isWhole(secret, key) ? value : ""))
      ),
    );
    for (const later of rows.slice(at + 1).toReversed()) {
      if (keys.size === 0) break;
      const secrets = (await tryGetRender(client, release.metadata, later.renderRef))?.objects.filter(isSecret) ?? [];
      for (const secret of secrets) {
        for (const [key, value] of secretData(secret)) {
          keys.delete(identify(secret, key));
          keys.delete(identify(secret, key, value));
        }
      }
    }
    if (keys.size > 0) selected.push(row.renderRef);
  }
  const newest = selected.slice(-MAX_RENDERS);
  if (newest.length > 0) results.set(id, newest);
  return newest;
}
