/** A working tree in which Helm, Kustomize and Flux run. @module */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join, normalize } from "node:path";
import type { JsonObject } from "../../../../shared/base/json/mod.ts";
import { objectItems } from "../../../../shared/base/json_fields/mod.ts";
import { tryParseDocuments } from "../../../../shared/base/yaml/mod.ts";

export class Checkout {
  /** The Git object ID of each file and folder, by path. */
  ids = new Map<string, string>();

  constructor(clone: string, readonly folder: string) {
    execFileSync("git", ["clone", "--quiet", "--shared", "--no-checkout", clone, folder]);
  }

  git(...args: string[]): string {
    return execFileSync("git", args, { cwd: this.folder, encoding: "utf8", maxBuffer: 2 ** 30 });
  }

  switchTo(commit: string): void {
    this.git("checkout", "--quiet", "--force", "--detach", commit);
    this.git("clean", "--quiet", "-fdx");
    const entries = this.git("ls-tree", "-r", "-t", "-z", commit).matchAll(/ (\w+)\t([^\0]+)/g);
    this.ids = new Map([[".", commit], ...entries.map(([, id, path]) => [path!, id!] as const)]);
  }

  /** Returns the Git object IDs of `paths`, and of the other paths that their kustomizations and charts refer to. */
  identify(paths: readonly string[]): string {
    const found = new Set(paths.map((path) => normalize(path).replace(/\/$/, "")));
    for (const path of found) {
      for (const file of this.ids.keys().filter((file) => file.startsWith(`${path}/`) && REFERENCING.test(file))) {
        for (const [relative] of this.read(file).matchAll(/\.\.\/[\w./-]*/g)) {
          const target = join(file, "..", relative).replace(/\/$/, "");
          if (!target.startsWith(`${path}/`)) found.add(target);
        }
      }
    }
    return [...found].map((path) => this.ids.get(path)).join();
  }

  read(path: string): string {
    const file = join(this.folder, path);
    return existsSync(file) ? readFileSync(file, "utf8") : "";
  }

  /** Returns the printed objects, or the program's error. */
  render(program: string, args: string[], input = ""): JsonObject[] | string {
    const options = { cwd: this.folder, encoding: "utf8", maxBuffer: 2 ** 30, input } as const;
    const { status, stdout, stderr, error } = spawnSync(program, args, options);
    if (error) throw error;
    return status === 0 ? parseObjects(stdout) : stderr.trim().replace(/\s+/g, " ").slice(0, 250);
  }
}

const REFERENCING = /\/(kustomization\.ya?ml|Chart\.yaml)$/;

export function parseObjects(text: string): JsonObject[] {
  const documents = objectItems(tryParseDocuments(text));
  return documents.flatMap((one): JsonObject[] => one.kind === "List" ? objectItems(one.items) : [one]).filter((one) =>
    one.kind
  );
}
