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

/** Whether the object is a Secret that this Release owns, or that a Release once applied and that now has no owner. */
export function isKeptSecret(live: Unstructured, release: Release): boolean {
  const ownership = checkOwnership(live, release);
  return isSecret(live) && !release.spec.observeOnly &&
    (ownership === "own" || ownership === "none" && wasApplied(live));
}

/**
 * Returns the Secret's manifest for a dry run, or undefined if the rollout keeps none of the live values. A key whose
 * live value the rollout keeps, such as a generated password, gets that value. Every other key of the live Secret gets
 * a dummy value. The dry run therefore never reveals whether a value in the change equals a live one.
 *
 * @param probe a second render of the change, with different placeholders and random values. A key whose value differs
 * between the two renders is not a fixed text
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
    // Assume that a placeholder stands for the live value, which the chart reads with `lookup` and so keeps. That
    // cannot be assumed if the Release also renders other secret data, such as a Secret with Helm values.
    if (hasPlaceholder(text)) return !rendersSecrets(release);
    return release.spec.render.helm?.keepGenerated !== false && !text.includes("-----BEGIN CERTIFICATE");
  };
  if (!texts.keys().some(isKept)) return undefined;
  const { stringData: _, ...rest } = manifest;
  const data = secretData(manifest).entries()
    .map(([name, value]) => [name, isKept(name) ? liveData.get(name) : liveData.has(name) ? btoa(SUBSTITUTE) : value]);
  return { ...rest, data: Object.fromEntries(data) };
}
