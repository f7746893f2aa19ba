/**
 * Type-checks and runs the examples in the public modules of `shared/kube` and `shared/status`. Exits with 1 if an
 * example fails or a module comment has none.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { findFiles, ROOT } from "./repository.ts";

const PUBLIC_MODULE = /^shared\/(kube|status)\/[^/]+\/mod\.ts$/;

/** Reports whether the file's first comment has a code block that `deno test --doc` runs, so not one marked `ignore`. */
function hasExample(file: string): boolean {
  const comment = /^\/\*\*.*?\*\//s.exec(readFileSync(join(ROOT, file), "utf8"))?.[0] ?? "";
  return /^ \* ```ts$/m.test(comment);
}

const modules = findFiles(/^mod\.ts$/, "shared/").filter((file) => PUBLIC_MODULE.test(file));
const missing = modules.filter((file) => !hasExample(file));
for (const file of missing) console.error(`${file} has no example: add a \`\`\`ts block to its module comment`);
if (missing.length > 0) Deno.exit(1);

const args = ["test", "--doc", "--allow-env", "--allow-read", "--quiet", "--reporter=dot", ...modules];
const { success } = await new Deno.Command(Deno.execPath(), { args, cwd: ROOT }).spawn().status;
Deno.exit(success ? 0 : 1);
