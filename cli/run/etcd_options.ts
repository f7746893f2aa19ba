/** The etcd flags, which follow kube-apiserver's names. @module */
import type { Command } from "commander";
import type { OpenStorageOptions } from "../../apiserver/storage/mod.ts";
import { UsageError } from "../common/output.ts";
import { formatFlag, parseInteger } from "../common/flags.ts";

export interface EtcdFlags {
  etcdCafile?: string;
  etcdCertfile?: string;
  etcdKeyfile?: string;
  etcdServerName?: string;
  etcdUser?: string;
  etcdPasswordFile?: string;
  etcdPrefix?: string;
  etcdCompactionInterval?: string;
  etcdMaxRequestBytes?: string;
}

export type EtcdOptions = NonNullable<OpenStorageOptions["etcd"]>;

/** Adds the etcd connection flags and the flags that only an API server uses. */
export function addEtcdFlags(command: Command): Command {
  return addEtcdAccessFlags(command)
    .option(
      "--etcd-compaction-interval <seconds>",
      "interval between etcd compactions in seconds; 0 disables compaction by this server (default: 300)",
    );
}

export function addEtcdAccessFlags(command: Command): Command {
  return command
    .option("--etcd-cafile <file>", "PEM CA certificates for verifying etcd")
    .option("--etcd-certfile <file>", "PEM client certificate for authenticating to etcd")
    .option("--etcd-keyfile <file>", "PEM private key that matches --etcd-certfile")
    .option("--etcd-server-name <name>", "name to verify in etcd's certificate (default: the endpoint's host)")
    .option("--etcd-user <name>", "user name for etcd password authentication")
    .option("--etcd-password-file <file>", "file containing the password of --etcd-user")
    .option("--etcd-prefix <prefix>", "prefix of Convoy's keys in etcd (default: /convoy)")
    .option(
      "--etcd-max-request-bytes <bytes>",
      "request size limit in bytes, matching etcd's --max-request-bytes (default: 1572864)",
    );
}

/** Matches `etcd:` followed by comma-separated endpoint URLs. */
export const ETCD_URL = /^etcd:https?:\/\/[^,\s]+(,https?:\/\/[^,\s]+)*$/;

/**
 * Validates the etcd flags against the storage URL. Returns undefined for other storage backends.
 * @throws UsageError naming the invalid flag
 */
export function completeEtcdOptions(flags: EtcdFlags, storage: string): EtcdOptions | undefined {
  const present = Object.entries(flags).filter(([name, value]) => name.startsWith("etcd") && value !== undefined)
    .map(([name]) => formatFlag(name));
  if (!storage.startsWith("etcd:")) {
    if (present[0]) throw new UsageError(`Cannot use ${present[0]} without --storage etcd:https://HOST:PORT`);
    return undefined;
  }
  if (!ETCD_URL.test(storage)) {
    throw new UsageError(`Cannot use the storage "${storage}": it must be etcd:https://HOST:PORT,https://…`);
  }
  const tlsFlag = present.find((flag) => /-(cafile|certfile|keyfile|server-name)$/.test(flag));
  if (tlsFlag && storage.includes("http://")) {
    throw new UsageError(
      `Cannot use ${tlsFlag} with http:// endpoints, which have no TLS: use https:// in --storage`,
    );
  }
  requireTogether("--etcd-certfile", flags.etcdCertfile, "--etcd-keyfile", flags.etcdKeyfile);
  requireTogether("--etcd-user", flags.etcdUser, "--etcd-password-file", flags.etcdPasswordFile);
  const interval = parseOptionalInteger("--etcd-compaction-interval", flags.etcdCompactionInterval, 0, 86_400);
  const maxBytes = parseOptionalInteger("--etcd-max-request-bytes", flags.etcdMaxRequestBytes, 65_536, 1_073_741_824);
  if (flags.etcdPrefix !== undefined && !/^(\/[^/\s]+)+$/.test(flags.etcdPrefix)) {
    throw new UsageError(
      `Cannot use "${flags.etcdPrefix}": --etcd-prefix takes a path such as /convoy, without a trailing slash`,
    );
  }
  return {
    ...(flags.etcdCafile ? { caFile: flags.etcdCafile } : {}),
    ...(flags.etcdCertfile ? { certFile: flags.etcdCertfile } : {}),
    ...(flags.etcdKeyfile ? { keyFile: flags.etcdKeyfile } : {}),
    ...(flags.etcdServerName ? { serverName: flags.etcdServerName } : {}),
    ...(flags.etcdUser ? { user: flags.etcdUser } : {}),
    ...(flags.etcdPasswordFile ? { passwordFile: flags.etcdPasswordFile } : {}),
    ...(flags.etcdPrefix ? { prefix: flags.etcdPrefix } : {}),
    ...(interval === undefined ? {} : { compactEveryMs: interval * 1000 }),
    ...(maxBytes === undefined ? {} : { maxRequestBytes: maxBytes }),
  };
}

function requireTogether(a: string, left: string | undefined, b: string, right: string | undefined): void {
  if ((left === undefined) !== (right === undefined)) {
    throw new UsageError(`Cannot use ${left === undefined ? b : a} without ${left === undefined ? a : b}`);
  }
}

function parseOptionalInteger(flag: string, text: string | undefined, min: number, max: number): number | undefined {
  return text === undefined ? undefined : parseInteger(flag, text, min, max);
}
