/**
 * Verifies keyless cosign signatures, which use short-lived certificates. The trust roots come from a Secret, so
 * verification needs no network access.
 * @module
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { type SecretValues, SourceFailure } from "../common/mod.ts";
import { type Bundle, readJson, SIGNATURE, type TrustPolicy } from "./cosign.ts";
import { importLazily } from "../../../shared/base/runtime/mod.ts";

/** A trusted signer, as identified by the signing certificate. */
export interface Identity {
  /** URL of the OIDC issuer. */
  issuer: string;
  /** An email address or CI workflow URL. `*` matches any text. */
  subject: string;
}

const ROOT = "trusted_root.json";

/** Creates a policy that trusts these identities. @throws SourceFailure if identities or valid roots are missing. */
export async function trustIdentities(values: SecretValues, identities: readonly Identity[]): Promise<TrustPolicy> {
  if (identities.length === 0) {
    const hint = "add the issuer and subject of each trusted signer";
    throw new SourceFailure(
      "Unsupported",
      `Cannot verify keyless signatures: spec.verify.identities is empty; ${hint}`,
    );
  }
  const text = values.get(ROOT);
  if (text === undefined) throw values.missing(ROOT);
  // Load the Sigstore libraries on demand because they are large and rarely needed.
  const [{ toSignedEntity, toTrustMaterial, Verifier }, { bundleFromJSON }, { TrustedRoot }] = await Promise.all([
    importLazily(() => import("@sigstore/verify")),
    importLazily(() => import("@sigstore/bundle")),
    importLazily(() => import("@sigstore/protobuf-specs")),
  ]);
  let verifier: InstanceType<typeof Verifier>;
  try {
    verifier = new Verifier(toTrustMaterial(TrustedRoot.fromJSON(JSON.parse(text))));
  } catch {
    throw values.invalid(ROOT, "no valid Sigstore trust roots");
  }
  const isTrusted = (bundle: unknown, payload?: Buffer) =>
    identities.some(({ issuer, subject }) => {
      try {
        const policy = { subjectAlternativeName: globToRegExp(subject), extensions: { issuer } };
        verifier.verify(toSignedEntity(bundleFromJSON(bundle), payload), policy);
        return true;
      } catch {
        return false;
      }
    });
  return {
    description: "an identity in spec.verify.identities",
    isSigned: (payload, annotations) => isTrusted(toBundle(payload, annotations), Buffer.from(payload)),
    openBundle: (bundle: Bundle) =>
      isTrusted(bundle) ? Buffer.from(bundle.dsseEnvelope?.payload ?? "", "base64") : undefined,
  };
}

/** Converts a pattern in which `*` matches any characters. */
export function globToRegExp(text: string): RegExp {
  const [first, ...rest] = text.split("*").map((part) => part.replace(/[\\^$.|?+()[\]{}]/g, "\\$&"));
  const last = rest.pop();
  // A lookahead never backtracks, so each inner part matches only its first occurrence.
  const inner = rest.map((part, i) => `(?=(.*?${part}))\\${i + 1}`).join("");
  return new RegExp(`^${first}${inner}${last === undefined ? "" : `.*${last}`}$`, "s");
}

/** The transparency log entry in the annotations of a legacy signature. */
interface LogEntry {
  SignedEntryTimestamp: string;
  Payload: { body: string; integratedTime: number; logIndex: number; logID: string };
}

function toBundle(payload: Uint8Array, annotations: Record<string, string>): unknown {
  const { SignedEntryTimestamp, Payload } = readJson<LogEntry>(annotations["dev.sigstore.cosign/bundle"] ?? "");
  const pem = annotations["dev.sigstore.cosign/certificate"] ?? "";
  const { kind, apiVersion } = readJson<{ kind: string; apiVersion: string }>(
    Buffer.from(Payload?.body ?? "", "base64"),
  );
  return {
    mediaType: "application/vnd.dev.sigstore.bundle+json;version=0.1",
    verificationMaterial: {
      x509CertificateChain: { certificates: [{ rawBytes: pem.replace(/-----[A-Z ]+-----|\s/g, "") }] },
      tlogEntries: [{
        logIndex: String(Payload?.logIndex),
        logId: { keyId: Buffer.from(Payload?.logID ?? "", "hex").toString("base64") },
        kindVersion: { kind, version: apiVersion },
        integratedTime: String(Payload?.integratedTime),
        inclusionPromise: { signedEntryTimestamp: SignedEntryTimestamp },
        canonicalizedBody: Payload?.body,
      }],
    },
    messageSignature: {
      messageDigest: { algorithm: "SHA2_256", digest: createHash("sha256").update(payload).digest("base64") },
      signature: annotations[SIGNATURE],
    },
  };
}
