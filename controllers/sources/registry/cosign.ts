/** Verifies cosign signatures in the legacy format, under a `.sig` tag or as referrers, and in Sigstore bundles. @module */
import { Buffer } from "node:buffer";
import { SourceFailure, unlessMissing } from "../common/mod.ts";
import type { RegistryClient } from "./client.ts";
import type { Descriptor } from "./manifest.ts";

const PAYLOAD = "application/vnd.dev.cosign.simplesigning.v1+json";
const BUNDLE = /^application\/vnd\.dev\.sigstore\.bundle(?:\.|\+json|$)/;
/** The artifact type that cosign records for bundles on registries without the referrers API. */
const EMPTY = "application/vnd.oci.empty.v1+json";
/** The artifact type of a legacy signature from `--registry-referrers-mode=oci-1-1`. */
const LEGACY = "application/vnd.dev.cosign.artifact.sig.v1+json";
/** The payload type of a bundle that contains an in-toto statement. */
const IN_TOTO = "application/vnd.in-toto+json";
/** The layer annotation that holds a legacy signature. */
export const SIGNATURE = "dev.cosignproject.cosign/signature";
/** Limits on the number of signatures checked per artifact and on the size of each. */
const MAX_SIGNATURES = 50;
const MAX_BYTES = 2 ** 20;

/** Decides whether a signer is trusted. {@link verifySignature} checks that the signature covers the artifact. */
export interface TrustPolicy {
  /** Describes the trusted signers in messages, such as "a key in Secret t/keys". */
  description: string;
  /** Returns whether the layer annotations contain a trusted signature of a legacy payload. */
  isSigned(payload: Uint8Array, annotations: Record<string, string>): boolean;
  /** Returns the statement in a bundle, or undefined if the bundle has no trusted signature. */
  openBundle(bundle: Bundle): Uint8Array | undefined;
}

/** The bundle fields that key-based and keyless signatures share. */
export interface Bundle {
  dsseEnvelope?: { payload?: string; payloadType?: string; signatures?: { sig?: string }[] };
}

/**
 * Verifies that a digest has at least one trusted signature.
 * @throws SourceFailure (SignatureMissing, SignatureInvalid)
 */
export async function verifySignature(
  client: RegistryClient,
  repository: string,
  digest: string,
  trust: TrustPolicy,
  signal: AbortSignal,
): Promise<void> {
  let seen = 0;
  for await (const isValid of checkSignatures(client, repository, digest, trust, signal)) {
    if (isValid) return;
    if (++seen >= MAX_SIGNATURES) break;
  }
  const prefix = `Cannot verify ${repository}@${digest}`;
  if (seen === 0) {
    const hint = "sign it with `cosign sign`, or remove spec.verify";
    throw new SourceFailure("SignatureMissing", `${prefix}: it has no signature; ${hint}`);
  }
  const detail = `no signature for this digest was created by ${trust.description} (${seen} checked)`;
  const hint = "sign the artifact with a trusted signer, or correct spec.verify and its Secret";
  throw new SourceFailure("SignatureInvalid", `${prefix}: ${detail}; ${hint}`);
}

/** Yields whether each signature of an artifact is valid and trusted. */
async function* checkSignatures(
  client: RegistryClient,
  repository: string,
  digest: string,
  trust: TrustPolicy,
  signal: AbortSignal,
): AsyncGenerator<boolean> {
  const tag = digest.replace(":", "-");
  const legacy = await unlessMissing(client.manifest(repository, `${tag}.sig`, signal));
  if (legacy?.manifest.kind === "manifest") yield* checkLayers(legacy.manifest.layers);
  for (const { digest: name, artifactType } of await client.referrers(repository, digest, signal)) {
    if (artifactType !== undefined && ![EMPTY, LEGACY].includes(artifactType) && !BUNDLE.test(artifactType)) continue;
    const { manifest } = await client.manifest(repository, name, signal);
    if (manifest.kind === "manifest") yield* checkLayers(manifest.layers);
  }

  async function* checkLayers(layers: readonly Descriptor[]): AsyncGenerator<boolean> {
    for (const layer of layers) {
      const { mediaType, annotations = {} } = layer;
      if (mediaType === PAYLOAD && annotations[SIGNATURE] !== undefined) {
        const payload = await client.readBlob(repository, layer, MAX_BYTES, signal);
        yield signedDigest(payload) === digest && trust.isSigned(payload, annotations);
      } else if (BUNDLE.test(mediaType)) {
        const bundle = readJson<Bundle>(await client.readBlob(repository, layer, MAX_BYTES, signal));
        const statement = bundle.dsseEnvelope?.payloadType === IN_TOTO ? trust.openBundle(bundle) : undefined;
        yield statement !== undefined && signsDigest(statement, digest);
      }
    }
  }
}

/** Returns the manifest digest that a legacy payload covers. */
function signedDigest(payload: Uint8Array): string | undefined {
  const { critical } = readJson<{ critical?: { image?: { "docker-manifest-digest"?: string } } }>(payload);
  return critical?.image?.["docker-manifest-digest"];
}

/** Whether the statement signs the digest. Attestations, such as scan results, do not approve an artifact. */
function signsDigest(statement: Uint8Array, digest: string): boolean {
  const { subject, predicateType } = readJson<{
    subject?: { digest?: Record<string, string> }[];
    predicateType?: string;
  }>(statement);
  const [algorithm, hex] = digest.split(":") as [string, string];
  return predicateType === "https://sigstore.dev/cosign/sign/v1" && Array.isArray(subject) &&
    subject.some((s) => s?.digest?.[algorithm] === hex);
}

/** Parses a JSON object. Returns an empty object for invalid input. */
export function readJson<T extends object>(data: Uint8Array | string): Partial<T> {
  try {
    const value = JSON.parse(typeof data === "string" ? data : Buffer.from(data).toString("utf8")) as T | null;
    return typeof value === "object" && value !== null ? value : {};
  } catch {
    return {};
  }
}
