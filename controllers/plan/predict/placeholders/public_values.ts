/**
 * Decides which values from outside Git a plan may render without a placeholder. These values are the data of
 * ConfigMaps, and the values from the manifest that a user applies by hand to start Argo CD or Flux (the entry point).
 * The decision depends only on the state before the change. Otherwise an author could put a guess of a secret into the
 * change, and see from the plan whether it is right.
 * @module
 */
import { ENTRY_VALUES_SUFFIX, listValueReferences, type Release } from "../../../../shared/api/mod.ts";
import { containsText } from "../../../../shared/convert/follow/entry_texts.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import { MIN_SECRET_LENGTH } from "../../../../shared/masking/mod.ts";
import { listSources, type RenderJob } from "../../../../shared/render/pipeline/mod.ts";

export type IsPublic = (text: string) => boolean;

/**
 * Matches a short quantity or duration, such as `512Mi`. Such a value is not replaced, because a placeholder would be
 * invalid in its field.
 */
const QUANTITY = /^\d{1,4}(m|[KMGT]i|ms|s|h)$/;

export function isEntryValuesSecret({ spec }: Release, { kind, name }: { kind: string; name: string }): boolean {
  return spec.convertedFrom !== undefined && kind === "Secret" && name.endsWith(ENTRY_VALUES_SUFFIX);
}

export function readsPrivateSettings(release: Release): boolean {
  const { render, convertedFrom } = release.spec;
  return convertedFrom?.privateConfigMaps !== undefined ||
    listValueReferences(render).some((reference) => isEntryValuesSecret(release, reference));
}

/**
 * Returns a function that tests whether a plan may show a value. It may if the value is short, or already appears
 * before the change in a source file or in the name of an object.
 * @param job the render job from before the change, with a placeholder for every value
 * @param objects the objects from before the change, rendered with the real values
 */
export function createPublicTest(job?: RenderJob, objects: readonly Unstructured[] = []): IsPublic {
  const names = toWords(objects.map(({ metadata }) => `${metadata.namespace ?? ""} ${metadata.name}`).join(" "));
  const files = job ? [...listSources(job)] : [];
  return (value) => {
    const text = value.trim();
    if (text.length < MIN_SECRET_LENGTH || QUANTITY.test(text)) return true;
    // Punctuation is ignored in names, so that `example.com` is found in the name `example-com`.
    return (/^[\w.-]+$/.test(text) && names.includes(toWords(text))) || files.some((file) => containsText(file, text));
  };
}

function toWords(text: string): string {
  return `-${text.toLowerCase().replace(/[^a-z\d]/g, "-")}-`;
}
