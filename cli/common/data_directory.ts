/**
 * Creates the directory of `--data-dir`. In a Git checkout, the data is stored inside the `.git` directory, and
 * `.convoy` is a symlink to it. That way, neither `git clean` nor the removal of a worktree deletes the data.
 * @module
 */
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";

export const DEFAULT_DATA_DIR = ".convoy";
export const DEMO_DATA_DIR: string = join(DEFAULT_DATA_DIR, "demo");

/**
 * Returns advice on how to select Convoy's API server. If the demo has written a kubeconfig, the advice names that
 * file. Commands never use it automatically, because a command that is meant for a real installation could then go to
 * the demo.
 */
export function suggestKubeconfig(): string {
  const demo = join(DEMO_DATA_DIR, "kubeconfig");
  return `pass --kubeconfig or set CONVOY_KUBECONFIG ${
    fs.existsSync(demo)
      ? `(for the demo, run "export CONVOY_KUBECONFIG=${demo}")`
      : `("convoy run" writes ${join(DEFAULT_DATA_DIR, "kubeconfig")})`
  }`;
}

/**
 * Returns the actual location of the data directory, without creating anything. If `path` is or will be a symlink into
 * `.git`, returns the symlink's target. Otherwise, returns `path`.
 */
export function locateDataDirectory(path: string): string {
  const store = findStore(path);
  return store !== undefined && mayLink(path, store) ? store : path;
}

/** Creates the data directory. Returns the target if `path` is a symlink into `.git`, and `path` otherwise. */
export function createDataDirectory(path: string): string {
  const store = findStore(path);
  let isLinked = false;
  try {
    isLinked = store !== undefined && link(path, store);
    fs.mkdirSync(path, { recursive: true, mode: 0o700 });
  } catch (cause) {
    throw new Error(`Cannot create the directory ${path} (--data-dir): ${(cause as Error).message}`, { cause });
  }
  if (isLinked) return store!;
  hideFromGit(path);
  // `.convoy` already exists as a real directory, so the data stays in the work tree. Make the directory a nested Git
  // repository, so that `git clean` skips it.
  if (store && fs.lstatSync(path).isDirectory()) runGit(path, "init", "--template=");
  return path;
}

/**
 * Creates the symlink again after `git clean`.
 * @param onlyInUse restores the link only while a server uses the directory. Otherwise, the user may have deleted the
 * link on purpose, to use another installation
 */
export function restoreLink(path: string, { onlyInUse = false } = {}): void {
  const store = fs.existsSync(path) ? undefined : findStore(path);
  if (store && fs.existsSync(store) && (!onlyInUse || isInUse(store))) link(path, store);
}

/** Locks the directory until the result is disposed. The lock tells {@link restoreLink} that a server is running. */
export function markInUse(store: string): Disposable {
  const directory = Deno.openSync(store);
  directory.lockSync(false);
  return directory;
}

function isInUse(store: string): boolean {
  using directory = Deno.openSync(store);
  return !directory.tryLockSync(true);
}

/**
 * Returns the folder inside the Git directory that holds the data of `path`. All worktrees share that folder. Returns
 * undefined unless `path` is named `.convoy` and is in a checkout.
 */
function findStore(path: string): string | undefined {
  if (basename(path) !== DEFAULT_DATA_DIR) return undefined;
  const folder = dirname(resolve(path));
  const output = runGit(folder, "rev-parse", "--is-inside-work-tree", "--git-common-dir", "--show-prefix");
  const [isInside, gitDir = "", prefix] = output.split("\n");
  if (isInside !== "true") return undefined;
  const name = prefix ? `convoy-${encodeURIComponent(prefix.slice(0, -1))}` : "convoy";
  return resolve(fs.realpathSync(folder), gitDir, name);
}

/**
 * Makes Git ignore `path`, and creates it as a symlink to the folder `store`. Returns false if something other than
 * that symlink already exists at `path`.
 */
function link(path: string, store: string): boolean {
  const exclude = join(dirname(store), "info", "exclude");
  fs.mkdirSync(dirname(exclude), { recursive: true });
  if (!fs.readFileSync(exclude, { encoding: "utf8", flag: "a+" }).split("\n").includes(DEFAULT_DATA_DIR)) {
    fs.appendFileSync(exclude, `\n${DEFAULT_DATA_DIR}\n`);
  }
  if (!mayLink(path, store)) return false;
  fs.mkdirSync(store, { recursive: true, mode: 0o700 });
  try {
    fs.symlinkSync(getLinkTarget(path, store), path);
  } catch (error) {
    if ((error as { code?: string }).code !== "EEXIST") throw error;
  }
  return true;
}

function mayLink(path: string, store: string): boolean {
  const found = fs.lstatSync(path, { throwIfNoEntry: false });
  return !found || (found.isSymbolicLink() && fs.readlinkSync(path) === getLinkTarget(path, store));
}

function getLinkTarget(path: string, store: string): string {
  return relative(fs.realpathSync(dirname(path)), store);
}

/**
 * Writes a .gitignore into the directory, so that `git add` skips the credentials in it. A directory with a custom name
 * gets the file only if it is empty. Otherwise the .gitignore could hide the user's own files.
 */
function hideFromGit(path: string): void {
  try {
    if (basename(path) !== DEFAULT_DATA_DIR && fs.readdirSync(path).length > 0) return;
    fs.writeFileSync(join(path, ".gitignore"), "*\n", { flag: "wx", mode: 0o600 });
  } catch {
    // Ignore the error, because Convoy can run with a directory that it cannot list or write.
  }
}

/** Runs git and returns its output, or an empty string if git fails or is not installed. */
function runGit(folder: string, ...args: string[]): string {
  const { status, stdout } = spawnSync("git", ["-C", folder, ...args], { encoding: "utf8" });
  return status === 0 ? stdout : "";
}
