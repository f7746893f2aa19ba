/**
 * Opens a clone whose files are not trusted, such as the checkout of a pull request. Git is configured to fetch
 * nothing, and to run no filter program that a `.gitattributes` file selects.
 * @module
 */
import { existsSync, realpathSync } from "node:fs";
import { delimiter } from "node:path";
import process from "node:process";
import { unlessThrown } from "../../../shared/base/errors/mod.ts";
import { dirname, isAbsolute, join, relative, resolve } from "../../../shared/base/paths/mod.ts";
import { Checkout } from "../../plan/checkout.ts";

export interface Clone {
  git: Checkout;
  /** The names of the Git filters that the user has configured, such as `lfs`. `git` runs with them turned off. */
  filters: ReadonlySet<string>;
  /** The remote from which a partial clone gets its missing files. */
  promisor: string | undefined;
}

/**
 * Opens the clone that contains `folder`. It also removes the clone's folders from the PATH of this process, so that no
 * program from the repository can run.
 * @throws Error if the folder is not in a clone
 */
export async function openClone(folder: string, signal: AbortSignal): Promise<Clone> {
  const root = findRoot(folder);
  // Change the PATH of the whole process, so that it also applies to the programs that downloads start later: git and
  // Docker's credential helpers.
  process.env["PATH"] = listTrustedFolders(root).join(delimiter);
  const env = {
    GIT_NO_LAZY_FETCH: "1",
    // An older git ignores GIT_NO_LAZY_FETCH, so forbid every protocol too.
    GIT_ALLOW_PROTOCOL: "none",
    GIT_NO_REPLACE_OBJECTS: "1",
  };
  const git = new Checkout(root, signal, env);
  const settings = (await git.list(["config", "-z", "--list"])).map((setting) => setting.split("\n"));
  const findNames = (key: RegExp): string[] =>
    settings.flatMap(([name, value]) => value && value !== "false" && key.exec(name!)?.[1] || []);
  const filters = new Set(findNames(/^filter\.(.+)\.(clean|process)$/));
  const overrides = [...filters].flatMap((name) =>
    ["clean", "process", "required"].map((key) => `filter.${name}.${key}`)
  );
  // Append to the user's own GIT_CONFIG_* variables instead of replacing them, because they may set `safe.directory`.
  const first = Number(process.env["GIT_CONFIG_COUNT"] ?? 0);
  Object.assign(
    env,
    { GIT_CONFIG_COUNT: String(first + overrides.length) },
    ...overrides.map((key, i) => ({ [`GIT_CONFIG_KEY_${first + i}`]: key, [`GIT_CONFIG_VALUE_${first + i}`]: "" })),
  );
  return { git, filters, promisor: findNames(/^remote\.(.+)\.promisor$/)[0] };
}

/**
 * Opens a submodule, or returns undefined if it is not checked out. Callers may only read its Git objects and not its
 * working tree, because its filters are not turned off.
 */
export function openSubmodule({ root, signal, env }: Checkout, path: string): Checkout | undefined {
  const folder = join(root, path);
  // Refuse a symlink at the submodule's path, because it could point to another repository.
  if (!existsSync(join(folder, ".git")) || resolve(realpathSync(folder)) !== folder) return undefined;
  return new Checkout(folder, signal, { ...env, GIT_DIR: join(folder, ".git") });
}

/**
 * Returns the nearest folder at or above `folder` that contains `.git`. Git's own search is unsafe: it also accepts a
 * folder with the layout of a bare repository. A pull request could add such a folder, and Git would then use the
 * configuration in it. A pull request cannot add a `.git`, because Git never checks one out.
 */
function findRoot(folder: string): string {
  for (let at = resolve(unlessThrown(Error, () => realpathSync(folder)) ?? "/");; at = dirname(at)) {
    if (existsSync(join(at, ".git"))) return at;
    if (at === dirname(at)) {
      throw new Error(`Cannot plan ${resolve(folder)}: it is not in a Git clone. Run the command in a clone`);
    }
  }
}

/** Returns the absolute PATH folders that are outside the clone, so that the repository cannot supply a program. */
function listTrustedFolders(root: string): string[] {
  return (process.env["PATH"] ?? "").split(delimiter).filter((folder) => {
    const real = isAbsolute(folder) && (unlessThrown(Error, () => realpathSync(folder)) ?? folder);
    return real && [folder, real].every((path) => /^(\.\.(\/|$)|[A-Z]:|\/)/.test(relative(root, path)));
  });
}
