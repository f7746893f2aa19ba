/**
 * Resolves followed images to one tag and digest. The set lists them in `status.sources`, and the OCIRegistry
 * controller selects what is listed there.
 * @module
 */
import {
  findArtifactEntry,
  OCI_REGISTRIES,
  parseImageReference,
  type ReleaseSet,
  type ReleaseSetStatus,
  requestedImage,
} from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { sortByKey } from "../../../shared/hub/mod.ts";
import {
  findUsableSource,
  imagePinKey,
  recordUnfinishedFetch,
  type ResolvedSources,
  type SourcePin,
  type SourceProblem,
} from "../../../shared/releaseset/resolve/mod.ts";
import type { PinDeps } from "./types.ts";

type Source = NonNullable<ReleaseSetStatus["sources"]>[number];

/** A failed poll leaves the previous selection in the registry's status, so it changes no pin. */
export function resolveImages(
  { listGrants, registries }: PinDeps,
  set: ReleaseSet,
  contents: readonly ReleaseContent[],
): ResolvedSources {
  const pins = new Map<string, SourcePin | SourceProblem>();
  const result: ResolvedSources & { pins: typeof pins } = { pins, sources: [] };
  const uses = contents.flatMap((content) =>
    (content.spec.images ?? []).map((image) => [imagePinKey(content, image), { content, image }] as const)
  );
  for (const [key, { content, image }] of sortByKey(new Map(uses))) {
    const { namespace } = content.spec.source;
    const { kind, registry, name, reference } = requestedImage(image);
    const ref = { resource: OCI_REGISTRIES, namespace: namespace ?? set.metadata.namespace ?? "", name: registry };
    const found = findUsableSource(listGrants, set, registries.OCIRegistry, ref);
    const entry = typeof found === "string" ? undefined : findArtifactEntry(found.status, { name, reference });
    const revision = entry?.revision;
    result.sources.push({
      kind,
      name: registry,
      ...(namespace && { namespace }),
      artifact: name,
      reference,
      ...(revision && { revision }),
    });

    const waiting = `Waiting for ${kind} ${registry} to select a tag of ${name}`;
    const block = (message: string) => pins.set(key, { reason: "SourceNotReady", message });
    if (revision) pins.set(key, { value: revision, revision });
    else if (typeof found === "string") block(found);
    else if (entry?.reason) block(`${waiting}: ${entry.reason}: ${entry.message}`);
    else if (found.spec.suspend) block(`${waiting}: the registry is suspended (spec.suspend)`);
    else recordUnfinishedFetch(result, key, content, waiting);
  }
  return result;
}

export function isImage({ reference = "" }: Source): boolean {
  return parseImageReference(reference) !== undefined;
}

/** Whether the sources include an image that the status does not list yet, so that no sync request has fetched it. */
export function hasUnlistedImage({ status }: ReleaseSet, sources: readonly Source[]): boolean {
  const identify = ({ namespace, name, artifact, reference }: Source): string =>
    [namespace, name, artifact, reference].join("\n");
  const listed = new Set(status?.sources?.map(identify));
  return sources.some((source) => isImage(source) && !listed.has(identify(source)));
}
