/** Provides the browser's files: embedded in a build, or bundled on first use when Convoy runs from source. @module */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { IS_BUNDLED, readAsset } from "../../shared/base/runtime/mod.ts";

/** Asset path of the JSON that holds the `UiFiles` of a build. */
export const UI_ASSET = "apiserver/ui/files.json";

export interface UiFiles {
  script: string;
  styles: string;
}

let loading: Promise<UiFiles> | undefined;

export function loadUiFiles(): Promise<UiFiles> {
  return loading ??= (IS_BUNDLED ? new Response(readAsset(UI_ASSET).slice()).json() : bundleUi()).catch((error) => {
    loading = undefined;
    throw error;
  });
}

/** Bundles app/. `deno bundle` runs esbuild with the versions in deno.lock. */
export async function bundleUi({ minify = true }: { minify?: boolean } = {}): Promise<UiFiles> {
  const root = fileURLToPath(new URL("../..", import.meta.url));
  const app = join(root, "apiserver/ui/app");
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["bundle", "--platform=browser", "--quiet", ...minify ? ["--minify"] : [], join(app, "main.tsx")],
    cwd: root,
  }).output();
  const decoder = new TextDecoder();
  if (!success) throw new Error(`Cannot bundle the web UI: ${decoder.decode(stderr)}`);
  // In alphabetical order, so that every stylesheet can override base.css.
  const sheets = (await Array.fromAsync(Deno.readDir(join(app, "styles")), ({ name }) => name)).sort();
  const styles = await Promise.all(sheets.map((name) => Deno.readTextFile(join(app, "styles", name))));
  return { script: decoder.decode(stdout), styles: styles.join("\n") };
}
