/** The table of commands. Their modules are evaluated on demand, which saves startup time and memory. @module */
import type { Command } from "commander";
import type { Clock } from "../shared/base/runtime/mod.ts";
import type { CommandIo, Print } from "./commands/common/shared.ts";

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
  { names: ["run"], load: async () => withPrinters((await import("./commands/operate/run.ts")).addRun) },
  { names: ["demo"], load: async () => withPrinters((await import("./commands/start/demo.ts")).addDemo) },
  { names: ["up"], load: async () => withPrinters((await import("./commands/operate/up.ts")).addUp) },
  { names: ["cluster"], load: async () => (await import("./commands/start/cluster.ts")).addCluster },
  { names: ["create"], load: async () => (await import("./commands/start/create.ts")).addCreate },
  { names: ["bootstrap"], load: async () => (await import("./commands/start/bootstrap.ts")).addBootstrap },
  { names: ["import"], load: async () => (await import("./commands/start/import.ts")).addImport },
  { names: ["switch"], load: async () => (await import("./switch/command.ts")).addSwitch },
  { names: ["status"], load: async () => (await import("./commands/inspect/status.ts")).addStatus },
  { names: ["tree"], load: async () => (await import("./commands/inspect/tree.ts")).addTree },
  { names: ["logs"], load: async () => (await import("./commands/inspect/logs.ts")).addLogs },
  { names: ["get"], load: async () => (await import("./commands/inspect/get.ts")).addGet },
  { names: ["history"], load: async () => (await import("./commands/inspect/history.ts")).addHistory },
  { names: ["plan"], load: async () => (await import("./commands/deploy/plan.ts")).addPlan },
  { names: ["sync"], load: async () => (await import("./commands/deploy/sync.ts")).addSync },
  { names: ["wait"], load: async () => (await import("./commands/deploy/wait.ts")).addWait },
  { names: ["approve"], load: async () => (await import("./commands/deploy/approve.ts")).addApprove },
  { names: ["pause", "unpause"], load: async () => (await import("./commands/deploy/pause.ts")).addPause },
  {
    names: ["restart", "suspend", "resume", "rollback", "retire"],
    load: async () => (await import("./commands/lifecycle/lifecycle.ts")).addLifecycle,
  },
  { names: ["pin", "unpin", "mutate"], load: async () => (await import("./commands/lifecycle/pin.ts")).addPin },
  { names: ["delete"], load: async () => (await import("./commands/lifecycle/delete.ts")).addDelete },
  { names: ["ui"], load: async () => (await import("./commands/inspect/ui.ts")).addUi },
  { names: ["events"], load: async () => (await import("./commands/inspect/events.ts")).addEvents },
  { names: ["render"], load: async () => (await import("./commands/inspect/render.ts")).addRender },
  { names: ["validate"], load: async () => (await import("./commands/inspect/validate.ts")).addValidate },
  { names: ["diff"], load: async () => (await import("./commands/inspect/diff.ts")).addDiff },
  { names: ["health"], load: async () => (await import("./commands/inspect/health.ts")).addHealth },
  { names: ["check"], load: async () => (await import("./commands/operate/check.ts")).addCheck },
  { names: ["backup"], load: async () => (await import("./commands/operate/backup.ts")).addBackup },
  { names: ["restore"], load: async () => (await import("./commands/operate/restore.ts")).addRestore },
  { names: ["storage"], load: async () => (await import("./commands/operate/storage.ts")).addStorage },
  { names: ["api"], load: async () => withPrinters((await import("./commands/other/api.ts")).addApi) },
  // Completion needs every command.
  { names: [], load: async () => (await import("./commands/other/completion.ts")).addCompletion },
] as const satisfies readonly CommandModule[];

export type CommandName = typeof MODULES[number]["names"][number];

/**
 * Returns the import path of a command's module, as written in `MODULES`. The build uses the paths to bundle only the
 * modules of selected commands.
 */
export function findCommandModule(command: CommandName): string {
  const { load } = MODULES.find(({ names }) => names.some((name) => name === command))!;
  return /import\("(.+?)"\)/.exec(String(load))![1]!;
}

/** Loads the module of the command that `args` starts with, or every module if it starts with anything else. */
export async function loadCommands(args: readonly string[] = []): Promise<AddCommands> {
  // Every program has the version command, which needs no further module.
  if (args[0] === "version" || args[0] === "--version") return () => {};
  const { systemClock } = await import("./common/clock.ts");
  const named = MODULES.find(({ names }) => names.some((name) => name === args[0]));
  const commands: AddCommands<CommandIo>[] = [];
  for (const { load } of named ? [named] : MODULES) commands.push(await load());
  return (program, { clock = systemClock, ...io }) => {
    for (const add of commands) add(program, { ...io, clock });
    program.hook("preAction", (_, command) => resolveHead(command));
    if (Deno.build.os === "windows") program.hook("preAction", () => refuseServer(program.args[0]!));
  };
}

/**
 * Replaces HEAD in any `--revision` with the commit of the checkout. A branch name stays as it is, because the local
 * branch can be behind the one that the user means.
 */
async function resolveHead(command: Command): Promise<void> {
  const { revision = "" } = command.opts<{ revision?: string }>();
  if (!/^(HEAD|@)([~^]\d*)*$/.test(revision)) return;
  const { resolveLocalCommit } = await import("./explain/local_commit.ts");
  command.setOptionValue("revision", await resolveLocalCommit(revision));
}

function refuseServer(name: string): void {
  if (!["run", "up", "demo", "restore", "storage"].includes(name)) return;
  throw new Error(`"convoy ${name}" starts a server or opens its store, which needs Linux, macOS or WSL`);
}

function withPrinters(add: (program: Command, print: Print, printError: Print) => void): AddCommands<CommandIo> {
  return (program, io) => add(program, io.print, io.printError);
}

export async function loadClock({ clock }: CallerIo): Promise<Clock> {
  return clock ?? (await import("./common/clock.ts")).systemClock;
}
