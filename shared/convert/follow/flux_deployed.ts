/**
 * Keeps a Release's settings stable across upgrades of Convoy, once the Release has taken over from Flux. Otherwise a
 * newer Convoy could convert the same Flux object differently, and so change the deployed objects.
 * @module
 */
import type { ReleaseSpec } from "../../api/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import { FLUX_FORCE } from "../../cluster/drift/mod.ts";
import { getReleaseSpec, isRelease } from "./assemble.ts";
import type { Following } from "./following.ts";
import type { Takeovers } from "./takeover.ts";

/**
 * Keeps three settings from the previous spec of each Release that has taken over from Flux:
 * - The force annotation stays while the Flux object sets `force`.
 * - A Release without a decryption key does not get the default key from `--sops-age-secret`.
 * - An image with a digest but no tag stays without a tag until a commit changes the image.
 *
 * A newer Convoy may convert these settings differently. That would start a rollout, which can restart Pods and rerun a
 * Job that its TTL has removed.
 */
export function keepDeployedSettings({ root, report }: Following, takeovers: Takeovers): void {
  const previous = new Map(root.previous.objects.filter(isRelease).map((one) => [one.metadata.name, one]));
  for (const [key, { from, outputs, differences, applying }] of report.all) {
    const release = outputs.find(isRelease);
    const old = release && previous.get(release.metadata.name);
    if (!old || getReleaseSpec(old).observeOnly || !takeovers.decide(key).isWanted) continue;
    const [last, render] = [old, release].map((one) => (getReleaseSpec(one) as Partial<ReleaseSpec>).render);
    if (!last || !render) continue;
    if (applying?.force && last.commonAnnotations?.[FLUX_FORCE] === "enabled") {
      render.commonAnnotations = { ...render.commonAnnotations, [FLUX_FORCE]: "enabled" };
    }
    // If the Release has been deploying without a decryption Secret, do not add the one from kustomize-controller's
    // `--sops-age-secret`. The Release has not needed it, and that Secret may not have been copied to Convoy's API
    // server.
    const hasOwnKey = getField(from.object, "spec", "decryption", "secretRef") !== undefined;
    if (render.decryption?.secretRef && !hasOwnKey && last.decryption && !last.decryption.secretRef) {
      render.decryption = {};
      differences.push("it does not use the key in --sops-age-secret until it is switched back and switched again");
    }
    for (const image of render.kustomize?.images ?? []) {
      const { newTag, ...untagged } = image;
      if (!newTag || !image.digest || !last.kustomize?.images?.some((one) => equalJson(one, untagged))) {
        continue;
      }
      delete image.newTag;
      differences.push(
        `the image ${image.name} gets its tag with the next digest, so that no Pod restarts for the tag`,
      );
    }
  }
}
