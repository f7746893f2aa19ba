/** The flags of `convoy run` for shared keys, certificate names and issued kubeconfigs. @module */
import { isIP } from "node:net";
import type { Command } from "commander";
import type { KeyOptions, StartApiServerOptions } from "../../apiserver/mod.ts";
import { IDENTITIES, resolveIdentity } from "../../shared/role/mod.ts";
import { collect, formatFlag } from "../common/flags.ts";
import { UsageError } from "../common/output.ts";

export interface KeyFlags {
  tlsSan?: string[];
  advertiseUrl?: string;
  keysSecret?: string;
  encrypt?: boolean;
  apiService?: string;
  issueSecret?: string[];
  encryptionProviderConfig?: string;
}

/** Flags that need a connection to the host cluster. */
export const HOST_KEY_FLAGS = ["keysSecret", "apiService", "issueSecret"] as const;
export const KEY_FLAGS = [...HOST_KEY_FLAGS, "tlsSan", "advertiseUrl", "encrypt"] as const;

const DNS_NAME = /^(?=.{1,253}$)[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;

export function addKeyFlags(command: Command): Command {
  return command
    .optionsGroup("Key and certificate options (apiserver role):")
    .option(
      "--tls-san <name>",
      "additional DNS name or IP address for the generated serving certificate (repeatable)",
      collect,
    )
    .option(
      "--advertise-url <url>",
      "server URL in issued kubeconfigs; its host is added to the serving certificate (default: from --listen)",
    )
    .option(
      "--keys-secret <name>",
      "Secret in the host cluster with the CA, signing and encryption keys, created if missing (default: DATA-DIR/pki)",
    )
    .option("--encrypt", "encrypt Secrets, Renders and Plans at rest with the key in --keys-secret")
    .option("--api-service <name>", "APIService in the host cluster whose caBundle is kept current")
    .option(
      "--issue-secret <identity=name>",
      `identity (${
        Object.keys(IDENTITIES).join("|")
      }) and the Secret in the host cluster that receives its kubeconfig ` +
        "with a client certificate (repeatable)",
      collect,
    );
}

/** Validates the key flags and converts them to API server options. @throws UsageError naming the invalid flag */
export function completeKeyOptions(flags: KeyFlags): Pick<StartApiServerOptions, "keys" | "hosts" | "advertiseUrl"> {
  const { keysSecret: secret, encrypt, apiService, tlsSan, advertiseUrl } = flags;
  if (encrypt && flags.encryptionProviderConfig) {
    throw new UsageError(
      "Cannot use --encrypt with --encryption-provider-config: choose one source of encryption keys",
    );
  }
  if (encrypt && !secret) {
    throw new UsageError(
      "Cannot use --encrypt without --keys-secret, which stores the key: outside a cluster, use --encryption-provider-config",
    );
  }
  for (const flag of ["keysSecret", "apiService"] as const) {
    const name = flags[flag];
    if (name !== undefined && !DNS_NAME.test(name)) {
      throw new UsageError(
        `Cannot use "${name}": ${formatFlag(flag)} takes a lowercase object name without a namespace`,
      );
    }
  }
  const issueSecrets = parseIssueSecrets(flags);
  return {
    ...(secret || apiService || issueSecrets ? { keys: { secret, encrypt, apiService, issueSecrets } } : {}),
    ...(tlsSan ? { hosts: tlsSan.flatMap((list) => list.split(",")).map(parseSan) } : {}),
    ...(advertiseUrl === undefined ? {} : { advertiseUrl: parseAdvertiseUrl(advertiseUrl) }),
  };
}

function parseIssueSecrets(flags: KeyFlags): KeyOptions["issueSecrets"] {
  if (!flags.issueSecret) return undefined;
  if (!flags.advertiseUrl) {
    throw new UsageError(
      "Cannot use --issue-secret without --advertise-url, the URL at which other pods reach the server",
    );
  }
  const names = new Set([flags.keysSecret]);
  const identities = Object.keys(IDENTITIES);
  return flags.issueSecret.map((text) => {
    const [identity = "", name = ""] = text.split(/=(.*)/);
    if (!identities.includes(identity) || !DNS_NAME.test(name)) {
      throw new UsageError(
        `Cannot issue "${text}": --issue-secret takes IDENTITY=SECRET-NAME with one of ${identities.join(", ")}`,
      );
    }
    if (names.has(name)) throw new UsageError(`Cannot issue "${text}": each --issue-secret needs its own Secret`);
    names.add(name);
    return { identity: resolveIdentity(identity), name };
  });
}

function parseSan(text: string): string {
  const name = text.trim().toLowerCase().replace(/^\[(.*)\]$/, "$1").replace(/\.$/, "");
  const ipv6 = URL.parse(`https://[${name}]`)?.hostname.slice(1, -1);
  if (ipv6 || isIP(name) === 4 || DNS_NAME.test(name.replace(/^\*\./, ""))) return ipv6 ?? name;
  throw new UsageError(`Cannot use "${text}": --tls-san takes a DNS name or an IP address, without a scheme or port`);
}

function parseAdvertiseUrl(text: string): string {
  const url = URL.parse(text);
  if (url?.protocol === "https:" && url.href === `${url.origin}/`) return text.trim().replace(/\/$/, "");
  throw new UsageError(
    "Cannot use --advertise-url: it takes https://HOST or https://HOST:PORT, without credentials or a path",
  );
}
