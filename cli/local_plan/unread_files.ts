/** Finds the changed manifests, kustomizations and chart files that no application reads. It renders nothing. @module */
import { posix } from "node:path";
import { getValuesUse, type Release } from "../../shared/api/mod.ts";
import type { NotChecked } from "../../shared/api/plan/mod.ts";
import { unlessRejected } from "../../shared/base/errors/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { tryDecodeText } from "../../shared/base/text/mod.ts";
import { readOrigin } from "../../shared/convert/follow/assemble.ts";
import { ArtifactError } from "../../shared/render/artifact/mod.ts";
import {
  KUSTOMIZATION_NAMES,
  listArtifact,
  recordSourceReads,
  recordValuesReads,
  type SourceFiles,
} from "../../shared/render/pipeline/mod.ts";
import { toLocalAdvice } from "./advice.ts";
import { type ConvertedRoot, NAMESPACE, REPOSITORY } from "./conversions.ts";
import { type Applier, SIDES } from "./entry_points/entry_point.ts";
import { contains, createActivityTest, getFolder, matchKinds } from "./entry_points/repository.ts";
import { admit } from "./hub.ts";
import { renameIn } from "./parents.ts";
import type { Snapshots } from "./snapshots.ts";

const MANIFEST = [/^apiVersion: *\S/m, /^kind: *\S/m, /^metadata:/m];
/**
 * Matches the objects of Flux and Argo CD. This module skips their files, because a separate note of the plan already
 * names the changed Flux and Argo CD objects that are not checked.
 */
const TOOL_OBJECT = [/^apiVersion:.*\bfluxcd\./m, matchKinds("Application|ApplicationSet|AppProject")];

/**
 * Returns a note that names the changed files which no application reads. If an application's render lists a folder,
 * every file in that folder counts as read.
 *
 * An Argo CD or Flux object that cannot be converted to a Release might deploy the unread files, so each such object
 * gets a further note. Removed files count as unread only if such an object exists.
 */
export async function listUnreadFiles(
  snapshots: Snapshots,
  roots: readonly ConvertedRoot[],
  appliers: readonly Applier[],
): Promise<NotChecked[]> {
  const { artifacts, changed } = snapshots;
  const files = await listArtifact(artifacts, snapshots.merged);
  const isActive = createActivityTest([""]);
  const isReached = (path: string): boolean =>
    roots.some((root) => SIDES.some((side) => root[side].reached.has(`/${path}`)));
  const broken = listBrokenObjects(roots, appliers);
  const before = broken.length > 0 ? await listArtifact(artifacts, snapshots.base) : files;
  let unread: string[] = [];
  for (const path of changed.filter((path) => isActive(path) && !isReached(path))) {
    if (await isDeployable(files.file(path) ? files : before, path)) unread.push(path);
  }
  const markRead = (paths: readonly string[]): void => {
    unread = unread.filter((file) => !paths.some((path) => contains(path, file)));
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
  const message = `No application that the plan covers reads ${formatNames(unread)}`;
  return unread.length > 0 ? [message, ...broken].map((message) => ({ cause: "Limitation", message })) : [];
}

function listBrokenObjects(roots: readonly ConvertedRoot[], appliers: readonly Applier[]): string[] {
  const releases = roots.flatMap(({ merged }) => merged.objects).filter(({ kind }) => kind === "Release");
  const messages = releases.map(readOrigin).flatMap((origin) => {
    if (!origin.error) return [];
    const applier = appliers.find(({ name }) => name === origin.name);
    // `text` starts with the object's kind and name, so the message does not repeat them.
    const text = toLocalAdvice(origin.error, origin.kind);
    const cause = applier ? `${applier.path}: ${renameIn(text, applier)}` : text;
    return [`An application that may deploy those files is already broken: ${cause}`];
  });
  return [...new Set(messages)];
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
