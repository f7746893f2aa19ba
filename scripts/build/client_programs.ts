/**
 * Builds small, separate programs for CLI commands such as `convoy status`, so that they load less code.
 *
 * A bundler never splits a source file across chunks. So when a command of the main program imports a file, it also
 * loads that file's server-only code, such as schemas. A separate program contains only the declarations that its
 * commands use.
 * @module
 */
import { join, resolve } from "node:path";
import { build, type Plugin } from "esbuild";
import { type CommandName, findCommandModule } from "../../cli/load_commands.ts";
import { ROOT } from "../repository.ts";
import { SourceModules } from "./source_modules.ts";

/**
 * Each inner list names the commands of one program. Commands that share a program need less disk space, but each
 * command then also loads some code of the other commands.
 */
export const CLIENT_PROGRAMS: readonly (readonly CommandName[])[] = [
  ["status", "wait"],
  ["history"],
  ["render"],
  ["tree", "logs"],
  ["get", "events"],
  [
    "sync",
    "approve",
    "pause",
    "unpause",
    "restart",
    "suspend",
    "resume",
    "rollback",
    "retire",
    "pin",
    "unpin",
    "mutate",
    "delete",
    "diff",
  ],
];

/** Returns the file name of a program's entry point, without the extension. */
export function getProgramName(commands: readonly CommandName[]): string {
  return `${commands[0]}-program`;
}

/** Writes the modules of all programs to `dir`, and returns their entry points. Imports of packages stay as they are. */
export async function writeClientPrograms(dir: string): Promise<string[]> {
  const modules = new SourceModules();
  return await Promise.all(CLIENT_PROGRAMS.map(async (commands) => {
    const name = getProgramName(commands);
    const { warnings } = await build({
      absWorkingDir: ROOT,
      entryPoints: { [name]: "./mod.ts" },
      outdir: dir,
      chunkNames: `${name}/[name]-[hash]`,
      plugins: [createPlugin(commands, modules)],
      define: { "import.meta.main": "true" },
      bundle: true,
      splitting: true,
      format: "esm",
      platform: "neutral",
      logLevel: "silent",
    });
    if (warnings.length > 0) throw new Error(`Cannot bundle ${name}: ${warnings[0]!.text}`);
    return `${name}.js`;
  }));
}

function createPlugin(commands: readonly CommandName[], modules: SourceModules): Plugin {
  const included = commands.map(findCommandModule);
  // Leave the dynamic imports of these files out of the program, because its commands never execute them. The imports
  // in `tracing.ts` load the tracing code, and those in `mod.ts` start the render engines.
  const otherLoaders = ["cli/common/tracing.ts", ...commands.includes("render") ? [] : ["mod.ts"]];
  const isAbsent = (importer: string, path: string): boolean =>
    importer === join(ROOT, "cli/load_commands.ts")
      ? /^\.\/(commands|switch)\//.test(path) && !included.includes(path)
      : otherLoaders.some((file) => importer === join(ROOT, file));
  return {
    name: "client",
    setup({ onResolve, onLoad }): void {
      onResolve({ filter: /^[^./]/ }, ({ path }) => ({ external: true, sideEffects: path === "reflect-metadata" }));
      onResolve({ filter: /^/ }, ({ path, importer, resolveDir, kind }) => {
        if (kind === "dynamic-import" && isAbsent(importer, path)) return { path: "absent", namespace: "absent" };
        return { path: resolve(resolveDir, path), sideEffects: kind === "entry-point" };
      });
      onLoad({ filter: /^/, namespace: "absent" }, () => ({
        contents: 'throw new Error("Cannot load the module: it is part of another program");',
      }));
      onLoad({ filter: /\.ts$/ }, async ({ path }) => ({ contents: await modules.rewrite(path) }));
    },
  };
}
