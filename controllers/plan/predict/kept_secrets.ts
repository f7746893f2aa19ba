/**
 * Previews a change that adds a Secret with generated values back to a Release, while that Secret is still on the
 * cluster because an earlier prune or uninstall kept it.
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

/** Whether the object is a Secret that this Release owns, or that a Release once applied and that now has no owner. */
export function isKeptSecret(live: Unstructured, release: Release): boolean {
  const ownership = checkOwnership(live, release);
  return isSecret(live) && !release.spec.observeOnly &&
    (ownership === "own" || ownership === "none" && wasApplied(live));
}

/**
 * Returns the Secret's manifest for a dry run, or undefined if the rollout keeps none of the live values. A generated
 * key gets its live value, and every other existing key gets a substitute. The dry run therefore never compares a value
 * of the change with a live one, which could confirm a guess.
 *
 * @param probe the merged objects with other placeholders and generated values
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
    // A placeholder stands for a lookup, unless it can come from the Release's own Secret inputs.
    if (hasPlaceholder(text)) return !rendersSecrets(release);
    return release.spec.render.helm?.keepGenerated !== false && !text.includes("-----BEGIN CERTIFICATE");
  };
  if (!texts.keys().some(isKept)) return undefined;
  const { stringData: _, ...rest } = manifest;
  const data = secretData(manifest).entries()
    .map(([name, value]) => [name, isKept(name) ? liveData.get(name) : liveData.has(name) ? btoa(SUBSTITUTE) : value]);
  return { ...rest, data: Object.fromEntries(data) };
}
