/**
 * Resolves chart ranges and OCI tags to one version. The set lists them in `status.sources`, and the registry
 * controllers fetch what is listed there.
 *
 * @module
 */
import {
  followedArtifact,
  type HelmRegistry,
  type OCIRegistry,
  type RequestedArtifact,
  resolvedReference,
} from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { parseVersion } from "../../../shared/base/semver/mod.ts";
import type { ResolvedSources, SourcePin, SourceProblem } from "../../common/release_set/mod.ts";

/** Resolves the moving registry sources among `contents`, which are keyed by `pinKey`. */
export function resolveVersions(
  contents: ReadonlyMap<string, ReleaseContent>,
  /** Returns the registry, or why it cannot be used. */
  getRegistry: (content: ReleaseContent, kind: RequestedArtifact["kind"]) => HelmRegistry | OCIRegistry | string,
): ResolvedSources {
  const pins = new Map<string, SourcePin | SourceProblem>();
  const result: ResolvedSources = { pins, sources: [] };
  for (const [key, content] of contents) {
    const { spec } = content, { namespace } = spec.source;
    if (!canMove(spec.source)) continue;
    const artifact = followedArtifact(spec)!, { kind, name, reference } = artifact;
    const found = getRegistry(content, kind), registry = typeof found === "string" ? undefined : found;
    const title = `${kind} ${artifact.registry}`;
    const findEntry = (ref: string) => registry?.status?.artifacts?.find((a) => a.name === name && a.reference === ref);
    const revision = findEntry(reference)?.revision;
    result.sources.push({
      kind,
      name: artifact.registry,
      ...(namespace && { namespace }),
      artifact: name,
      reference,
      ...(revision && { revision }),
    });

    // The exact version is fetched before any Release refers to it, so no Release is ever without an artifact.
    const needed = revision ? resolvedReference(kind, revision) : reference, entry = findEntry(needed);
    const waiting = `Waiting for ${title} to fetch ${name} ${needed}`;
    const block = (message: string) => pins.set(key, { reason: "SourceNotReady", message });
    if (revision && entry?.digest) {
      pins.set(key, { value: spec.source.chart ? revision.split("@")[0]! : revision, revision });
    } else if (typeof found === "string") block(found);
    else if (entry?.reason) block(`${waiting}: ${entry.reason}: ${entry.message}`);
    else if (found.spec.suspend) block(`${waiting}: the registry is suspended (spec.suspend)`);
    else result.waiting ??= waiting;
  }
  return result;
}

function canMove({ chart, oci }: ReleaseContent["spec"]["source"]): boolean {
  // Helm reads a partial version such as 1.2 as a range.
  if (chart) return !(/^v?\d+\.\d+\.\d+/.test(chart.version) && parseVersion(chart.version));
  return oci !== undefined && !oci.digest && !oci.resolved;
}
