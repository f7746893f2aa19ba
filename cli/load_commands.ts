/** The table of commands. Their modules are evaluated on demand, which saves startup time and memory. @module */
import type { Command } from "commander";
import type { Clock } from "../shared/base/runtime/mod.ts";
import type { CommandIo, Print } from "./commands/shared.ts";

export interface CallerIo extends Omit<CommandIo, "clock"> {
  /** The source of time for the client commands. Defaults to the system's clock. */
  clock?: Clock | undefined;
}

/** Defines top-level commands. */
export type AddCommands<Io = CallerIo> = (program: Command, io: Io) => void;

interface CommandModule {
  /** The commands that work with only this module. */
  names: readonly string[];
  load(): Promise<AddCommands<CommandIo>>;
}

/** Within a group, the help lists the commands in this order. */
const MODULES = [
  { names: ["run"], load: async () => withPrinters((await import("./commands/run.ts")).addRun) },
  { names: ["demo"], load: async () => withPrinters((await import("./commands/demo.ts")).addDemo) },
  { names: ["up"], load: async () => withPrinters((await import("./commands/up.ts")).addUp) },
  { names: ["cluster"], load: async () => (await import("./commands/cluster.ts")).addCluster },
  { names: ["create"], load: async () => (await import("./commands/create.ts")).addCreate },
  { names: ["bootstrap"], load: async () => (await import("./commands/bootstrap.ts")).addBootstrap },
  { names: ["import"], load: async () => (await import("./commands/import.ts")).addImport },
  { names: ["switch"], load: async () => (await import("./switch/command.ts")).addSwitch },
  { names: ["status"], load: async () => (await import("./commands/status.ts")).addStatus },
  { names: ["tree"], load: async () => (await import("./commands/tree.ts")).addTree },
  { names: ["logs"], load: async () => (await import("./commands/logs.ts")).addLogs },
  { names: ["get"], load: async () => (await import("./commands/get.ts")).addGet },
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
  { names: ["ui"], load: async () => (await import("./commands/ui.ts")).addUi },
  { names: ["events"], load: async () => (await import("./commands/events.ts")).addEvents },
  { names: ["render"], load: async () => (await import("./commands/render.ts")).addRender },
  { names: ["validate"], load: async () => (await import("./commands/validate.ts")).addValidate },
  { names: ["diff"], load: async () => (await import("./commands/diff.ts")).addDiff },
  { names: ["health"], load: async () => (await import("./commands/health.ts")).addHealth },
  { names: ["check"], load: async () => (await import("./commands/check.ts")).addCheck },
  { names: ["backup"], load: async () => (await import("./commands/storage/backup.ts")).addBackup },
  { names: ["restore"], load: async () => (await import("./commands/storage/restore.ts")).addRestore },
  { names: ["storage"], load: async () => (await import("./commands/storage/storage.ts")).addStorage },
  { names: ["api"], load: async () => withPrinters((await import("./commands/api.ts")).addApi) },
  // Completion needs every command.
  { names: [], load: async () => (await import("./commands/completion.ts")).addCompletion },
] as const satisfies readonly CommandModule[];

export type CommandName = typeof MODULES[number]["names"][number];

/** Loads the module of the command that `args` starts with, or every module if it starts with anything else. */
export async function loadCommands(args: readonly string[] = []): Promise<AddCommands> {
  // Every program has the version command, which needs no further module.
  if (args[0] === "version" || args[0] === "--version") return () => {};
  const { systemClock } = await import("../shared/base/runtime/mod.ts");
  const named = MODULES.find(({ names }) => names.some((name) => name === args[0]));
  const commands: AddCommands<CommandIo>[] = [];
  for (const { load } of named ? [named] : MODULES) commands.push(await load());
  return (program, { clock = systemClock, ...io }) => {
    for (const add of commands) add(program, { ...io, clock });
  };
}

function withPrinters(add: (program: Command, print: Print, printError: Print) => void): AddCommands<CommandIo> {
  return (program, io) => add(program, io.print, io.printError);
}
