/** Prevents improvements to Convoy's converter from changing what a switched application has deployed. @module */
import type { ReleaseSpec } from "../../api/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import { FLUX_FORCE } from "../../cluster/drift/mod.ts";
import { getReleaseSpec, isRelease } from "./assemble.ts";
import type { Following } from "./following.ts";
import type { Takeovers } from "./takeover.ts";

/**
 * Keeps certain settings of each switched Release written as in its last spec, unless a commit has changed them. A
 * newer converter may write the same setting differently, such as an image with both a tag and a digest. That would
 * start a rollout, which can restart Pods and rerun a Job that its TTL has removed.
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
    // Do not add kustomize-controller's default key. The hub may have no copy of it, and the Release has not needed it.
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
