/**
 * Verifies Helm provenance files: clear-signed documents from `helm package --sign` that hold the archive's digest.
 * @module
 */
import { Buffer } from "node:buffer";
import type { HelmRegistrySpec } from "../../../shared/api/mod.ts";
import { isObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { readSecret, SecretValues, SourceFailure } from "../common/mod.ts";
import { parseDocuments, YamlError } from "../../../shared/base/yaml/mod.ts";
import { importLazily } from "../../../shared/base/runtime/mod.ts";

/** Maximum size of a provenance file, in bytes. */
export const MAX_PROVENANCE = 2 ** 20;

interface SignedChart {
  name: string;
  version: string;
  /** Digest of the archive as `sha256:HEX`. */
  digest: string;
}

/**
 * Verifies that a provenance file is signed by a trusted key and describes the given archive.
 * @param text The provenance file, or undefined if the chart has none.
 * @throws SourceFailure (SignatureMissing, SignatureInvalid)
 */
export type ProvenanceCheck = (text: Uint8Array | undefined, chart: SignedChart) => Promise<void>;

/** Loads the PGP keys from `spec.verify.secretRef`. @throws SourceFailure if the Secret is missing or invalid. */
export async function openKeyring(
  client: KubeClient,
  namespace: string,
  { secretRef }: NonNullable<HelmRegistrySpec["verify"]>,
  signal: AbortSignal,
): Promise<ProvenanceCheck> {
  const secret = await readSecret(client, { namespace, name: secretRef.name }, "spec.verify.secretRef", signal);
  const values = new SecretValues(secret);
  // Load openpgp on demand because it is large and rarely needed.
  const pgp = await importLazily(() => import("openpgp"));
  const verificationKeys: Awaited<ReturnType<typeof pgp.readKeys>> = [];
  for (const name of values.keys()) {
    const text = values.get(name)!;
    const isText = text.includes("-----BEGIN PGP PUBLIC KEY BLOCK-----");
    try {
      const keys = isText
        ? await pgp.readKeys({ armoredKeys: text })
        : await pgp.readKeys({ binaryKeys: new Uint8Array(values.bytes(name)!) });
      verificationKeys.push(...keys);
    } catch {
      throw values.invalid(name, "no PGP public keys");
    }
  }
  if (verificationKeys.length === 0) throw values.missing("pubring.gpg");
  return async (text, chart) => {
    const prefix = `Cannot verify chart ${chart.name} ${chart.version}`;
    if (!text) {
      const hint = "package it with `helm package --sign`, or remove spec.verify";
      throw new SourceFailure("SignatureMissing", `${prefix}: it has no provenance file; ${hint}`);
    }
    let signed: string;
    try {
      const message = await pgp.readCleartextMessage({ cleartextMessage: Buffer.from(text).toString("utf8") });
      const { signatures } = await pgp.verify({ message, verificationKeys });
      await Promise.any(signatures.map((signature) => signature.verified));
      signed = message.getText();
    } catch {
      const hint = "add the signer's public key to the Secret referenced by spec.verify.secretRef";
      throw new SourceFailure("SignatureInvalid", `${prefix}: no trusted key signed its provenance file; ${hint}`);
    }
    const detail = describeMismatch(signed, chart);
    if (detail) throw new SourceFailure("SignatureInvalid", `${prefix}: its provenance file ${detail}`);
  };
}

/** Describes how the signed text differs from the chart archive, or returns undefined if it matches. */
function describeMismatch(text: string, chart: SignedChart): string | undefined {
  let documents: JsonValue[];
  try {
    // A line with three dots separates the chart metadata from the file digests.
    documents = text.split(/^\.\.\.\s*$/m).flatMap((part) => parseDocuments(part).map((d) => d.value));
  } catch (error) {
    if (error instanceof YamlError) return "is not valid YAML";
    throw error;
  }
  const [metadata, sums] = documents.map((value) => isObject(value) ? value : {});
  const name = chart.name.split("/").at(-1);
  if (metadata?.["name"] !== name || String(metadata?.["version"]) !== chart.version) {
    return "describes another chart or version";
  }
  const files = sums?.["files"];
  const isListed = typeof files === "object" && files !== null && Object.values(files).includes(chart.digest);
  return isListed ? undefined : "describes another archive: the digest differs";
}
