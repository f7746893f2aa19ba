import type { Command } from "commander";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import {
  type BackupRecord,
  decodeRecord,
  encodeRecord,
  getKeyName,
  readBackupFile,
  type RestoreRequest,
} from "../../../apiserver/backup/mod.ts";
import { hasReason, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { formatKeys } from "./backup.ts";
import { addEndpointFlags, type EndpointFlags, loadCodec, withEndpoint } from "./backup_endpoint.ts";
import type { CommandIo, Print } from "../common/shared.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";

interface Flags extends EndpointFlags {
  overwrite?: boolean;
  plaintext?: boolean;
  ignoreMissing?: boolean;
}

const HELP: CommandHelp = {
  group: "operate",
  summary: "Restore objects from a backup",
  examples: {
    "Check a backup without restoring it": "convoy restore convoy.backup --dry-run",
    "Restore it": "convoy restore convoy.backup",
  },
};

export function addRestore(program: Command, { print, printError, clock }: CommandIo): void {
  const command = addCommand(program, "restore", HELP)
    .description("Restore a backup into a running API server or a data directory. If it is interrupted, run it again.")
    .argument("<file>", "file that convoy backup wrote, or - for standard input")
    .option("--overwrite", "replace existing objects with those in the backup; other objects are preserved")
    .option("--plaintext", "allow objects that are encrypted in the backup to be stored without encryption")
    .option("--ignore-missing", "restore even if referenced Secrets or ConfigMaps of the host cluster are missing")
    .option("--dry-run", "run all checks without restoring any object");
  addEndpointFlags(command).action(async (file: string, flags: Flags) => {
    if (file !== "-") return print(await restore(file, file, flags, printError, clock));
    // The backup is read more than once, because it is verified before the first write.
    const copy = await Deno.makeTempFile({ prefix: "convoy-restore-" });
    try {
      await Deno.writeFile(copy, Deno.stdin.readable, { mode: 0o600 });
      print(await restore(copy, "on standard input", flags, printError, clock));
    } finally {
      await Deno.remove(copy);
    }
  });
}

/** Returns the message to print. */
async function restore(path: string, name: string, flags: Flags, printError: Print, clock: Clock): Promise<string> {
  const { overwrite, plaintext } = flags;
  const codec = loadCodec(flags);
  const isDirect = (flags.storage ?? flags.dataDir) !== undefined;
  const decrypt = (record: BackupRecord) =>
    (codec || isDirect) && getKeyName(record)
      ? { ...encodeRecord(record.key, decodeRecord(record, codec)), decrypted: true }
      : record;
  const backup = await readBackupFile(path, name, async (records) => records.forEach(decrypt));
  const { sha256: id, revision, aggregated } = backup;
  const contents = `${backup.objects} objects from ${backup.createdAt}`;
  return await withEndpoint("restore", flags, clock, async (endpoint) => {
    const missing = await findMissing(endpoint.client, backup.hostObjects, printError);
    requireHostObjects(missing, flags);
    const send = (step: RestoreRequest["step"], records: BackupRecord[] = []) =>
      endpoint.restore({
        step,
        id,
        revision,
        aggregated,
        overwrite,
        plaintext,
        missing,
        records: records.map(decrypt),
      });
    const sendAll = async (step: "check" | "write") => {
      const { sha256 } = await readBackupFile(path, name, (records) => send(step, records));
      if (sha256 !== id) throw new Error(`Cannot restore: the backup ${name} was replaced while it was being read`);
    };
    await sendAll("check");
    if (flags.dryRun) return `Would restore ${contents}`;
    try {
      for (let remaining; (remaining = (await send("begin")).remaining);) {
        printError(`raising etcd's revision: ${remaining} left`);
      }
      await sendAll("write");
      await send("finish");
    } catch (error) {
      printError("warning: Convoy's objects are unavailable while a restore is unfinished. Run the command again");
      throw error;
    }
    return `Restored ${contents}. Each Release continues when its source has been fetched.\n` +
      'Run "convoy get releases -A -o wide": a blocked Release has APPLIED False, and its message gives the fix.';
  });
}

async function findMissing(client: KubeClient | undefined, keys: string[], printError: Print): Promise<string[]> {
  const missing: string[] = [];
  const unchecked = client ? [] : keys;
  for (const key of keys) {
    const path = key.replace(/^\/core\/(\w+)\/(.+)\//, "/core/namespaces/$2/$1/").replace("/core/", "/api/v1/");
    await client?.raw({ method: "GET", path })
      .catch((error) => (hasReason(error, "NotFound") ? missing : unchecked).push(key));
  }
  if (unchecked.length > 0) printError(`warning: cannot check that these objects exist:${formatKeys(unchecked)}`);
  return missing;
}

function requireHostObjects(missing: string[], { ignoreMissing }: Flags): void {
  const needed = missing.filter((key) => !ignoreMissing || key.startsWith("/core/namespaces/"));
  if (needed.length === 0) return;
  const fix = needed.every((key) => key.startsWith("/core/namespaces/"))
    ? 'Create them with "kubectl create namespace", then restore again.'
    : "Create them, then restore again. Or create only the namespaces, restore with --ignore-missing, and create the rest afterward.";
  throw new Error(
    `Cannot restore: the backup refers to objects that do not exist:${formatKeys(needed)}\n${fix} ` +
      'Run "convoy cluster add" only after the restore',
  );
}
