/** Reads the flag `--plugin`. @module */
import type { ConvertSettings } from "../../shared/api/mod.ts";
import { UsageError } from "../common/output.ts";

/**
 * Parses the `--plugin` flags into the value of `render.convert.plugins`. Returns undefined if there are none.
 * @throws UsageError
 */
export function parsePlugins(flags: readonly string[] = []): ConvertSettings["plugins"] {
  if (flags.length === 0) return undefined;
  return Object.fromEntries(flags.map((flag) => {
    const [, name, type] = /^([^=]+)=(Kustomize|Helm)$/.exec(flag) ?? [];
    if (!name) throw new UsageError(`Cannot use --plugin "${flag}": pass NAME=Kustomize or NAME=Helm`);
    return [name, type as "Kustomize" | "Helm"];
  }));
}
