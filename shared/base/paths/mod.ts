/**
 * Paths on the local disk, and their conversion to paths in a source. Both have forward slashes on every system, so a
 * relative path can be compared, given to git or written into a manifest. Only a disk path can have a root or a drive.
 * @module
 */
import system from "node:path";

interface Paths extends Pick<typeof system, "basename" | "dirname" | "isAbsolute" | "join" | "relative" | "resolve"> {
  /** Returns the path in a source that contains the whole disk. On Windows, its first folder is the drive's letter or `UNC`. */
  fromDiskPath(diskPath: string): string;
  toDiskPath(sourcePath: string): string;
}

export function createPaths(native: typeof system): Paths {
  const isWindows = native.sep !== "/";
  // Shells and git differ in the case of the drive's letter.
  const clean = (path: string): string =>
    isWindows ? path.replaceAll("\\", "/").replace(/^[a-z]:/, (drive) => drive.toUpperCase()) : path;
  return {
    basename: native.basename,
    isAbsolute: native.isAbsolute,
    dirname: (path) => clean(native.dirname(path)),
    join: (...parts) => clean(native.join(...parts)),
    relative: (from, to) => clean(native.relative(from, to)),
    resolve: (...parts) => clean(native.resolve(...parts)),
    fromDiskPath: (path) =>
      clean(native.resolve(path)).replace(/^\/\//, "UNC/").replace(/^([A-Z]):/, "$1").replace(/^\/|\/$/g, ""),
    toDiskPath: (path) => isWindows ? path.replace(/^UNC\//, "//").replace(/^([A-Z])(\/|$)/, "$1:/") : `/${path}`,
  };
}

export const { basename, dirname, isAbsolute, join, relative, resolve, toDiskPath, fromDiskPath }: Paths = createPaths(
  system,
);

/** Returns the user's home directories, in the order in which kubectl searches them. */
export function listHomes(): string[] {
  const { HOME, HOMEDRIVE, HOMEPATH, USERPROFILE } = Deno.env.toObject();
  return [HOME, ...Deno.build.os === "windows" ? [HOMEDRIVE && HOMEDRIVE + HOMEPATH, USERPROFILE] : []].flatMap((
    home,
  ) => home || []);
}
