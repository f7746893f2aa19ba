/** Turns tracing on for the commands that run controllers. @module */
import type { Command } from "commander";

const TRACED_COMMANDS = ["run", "demo"];

/** Starts tracing before these commands, and exports the remaining spans after their roles have stopped. */
export function addTracing(program: Command, version: string): void {
  for (const command of program.commands.filter((one) => TRACED_COMMANDS.includes(one.name()))) {
    command.hook("preAction", async () => {
      const { createLogger } = await import("../../shared/base/runtime/mod.ts");
      const { startTracing } = await import("../../shared/base/tracing/mod.ts");
      const { logFormat, logLevel } = command.opts();
      return startTracing(Deno.env.toObject(), version, createLogger({ format: logFormat, level: logLevel }));
    }).hook("postAction", async () => (await import("../../shared/base/tracing/mod.ts")).stopTracing());
  }
}
