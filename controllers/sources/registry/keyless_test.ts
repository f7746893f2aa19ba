import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { createHash, generateKeyPairSync, type KeyPairKeyObjectResult, sign } from "node:crypto";
import { initializeCA, initializeCTLog, initializeTLog } from "@sigstore/mock";
import type { Secret } from "../../../shared/api/mod.ts";
import { SecretValues, SourceFailure } from "../common/mod.ts";
import { FakeRegistry } from "../../../tests/support/base/mod.ts";
import { verifySignature } from "./cosign.ts";
import { type Identity, trustIdentities } from "./cosign_keyless.ts";
import { parseRegistryAddress, RegistryClient } from "./mod.ts";

const never = new AbortController().signal;
const keyPair = () => generateKeyPairSync("ec", { namedCurve: "P-256" });
const spki = ({ publicKey }: KeyPairKeyObjectResult) =>
  Uint8Array.from(publicKey.export({ type: "spki", format: "der" }));
const base64 = ({ buffer, byteOffset, byteLength }: ArrayBufferView<ArrayBuffer>) =>
  Buffer.from(buffer, byteOffset, byteLength).toString("base64");
const sha256 = (data: Uint8Array) => createHash("sha256").update(data);

/** Creates a mock Sigstore CA, its logs and the matching `trusted_root.json`. */
async function sigstore() {
  const [ctKeys, logKeys] = [keyPair(), keyPair()];
  const ca = await initializeCA(keyPair(), await initializeCTLog(ctKeys));
  const log = await initializeTLog("https://rekor.test", logKeys);
  const validFor = { start: "2020-01-01T00:00:00Z" };
  const logConfig = (keys: KeyPairKeyObjectResult) => ({
    baseUrl: "https://rekor.test",
    hashAlgorithm: "SHA2_256",
    publicKey: { rawBytes: base64(spki(keys)), keyDetails: "PKIX_ECDSA_P256_SHA_256", validFor },
    logId: { keyId: sha256(spki(keys)).digest("base64") },
  });
  const root = JSON.stringify({
    mediaType: "application/vnd.dev.sigstore.trustedroot+json;version=0.1",
    tlogs: [logConfig(logKeys)],
    ctlogs: [logConfig(ctKeys)],
    certificateAuthorities: [{
      subject: { organization: "test", commonName: "test" },
      uri: "https://ca.test",
      certChain: { certificates: [{ rawBytes: base64(ca.rootCertificate) }] },
      validFor,
    }],
    timestampAuthorities: [],
  });
  return { ca, log, root };
}
type Sigstore = Awaited<ReturnType<typeof sigstore>>;

/** The transparency log's response to a new entry. */
interface LogEntry {
  body: string;
  integratedTime: number;
  logIndex: number;
  logID: string;
  verification: {
    signedEntryTimestamp: string;
    inclusionProof: { logIndex: number; rootHash: string; treeSize: number; checkpoint: string };
  };
}
async function record({ log }: Sigstore, entry: object): Promise<LogEntry> {
  return Object.values(await log.log(entry))[0] as LogEntry;
}

const ISSUER = "https://issuer.test";
const SUBJECT = "https://ci.test/team/app/release.yml@refs/tags/v1";

/** Issues a certificate for a new key pair. */
async function certificate({ ca }: Sigstore) {
  const keys = keyPair();
  const extensions = [{ oid: "1.3.6.1.4.1.57264.1.8", value: ISSUER }];
  const der = await ca.issueCertificate({ publicKey: spki(keys), subjectAltName: SUBJECT, extensions });
  const lines = base64(der).replace(/(.{64})/g, "$1\n").trim();
  return { ...keys, der, pem: `-----BEGIN CERTIFICATE-----\n${lines}\n-----END CERTIFICATE-----\n` };
}

/** Signs in the legacy format of cosign 2 and earlier. */
async function signLegacy(registry: FakeRegistry, digest: string, authority: Sigstore): Promise<void> {
  const { privateKey, pem } = await certificate(authority);
  const payload = Buffer.from(JSON.stringify({ critical: { image: { "docker-manifest-digest": digest } } }));
  const signature = sign("sha256", payload, privateKey).toString("base64");
  const { body, integratedTime, logIndex, logID, verification } = await record(authority, {
    apiVersion: "0.0.1",
    kind: "hashedrekord",
    spec: {
      data: { hash: { algorithm: "sha256", value: sha256(payload).digest("hex") } },
      signature: { content: signature, publicKey: { content: Buffer.from(pem).toString("base64") } },
    },
  });
  registry.push("app", `${digest.replace(":", "-")}.sig`, [{
    mediaType: "application/vnd.dev.cosign.simplesigning.v1+json",
    data: payload,
    annotations: {
      "dev.cosignproject.cosign/signature": signature,
      "dev.sigstore.cosign/certificate": pem,
      "dev.sigstore.cosign/bundle": JSON.stringify({
        SignedEntryTimestamp: verification.signedEntryTimestamp,
        Payload: { body, integratedTime, logIndex, logID },
      }),
    },
  }]);
}

/** Signs in the bundle format of cosign 3. */
async function signBundle(registry: FakeRegistry, digest: string, authority: Sigstore): Promise<void> {
  const { privateKey, pem, der } = await certificate(authority);
  const payload = Buffer.from(JSON.stringify({
    _type: "https://in-toto.io/Statement/v1",
    subject: [{ digest: { sha256: digest.slice(7) } }],
    predicateType: "https://sigstore.dev/cosign/sign/v1",
  }));
  const payloadType = "application/vnd.in-toto+json";
  const signed = Buffer.concat([
    Buffer.from(`DSSEv1 ${payloadType.length} ${payloadType} ${payload.length} `),
    payload,
  ]);
  const sig = sign("sha256", signed, privateKey).toString("base64");
  const dsseEnvelope = { payload: payload.toString("base64"), payloadType, signatures: [{ sig }] };
  const hash = (data: Uint8Array) => ({ algorithm: "sha256", value: sha256(data).digest("hex") });
  const { body, integratedTime, logIndex, logID, verification } = await record(authority, {
    apiVersion: "0.0.1",
    kind: "dsse",
    spec: {
      envelopeHash: hash(Buffer.from(JSON.stringify(dsseEnvelope))),
      payloadHash: hash(payload),
      signatures: [{ signature: sig, verifier: Buffer.from(pem).toString("base64") }],
    },
  });
  const { inclusionProof: proof } = verification;
  const mediaType = "application/vnd.dev.sigstore.bundle.v0.3+json";
  const bundle = {
    mediaType,
    verificationMaterial: {
      certificate: { rawBytes: base64(der) },
      tlogEntries: [{
        logIndex: String(logIndex),
        logId: { keyId: Buffer.from(logID, "hex").toString("base64") },
        kindVersion: { kind: "dsse", version: "0.0.1" },
        integratedTime: String(integratedTime),
        inclusionPromise: { signedEntryTimestamp: verification.signedEntryTimestamp },
        inclusionProof: {
          logIndex: String(proof.logIndex),
          rootHash: Buffer.from(proof.rootHash, "hex").toString("base64"),
          treeSize: String(proof.treeSize),
          hashes: [],
          checkpoint: { envelope: proof.checkpoint },
        },
        canonicalizedBody: body,
      }],
    },
    dsseEnvelope,
  };
  const layer = { mediaType, data: Buffer.from(JSON.stringify(bundle)) };
  const manifest = registry.push("app", undefined, [layer], { artifactType: mediaType });
  registry.putManifest("app", digest.replace(":", "-"), {
    schemaVersion: 2,
    manifests: [{ mediaType: "x", digest: manifest, size: 1, artifactType: mediaType }],
  });
}

function createSecret(data: Record<string, string>): SecretValues {
  const encoded = Object.fromEntries(Object.entries(data).map(([k, v]) => [k, btoa(v)]));
  const secret: Secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "k", namespace: "t" }, data: encoded };
  return new SecretValues(secret);
}
const reason = (expected: string) => (e: unknown) => e instanceof SourceFailure && e.reason === expected;

const trusted = await sigstore();
const other = await sigstore();
for (const [form, signBy] of [["legacy format", signLegacy], ["bundle format", signBundle]] as const) {
  Deno.test(`keyless, ${form}: only signatures from a trusted identity and root are accepted`, async () => {
    await using registry = await FakeRegistry.start();
    const client = new RegistryClient(parseRegistryAddress(registry.url, true), {});
    const digest = registry.push("app", "v1", []);
    const verify = async (identity: Partial<Identity> = {}, root = trusted.root) => {
      const trust = await trustIdentities(createSecret({ "trusted_root.json": root }), [
        { issuer: ISSUER, subject: SUBJECT, ...identity },
      ]);
      await verifySignature(client, "app", digest, trust, never);
    };
    await assert.rejects(verify(), reason("SignatureMissing"));
    await signBy(registry, digest, trusted);
    await verify();
    await verify({ subject: "https://ci.test/team/*@refs/tags/*" });
    await assert.rejects(verify({ subject: "https://ci.test/team" }), reason("SignatureInvalid"));
    await assert.rejects(verify({ subject: SUBJECT.replace(".", "x") }), reason("SignatureInvalid"));
    await assert.rejects(verify({ issuer: "https://other.test" }), reason("SignatureInvalid"));
    await assert.rejects(verify({}, other.root), reason("SignatureInvalid"));
    await signBy(registry, digest, other);
    await assert.rejects(verify(), reason("SignatureInvalid"));
    client.close();
  });
}

Deno.test("keyless: missing identities or trust roots are reported", async () => {
  const identity = { issuer: ISSUER, subject: SUBJECT };
  await assert.rejects(trustIdentities(createSecret({}), []), /identities is empty; add the issuer and subject/);
  await assert.rejects(trustIdentities(createSecret({}), [identity]), /required key "trusted_root\.json" is missing/);
  await assert.rejects(
    trustIdentities(createSecret({ "trusted_root.json": "{" }), [identity]),
    reason("SecretInvalid"),
  );
});
