/** Reads the files in which a checkout differs from a commit, as `git add` would store them. @module */
import { Buffer } from "node:buffer";
import { join, relative } from "../../shared/base/paths/mod.ts";
import { MAX_PLAN_FILES, MAX_PLAN_FILES_LENGTH, type Plan } from "../../shared/api/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import { Checkout } from "./checkout.ts";

export type PlanFile = NonNullable<Plan["spec"]["files"]>[number];

interface LocalFileOptions {
  /** Whether the GitRepository includes the files of submodules. */
  withSubmodules: boolean;
  /** The real paths of files that are never sent unless Git tracks them. */
  credentials: readonly string[];
  /** Chooses the untracked files to send with the Plan. `changed` lists the tracked files that have changed. */
  selectUntracked(untracked: string[], changed: string[]): Promise<string[]>;
}

interface Change {
  path: string;
  oldMode: string;
  mode: string;
  blob: string;
}

const ABSENT = "000000";
const SYMLINK = "120000";
const SUBMODULE = "160000";

/** Git writes only to a temporary index and object store. @throws Error if the files cannot be sent */
export async function readLocalFiles(
  checkout: Checkout,
  commit: string,
  options: LocalFileOptions,
): Promise<PlanFile[]> {
  const unmerged = (await checkout.list(["ls-files", "-z", "--unmerged"])).map((line) => line.replace(/^.*?\t/, ""));
  rejectPaths(unmerged, "it has merge conflicts", 'Resolve them, and run "git add"');
  const directory = await Deno.makeTempDir({ prefix: "convoy-plan-" });
  try {
    const staged = await stageFiles(checkout, directory, commit, options);
    if (options.withSubmodules) {
      // Only a comparison with the working tree shows the uncommitted changes inside a submodule.
      const submodules = (await listChanges(staged, commit)).filter((c) => [c.mode, c.oldMode].includes(SUBMODULE));
      rejectPaths(submodules.map(({ path }) => path), "it has unpushed changes to submodules", "Commit and push them");
    }
    const changes = (await listChanges(staged, "--cached", commit)).filter((c) => isFile(c.mode) || isFile(c.oldMode));
    rejectUndecodable(changes.map(({ path }) => path));
    return await readContents(staged, changes);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

function isFile(mode: string): boolean {
  return mode !== ABSENT && mode !== SUBMODULE;
}

async function stageFiles(
  checkout: Checkout,
  directory: string,
  commit: string,
  { credentials, selectUntracked }: LocalFileOptions,
): Promise<Checkout> {
  const env = { GIT_INDEX_FILE: join(directory, "index"), GIT_OBJECT_DIRECTORY: join(directory, "objects") };
  await Deno.mkdir(join(directory, "objects/info"), { recursive: true });
  await Deno.writeTextFile(join(directory, "objects/info/alternates"), `${await checkout.locate("objects")}\n`);
  const index = await checkout.locate("index");
  const { mtime } = await Deno.stat(index).catch(() => {
    throw new Error(`Cannot plan ${checkout.root}: no files are checked out. Run "git checkout", or pass --ref`);
  });
  await Deno.copyFile(index, env.GIT_INDEX_FILE);
  // Git trusts a file's recorded size and time only if the index is newer than the file.
  await Deno.utime(env.GIT_INDEX_FILE, mtime ?? 1, mtime ?? 1);

  const staged = new Checkout(checkout.root, checkout.signal, env);
  await staged.run(["add", "--update"]);
  // `convoy run` stores its keys in .convoy. A path that ends with a slash is another repository.
  const untracked = (await staged.list(["ls-files", "-z", "--others", "--exclude-standard", "--exclude=.convoy/"]))
    .filter((path) =>
      !path.endsWith("/") && credentials.every((file) => relative(file, join(checkout.root, path)) !== "")
    );
  if (untracked.length === 0) return staged;
  const changed = (await listChanges(staged, "--cached", commit)).map(({ path }) => path);
  const selected = await selectUntracked(untracked, changed);
  rejectUndecodable(selected);
  await staged.run(["update-index", "--add", "--replace", "-z", "--stdin"], selected.join("\0"));
  return staged;
}

async function listChanges(checkout: Checkout, ...args: string[]): Promise<Change[]> {
  const text = await checkout.read("diff-index", "-z", "--no-renames", "--ignore-submodules=none", ...args, "--");
  return [...text.matchAll(/:(\d+) (\d+) \w+ (\w+) \w+\0([^\0]+)\0/g)]
    .map(([, oldMode = "", mode = "", blob = "", path = ""]) => ({ path, oldMode, mode, blob }));
}

async function readContents(checkout: Checkout, changes: Change[]): Promise<PlanFile[]> {
  const written = changes.filter(({ mode }) => isFile(mode));
  const input = written.map(({ blob }) => `${blob}\n`).join("");
  const lines = await checkout.list(["cat-file", "--batch-check=%(objectsize)"], input);
  const sizes = new Map(written.map(({ path }, i) => [path, Number(lines[i])]));
  rejectPaths(
    [...sizes.keys()].filter((path) => isNaN(sizes.get(path)!)),
    "git cannot read some files",
    'Run "git fsck"',
  );
  checkSize(changes.map(({ path }) => ({ path, size: sizes.get(path) ?? 0 })));
  // Each blob has a header line and a final line break.
  const output = await checkout.run(["cat-file", "--batch"], input);
  let end = -1;
  return changes.map(({ path, mode }) => {
    if (!isFile(mode)) return { path };
    const start = output.indexOf("\n", end + 1) + 1;
    end = start + sizes.get(path)!;
    return { path, content: output.toString("base64", start, end), ...mode === SYMLINK && { symlink: true } };
  });
}

function checkSize(files: { path: string; size: number }[]): void {
  const length = files.reduce((sum, { path, size }) => sum + Buffer.byteLength(path) + Math.ceil(size / 3) * 4, 0);
  if (files.length <= MAX_PLAN_FILES && length <= MAX_PLAN_FILES_LENGTH) return;
  rejectPaths(
    files.sort((a, b) => b.size - a.size).map(({ path, size }) => `${path} with ${Math.ceil(size / 1024)} KiB`),
    `its unpushed changes exceed 1 MiB or ${formatCount(MAX_PLAN_FILES, "file")}`,
    "Push them to a branch, or add unrelated files to .gitignore",
  );
}

function rejectUndecodable(paths: readonly string[]): void {
  rejectPaths(paths.filter((path) => path.includes("\ufffd")), "some file names are not UTF-8", "Rename the files");
}

/** @throws Error unless `paths` is empty */
function rejectPaths(paths: readonly string[], cause: string, fix: string): void {
  if (paths.length === 0) return;
  throw new Error(`Cannot plan the checkout: ${cause} (${formatNames([...new Set(paths)], 3)}). ${fix}`);
}
