/** Makes fetched remotes readable as directories of the source, so that the engines need no network. @module */
import { type ArtifactRef, type ArtifactStore, sha256 } from "../../artifact/mod.ts";
import { getDependencyKey, type MissingDependency } from "../helm/missing_dependencies.ts";
import { ListedFiles, type SourceFiles } from "../files/source_files.ts";

const MOUNTS = ".convoy-remotes";

export interface FetchedRemote {
  dependency: MissingDependency;
  artifact: ArtifactRef;
}

/** Returns the directory of a remote. It appears in error messages, so it starts with the name. */
export function getMountPath(dependency: MissingDependency): string {
  const hash = sha256(getDependencyKey({ ...dependency, content: "" })).slice(0, 16);
  return `${MOUNTS}/${dependency.name.replace(/[^\w-]+/g, "-")}-${hash}`;
}

/** Returns the directory of the remote that contains a path, or undefined for a path of the source itself. */
export function findMount(path: string): string | undefined {
  return path.startsWith(`${MOUNTS}/`) ? path.split("/", 2).join("/") : undefined;
}

/** Returns the path of a downloaded file in its artifact, which distinguishes it from the files of a repository. */
export function getDownloadPath({ name }: MissingDependency): string {
  return `.convoy-download/${name}`;
}

/** Adds the remotes to the files. Listing a directory of the source never includes them. @throws ArtifactError */
export async function mountRemotes(
  files: SourceFiles,
  remotes: readonly FetchedRemote[] = [],
  artifacts: Pick<ArtifactStore, "files">,
): Promise<SourceFiles> {
  if (remotes.length === 0) return files;
  const mounts = new Map<string | undefined, SourceFiles>();
  for (const { dependency, artifact } of remotes) {
    const mount = getMountPath(dependency);
    const listed = await artifacts.files(artifact, ".", { linked: true });
    mounts.set(mount, new ListedFiles(listed.map((file) => ({ ...file, path: `${mount}/${file.path}` }))));
  }
  const select = (path: string) => mounts.get(findMount(path)) ?? files;
  return {
    file: (path) => select(path).file(path),
    isFolder: (path) => mounts.has(path) || select(path).isFolder(path),
    listFiles: (path, hint) => select(path).listFiles(path, hint),
  };
}
