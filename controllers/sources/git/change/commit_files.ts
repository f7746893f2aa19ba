/** Turns the `spec.files` of a Plan into a commit, without writing them to a file system. @module */
import { Buffer } from "node:buffer";
import type { Plan } from "../../../../shared/api/mod.ts";
import { printable, SourceFailure } from "../../common/mod.ts";
import type { GitOptions } from "../process.ts";
import { SUBMODULE } from "../tree_reader.ts";
import { COMMITTER, readGit } from "./local_git.ts";

type ChangedFile = NonNullable<Plan["spec"]["files"]>[number];

/** Returns a child of `parent` that has the changed files. @throws SourceFailure */
export async function commitFiles(parent: string, files: readonly ChangedFile[], git: GitOptions): Promise<string> {
  if (files.length === 0) return parent;
  const modes = await readModes(parent, files.map(({ path }) => path).filter(isValidPath), git);
  const byPath = new Map(files.map((file) => [file.path, file]));
  const deletions: string[] = [];
  const writes: (string | Buffer)[] = [];
  for (const [index, file] of files.entries()) {
    const { path, content, symlink } = file;
    const problem = findProblem(file, byPath, modes);
    if (problem) {
      throw new SourceFailure("InvalidArtifact", `Cannot use spec.files[${index}] ("${printable(path)}"): ${problem}`);
    }
    if (content === undefined) {
      deletions.push(`D ${quotePath(path)}\n`);
      continue;
    }
    const mode = symlink ? "120000" : modes.get(path) === "100755" ? "100755" : "100644";
    const data = Buffer.from(content, "base64");
    writes.push(`M ${mode} inline ${quotePath(path)}\ndata ${data.length}\n`, data, "\n");
  }
  const header = `commit refs/convoy/files\nmark :1\ncommitter ${COMMITTER}\ndata 0\nfrom ${parent}\n`;
  // Deletions come first, because a file may be replaced by a directory of the same name.
  const input = Buffer.concat([header, ...deletions, ...writes, "\nget-mark :1\n"].map((part) => Buffer.from(part)));
  return (await readGit(["fast-import", "--quiet"], git, { input })).text;
}

/**
 * Returns the Git file mode of each path and of its parent directories, without listing the whole commit. The mode of a
 * path that does not exist is "missing".
 */
async function readModes(commit: string, paths: readonly string[], git: GitOptions): Promise<Map<string, string>> {
  const names = [...new Set(paths.flatMap((path) => [...listFolders(path), path]))];
  const input = names.map((name) => `ls ${commit} ${quotePath(name)}\n`).join("");
  const lines = (await readGit(["fast-import", "--quiet"], git, { input })).text.split("\n");
  return new Map(names.map((name, index) => [name, lines[index]!.split(" ")[0]!]));
}

function listFolders(path: string): string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
}

function isValidPath(path: string): boolean {
  return !path.includes("\0") && path.isWellFormed() &&
    !path.split("/").some((part) => /^(\.{0,2}|\.git)$/i.test(part));
}

function findProblem(
  file: ChangedFile,
  byPath: ReadonlyMap<string, ChangedFile>,
  modes: ReadonlyMap<string, string>,
): string | undefined {
  const { path, content } = file;
  if (!isValidPath(path)) {
    return 'the path must be relative to the root of the repository, without ".", ".." or ".git"';
  }
  if (byPath.get(path) !== file) return "the path is listed twice; remove one entry";
  if (content !== undefined && Buffer.from(content, "base64").toString("base64") !== content) {
    return "the content must be in base64";
  }
  for (const folder of listFolders(path)) {
    if (modes.get(folder) === SUBMODULE && !byPath.has(folder)) {
      return "the file is in a submodule; push the submodule and a commit that updates it";
    }
    if (content !== undefined && byPath.get(folder)?.content !== undefined) {
      return "one of its directories is also listed as a file; remove one entry";
    }
  }
  return undefined;
}

function quotePath(path: string): string {
  return `"${path.replace(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`;
}
