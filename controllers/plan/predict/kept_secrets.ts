/**
 * Previews a change that adds a Secret back to a Release, while that Secret is still on the cluster because an earlier
 * prune or uninstall kept it. The rollout reuses the live values that the chart had generated, such as random
 * passwords.
 * @module
 */
import { type Release, rendersSecrets } from "../../../shared/api/mod.ts";
import { checkOwnership, wasApplied } from "../../../shared/cluster/apply/mod.ts";
import { createManifestFinder } from "../../../shared/hub/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { isSecret } from "../../../shared/masking/mod.ts";
import { decodeSecret, secretData } from "../../../shared/render/pipeline/mod.ts";
import type { EntryKey } from "../../../shared/status/inventory/mod.ts";
import { SUBSTITUTE } from "./guesses.ts";
import { hasPlaceholder } from "./placeholders/placeholder.ts";

export const KEPT_SECRET = "it is still on the cluster, and keeps its generated values except for renewed certificates";

/**
 * Whether the object is a Secret that the Release can reuse. Either the Release owns it, or some Release once applied
 * it and it now has no owner.
 */
export function isKeptSecret(live: Unstructured, release: Release): boolean {
  const ownership = checkOwnership(live, release);
  return isSecret(live) && !release.spec.observeOnly &&
    (ownership === "own" || ownership === "none" && wasApplied(live));
}

/**
 * Returns the Secret's manifest for a dry run. If the rollout keeps a key's live value, such as a generated password,
 * the key gets that value. Every other key of the live Secret gets a dummy value. The dry run therefore never reveals
 * whether a value in the change equals a live one. Returns undefined if the rollout keeps no live value.
 *
 * @param probe a second render of the change, with different placeholders and random values. A value that differs
 * between the two renders is generated or looked up
 */
export function withKeptValues(
  release: Release,
  key: EntryKey,
  { manifest, live, probe }: { manifest: Unstructured; live: Unstructured; probe: readonly Unstructured[] },
): Unstructured | undefined {
  const [texts, others] = [decodeSecret(manifest), decodeSecret(createManifestFinder(probe, release)(key))];
  const liveData = secretData(live);
  const isKept = (name: string): boolean => {
    const text = texts.get(name)!;
    if (!liveData.has(name) || text === (others.get(name) ?? text)) return false;
    // A placeholder here stands for secret data that the chart has read. Assume that the chart copies the key's live
    // value with `lookup`, unless the Release has another source of secret data, such as a Secret with Helm values.
    if (hasPlaceholder(text)) return !rendersSecrets(release);
    return release.spec.render.helm?.keepGenerated !== false && !text.includes("-----BEGIN CERTIFICATE");
  };
  if (!texts.keys().some(isKept)) return undefined;
  const { stringData: _, ...rest } = manifest;
  const data = secretData(manifest).entries()
    .map(([name, value]) => [name, isKept(name) ? liveData.get(name) : liveData.has(name) ? btoa(SUBSTITUTE) : value]);
  return { ...rest, data: Object.fromEntries(data) };
}
