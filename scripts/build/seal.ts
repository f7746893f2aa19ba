/**
 * Keeps bundled code from loading modules from outside the program. A binary's modules appear to be in the temporary
 * folder, so Deno would search for a missing package in a place where every user of the machine can write.
 * @module
 */
import { isBuiltin } from "node:module";
import { build, type Plugin } from "esbuild";

/** Packages that dependencies try to load, and that are not in deno.lock. Loading them fails, as it does from source. */
const ABSENT_PACKAGES: readonly string[] = ["eckey-utils", "kerberos", "supports-color"];

const CREATE_REQUIRE_IMPORT = /^import \{ (?:createRequire as ([\w$]+)|createRequire) \} from "node:module";$/gm;
/** A call of `require` under one of the names that bundlers and libraries give it. */
const REQUIRE_CALL = /(?:\b__require|\brequire\$|\b(?:util|this)\.nodeRequire)\d*\("([^"]+)"\)/g;

/** Returns an expression that throws. `name` is an expression too. */
const throwNotFound = (name: string): string =>
  `(() => { throw new Error("Cannot load the module " + ${name} + ": it is not part of Convoy"); })()`;

/** Returns a file written by `deno bundle`, with a `require` that loads only built-in modules. */
export function sealModule(code: string): string {
  const require = `(id) => globalThis.process.getBuiltinModule(id) ?? ${throwNotFound("id")}`;
  return code
    .replace(CREATE_REQUIRE_IMPORT, (_, name = "createRequire") => `function ${name}() { return ${require}; }`)
    .replace(REQUIRE_CALL, (call, name) => ABSENT_PACKAGES.includes(name) ? throwNotFound(`"${name}"`) : call)
    .replace(
      /\bimport\("([^"]+)"\)/g,
      (call, name) => ABSENT_PACKAGES.includes(name) ? `(async () => ${throwNotFound(`"${name}"`)})()` : call,
    );
}

/**
 * Joins the sealed files of a bundle into one compact module.
 * @param files The code of each file, by its name.
 * @throws Error if a file computes what it imports, or names a module that is neither built in nor in `files`.
 */
export async function joinModules(entry: string, files: ReadonlyMap<string, string>): Promise<string> {
  const outside = new Set<string>();
  const check = (name: string, file: string): void => {
    // node:module would provide an unrestricted `require`.
    if (!isBuiltin(name) || /^(node:)?module$/.test(name)) outside.add(`${name} in ${file}`);
  };
  const plugin: Plugin = {
    name: "files",
    setup({ onResolve, onLoad }): void {
      onResolve({ filter: /^/ }, ({ path, importer }) => {
        if (path.startsWith("./") && files.has(path.slice(2))) return { path: path.slice(2), namespace: "lib" };
        check(path, importer);
        return { external: true };
      });
      // esbuild expands an import with a partly computed path to the files in `resolveDir`. That must fail.
      onLoad({ filter: /^/ }, ({ path }) => ({ contents: files.get(path)!, resolveDir: "/nonexistent/lib" }));
    },
  };
  const { outputFiles, warnings } = await build({
    entryPoints: [`./${entry}`],
    plugins: [plugin],
    bundle: true,
    platform: "neutral",
    minifyWhitespace: true,
    lineLimit: 200,
    write: false,
    logLevel: "silent",
    logOverride: { "unsupported-dynamic-import": "warning" },
  });
  for (const { id, location } of warnings) {
    if (id === "unsupported-dynamic-import") outside.add(`${location!.lineText.trim()} in ${location!.file}`);
  }
  for (const [file, code] of files) for (const [, name] of code.matchAll(REQUIRE_CALL)) check(name!, file);
  if (outside.size === 0) return outputFiles[0]!.text;
  throw new Error(
    `Cannot bundle ${entry}: it could load code from outside the program through ${[...outside].join(", ")}. ` +
      "Import the module statically, or add an optional package to ABSENT_PACKAGES in scripts/build/seal.ts",
  );
}
