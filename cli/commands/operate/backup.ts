import type { Command } from "commander";
import { BackupChecksum, backupHeader, getKeyName, writeBackupFile } from "../../../apiserver/backup/mod.ts";
import { type Clock, escapeControls, rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { addEndpointFlags, type BackupEndpoint, type EndpointFlags, withEndpoint } from "./backup_endpoint.ts";
import type { CommandIo } from "../common/shared.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";

interface Report {
  objects: number;
  keyNames: Set<string>;
  hostObjects: Set<string>;
}

const HELP: CommandHelp = {
  group: "operate",
  summary: "Back up Convoy's objects to a file",
  examples: {
    "Back up a running server": "convoy backup convoy.backup",
  },
};

export function addBackup(program: Command, { print, printError, clock }: CommandIo): void {
  const command = addCommand(program, "backup", HELP)
    .description("Write a consistent snapshot of a running API server's objects to a file.")
    .argument("<file>", "file to write, or - for standard output")
    .option("--plaintext", "decrypt objects that are encrypted at rest, so that a restore needs no key");
  addEndpointFlags(command).action(async (file: string, flags: EndpointFlags & { plaintext?: boolean }) => {
    const report: Report = { objects: 0, keyNames: new Set(), hostObjects: new Set() };
    await withEndpoint("back up", flags, clock, async (endpoint) => {
      const chunks = streamBackup(endpoint, flags.plaintext, report, clock);
      if (file !== "-") return await writeBackupFile(file, chunks);
      await ReadableStream.from(chunks).pipeThrough(new TextEncoderStream())
        .pipeTo(Deno.stdout.writable, { preventClose: true, preventAbort: true });
    });
    if (file === "-") printError(`Backed up ${report.objects} objects`);
    else print(`Backed up ${report.objects} objects to ${file}`);
    for (const warning of describeRequirements(report)) printError(`warning: ${warning}`);
  });
}

/** Yields the text of the backup and fills in `report`. */
async function* streamBackup(
  endpoint: BackupEndpoint,
  plaintext: boolean | undefined,
  report: Report,
  clock: Clock,
): AsyncIterable<string> {
  const checksum = new BackupChecksum();
  const toLine = (value: object) => checksum.add(escapeControls(JSON.stringify(value)));
  let page = await endpoint.backup({ plaintext });
  const { revision, aggregated } = page;
  yield toLine(backupHeader({ createdAt: rfc3339(clock.now()), revision, aggregated }));
  for (;;) {
    report.objects += page.records.length;
    for (const name of page.records.map(getKeyName)) if (name) report.keyNames.add(name);
    for (const key of page.hostObjects) report.hostObjects.add(key);
    yield page.records.map(toLine).join("");
    if (page.after === undefined) break;
    page = await endpoint.backup({ revision, after: page.after, plaintext });
  }
  yield `${JSON.stringify(checksum.finish([...report.hostObjects].sort()))}\n`;
}

function* describeRequirements({ keyNames, hostObjects }: Report): Iterable<string> {
  if (keyNames.size === 0) yield "the backup is not encrypted, and can contain Secrets and cluster credentials";
  for (const name of keyNames) {
    yield `a restore needs the encryption key "${name}", which is not in the backup. Keep a copy of the server's ` +
      "encryption configuration (with the Helm chart, its keys Secret), or use --plaintext";
  }
  if (hostObjects.size > 0) {
    yield `a restore needs these objects of the host cluster, which are not in the backup:${formatKeys(hostObjects)}`;
  }
}

/** Formats the storage keys of core objects as indented lines, such as `secrets team/git`. */
export function formatKeys(keys: Iterable<string>): string {
  return [...keys].sort().map((key) => key.replace(/^\/core\/(\w+)\//, "\n  $1 ")).join("");
}
