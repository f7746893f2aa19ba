/** Resolves, verifies and downloads the artifacts of an OCIRegistry. @module */
import type { OCIRegistry } from "../../../shared/api/mod.ts";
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
import { readSecret, type RegistrySession, SecretValues } from "../common/mod.ts";
import { createImageSelector } from "./image_selector.ts";

/**
 * Reads the Secrets of an OCIRegistry and opens a session.
 * @throws SourceFailure if the spec or a Secret is invalid.
 */
export async function openSession(
  deps: PullDeps,
  registry: OCIRegistry,
  signal: AbortSignal,
): Promise<RegistrySession> {
  const { url, insecure, secretRef, verify } = registry.spec;
  const namespace = registry.metadata.namespace ?? "";
  const address = parseRegistryAddress(url, insecure);
  const secret = secretRef &&
    await readSecret(deps.client, { namespace, name: secretRef.name }, "spec.secretRef", signal);
  const credentials = await getRegistryCredentials(deps, new SecretValues(secret), namespace, address, signal);
  const verifier = verify && await openVerifier(deps.client, namespace, verify, signal);
  const client = new RegistryClient(address, credentials, deps.limits);
  const session = createOciSession(client, async (request, previous, signal) => {
    const repository = repositoryPath(address, request.name);
    const { tag, digest } = await resolveReference(client, repository, request.reference, signal);
    const revision = tag === undefined ? digest : `${tag}@${digest}`;
    const version = tag === undefined ? {} : { version: tag };
    const isStored = previous?.revision === revision && await deps.artifacts.has(previous.digest);
    if (!isStored || !previous.sameSpec) await verifier?.(client, repository, digest, signal);
    if (isStored) return { ...version, revision, digest: previous.digest };
    const content = await findContentLayer(client, repository, digest, signal);
    return { ...version, revision, digest: await pullContent(client, repository, content, deps, signal) };
  });
  return { ...session, selectImage: createImageSelector(url, client, verifier) };
}

/** Resolves `tag:T`, `digest:D`, `digest:T@D` or `semver:R`. */
async function resolveReference(
  client: RegistryClient,
  repository: string,
  reference: string,
  signal: AbortSignal,
): Promise<{ tag?: string; digest: string }> {
  const colon = reference.indexOf(":");
  const kind = reference.slice(0, colon);
  const value = reference.slice(colon + 1);
  if (kind === "digest") {
    // The tag only names the revision. It may have moved since.
    const at = value.indexOf("@");
    return at < 0 ? { digest: value } : { tag: value.slice(0, at), digest: value.slice(at + 1) };
  }
  const tag = kind === "semver" ? await findVersion(client, repository, value, signal) : value;
  return { tag, digest: await client.resolve(repository, tag, signal) };
}
