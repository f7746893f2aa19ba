/** Decides whether a Release has to wait for the Releases that its entries name in `generatedBy`. @module */
import { listGenerators, type Release } from "../../api/mod.ts";
import { findGeneratedObject, listGeneratedReferences, ValuesPendingError } from "../../render/inputs/mod.ts";
import { getRelease } from "../get_release.ts";
import { getSourceArtifact } from "../source_use/mod.ts";
import type { Child, ParentDeps } from "./types.ts";
import { describeWait, type ParentWait } from "./wait.ts";

/** Returns the fetched revision of each generator's source by the generator's name, or undefined if there is none. */
export function getGeneratorRevisions(deps: ParentDeps, release: Release): Record<string, string> | undefined {
  const entries = listGenerators(deps.releases, release).flatMap((generator) => {
    const revision = getSourceArtifact(generator, deps)?.revision;
    return revision ? [[generator.metadata.name, revision]] : [];
  });
  return entries.length > 0 ? Object.fromEntries(entries) : undefined;
}

/**
 * Returns the wait, unless each generator has rendered its newest revision and the revisions in `reads` that it shares,
 * and has applied the generated object. Reading the values reports the other reasons why an object is not available.
 */
export async function findGeneratorWait(
  deps: ParentDeps,
  release: Release,
  reads: Child["reads"],
): Promise<ParentWait | undefined> {
  for (const reference of listGeneratedReferences(release)) {
    const generator = await getRelease(deps, `${release.metadata.namespace}/${reference.generatedBy}`, deps.signal);
    if (!generator) continue;
    const found = await findGeneratedObject(deps.client, release, reference, generator);
    if (found instanceof Error && !(found instanceof ValuesPendingError)) continue;
    const name = found instanceof Error ? reference.name : found.metadata.name;
    const wait = await describeWait(deps, {
      kind: reference.kind,
      object: { metadata: { namespace: reference.clusterNamespace!, name } },
      readerUid: release.metadata.uid,
      // A chart from a registry shares no source with the generator, but still must not get ahead of it.
      reads: [...reads, { use: generator, revision: getSourceArtifact(generator, deps)?.revision }],
    }, generator);
    if (wait) return wait;
  }
  return undefined;
}
