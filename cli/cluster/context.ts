/** Finds the target's context, and derives the Cluster's name and connection settings from it. @module */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { formatNames } from "../../shared/base/format/mod.ts";
import { readTextFile } from "../../shared/base/text/mod.ts";
import { type ClusterEntry, parseKubeconfig } from "../../shared/kube/client/mod.ts";
import { findKubeconfigFiles } from "../common/connect.ts";
import {
  homeKubeconfigFiles,
  kubectlKubeconfigFiles,
  type LoadedKubeconfig,
  loadKubeconfig,
} from "../common/kubeconfig.ts";
import { UsageError } from "../common/output.ts";

export type TargetContext = LoadedKubeconfig & { context: string };

/** Settings that the hub uses instead of those in the context. An empty proxy or server name means none. */
export interface ConnectionOverrides {
  server?: string;
  tlsServerName?: string;
  proxyUrl?: string;
}

interface KubeconfigFlags {
  kubeconfig?: string;
  targetKubeconfig?: string;
}

/** Returns the kubeconfigs to search, in groups of equal precedence. Each kubeconfig is a list of files to merge. */
async function listKubeconfigGroups(flags: KubeconfigFlags): Promise<string[][][]> {
  return flags.targetKubeconfig
    ? [[[flags.targetKubeconfig]]]
    : [[kubectlKubeconfigFiles(), await findKubeconfigFiles(flags.kubeconfig)], [homeKubeconfigFiles()]];
}

/** Returns the context from which a Cluster has its name, or else its address. It sends no request. @throws Error */
export async function guessTargetContext(
  cluster: { name: string; server: string | undefined },
  flags: KubeconfigFlags,
): Promise<string> {
  const configs = await Promise.all((await listKubeconfigGroups(flags)).flat().map(loadKubeconfig));
  const contexts = configs.flatMap((config) => config.contexts.map((context) => ({ ...config, context })));
  const hasAddress = (config: TargetContext): boolean => {
    try {
      return parseKubeconfig(config.text, config).server === cluster.server;
    } catch {
      return false;
    }
  };
  const named = contexts.filter(({ context }) => deriveClusterName(context) === cluster.name);
  const found = named.find(hasAddress) ?? contexts.find(hasAddress) ?? named[0];
  if (!found) throw new Error("no kubeconfig context matches the Cluster's name or server address");
  return found.context;
}

/** Searches kubectl's and the hub's kubeconfigs, then `~/.kube/config`. @throws UsageError unless one cluster matches */
export async function findTargetContext(context: string, flags: KubeconfigFlags): Promise<TargetContext> {
  const groups = await listKubeconfigGroups(flags);
  const known = new Set<string>();
  for (const group of groups) {
    const configs = await Promise.all(group.map(loadKubeconfig));
    for (const name of configs.flatMap((config) => config.contexts)) known.add(name);
    const matches = configs.filter((c) => c.contexts.includes(context)).map((config) => ({ ...config, context }));
    if (new Set(matches.map((match) => parseKubeconfig(match.text, match).server)).size > 1) {
      const labels = matches.map((match) => match.label).join(" and ");
      throw new UsageError(`Context "${context}" has different servers in ${labels}; choose with --target-kubeconfig`);
    }
    if (matches[0]) return matches[0];
  }
  throw new UsageError(
    `Cannot find context "${context}" in ${[...new Set(groups.flat(2))].join(", ")} ` +
      `(found: ${formatNames([...known]) || "none"}); correct the name, or pass its file with --target-kubeconfig`,
  );
}

/** Converts a context name to a valid name. EKS, eksctl and GKE contexts yield the name of their cluster. */
export function deriveClusterName(context: string): string {
  const provider = /^arn:[^:]+:eks:.*:cluster\/(.+)$|^gke_[^_]+_[^_]+_(.+)$|@([^.@]+)\.[^.]+\.eksctl\.io$/.exec(
    context,
  );
  const name = (provider?.slice(1).find(Boolean) ?? context).toLowerCase().match(/[a-z0-9]+/g)?.join("-") ?? "";
  if (name.length <= 63) return name;
  return `${name.slice(0, 54)}-${createHash("sha256").update(context).digest("hex").slice(0, 8)}`;
}

/** Returns the settings with which the hub connects. They contain none of the user's credentials. */
export async function buildClusterEntry(target: TargetContext, overrides: ConnectionOverrides): Promise<ClusterEntry> {
  const { server, tls } = parseKubeconfig(target.text, target);
  if (overrides.proxyUrl === undefined && (tls.proxy?.username || tls.proxy?.password)) {
    throw new UsageError(
      `The proxy-url of context "${target.context}" contains your credentials, which are not copied; ` +
        `pass the hub's proxy with --proxy-url, or --proxy-url="" for none`,
    );
  }
  const pem = tls.ca && ("pem" in tls.ca ? tls.ca.pem : await readTextFile(tls.ca.file));
  // A CA file may also contain a private key.
  const ca = pem?.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\s*/g)?.join("");
  const serverName = overrides.tlsServerName ?? tls.serverName;
  const proxy = overrides.proxyUrl ?? tls.proxy?.href;
  return {
    server: overrides.server ?? server,
    ...(ca ? { "certificate-authority-data": Buffer.from(ca).toString("base64") } : {}),
    ...(tls.insecure ? { "insecure-skip-tls-verify": true } : {}),
    ...(serverName ? { "tls-server-name": serverName } : {}),
    ...(proxy ? { "proxy-url": proxy } : {}),
  };
}
