import { dirname } from "node:path";
import type { Command } from "commander";
import { quoteForShell } from "../../../shared/base/format/mod.ts";
import { silentLogger } from "../../../shared/base/runtime/mod.ts";
import {
  checkEtcd,
  checkSqliteFile,
  lacksKeys,
  loadEncryptionFile,
  type StorageReport,
} from "../../../apiserver/storage/mod.ts";
import { addEtcdAccessFlags, completeEtcdOptions, type EtcdFlags } from "../../run/etcd_options.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { parseFormat, serialize, UsageError } from "../../common/output.ts";
import type { Print } from "../common/shared.ts";
import { restoreLink } from "../../common/data_directory.ts";

interface Flags extends EtcdFlags {
  storage: string;
  salvage?: string;
  encryptionProviderConfig?: string;
  output: string;
}

const HELP: CommandHelp = {
  summary: "Check a store for damage",
  examples: {
    "Check a SQLite file": "convoy storage check --storage sqlite:convoy.db",
  },
};

/** Registers `convoy storage check`. It exits with 0 if the store is intact, 1 if not, and 2 on a usage error. */
export function addStorageCheck(parent: Command, print: Print): void {
  const command = addCommand(parent, "check", HELP)
    .description("Check the integrity of a store without modifying it. Exits with code 1 if it finds problems.")
    .requiredOption("--storage <storage>", "store to check: sqlite:FILE or etcd:https://HOST:PORT,…")
    .option(
      "--salvage <file>",
      "new SQLite file to copy the readable objects to; lost objects are listed (SQLite only)",
    )
    .option("--encryption-provider-config <file>", "EncryptionConfiguration of the server, to read encrypted values")
    .option("-o, --output <format>", "output format: table|json|yaml", "table");
  addEtcdAccessFlags(command).action(async (flags: Flags) => {
    const format = parseFormat(flags.output, ["table", "json", "yaml"]);
    const { storage } = flags;
    const etcd = completeEtcdOptions(flags, storage);
    if (!etcd && (!/^sqlite:.+/.test(storage) || storage === "sqlite::memory:")) {
      throw new UsageError(
        `Cannot check the storage "${storage}": --storage takes sqlite:FILE or etcd:https://HOST:PORT,…`,
      );
    }
    if (etcd && flags.salvage) {
      throw new UsageError("Cannot use --salvage with etcd: only SQLite files can be salvaged");
    }
    const file = storage.slice("sqlite:".length);
    if (!etcd) requireStoreFile("check", file);
    const codec = flags.encryptionProviderConfig
      ? { codec: loadEncryptionFile(flags.encryptionProviderConfig, silentLogger).codec }
      : {};
    const report = etcd
      ? await checkEtcd(storage.slice("etcd:".length).split(","), { ...etcd, ...codec })
      : checkSqliteFile(file, { ...codec, ...(flags.salvage ? { salvageTo: flags.salvage } : {}) });
    print(format === "table" ? formatReport(report) : serialize(report, format));
    throwIfDamaged(report, { etcd: etcd !== undefined, salvage: flags.salvage !== undefined });
  });
}

function throwIfDamaged(report: StorageReport, options: { etcd: boolean; salvage: boolean }): void {
  const { file } = report;
  if (report.problems.some(lacksKeys)) {
    throw new Error(
      `The store ${file} contains encrypted values: pass the server's --encryption-provider-config, or they are reported as lost`,
    );
  }
  if (report.ok) return;
  if (options.etcd) {
    throw new Error(
      `Some objects under ${file} cannot be read. Restore the missing encryption key, restore etcd from a snapshot, or permanently delete the unreadable object and its data: etcdctl del ${file}KEY`,
    );
  }
  if (options.salvage && !report.salvaged) {
    throw new Error(`The store ${file} is damaged and no objects can be salvaged: restore it from a backup`);
  }
  throw new Error(
    report.salvaged
      ? `The store ${file} is damaged. Review the list of lost objects, then start the server with --storage sqlite:${
        quoteForShell(report.salvaged.file)
      }`
      : `The store ${file} is damaged. Restore it from a backup, or salvage the readable objects: convoy storage check --storage sqlite:${
        quoteForShell(file)
      } --salvage NEW-FILE`,
  );
}

/** Throws a UsageError unless the path is a file, so that a typo is not reported as a damaged store. */
export function requireStoreFile(verb: string, file: string): void {
  const usageError = (cause: string) => new UsageError(`Cannot ${verb} the store ${file}: ${cause}`);
  restoreLink(dirname(file));
  let info: Deno.FileInfo;
  try {
    info = Deno.statSync(file);
  } catch (error) {
    throw usageError(error instanceof Deno.errors.NotFound ? "there is no such file" : (error as Error).message);
  }
  if (!info.isFile) throw usageError("it is not a file");
}

function formatReport(report: StorageReport): string {
  const lines = [
    `${report.file}: ${report.ok ? "intact" : "DAMAGED"}, ${report.objects} objects, revision ${report.revision}`,
  ];
  for (const p of report.problems) lines.push(`  ${p.kind}: ${p.key === undefined ? "" : `${p.key}: `}${p.message}`);
  if (report.found > report.problems.length) lines.push(`  … and ${report.found - report.problems.length} more`);
  if (report.salvaged) {
    lines.push(
      `${report.salvaged.file}: ${report.salvaged.objects} objects saved, revision ${report.salvaged.revision}`,
    );
    lines.push(report.salvaged.lost.length > 0 ? "objects known to be lost:" : "no objects are known to be lost");
    for (const line of report.salvaged.lost) lines.push(`  ${line}`);
  }
  return lines.join("\n");
}
