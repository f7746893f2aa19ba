/** Finds the changed files that no application reads. It renders nothing. @module */
import { posix } from "node:path";
import { getValuesUse, type Release } from "../../shared/api/mod.ts";
import { unlessRejected } from "../../shared/base/errors/mod.ts";
import { tryDecodeText } from "../../shared/base/text/mod.ts";
import { ArtifactError } from "../../shared/render/artifact/mod.ts";
import {
  KUSTOMIZATION_NAMES,
  listArtifact,
  recordSourceReads,
  recordValuesReads,
  type SourceFiles,
} from "../../shared/render/pipeline/mod.ts";
import { type ConvertedRoot, NAMESPACE, REPOSITORY } from "./conversions.ts";
import { type Applier, SIDES } from "./entry_points/entry_point.ts";
import { contains, createActivityTest, getFolder, matchKinds } from "./entry_points/repository.ts";
import { admit } from "./hub.ts";
import type { Snapshots } from "./snapshots.ts";

const MANIFEST = [/^apiVersion: *\S/m, /^kind: *\S/m, /^metadata:/m];
/**
 * Matches the objects of Flux and Argo CD. This module skips their files, because a separate note of the plan already
 * names the changed Flux and Argo CD objects that are not checked.
 */
const TOOL_OBJECT = [/^apiVersion:.*\bfluxcd\./m, matchKinds("Application|ApplicationSet|AppProject")];

/** Matches documentation and CI files. Neither Argo CD nor Flux renders them, except as the content of a ConfigMap. */
export const DOCUMENTATION = /\.md$|^\.(github|gitlab)|^LICENSE/;

export interface UnreadFile {
  path: string;
  /** Whether it is a manifest, a kustomization or part of a chart. */
  isDeployable: boolean;
  /** Whether it is an example file, or lies in a folder such as `docs` or `archive`. */
  isExample: boolean;
}

/**
 * Returns the changed files that no application reads. If an application's render lists a folder, every file in that
 * folder counts as read.
 * @param includesAll if false, the result has only existing manifests, kustomizations and chart files. If true, it also
 * has removed files, examples and every other type of file, except documentation
 */
export async function listUnreadFiles(
  snapshots: Snapshots,
  roots: readonly ConvertedRoot[],
  appliers: readonly Applier[],
  includesAll: boolean,
): Promise<UnreadFile[]> {
  const { artifacts, changed } = snapshots;
  const files = await listArtifact(artifacts, snapshots.merged);
  const isActive = createActivityTest([""]);
  // `reached` has the folder of each failed build. The plan reports a change in it as that application's failure.
  const isReached = (path: string): boolean =>
    path !== "" &&
    (roots.some((root) => SIDES.some((side) => root[side].reached.has(`/${path}`))) || isReached(getFolder(path)));
  const before = includesAll ? await listArtifact(artifacts, snapshots.base) : files;
  let unread: UnreadFile[] = [];
  for (const path of changed.filter((path) => (includesAll || isActive(path)) && !isReached(path))) {
    const file = {
      path,
      isDeployable: await isDeployable(files.file(path) ? files : before, path),
      isExample: !isActive(path),
    };
    if (file.isDeployable || (includesAll && !DOCUMENTATION.test(path))) unread.push(file);
  }
  const markRead = (paths: readonly string[]): void => {
    unread = unread.filter((file) => !paths.some((path) => contains(path, file.path)));
  };
  // An applier is a generated Application that simulates a manual apply. If its `path` is a file, it stands for
  // `kubectl apply -f FILE`, so mark only that file as read. The loop below skips the applier's Release, whose render
  // would mark the whole folder.
  const single = appliers.filter(({ path }) =>
    files.file(path) && !files.file(posix.join(getFolder(path), "Chart.yaml"))
  );
  markRead(single.map(({ path }) => path));
  for (const side of SIDES.toReversed()) {
    for (const object of roots.flatMap((root) => root[side].objects).filter(({ kind }) => kind === "Release")) {
      if (unread.length === 0) return [];
      const release = admit(object) as unknown as Release;
      const { source: { git }, render, convertedFrom } = release.spec;
      if (single.some(({ name }) => name === convertedFrom?.name)) continue;
      if (git?.repository === REPOSITORY) {
        markRead((await recordSourceReads(artifacts, snapshots[side], git.path, render, NAMESPACE)).paths);
      }
      if (getValuesUse(release)?.spec.source.git?.repository === REPOSITORY) {
        markRead((await recordValuesReads(artifacts, snapshots[side], render.helm, NAMESPACE)).paths);
      }
    }
  }
  return unread;
}

async function isDeployable(files: SourceFiles, path: string): Promise<boolean> {
  const file = files.file(path);
  if (!file) return false;
  const chart = /^(|.*?\/)(templates\/.*(?<!\.md|\.txt)|(Chart|values[^/]*)\.ya?ml)$/.exec(path)?.[1];
  if (chart !== undefined && files.file(`${chart}Chart.yaml`)) return true;
  if (KUSTOMIZATION_NAMES.includes(posix.basename(path))) return true;
  // A symlink that leads out of the repository cannot be read, and does not count as a manifest.
  const data = /\.ya?ml$/.test(path) && await unlessRejected(ArtifactError, file.read());
  const text = (data && tryDecodeText(data)) || "";
  return MANIFEST.every((line) => line.test(text)) && !TOOL_OBJECT.some((line) => line.test(text));
}
