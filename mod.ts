/** Entry point of the `convoy` program. Run `deno run -A mod.ts --help` to list its commands. @module */
import process from "node:process";
import { createConfirm } from "./cli/common/confirm.ts";
import { VERSION } from "./shared/base/version/mod.ts";
import { loadCommands } from "./cli/load_commands.ts";
import { needsEngines } from "./cli/needs_engines.ts";
import { runCommands } from "./cli/run_commands.ts";
import { tuneAllocator } from "./shared/base/allocator/mod.ts";

if (import.meta.main) {
  tuneAllocator();
  if (needsEngines(Deno.args)) (await import("./cli/local/command_engines.ts")).startEngines();
  let isPipeClosed = false;
  const createPrinter = (stream: { writeSync(b: Uint8Array): number }) => (text: string) => {
    const bytes = new TextEncoder().encode(isPipeClosed ? "" : text + "\n");
    try {
      for (let offset = 0; offset < bytes.length;) offset += stream.writeSync(bytes.subarray(offset));
    } catch (error) {
      isPipeClosed = error instanceof Deno.errors.BrokenPipe;
      throw error;
    }
  };
  const code = await runCommands(await loadCommands(Deno.args), Deno.args, {
    print: createPrinter(Deno.stdout),
    printError: createPrinter(Deno.stderr),
    confirm: createConfirm(),
    version: { convoy: VERSION, deno: Deno.version.deno, platform: `${Deno.build.os}/${Deno.build.arch}` },
  });
  // Shells report 141 for a program that SIGPIPE has ended.
  process.exit(isPipeClosed ? 141 : code);
}
