/** Sets up bearer token authentication with static tokens, ServiceAccount tokens and OpenID Connect. @module */
import { join } from "node:path";
import { type Logger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { readRequiredFile, tokenAuthenticator, watchTokenFile } from "../../serving/mod.ts";
import type { Storage } from "../../storage/mod.ts";
import { loadFileKeys, openGeneratedKeys, type TokenKeys } from "./keys.ts";
import { createOidcVerifier, type OidcOptions } from "./oidc.ts";
import { createServiceAccountTokens, type ServiceAccountTokens } from "./service_accounts.ts";
import { chainVerifiers, restrictToApiAudiences, type TokenVerifier, toTokenVerifier } from "./verifier.ts";

export interface TokenOptions {
  /** CSV file of static tokens, with one `token,user,uid,"groups"` entry per line. */
  tokenFile?: string;
  /** The `iss` claim of ServiceAccount tokens. @default https://convoy.convoy-system.svc */
  issuer?: string;
  /** Token audiences that the API server accepts. @default the issuer */
  audiences?: readonly string[];
  /** PEM file with the signing key, needed when servers share storage. @default a key in the data directory */
  signingKeyFile?: string;
  /** PEM files with additional keys that are accepted for verification. */
  keyFiles?: readonly string[];
  /** Maximum lifetime of a requested ServiceAccount token. @default 86_400 */
  maxTokenSeconds?: number;
  oidc?: Omit<OidcOptions, "clock" | "logger" | "caPem"> & {
    caFile?: string;
    /** File with the client secret for the web UI's sign-in. */
    clientSecretFile?: string;
    /** Additional scopes for the web UI's sign-in. */
    extraScopes?: readonly string[];
    /** Replaces the default and extra scopes. */
    scopes?: readonly string[];
  };
}

interface Tokens {
  verifier: TokenVerifier;
  /** Verifies only ID tokens. */
  oidcVerifier: TokenVerifier | undefined;
  audiences: readonly string[];
  accounts: ServiceAccountTokens;
  keys: TokenKeys;
  issuer: string;
}

export const DEFAULT_MAX_TOKEN_SECONDS = 86_400;
const DEFAULT_ISSUER = "https://convoy.convoy-system.svc";
const NO_TOKENS: never[] = [];

/** Creates the configured token verifiers. @throws Error that names the invalid file or flag */
export async function openTokens(
  options: TokenOptions,
  deps: { storage: Storage; dataDir: string | undefined; keys?: TokenKeys | undefined; logger: Logger },
): Promise<Tokens> {
  const { storage, dataDir, logger } = deps;
  const clock = systemClock;
  const issuer = options.issuer ?? DEFAULT_ISSUER;
  const audiences = options.audiences?.length ? options.audiences : [issuer];
  const maxSeconds = options.maxTokenSeconds ?? DEFAULT_MAX_TOKEN_SECONDS;
  if (!options.signingKeyFile && options.keyFiles?.length) {
    throw new Error("Cannot use --service-account-key-file without --service-account-signing-key-file");
  }
  const keys = options.signingKeyFile
    ? await loadFileKeys({ signingFile: options.signingKeyFile, keyFiles: options.keyFiles ?? [], clock, logger })
    : deps.keys ?? await openGeneratedKeys({
      ...(dataDir === undefined ? {} : { folder: join(dataDir, "pki") }),
      maxTokenMs: maxSeconds * 1000,
      clock,
      logger,
    });
  const accounts = createServiceAccountTokens({ storage, keys, issuer, audiences, maxSeconds, clock });
  const file = options.tokenFile === undefined ? () => NO_TOKENS : watchTokenFile(options.tokenFile, clock, logger);
  const verifiers = [toTokenVerifier(tokenAuthenticator(file), audiences), accounts.verifier];
  const oidcVerifier = options.oidc && restrictToApiAudiences(await openOidcVerifier(options.oidc, logger), audiences);
  if (oidcVerifier) verifiers.push(oidcVerifier);
  return { verifier: chainVerifiers(verifiers), oidcVerifier, audiences, accounts, keys, issuer };
}

async function openOidcVerifier(
  { caFile, clientSecretFile, ...rest }: NonNullable<TokenOptions["oidc"]>,
  logger: Logger,
): Promise<TokenVerifier> {
  if (clientSecretFile && !(await readRequiredFile(clientSecretFile, "--oidc-client-secret-file")).trim()) {
    throw new Error(`Cannot use --oidc-client-secret-file ${clientSecretFile}: the file is empty`);
  }
  const caPem = caFile === undefined ? undefined : await readCa(caFile);
  return createOidcVerifier({ ...rest, ...(caPem ? { caPem } : {}), clock: systemClock, logger });
}

async function readCa(file: string): Promise<string> {
  const text = await readRequiredFile(file, "--oidc-ca-file");
  if (!/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/.test(text)) {
    throw new Error(`Cannot use --oidc-ca-file ${file}: the file contains no PEM certificate`);
  }
  return text;
}
