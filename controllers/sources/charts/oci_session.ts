/** Fetches Helm charts from an OCI registry. @module */
import type { HelmRegistry } from "../../../shared/api/mod.ts";
import {
  createOciSession,
  findContentLayer,
  findVersion,
  getRegistryCredentials,
  openVerifier,
  parseRegistryAddress,
  pullContent,
  type PullDeps,
  RegistryClient,
  repositoryPath,
} from "../registry/mod.ts";
import { findHighestVersion, parseVersion } from "../../../shared/base/semver/mod.ts";
import { type RegistrySession, type SecretValues, SourceFailure } from "../common/mod.ts";
import { MAX_PROVENANCE, openKeyring } from "./provenance.ts";

/** Opens a session for an `oci://` HelmRegistry. `spec.verify` checks cosign signatures or Helm provenance files. */
export async function openRegistry(
  deps: PullDeps,
  registry: HelmRegistry,
  values: SecretValues,
  signal: AbortSignal,
): Promise<RegistrySession> {
  const { url, insecure, verify } = registry.spec;
  const namespace = registry.metadata.namespace ?? "";
  const address = parseRegistryAddress(url, insecure);
  const credentials = await getRegistryCredentials(deps, values, namespace, address, signal);
  const byProvenance = verify?.mode === "provenance";
  const keyring = byProvenance ? await openKeyring(deps.client, namespace, verify, signal) : undefined;
  const verifier = verify && !byProvenance ? await openVerifier(deps.client, namespace, verify, signal) : undefined;
  const client = new RegistryClient(address, credentials, deps.limits);
  return createOciSession(client, async (request, previous, signal) => {
    const repository = repositoryPath(address, request.name);
    const version = await resolveVersion(client, repository, request.reference, signal);
    // OCI tags cannot contain "+", so Helm replaces it with "_".
    const tag = version.replaceAll("+", "_");
    const digest = await client.resolve(repository, tag, signal);
    const revision = `${version}@${digest}`;
    const isStored = previous?.revision === revision && await deps.artifacts.has(previous.digest);
    if (isStored && previous.sameSpec) return { version, revision, digest: previous.digest };
    await verifier?.(client, repository, digest, signal);
    if (isStored && !keyring) return { version, revision, digest: previous.digest };
    const content = await findContentLayer(client, repository, digest, signal);
    if (!content.isChart) {
      const hint = "push it with `helm push`, or use an OCIRegistry and spec.source.oci in the Release";
      throw new SourceFailure(
        "InvalidArtifact",
        `Cannot fetch ${repository}:${tag}: the artifact is not a Helm chart; ${hint}`,
      );
    }
    if (keyring) {
      const { provenance, layer } = content;
      const text = provenance && await client.readBlob(repository, provenance, MAX_PROVENANCE, signal);
      // The layer is the unmodified chart archive, so its digest is the one in the provenance file.
      await keyring(text, { name: request.name, version, digest: layer.digest });
    }
    return { version, revision, digest: await pullContent(client, repository, content, deps, signal) };
  });
}

async function resolveVersion(
  client: RegistryClient,
  repository: string,
  reference: string,
  signal: AbortSignal,
): Promise<string> {
  // Skip the tag list for an exact version, because some accounts lack permission to list tags.
  if (/^v?\d+\.\d+\.\d+/.test(reference) && parseVersion(reference)) return reference;
  const strict: string[] = [];
  const highest = await findVersion(client, repository, reference, signal, (tag) => {
    const version = tag.replaceAll("_", "+");
    if (/^\d+\.\d+\.\d+/.test(version)) strict.push(version);
    return version;
  });
  // Helm ignores tags such as v1.2.3 and 1.2, which are often those of the application's image. Here, they count if they are charts.
  const helms = findHighestVersion(strict, reference) ?? highest;
  if (helms === highest) return highest;
  const digest = await client.resolve(repository, highest.replaceAll("+", "_"), signal);
  const content = await findContentLayer(client, repository, digest, signal).catch((error) => {
    if (!(error instanceof SourceFailure) || error.reason !== "InvalidArtifact") throw error;
  });
  return content?.isChart ? highest : helms;
}
