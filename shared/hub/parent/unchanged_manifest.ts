/** Lets a child proceed although its parent cannot render, if the error is in another file of a plain directory. @module */
import { type GitRepository, parseCommit, type Release, sourceObjectKey } from "../../api/mod.ts";
import { isCurrent } from "../../api/state/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { ArtifactError } from "../../render/artifact/mod.ts";
import {
  cleanPath,
  definesObject,
  type Definition,
  hasTemplates,
  listArtifact,
  listDefinitions,
} from "../../render/pipeline/mod.ts";
import { containsPath, loadBranch } from "../unaffected/mod.ts";
import type { Child, ParentDeps } from "./types.ts";

/** A parent's files at the newest commit, compared with those of its last Render. */
interface Directory {
  byName: Map<string, (Definition & { isChanged: boolean })[]>;
  changedText: string;
}

/** All children search the same files. */
const directories = new WeakMap<GitRepository, WeakMap<Release, Promise<Directory | undefined>>>();

/** Whether the child's manifest at `revision` is known to be the one in the parent's last Render. */
export async function hasUnchangedManifest(
  deps: ParentDeps,
  { kind, object, isMissing }: Child,
  parent: Release,
  revision: string | undefined,
): Promise<boolean> {
  const { spec: { source }, status } = parent;
  const repository = source.git && deps.repositories.get(sourceObjectKey(parent));
  const artifact = repository?.status?.artifact;
  const isSameSpec = isCurrent(findCondition(status?.conditions, "Applied"), parent);
  if (!artifact || !isSameSpec || !status?.sourceRender || parseCommit(artifact.revision) !== parseCommit(revision)) {
    return false;
  }
  const files = await directories.getOrInsertComputed(repository, () => new WeakMap())
    .getOrInsertComputed(parent, () =>
      readDirectory(deps, repository, parent).catch((error) => {
        directories.delete(repository);
        if (!(error instanceof ArtifactError)) throw error;
        return undefined;
      }));
  if (!files) return false;
  // A file with an error can be about to add the object.
  if (isMissing) return !files.changedText.includes(object.metadata.name);
  const found =
    files.byName.get(object.metadata.name)?.filter((one) => definesObject([one], { ...object.metadata, kind })) ?? [];
  return found.length > 0 && found.every(({ isChanged }) => !isChanged);
}

/** Returns undefined if the parent has templates. @throws ArtifactError */
async function readDirectory(
  { client, artifacts }: ParentDeps,
  repository: GitRepository,
  { spec, status }: Release,
): Promise<Directory | undefined> {
  const branch = await loadBranch(client, repository);
  const path = cleanPath(spec.source.git!.path);
  const changed = branch.listSince(status!.sourceRender!.revision).flatMap((age) =>
    branch.listChanged(age, [path || "."])
  );
  const files = (await listArtifact(artifacts, repository.status!.artifact!)).listFiles(path);
  // A deleted kustomization has shaped the last Render.
  if (hasTemplates(spec.render, [...files, ...changed.map((path) => ({ path }))])) return undefined;
  const directory: Directory = { byName: new Map(), changedText: "" };
  for (const file of files) {
    const isChanged = changed.some((one) => containsPath(one, file.path));
    if (isChanged) directory.changedText += new TextDecoder().decode(await file.read());
    for (const one of await listDefinitions(file)) {
      directory.byName.getOrInsert(one.name, []).push({ ...one, isChanged });
    }
  }
  return directory;
}
