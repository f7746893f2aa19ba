import type { Command } from "commander";
import { servedKinds } from "../../../apiserver/mod.ts";
import { type Clock, silentLogger } from "../../../shared/base/runtime/mod.ts";
import {
  type Closable,
  createSqliteTarget,
  loadEncryptionFile,
  migrateStorage,
  type MigrationProgressCallback,
  type MigrationReport,
  type MigrationSource,
  type MigrationTarget,
  openEtcdSource,
  openEtcdTarget,
  openSqliteSource,
  type ValueCodec,
  type WriteOptions,
} from "../../../apiserver/storage/mod.ts";
import {
  addEtcdAccessFlags,
  completeEtcdOptions,
  ETCD_URL,
  type EtcdFlags,
  type EtcdOptions,
} from "../../run/etcd_options.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { parseFormat, serialize, UsageError } from "../../common/output.ts";
import type { CommandIo, Print } from "../common/shared.ts";
import { requireStoreFile } from "./storage_check.ts";

interface Flags extends EtcdFlags {
  from: string;
  to: string;
  replace?: boolean;
  encryptionProviderConfig?: string;
  output: string;
}

const PROGRESS_INTERVAL_MS = 5_000;

const HELP: CommandHelp = {
  summary: "Copy a store to another one",
  examples: {
    "Move from SQLite to etcd": "convoy storage migrate --from sqlite:convoy.db --to etcd:https://etcd:2379",
  },
};

/** Registers `convoy storage migrate`. It exits with 0 after a verified copy, 1 on failure and 2 on a usage error. */
export function addStorageMigrate(parent: Command, { print, printError, clock }: CommandIo): void {
  const command = addCommand(parent, "migrate", HELP)
    .description(
      "Copy a store from SQLite to etcd or the reverse, leaving the source unchanged. Stop all API servers first. If the migration is interrupted, run it again.",
    )
    .requiredOption("--from <storage>", "source store: sqlite:FILE or etcd:https://HOST:PORT,…")
    .requiredOption(
      "--to <storage>",
      "target store: sqlite:FILE (a new file) or etcd:https://HOST:PORT,… (with no keys under --etcd-prefix)",
    )
    .option("--replace", "delete all keys under --etcd-prefix in the target etcd before copying")
    .option(
      "--encryption-provider-config <file>",
      "EncryptionConfiguration of the server, to decrypt values and encrypt them again with its first key",
    )
    .option("-o, --output <format>", "output format: table|json|yaml", "table");
  addEtcdAccessFlags(command).action(async (flags: Flags) => {
    const format = parseFormat(flags.output, ["table", "json", "yaml"]);
    const migration = parseMigration(flags);
    const codec = flags.encryptionProviderConfig
      ? loadEncryptionFile(flags.encryptionProviderConfig, silentLogger).codec
      : undefined;
    const startedAt = clock.monotonic();
    const report = await migrate(migration, codec, createProgressPrinter(printError, clock));
    const seconds = Number(((clock.monotonic() - startedAt) / 1000).toFixed(1));
    const summary = { from: flags.from, to: flags.to, ...report, seconds };
    print(format === "table" ? formatReport(summary) : serialize(summary, format));
  });
}

interface Migration {
  toEtcd: boolean;
  file: string;
  endpoints: string[];
  etcd: EtcdOptions;
  replace: boolean;
}

function parseMigration(flags: Flags): Migration {
  for (const [flag, url] of [["--from", flags.from], ["--to", flags.to]] as const) {
    if ((!/^sqlite:.+/.test(url) || url === "sqlite::memory:") && !url.startsWith("etcd:")) {
      throw new UsageError(`Cannot migrate "${url}": ${flag} takes sqlite:FILE or etcd:https://HOST:PORT,…`);
    }
    if (url.startsWith("etcd:") && !ETCD_URL.test(url)) {
      throw new UsageError(`Cannot migrate "${url}": ${flag} must have the form etcd:https://HOST:PORT,https://…`);
    }
  }
  const toEtcd = flags.to.startsWith("etcd:");
  if (toEtcd === flags.from.startsWith("etcd:")) {
    throw new UsageError(
      "Cannot migrate between stores of the same type: one of --from and --to must be sqlite:FILE and the other etcd:https://HOST:PORT,…",
    );
  }
  if (flags.replace && !toEtcd) throw new UsageError("Cannot use --replace with --to sqlite:FILE: name a new file");
  const [file, etcd] = toEtcd ? [flags.from, flags.to] : [flags.to, flags.from];
  return {
    toEtcd,
    file: file.slice("sqlite:".length),
    endpoints: etcd.slice("etcd:".length).split(","),
    etcd: completeEtcdOptions(flags, etcd) ?? {},
    replace: flags.replace === true,
  };
}

async function migrate(
  migration: Migration,
  codec: ValueCodec | undefined,
  onProgress: MigrationProgressCallback,
): Promise<MigrationReport> {
  const { file, endpoints } = migration;
  const etcd = { ...migration.etcd, ...(codec ? { codec } : {}) };
  if (migration.toEtcd) requireStoreFile("migrate", file);
  const open: Closable<unknown>[] = [];
  const track = <T extends Closable<unknown>>(store: T): T => {
    open.push(store);
    return store;
  };
  try {
    let source: MigrationSource;
    let target: MigrationTarget;
    if (migration.toEtcd) {
      source = track(await openSqliteSource(file, codec));
      target = track(await openEtcdTarget(endpoints, etcd, { replace: migration.replace, from: file }));
    } else {
      target = track(createSqliteTarget(file, codec));
      source = track(await openEtcdSource(endpoints, etcd));
    }
    return await migrateStorage(source, target, { writeOptions: writeOptionsByKey(), onProgress });
  } finally {
    for (const store of open) await store.close();
  }
}

/** Gives expiring kinds such as Events an etcd lease. Their full TTL restarts at the time of the migration. */
function writeOptionsByKey(): (key: string) => WriteOptions {
  const ttls = new Map<string, WriteOptions>();
  for (const { group, plural, ttlSeconds } of servedKinds()) {
    if (ttlSeconds !== undefined) ttls.set(`/${group || "core"}/${plural}`, { ttlSeconds });
  }
  return (key) => ttls.get(key.split("/", 3).join("/")) ?? {};
}

/** Returns a callback that prints each phase, and its progress every few seconds, to standard error. */
function createProgressPrinter(printError: Print, clock: Clock): MigrationProgressCallback {
  const labels = {
    read: "reading the source",
    clear: "emptying the target",
    raise: "raising etcd's revision",
    copy: "copying",
    compare: "comparing",
  };
  let phase: string | undefined;
  let startedAt = 0;
  let last = 0;
  return (currentPhase, done, total) => {
    const at = clock.monotonic();
    if (currentPhase !== phase) {
      printError(`${labels[currentPhase]} …`);
      [phase, startedAt, last] = [currentPhase, at, at];
    } else if (at - last >= PROGRESS_INTERVAL_MS && done < (total || Infinity)) {
      const left = total > 0
        ? ` of ${total}, about ${Math.ceil((at - startedAt) / done * (total - done) / 1000)} s left`
        : "";
      printError(`${labels[currentPhase]}: ${done}${left}`);
      last = at;
    }
  };
}

function formatReport(report: MigrationReport & { from: string; to: string; seconds: number }): string {
  return [
    `${report.from} -> ${report.to}: ${report.objects} objects moved and compared in ${report.seconds} s`,
    `  sha256 of all keys and values: ${report.digest}`,
    `  revision: ${report.revisions.source} -> ${report.revisions.target}. Clients will relist`,
  ].join("\n");
}
