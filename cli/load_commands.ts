/** The table of commands. Their modules are evaluated on demand, which saves startup time and memory. @module */
import type { Command } from "commander";
import type { CommandIo, Print } from "./commands/shared.ts";

/** Defines the top-level commands of one module. */
export type AddCommands = (program: Command, io: CommandIo) => void;

interface CommandModule {
  /** The commands that work with only this module. */
  names: readonly string[];
  load(): Promise<AddCommands>;
}

/** Within a group, the help lists the commands in this order. */
const MODULES: readonly CommandModule[] = [
  { names: ["run"], load: async () => withPrinters((await import("./commands/run.ts")).addRun) },
  { names: ["demo"], load: async () => withPrinters((await import("./commands/demo.ts")).addDemo) },
  { names: ["up"], load: async () => withPrinters((await import("./commands/up.ts")).addUp) },
  { names: ["cluster"], load: async () => (await import("./commands/cluster.ts")).addCluster },
  { names: ["create"], load: async () => (await import("./commands/create.ts")).addCreate },
  { names: ["bootstrap"], load: async () => (await import("./commands/bootstrap.ts")).addBootstrap },
  { names: ["import"], load: async () => (await import("./commands/import.ts")).addImport },
  { names: ["switch"], load: async () => (await import("./switch/command.ts")).addSwitch },
  { names: ["status"], load: async () => withPrinters((await import("./commands/status.ts")).addStatus) },
  { names: ["tree"], load: async () => withPrinters((await import("./commands/tree.ts")).addTree) },
  { names: ["logs"], load: async () => withPrinters((await import("./commands/logs.ts")).addLogs) },
  { names: ["get"], load: async () => withPrinters((await import("./commands/get.ts")).addGet) },
  { names: ["plan"], load: async () => (await import("./commands/plan.ts")).addPlan },
  { names: ["sync"], load: async () => (await import("./commands/sync.ts")).addSync },
  { names: ["wait"], load: async () => (await import("./commands/wait.ts")).addWait },
  { names: ["approve"], load: async () => (await import("./commands/approve.ts")).addApprove },
  { names: ["pause", "unpause"], load: async () => (await import("./commands/pause.ts")).addPause },
  {
    names: ["restart", "suspend", "resume", "rollback", "retire"],
    load: async () => (await import("./commands/lifecycle.ts")).addLifecycle,
  },
  { names: ["pin", "unpin", "mutate", "history"], load: async () => (await import("./commands/pin.ts")).addPin },
  { names: ["delete"], load: async () => (await import("./commands/delete.ts")).addDelete },
  { names: ["ui"], load: async () => withPrinters((await import("./commands/ui.ts")).addUi) },
  { names: ["events"], load: async () => withPrinters((await import("./commands/events.ts")).addEvents) },
  { names: ["render"], load: async () => withPrinters((await import("./commands/render.ts")).addRender) },
  { names: ["validate"], load: async () => withPrinters((await import("./commands/validate.ts")).addValidate) },
  { names: ["diff"], load: async () => withPrinters((await import("./commands/diff.ts")).addDiff) },
  { names: ["health"], load: async () => withPrinters((await import("./commands/health.ts")).addHealth) },
  { names: ["check"], load: async () => withPrinters((await import("./commands/check.ts")).addCheck) },
  { names: ["backup"], load: async () => withPrinters((await import("./commands/storage/backup.ts")).addBackup) },
  { names: ["restore"], load: async () => withPrinters((await import("./commands/storage/restore.ts")).addRestore) },
  { names: ["storage"], load: async () => (await import("./commands/storage/storage.ts")).addStorage },
  { names: ["api"], load: async () => withPrinters((await import("./commands/api.ts")).addApi) },
  // Completion needs every command.
  { names: [], load: async () => withPrinters((await import("./commands/completion.ts")).addCompletion) },
  // Every program has the version command.
  { names: ["version", "--version"], load: async () => () => {} },
];

/** Loads the module of the command that `args` starts with, or every module if it starts with anything else. */
export async function loadCommands(args: readonly string[] = []): Promise<AddCommands[]> {
  const named = MODULES.find(({ names }) => names.includes(args[0] ?? ""));
  const commands: AddCommands[] = [];
  for (const { load } of named ? [named] : MODULES) commands.push(await load());
  return commands;
}

function withPrinters(add: (program: Command, print: Print, printError: Print) => void): AddCommands {
  return (program, io) => add(program, io.print, io.printError);
}
