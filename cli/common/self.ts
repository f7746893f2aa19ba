/**
 * Builds the command line that starts another `convoy` process from source, the bundle or the compiled binary.
 * @module
 */
import { existsSync, realpathSync } from "node:fs";
import { basename, delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { quoteForShell } from "../../shared/base/format/mod.ts";
import { IS_BUNDLED } from "../../shared/base/runtime/mod.ts";

/**
 * The V8 flags that reduce Convoy's memory use:
 * - `--heap-growing-percent`: by default, the heap grows to several times its live size before a garbage collection.
 * - `--max-semi-space-size`: limits the part of the heap that holds new objects.
 * - `--no-sparkplug`: the code from V8's baseline compiler takes about 5 MiB, and saves no measurable time.
 * - `--no-allocation-site-pretenuring`: otherwise, V8 would allocate a rollout's objects as long-lived ones, which only
 *   a full garbage collection frees.
 *
 * V8's memory saver mode is not used, because it slows down installations with many Releases.
 *
 * The tasks in deno.json, the Dockerfile and the launchers in scripts/package repeat these flags.
 */
export const V8_FLAGS =
  "--v8-flags=--heap-growing-percent=25,--max-semi-space-size=4,--no-sparkplug,--no-allocation-site-pretenuring";

/** Returns the command that runs a bundle, regardless of any deno.json or package.json around it. */
export function bundleCommand(bundle: string): string[] {
  return [Deno.execPath(), "run", "-A", "--quiet", "--no-config", "--ext=js", V8_FLAGS, bundle];
}

/** Returns the executable and leading arguments that start `convoy`. */
export function convoyCommand(): string[] {
  if (Deno.build.standalone) return [Deno.execPath()];
  if (IS_BUNDLED) return bundleCommand(fileURLToPath(Deno.mainModule));
  const root = fileURLToPath(new URL("../..", import.meta.url));
  return [Deno.execPath(), "run", "-A", "--quiet", `--config=${root}deno.json`, V8_FLAGS, `${root}mod.ts`];
}

/** Returns what the user types in a shell to start this installation of `convoy`, for use in hints. */
export function formatConvoyCommand(): string {
  // The npm package's launcher sets CONVOY_LAUNCHER to its own path.
  const program = Deno.build.standalone ? Deno.execPath() : Deno.env.get("CONVOY_LAUNCHER");
  if (program) return formatProgram(program);
  const deno = Deno.execPath().includes("/_npx/") ? `npx -y deno@${Deno.version.deno}` : formatProgram(Deno.execPath());
  return IS_BUNDLED ? `${deno} run -A ${quoteForShell(fileURLToPath(Deno.mainModule))}` : `${deno} task convoy`;
}

/** Returns a program's name if it is on the PATH, or else its path. npm adds node_modules/.bin only temporarily. */
function formatProgram(path: string): string {
  const folders = (Deno.env.get("PATH") ?? "").split(delimiter).filter((dir) => !dir.endsWith("node_modules/.bin"));
  const isInFolder = (dir: string): boolean => {
    const candidate = join(dir, basename(path));
    return existsSync(candidate) && existsSync(path) && realpathSync(candidate) === realpathSync(path);
  };
  return quoteForShell(folders.some(isInFolder) ? basename(path) : path);
}
