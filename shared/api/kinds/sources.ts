/** Schemas of the HelmRegistry and OCIRegistry kinds, and the types of all source kinds. @module */
import * as z from "zod";
import { atomicList, registryStatus, secretRef, sourceStatusFields, sourceTiming } from "../schema/common_schemas.ts";
import { GIT_URL_CREDENTIALS, gitRepositorySpec } from "./git_repository.ts";
import { pullRequestsStatus } from "./pull_requests.ts";
import { forbidPattern, text, url } from "../schema/rules.ts";

const secret = (keys: string) => secretRef.describe(`A Secret in the same namespace with ${keys}.`).optional();
const credentialKeys = "username and password, bearerToken or .dockerconfigjson. TLS keys: ca.crt, tls.crt and tls.key";
const verify = z.object({
  secretRef: secretRef.describe(
    "A Secret in the same namespace with the public keys, or with trusted_root.json for keyless verification.",
  ),
  mode: z.enum(["key", "keyless", "provenance"]).optional().describe(
    "The kind of signature. key or keyless: a cosign signature. provenance: a Helm provenance file. Defaults to provenance for a chart repository and to key otherwise.",
  ),
  identities: atomicList(
    z.object({
      issuer: text(1024, forbidPattern("^$", "must not be empty")).describe("URL of the OIDC issuer."),
      subject: text(1024, forbidPattern("^$", "must not be empty")).describe(
        "Email address or workflow of the signer. * matches any characters.",
      ),
    }),
    50,
  ).optional().describe("The accepted signers, for keyless verification."),
}).optional().describe("Verifies signatures before a fetched artifact is used.");

const insecure = z.boolean().default(false).describe("Connects over plain HTTP, for a registry without TLS.");

export const helmRegistrySpec = z.object({
  url: url("^([hH][tT][tT][pP][sS]?|oci)://.", "must begin with https://, http:// or oci://")
    .describe(
      "URL of a chart repository (https://, http://) or an OCI registry (oci://). Put credentials in secretRef.",
    ),
  insecure: insecure.describe("Connects to an oci:// registry over plain HTTP."),
  secretRef: secret(credentialKeys),
  passCredentials: z.boolean().optional().describe(
    "Also sends the credentials to other hosts on which the repository's index.yaml locates chart archives.",
  ),
  verify,
  ...sourceTiming,
}).describe("Location of the chart repository and how to access it.");

export const ociRegistrySpec = z.object({
  url: url("^oci://.", "must begin with oci://, such as oci://registry.example/team")
    .describe("URL of the registry, starting with oci://. Put credentials in secretRef."),
  insecure,
  secretRef: secret(credentialKeys),
  verify,
  ...sourceTiming,
}).describe("Location of the registry and how to access it.");

const sourceStatus = z.object({ ...sourceStatusFields, pullRequests: pullRequestsStatus.optional() })
  .describe("Observed state of the source. Written by Convoy.");

export type GitRepositorySpec = z.output<typeof gitRepositorySpec>;
export type SourceStatus = z.output<typeof sourceStatus>;
export type HelmRegistrySpec = z.output<typeof helmRegistrySpec>;
export type OCIRegistrySpec = z.output<typeof ociRegistrySpec>;
export type RegistryStatus = z.output<typeof registryStatus>;
export { GIT_URL_CREDENTIALS, gitRepositorySpec, registryStatus, sourceStatus };

/** Maximum length of `status.dependencies`. Keeps the source well below the object size limit. */
export const MAX_DEPENDENCIES = 1000;
