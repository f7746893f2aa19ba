/**
 * Resolves charts and OCI tags to one version and digest. The set lists them in `status.sources`, and the registry
 * controllers fetch what is listed there.
 *
 * @module
 */
import {
  findArtifactEntry,
  followedArtifact,
  getSourceRef,
  type ReleaseSet,
  resolvedReference,
} from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import {
  findUsableSource,
  isFixedChart,
  recordUnfinishedFetch,
  type ResolvedSources,
  type SourcePin,
  type SourceProblem,
} from "../../../shared/releaseset/resolve/mod.ts";
import type { PinDeps } from "./types.ts";

/** Resolves the registry sources among `contents`, which are keyed by `pinKey`. */
export function resolveVersions(
  { listGrants, registries }: PinDeps,
  set: ReleaseSet,
  contents: ReadonlyMap<string, ReleaseContent>,
): ResolvedSources {
  const pins = new Map<string, SourcePin | SourceProblem>();
  const result: ResolvedSources & { pins: typeof pins } = { pins, sources: [] };
  for (const [key, content] of contents) {
    const { spec } = content;
    const { namespace, git, chart, oci } = spec.source;
    if (git || oci?.digest || oci?.resolved) continue;
    const { kind, registry, name, reference } = followedArtifact(spec)!;
    const ref = getSourceRef({ ...set, spec });
    const found = findUsableSource(listGrants, set, registries[kind], ref);
    const status = typeof found === "string" ? undefined : found.status;
    const revision = findArtifactEntry(status, { name, reference })?.revision;
    result.sources.push({
      kind,
      name: registry,
      ...(namespace && { namespace }),
      artifact: name,
      reference,
      ...(revision && { revision }),
    });

    // The exact revision is fetched before any Release refers to it, so no Release is ever without an artifact.
    const needed = revision ? resolvedReference(kind, revision) : reference;
    const entry = findArtifactEntry(status, { name, reference: needed });
    const waiting = `Waiting for ${kind} ${registry} to fetch ${name} ${needed}`;
    const block = (message: string) => pins.set(key, { reason: "SourceNotReady", message });
    if (revision && entry?.digest) {
      const value = !chart ? revision : isFixedChart(content) ? chart.version : revision.split("@")[0]!;
      const artifact = { kind, namespace: ref.namespace, name: registry, artifact: name, reference: needed };
      pins.set(key, { value, revision, artifact });
    } else if (typeof found === "string") block(found);
    else if (entry?.reason) block(`${waiting}: ${entry.reason}: ${entry.message}`);
    else if (found.spec.suspend) block(`${waiting}: the registry is suspended (spec.suspend)`);
    else recordUnfinishedFetch(result, key, content, waiting);
  }
  return result;
}
