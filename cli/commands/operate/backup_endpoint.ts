/** Connects `convoy backup` and `convoy restore` to an API server, or directly to a store. @module */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Command, Option } from "commander";
import {
  type BackupPage,
  type BackupRequest,
  readBackupPage,
  type RestoreRequest,
  type RestoreResponse,
  runRestoreStep,
} from "../../../apiserver/backup/mod.ts";
import { AGGREGATED_KEY, loadEncryptionFile, openStorage, type ValueCodec } from "../../../apiserver/storage/mod.ts";
import { API_VERSION } from "../../../shared/api/mod.ts";
import { type Clock, silentLogger } from "../../../shared/base/runtime/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { type KubeClient, StatusError } from "../../../shared/kube/client/mod.ts";
import { type ConnectOptions, withConnection } from "../../common/connect.ts";
import { addEtcdAccessFlags, completeEtcdOptions, type EtcdFlags } from "../../run/etcd_options.ts";
import { UsageError } from "../../common/output.ts";
import { KUBECONFIG_HELP } from "../common/shared.ts";
import { requireStoreFile } from "./storage_check.ts";
import { createDataDirectory, restoreLink } from "../../common/data_directory.ts";

export interface EndpointFlags extends ConnectOptions, EtcdFlags {
  dataDir?: string;
  storage?: string;
  dryRun?: boolean;
  encryptionProviderConfig?: string;
}

export interface BackupEndpoint {
  backup(request: BackupRequest): Promise<BackupPage>;
  restore(request: RestoreRequest): Promise<RestoreResponse>;
  /** Unset if the store is opened directly. */
  client?: KubeClient;
}

export function addEndpointFlags(command: Command): Command {
  const direct = (flags: string, help: string) => new Option(flags, help).conflicts(["kubeconfig", "context"]);
  return addEtcdAccessFlags(
    command
      .option("--kubeconfig <file>", KUBECONFIG_HELP)
      .option("--context <name>", "kubeconfig context to use (default: the current context)")
      .addOption(direct("--data-dir <dir>", "data directory of a stopped server, to use instead of an API server"))
      .addOption(direct("--storage <storage>", "store to use instead of an API server: sqlite:FILE or etcd:URL,…"))
      .option(
        "--encryption-provider-config <file>",
        "EncryptionConfiguration with the keys of the server that the backup comes from",
      ),
  );
}

export function loadCodec({ encryptionProviderConfig: file }: EndpointFlags): ValueCodec | undefined {
  return file === undefined ? undefined : loadEncryptionFile(file, silentLogger).codec;
}

/** Runs `action` and closes the endpoint. Only a restore creates a missing SQLite file. */
export async function withEndpoint<T>(
  verb: "back up" | "restore",
  flags: EndpointFlags,
  clock: Clock,
  action: (endpoint: BackupEndpoint) => Promise<T>,
): Promise<T> {
  const url = flags.storage ?? (flags.dataDir === undefined ? undefined : `sqlite:${join(flags.dataDir, "convoy.db")}`);
  const etcd = completeEtcdOptions(flags, url ?? "");
  if (url === undefined) return await withConnection(flags, clock, ({ client }) => action(toApiEndpoint(client)));
  const file = /^sqlite:(?!:memory:)(.+)/.exec(url)?.[1];
  const codec = loadCodec(flags);
  if (!file && !url.startsWith("etcd:")) {
    throw new UsageError(`Cannot ${verb} "${url}": --storage takes sqlite:FILE or etcd:https://HOST:PORT,…`);
  }
  if (file && verb === "back up") requireStoreFile(verb, file);
  else if (file) (flags.dryRun ? restoreLink : createDataDirectory)(dirname(file));
  const isSimulated = file && flags.dryRun && !existsSync(file);
  const storage = await openStorage(isSimulated ? "sqlite::memory:" : url, {
    ...(codec && { codec }),
    etcd: { ...etcd, compactEveryMs: 0 },
  });
  try {
    const store = { storage, codec, aggregated: await storage.get(AGGREGATED_KEY) !== undefined };
    return await action({
      backup: (request) => readBackupPage(store, request),
      restore: (request) => runRestoreStep(store, request),
    });
  } finally {
    await storage.close();
  }
}

function toApiEndpoint(client: KubeClient): BackupEndpoint {
  const post = <T>(resource: string, body: object, isResult: (result: JsonObject) => boolean) =>
    client.raw<T>({ method: "POST", path: `/apis/${API_VERSION}/${resource}`, body, isResult }).catch((error) => {
      if (!(error instanceof StatusError) || error.status.details?.causes?.[0]?.reason !== "NotServed") throw error;
      throw new Error(
        `${error.message}. If the server is too old to serve ${resource}, stop it and use --data-dir or --storage`,
      );
    });
  return {
    client,
    backup: (request) => post("backups", request, ({ records }) => Array.isArray(records)),
    restore: (request) =>
      post("restores", request, (result) => Object.keys(result).every((key) => key === "remaining")),
  };
}
