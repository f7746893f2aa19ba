/** Transforms Convoy's source in memory, so that a bundler can tell which declarations a program needs. @module */
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type Identifier, type ImportDeclaration, type Literal, parse, type Program } from "acorn";
import { transform } from "esbuild";

/**
 * Async functions that commands rarely call. The build imports these functions dynamically, so each function and its
 * packages are loaded only on the first call.
 */
const DEFERRED = ["loadRevision", "openHttpTunnel", "openSocksTunnel"];

interface Module {
  code: string;
  body: Program["body"];
  /** The names of the functions, classes and variables that the module declares and exports. */
  declared: Set<string>;
}

interface Export {
  path: string;
  name: string;
}

type Edit = [range: { start: number; end: number }, text: string];

export class SourceModules {
  readonly #modules = new Map<string, Promise<Module>>();

  /**
   * Returns the file as JavaScript, with two changes that let the bundler drop unused code:
   * - Each name is imported from the file that declares it. An import through a `mod.ts` would load every file that the
   *   `mod.ts` re-exports.
   * - Top-level variables are marked as pure, so an unused one is dropped even if a call computes it.
   */
  async rewrite(path: string): Promise<string> {
    const { code, body } = await this.#load(path);
    const edits: Edit[] = [];
    for (const node of body) {
      if (node.type === "ImportDeclaration") edits.push([node, await this.#rewriteImport(path, code, node)]);
      const declaration = node.type === "ExportNamedDeclaration" ? node.declaration : node;
      for (const { init } of declaration?.type === "VariableDeclaration" ? declaration.declarations : []) {
        if (!init || /Function|Class|^Literal/.test(init.type)) continue;
        edits.push([init, `/* @__PURE__ */ (() => (${code.slice(init.start, init.end)}))()`]);
      }
    }
    return edits.reduceRight((text, [{ start, end }, part]) => text.slice(0, start) + part + text.slice(end), code);
  }

  async #rewriteImport(importer: string, code: string, node: ImportDeclaration): Promise<string> {
    const path = resolveSource(importer, node.source);
    const named = node.specifiers.filter((one) => one.type === "ImportSpecifier");
    if (!path || named.length === 0 || named.length < node.specifiers.length) return code.slice(node.start, node.end);
    let text = "";
    for (const { imported, local } of named) {
      const found = await this.#findExport(path, getName(imported)) ?? { path, name: getName(imported) };
      const file = JSON.stringify(found.path);
      const isDeferred = DEFERRED.includes(found.name) &&
        (await this.#load(found.path)).code.includes(`async function ${found.name}(`);
      text += isDeferred
        ? `async function ${local.name}(...args) { return (await import(${file})).${found.name}(...args); }`
        : `import { ${found.name} as ${local.name} } from ${file};`;
    }
    return text;
  }

  async #findExport(path: string, name: string): Promise<Export | undefined> {
    const { body, declared } = await this.#load(path);
    if (declared.has(name)) return { path, name };
    for (const node of body.filter((node) => node.type === "ExportNamedDeclaration")) {
      const local = node.specifiers.find(({ exported }) => getName(exported) === name)?.local;
      if (!local) continue;
      const source = node.source && resolveSource(path, node.source);
      return source && await this.#findExport(source, getName(local)) || { path, name };
    }
    for (const node of body.filter((node) => node.type === "ExportAllDeclaration")) {
      const source = !node.exported && resolveSource(path, node.source);
      const found = source && await this.#findExport(source, name);
      if (found) return found;
    }
    return undefined;
  }

  #load(path: string): Promise<Module> {
    return this.#modules.getOrInsertComputed(path, async () => {
      const { code } = await transform(await readFile(path, "utf8"), { loader: "ts", sourcefile: path });
      const { body } = parse(code, { ecmaVersion: "latest", sourceType: "module" });
      const ids = body.flatMap((node) => node.type === "ExportNamedDeclaration" && node.declaration || [])
        .flatMap((node) => node.type === "VariableDeclaration" ? node.declarations.map(({ id }) => id) : [node.id]);
      return { code, body, declared: new Set(ids.flatMap((id) => id.type === "Identifier" ? id.name : [])) };
    });
  }
}

/** Returns the path of the source file that an import names, or undefined for a package or a JSON file. */
function resolveSource(importer: string, { value }: Literal): string | undefined {
  return /^\..*\.ts$/.test(String(value)) ? join(dirname(importer), String(value)) : undefined;
}

function getName(node: Identifier | Literal): string {
  return node.type === "Identifier" ? node.name : String(node.value);
}
