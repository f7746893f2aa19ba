/** Identifies the registry artifact that a Release uses. @module */
import type { ReleaseSpec } from "../kinds/release.ts";
import type { RegistryStatus } from "../kinds/sources.ts";

/** Identifies an entry of a registry's `status.artifacts`. */
export interface RequestedArtifact {
  kind: "HelmRegistry" | "OCIRegistry";
  /** Name of the HelmRegistry or OCIRegistry. */
  registry: string;
  /** Name of the chart, or path of the repository. */
  name: string;
  /** Charts: a version, a range or `V@D`. OCI artifacts: `tag:T`, `digest:D`, `digest:T@D` or `semver:R`. */
  reference: string;
}

/** Returns the artifact to fetch for a Release, or undefined for a Git source. */
export function requestedArtifact(spec: Pick<ReleaseSpec, "source" | "pinnedInputs">): RequestedArtifact | undefined {
  const followed = followedArtifact(spec);
  const { chart, oci } = spec.source;
  const pinned = spec.pinnedInputs?.chart;
  const isPinned = chart && pinned && coreVersion(pinned) === coreVersion(chart.version);
  const revision = isPinned ? pinned : oci?.digest ? undefined : oci?.resolved;
  return followed && revision ? { ...followed, reference: resolvedReference(followed.kind, revision) } : followed;
}

/** Removes what does not distinguish versions: a leading v, build metadata and a digest. */
function coreVersion(version: string): string {
  return version.replace(/^v|[+@].*/g, "");
}

/** Returns the reference that selects one `VERSION@DIGEST` revision. */
export function resolvedReference(kind: RequestedArtifact["kind"], revision: string): string {
  return kind === "OCIRegistry" ? `digest:${revision}` : revision;
}

/** Returns the entry of a request. Until a chart's `VERSION@DIGEST` has its own, any entry with that revision serves. */
export function findArtifactEntry(
  status: RegistryStatus | undefined,
  { name, reference }: Pick<RequestedArtifact, "name" | "reference">,
): NonNullable<RegistryStatus["artifacts"]>[number] | undefined {
  return status?.artifacts?.find((entry) => entry.name === name && entry.reference === reference) ??
    status?.artifacts?.find((entry) => entry.name === name && entry.revision === reference);
}

/** Like {@link requestedArtifact}, but ignores `source.oci.resolved` and `pinnedInputs.chart`. */
export function followedArtifact(
  { source: { chart, oci } }: Pick<ReleaseSpec, "source">,
): RequestedArtifact | undefined {
  if (chart) return { kind: "HelmRegistry", registry: chart.registry, name: chart.name, reference: chart.version };
  if (!oci) return undefined;
  const { registry, repository: name, digest, semver, tag = "latest" } = oci;
  const reference = digest ? `digest:${digest}` : semver ? `semver:${semver}` : `tag:${tag}`;
  return { kind: "OCIRegistry", registry, name, reference };
}
