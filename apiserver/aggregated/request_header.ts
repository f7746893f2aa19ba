/** Authenticates the aggregator by its client certificate, and its user by the request headers. @module */
import { CONFIG_MAPS, type ConfigMap } from "../../shared/api/mod.ts";
import { createInformer } from "../../shared/kube/client/mod.ts";
import type { UserInfo } from "../generic/mod.ts";
import { type Authenticator, certificateAuthenticator, decodeOrKeep } from "../serving/mod.ts";
import type { HostContext } from "./context.ts";
import { asStrings } from "../../shared/base/json_fields/mod.ts";

const KEY = { namespace: "kube-system", name: "extension-apiserver-authentication" };

export interface RequestHeaderConfig {
  /** Empty if the host has no aggregation layer, in which case no proxy is trusted. */
  caPem: string;
  /** Common names that a proxy certificate may have. An empty list allows any. */
  allowedNames: string[];
  usernameHeaders: string[];
  uidHeaders: string[];
  groupHeaders: string[];
  extraPrefixes: string[];
}

function parseConfig({ data = {} }: ConfigMap): RequestHeaderConfig {
  const list = (key: string): string[] => {
    const value = JSON.parse(data[`requestheader-${key}`] || "[]") ?? [];
    const strings = asStrings(value);
    if (strings.length !== value.length) throw new Error(`requestheader-${key} is not a list of strings`);
    return strings;
  };
  const headers = (key: string) => list(key).map((name) => name.toLowerCase());
  return {
    caPem: data["requestheader-client-ca-file"] ?? "",
    allowedNames: list("allowed-names"),
    usernameHeaders: headers("username-headers"),
    uidHeaders: headers("uid-headers"),
    groupHeaders: headers("group-headers"),
    extraPrefixes: headers("extra-headers-prefix"),
  };
}

/**
 * Returns a getter for the configuration that kube-apiserver publishes. The last valid one stays active while the
 * ConfigMap is missing or invalid.
 * @throws Error if the initial configuration cannot be used
 */
export async function watchRequestHeaderConfig(
  ctx: HostContext,
  onCaChange: () => void,
): Promise<() => RequestHeaderConfig> {
  const subject = `ConfigMap ${KEY.namespace}/${KEY.name} of the host cluster`;
  let config = await ctx.client.get<ConfigMap>(CONFIG_MAPS, KEY).then(parseConfig).catch((cause) => {
    const fix = "--aggregated needs the Role extension-apiserver-authentication-reader";
    throw new Error(`Cannot read ${subject}: ${cause.message} (${fix})`, { cause });
  });
  if (!config.caPem) {
    throw new Error(
      `Cannot use --aggregated: ${subject} has no requestheader-client-ca-file; ` +
        "enable kube-apiserver's aggregation layer, or use standalone mode",
    );
  }
  const reload = (map: ConfigMap) => {
    const { caPem } = config;
    config = parseConfig(map);
    if (config.caPem !== caPem) onCaChange();
  };
  const informer = createInformer<ConfigMap>({
    ...ctx,
    resource: CONFIG_MAPS,
    namespace: KEY.namespace,
    fieldSelector: `metadata.name=${KEY.name}`,
  });
  informer.addHandler({ onAdd: reload, onUpdate: (_old, map) => reload(map) });
  informer.start();
  return () => config;
}

/**
 * Authenticates client certificates. The listener trusts the CAs of both proxies and users, so the issuer decides what a
 * certificate means: only a proxy's headers are trusted, and only a user's subject is an identity.
 */
export function requestHeaderAuthenticator(
  getConfig: () => RequestHeaderConfig,
  getUserCaPem: () => string,
): Authenticator {
  const subjects = certificateAuthenticator(() => Date.now());
  return {
    async authenticate(credentials) {
      const { certificate, rawHeaders = [], onRejected } = credentials;
      const config = getConfig();
      const subject = await subjects.authenticate(credentials);
      if (!certificate || subject === "invalid") return subject;
      const isAllowed = config.allowedNames.length === 0 || config.allowedNames.includes(certificate.commonName);
      if (isAllowed && certificate.isIssuedBy?.(config.caPem)) return readUser(rawHeaders, config);
      if (certificate.isIssuedBy?.(getUserCaPem())) return subject;
      onRejected?.(
        "client certificate: its name is not in requestheader-allowed-names, or its CA is no longer trusted",
      );
      return "invalid";
    },
  };
}

/** Reads unmerged headers, because a group name can contain a comma. */
function readUser(raw: readonly string[], config: RequestHeaderConfig): UserInfo | undefined {
  const headers = new Map<string, string[]>();
  for (let i = 0; i + 1 < raw.length; i += 2) {
    const name = raw[i]!.toLowerCase();
    headers.set(name, [...headers.get(name) ?? [], raw[i + 1]!]);
  }
  const values = (names: string[]) => names.flatMap((name) => headers.get(name) ?? []).filter(Boolean);
  const [name] = values(config.usernameHeaders);
  const [uid] = values(config.uidHeaders);
  if (name === undefined) return undefined;
  const extra = config.extraPrefixes.flatMap((prefix) =>
    [...headers].filter(([header]) => header.startsWith(prefix))
      .map(([header, list]) => [decodeOrKeep(header.slice(prefix.length)), list] as const)
  );
  return {
    name,
    groups: values(config.groupHeaders),
    ...(uid && { uid }),
    ...(extra.length > 0 && { extra: Object.fromEntries(extra) }),
  };
}
