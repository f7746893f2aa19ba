/**
 * The TLS, authentication, audit and limit flags of `convoy run`. They follow kube-apiserver's names and meanings.
 * @module
 */
import { Command } from "commander";
import type { StartApiServerOptions } from "../../apiserver/mod.ts";
import { UsageError } from "../common/output.ts";
import { collect, formatFlag, parseInteger } from "../common/flags.ts";

export interface AccessFlags {
  tlsCertFile?: string;
  tlsPrivateKeyFile?: string;
  clientCaFile?: string;
  anonymousAuth?: boolean;
  serviceAccountIssuer?: string;
  apiAudiences?: string;
  serviceAccountSigningKeyFile?: string;
  serviceAccountKeyFile?: string[];
  serviceAccountMaxTokenExpiration?: string;
  uiListen?: string;
  oidcIssuerUrl?: string;
  oidcClientId?: string;
  oidcClientSecretFile?: string;
  oidcExtraScope?: string[];
  oidcScopes?: string;
  oidcUsernameClaim?: string;
  oidcUsernamePrefix?: string;
  oidcGroupsClaim?: string;
  oidcGroupsPrefix?: string;
  oidcCaFile?: string;
  oidcRequiredClaim?: string[];
  oidcSigningAlgs?: string;
  auditLogPath?: string;
  auditPolicyFile?: string;
  auditLogMaxsize?: string;
  auditLogMaxbackup?: string;
  auditLogMaxage?: string;
  maxRequestsInflight?: string;
  maxRequestsInflightPerUser?: string;
  maxWatches?: string;
  maxWatchesPerUser?: string;
  maxLogs?: string;
  maxLogsPerUser?: string;
}

type AccessOptions = Pick<StartApiServerOptions, "tls" | "tokens" | "audit" | "limits" | "anonymousAuth">;

export function addAccessFlags(command: Command): Command {
  return command
    .optionsGroup("TLS and authentication options (apiserver role):")
    .option("--tls-cert-file <file>", "PEM serving certificate, reloaded when it changes (default: a generated one)")
    .option("--tls-private-key-file <file>", "PEM private key that matches --tls-cert-file")
    .option("--client-ca-file <file>", "additional PEM CAs for client certificates, reloaded when the file changes")
    .option("--anonymous-auth", "treat requests without credentials as the user system:anonymous")
    .option(
      "--service-account-issuer <url>",
      "issuer (iss claim) of ServiceAccount tokens (default: https://convoy.convoy-system.svc)",
    )
    .option("--api-audiences <list>", "comma-separated token audiences to accept (default: --service-account-issuer)")
    .option(
      "--service-account-signing-key-file <file>",
      "PEM private key that signs ServiceAccount tokens (default: generated keys, rotated automatically)",
    )
    .option(
      "--service-account-key-file <file>",
      "additional PEM key for verifying ServiceAccount tokens (repeatable)",
      collect,
    )
    .option(
      "--service-account-max-token-expiration <seconds>",
      "maximum lifetime of a ServiceAccount token in seconds, at least 600 (default: 86400)",
    )
    .option(
      "--ui-listen <host:port>",
      "address that serves only the web UI, over plain HTTP, for a proxy that terminates TLS (default: off)",
    )
    .option("--oidc-issuer-url <url>", "URL of the OpenID Connect issuer; enables OIDC authentication")
    .option("--oidc-client-id <id>", "client ID that OIDC tokens must have as their audience")
    .option("--oidc-client-secret-file <file>", "file with the client secret for the web UI (default: a public client)")
    .option(
      "--oidc-extra-scope <scope>",
      "additional scope that the web UI requests, such as offline_access for a refresh token (repeatable)",
      collect,
    )
    .option(
      "--oidc-scopes <list>",
      "comma-separated scopes that the web UI requests instead of the default and extra ones",
    )
    .option("--oidc-username-claim <claim>", "OIDC claim to use as the user name (default: sub)")
    .option(
      "--oidc-username-prefix <prefix>",
      'prefix for OIDC user names, or "-" for none (default: "ISSUER-URL#", or none for the email claim)',
    )
    .option("--oidc-groups-claim <claim>", "OIDC claim that lists the user's groups")
    .option("--oidc-groups-prefix <prefix>", "prefix for OIDC group names")
    .option("--oidc-ca-file <file>", "PEM CA certificates for verifying the OIDC issuer")
    .option("--oidc-required-claim <claim=value>", "claim and value that OIDC tokens must have (repeatable)", collect)
    .option("--oidc-signing-algs <list>", "comma-separated signing algorithms allowed for OIDC (default: RS256)")
    .optionsGroup("Audit and limit options (apiserver role):")
    .option(
      "--audit-log-path <file>",
      'file for the audit log in JSON lines, or "-" for standard output (default: off)',
    )
    .option(
      "--audit-policy-file <file>",
      "audit.k8s.io/v1 Policy file (default: log all but routine requests, without bodies)",
    )
    .option("--audit-log-maxsize <MB>", "size in megabytes at which the audit log is rotated (default: 100)")
    .option("--audit-log-maxbackup <n>", "maximum number of rotated audit logs to keep; 0 keeps all (default: 10)")
    .option("--audit-log-maxage <days>", "maximum age of rotated audit logs in days; 0 means no limit (default: 0)")
    .option("--max-requests-inflight <n>", "maximum number of concurrent API requests (default: 400)")
    .option("--max-requests-inflight-per-user <n>", "maximum number of concurrent API requests per user (default: 100)")
    .option("--max-watches <n>", "maximum number of open watches (default: 20000)")
    .option("--max-watches-per-user <n>", "maximum number of open watches per user (default: 5000)")
    .option("--max-logs <n>", "maximum number of open container logs (default: 250)")
    .option("--max-logs-per-user <n>", "maximum number of open container logs per user (default: 50)");
}

/** Validates the access flags and converts them to API server options. @throws UsageError naming the invalid flag */
export function completeAccessOptions(flags: AccessFlags, withServer: boolean): AccessOptions {
  const known = addAccessFlags(new Command()).options.map((option) => option.attributeName());
  const present = Object.keys(flags).filter((name) =>
    known.includes(name) && flags[name as keyof AccessFlags] !== undefined
  );
  if (!withServer && present.length > 0) {
    throw new UsageError(`Cannot use ${formatFlag(present[0]!)} without the apiserver role`);
  }
  const pickIntegers = (names: Record<string, keyof AccessFlags>, min: number) =>
    Object.fromEntries(
      Object.entries(names).filter(([, flag]) => flags[flag] !== undefined)
        .map(([key, flag]) => [key, parseInteger(formatFlag(flag), String(flags[flag]), min)]),
    );
  const pickStrings = (names: Record<string, keyof AccessFlags>) =>
    Object.fromEntries(
      Object.entries(names).filter(([, flag]) => flags[flag]).map(([key, flag]) => [key, flags[flag]]),
    );
  const splitList = (text: string | undefined) => (text ?? "").split(",").map((t) => t.trim()).filter(Boolean);
  const tls = pickStrings({ certFile: "tlsCertFile", keyFile: "tlsPrivateKeyFile", clientCaFile: "clientCaFile" });
  const audiences = splitList(flags.apiAudiences);
  const signingAlgs = splitList(flags.oidcSigningAlgs);
  for (const [prefix, required] of [["oidc", "oidcIssuerUrl"], ["audit", "auditLogPath"]] as const) {
    const flag = present.find((name) => name.startsWith(prefix));
    if (flag && !flags[required]) {
      throw new UsageError(`Cannot use ${formatFlag(flag)} without ${formatFlag(required)}`);
    }
  }
  const scopes = flags.oidcScopes?.match(/[^\s,]+/g);
  if (scopes && !scopes.includes("openid")) {
    throw new UsageError("--oidc-scopes must include openid, as in openid,email");
  }
  const oidc = flags.oidcIssuerUrl
    ? {
      issuerUrl: flags.oidcIssuerUrl,
      clientId: flags.oidcClientId ?? "",
      ...pickStrings({
        usernameClaim: "oidcUsernameClaim",
        usernamePrefix: "oidcUsernamePrefix",
        groupsClaim: "oidcGroupsClaim",
        groupsPrefix: "oidcGroupsPrefix",
        caFile: "oidcCaFile",
        clientSecretFile: "oidcClientSecretFile",
      }),
      ...(flags.oidcExtraScope ? { extraScopes: flags.oidcExtraScope } : {}),
      ...(scopes ? { scopes } : {}),
      requiredClaims: Object.fromEntries((flags.oidcRequiredClaim ?? []).map(parseClaim)),
      ...(signingAlgs.length > 0 ? { signingAlgs } : {}),
    }
    : undefined;
  return {
    tls,
    tokens: {
      ...pickStrings({ issuer: "serviceAccountIssuer", signingKeyFile: "serviceAccountSigningKeyFile" }),
      ...pickIntegers({ maxTokenSeconds: "serviceAccountMaxTokenExpiration" }, 600),
      ...(flags.serviceAccountKeyFile ? { keyFiles: flags.serviceAccountKeyFile } : {}),
      ...(audiences.length > 0 ? { audiences } : {}),
      ...(oidc ? { oidc } : {}),
    },
    ...(flags.auditLogPath
      ? {
        audit: {
          path: flags.auditLogPath,
          ...pickStrings({ policyFile: "auditPolicyFile" }),
          ...pickIntegers({ maxSizeMb: "auditLogMaxsize" }, 1),
          ...pickIntegers({ maxBackups: "auditLogMaxbackup", maxAgeDays: "auditLogMaxage" }, 0),
        },
      }
      : {}),
    limits: pickIntegers({
      inFlight: "maxRequestsInflight",
      inFlightPerUser: "maxRequestsInflightPerUser",
      watches: "maxWatches",
      watchesPerUser: "maxWatchesPerUser",
      logs: "maxLogs",
      logsPerUser: "maxLogsPerUser",
    }, 1),
    ...(flags.anonymousAuth ? { anonymousAuth: true } : {}),
  };
}

function parseClaim(text: string): [string, string] {
  const at = text.indexOf("=");
  if (at <= 0) throw new UsageError(`Cannot use "${text}": --oidc-required-claim takes CLAIM=VALUE`);
  return [text.slice(0, at), text.slice(at + 1)];
}
