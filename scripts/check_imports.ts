/**
 * Checks import directions and rejects file and folder cycles, including type-only ones.
 * The rules are described in docs/development/architecture.md. Prints each violation and exits with 1 if there is any.
 *
 * @module
 */
import { dirname, join } from "node:path";
import { isProductSource, readTypeScriptFiles } from "./repository.ts";

/** For each parent folder, its subfolders from lowest to highest. A subfolder may import only from lower layers. */
const LAYERS: Record<string, string[]> = {
  "shared": [
    "base",
    "kube",
    "api",
    "status",
    "masking",
    "cluster",
    "render",
    "role",
    "hub",
    "releaseset",
    "relations",
    "convert",
    "release",
  ],
  "apiserver": ["storage", "generic", "serving", "builtin"],
  "controllers": ["common"],
  "controllers/sources": ["common", "registry", "git", "charts", "dependencies"],
  "observer": ["live"],
};

/** Subfolders that combine the layers of their parent, as the files directly in the parent do. */
const COMPOSING = ["apiserver/startup", "apiserver/middleware", "controllers/sources/plan"];

/** For each top-level entry of the product, the other top-level folders that it may import. */
const TOP_LEVEL: Record<string, string[]> = {
  "shared": [],
  "apiserver": ["shared"],
  "controllers": ["shared"],
  "observer": ["shared"],
  "cli": ["shared", "apiserver", "controllers", "observer"],
  "mod.ts": ["shared", "cli"],
};

/** Fetches the sources of a Plan. It belongs to no role, but stays next to the fetchers that it uses. */
const PLAN_SOURCES = "controllers/sources/plan/mod.ts";

/** The Server-Side Apply library is usable without the rest of Convoy. */
const SELF_CONTAINED = "shared/kube/ssa/";

/** Imports between two entries (files or subfolders) of one folder, each with one file that causes it. */
type Graph = Map<string, Map<string, string>>;

/** Returns one message per violation. `files` maps paths relative to the repository root to their text. */
export function findViolations(files: ReadonlyMap<string, string>): string[] {
  const violations: string[] = [];
  const graph: Graph = new Map();
  for (const [file, text] of files) {
    if (!isProductSource(file)) continue;
    for (const [, specifier] of text.matchAll(/\b(?:from|import)\s*\(?\s*"(\.[^"]*\.tsx?)"/g)) {
      const target = join(dirname(file), specifier!);
      // The example in a module comment imports its own module.
      if (target === file) continue;
      const from = file.split("/");
      const to = target.split("/");
      const depth = from.findIndex((name, index) => name !== to[index]);
      const parent = from.slice(0, depth).join("/");
      const isLibrary = file.startsWith("controllers/plan/") && target === PLAN_SOURCES;
      const problem = isLibrary
        ? undefined
        : checkDirection(parent, from[depth]!, to[depth]!) ?? checkSelfContained(file, target) ??
          checkEntryPoint(parent, target, files);
      if (problem) {
        violations.push(`${file} imports ${target}: ${problem}`);
      } else {
        const node = join(parent, from[depth]!);
        graph.set(node, (graph.get(node) ?? new Map()).set(join(parent, to[depth]!), file));
      }
    }
  }
  return [...violations, ...findCycles(graph)];
}

/** Checks an import between two entries of `parent`. Unlisted subfolders, such as roles, form the highest layer. */
function checkDirection(parent: string, from: string, to: string): string | undefined {
  const problem = `${join(parent, from)} must not depend on ${join(parent, to)}`;
  if (parent === "") return TOP_LEVEL[from]?.includes(to) ? undefined : problem;
  const layers = LAYERS[parent];
  // Files directly in the parent compose its subfolders.
  if (!layers || from.endsWith(".ts") || COMPOSING.includes(join(parent, from))) return undefined;
  const rank = (name: string): number => layers.includes(name) ? layers.indexOf(name) : layers.length;
  return rank(to) < rank(from) ? undefined : problem;
}

function checkSelfContained(file: string, target: string): string | undefined {
  if (file.startsWith(SELF_CONTAINED) && !target.startsWith(SELF_CONTAINED)) {
    return `${SELF_CONTAINED} must not depend on other folders`;
  }
}

/** A module, which is a folder with a `mod.ts`, is imported by other layers and shared modules only through that file. */
function checkEntryPoint(parent: string, target: string, files: ReadonlyMap<string, string>): string | undefined {
  const crossesModules = parent === "" || parent in LAYERS || dirname(parent) === "shared";
  if (!crossesModules || target.endsWith("/mod.ts")) return undefined;
  for (let folder = dirname(target); folder !== (parent || "."); folder = dirname(folder)) {
    if (files.has(`${folder}/mod.ts`)) return `import ${folder}/mod.ts instead`;
  }
}

function findCycles(graph: Graph): string[] {
  const cycles: string[] = [];
  const visited = new Set<string>();
  function visit(node: string, path: string[]): void {
    if (path.includes(node)) {
      const steps = path.slice(path.indexOf(node)).map((from, index, cycle) => {
        const file = graph.get(from)!.get(cycle[index + 1] ?? node);
        return file === from ? from : `${from} (${file!.slice(from.length + 1)})`;
      });
      cycles.push(`import cycle: ${[...steps, node].join(" -> ")}`);
    } else if (!visited.has(node)) {
      visited.add(node);
      for (const next of graph.get(node)?.keys() ?? []) visit(next, [...path, node]);
    }
  }
  for (const node of graph.keys()) visit(node, []);
  return cycles;
}

if (import.meta.main) {
  const violations = findViolations(readTypeScriptFiles());
  for (const violation of violations) console.error(violation);
  console.log(`imports: ${violations.length} violations`);
  Deno.exit(violations.length === 0 ? 0 : 1);
}
