/** Names the Git submodules that a render would read if they were fetched, and keeps their objects from being pruned. @module */
import { activeRender, type Release, type ReleaseStatus } from "../../api/mod.ts";
import { compileGlobs } from "../../base/globs/mod.ts";
import { containsPath } from "../../hub/unaffected/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import {
  ArtifactError,
  type ArtifactRef,
  type ArtifactStore,
  listChangedSubmodules,
  readSkippedSubmodules,
  SKIPPED_SUBMODULES,
  type SkippedSubmodules,
} from "../../render/artifact/mod.ts";
import {
  cleanPath,
  listArtifact,
  recordSourceReads,
  RenderError,
  type RenderJob,
  type RenderProblem,
  type ResolveContext,
  selectManagedObjects,
  type SourceFiles,
} from "../../render/pipeline/mod.ts";
import type { FoundSource, Source, Submodules } from "./source.ts";

const FIX = "set spec.recurseSubmodules: true in the GitRepository, or add the submodule to its spec.exclude";
/** Kustomize reports a missing file by itself, except in a chart. */
const IN_CHART = /(^|\/)(charts|templates|crds)(\/|$)/;

interface Listing {
  absent: string[];
  skipped: SkippedSubmodules;
}

const listed = new WeakMap<SourceFiles, Promise<Listing>>();

/** Returns the submodules at, above or below the paths that a render reads, if there are any. @throws ArtifactError */
export async function findSubmodules(
  artifacts: ArtifactStore,
  { artifact, path }: FoundSource,
  { metadata, spec, status }: Release,
): Promise<Submodules | undefined> {
  const all = spec.source.git && await listSubmodules(artifacts, artifact);
  if (!all?.absent.length) return undefined;
  const { paths } = await recordSourceReads(artifacts, artifact, path, spec.render, metadata.namespace);
  const reads = paths.map((read) => read || cleanPath(path) || ".");
  const isRead = (submodule: string): boolean =>
    reads.some((read) => containsPath(read, submodule) || containsPath(submodule, read));
  const absent = all.absent.filter(isRead);
  if (absent.length === 0) return undefined;
  const skipped = [...all.skipped.keys()].filter(isRead);
  const commits = new Map([...all.skipped].filter(([submodule, commit]) => commit && isRead(submodule)));
  const { digest, submodules: known = [], submoduleCommits = {} } = status?.source ?? {};
  let added = status?.source ? skipped.filter((submodule) => !known.includes(submodule)) : [];
  // Version 0.4.0 did not record the submodules in the status.
  if (added.length > 0 && digest && await artifacts.has(digest)) {
    const before = await listSubmodules(artifacts, { digest, revision: "", lastUpdateTime: "" });
    added = added.filter((submodule) => !before.absent.includes(submodule));
  }
  const moved = listChangedSubmodules(new Map(Object.entries(submoduleCommits)), commits);
  const fix = artifacts.submoduleFix ?? FIX;
  return { absent, skipped, commits: Object.fromEntries(commits), changed: [...added, ...moved], fix };
}

type SubmoduleStatus = Pick<NonNullable<ReleaseStatus["source"]>, "submodules" | "submoduleCommits">;

/** Returns the fields of `status.source` that describe submodules, without the empty ones. */
export function pickSubmodules({ submodules, submoduleCommits = {} }: SubmoduleStatus = {}): SubmoduleStatus {
  return { ...submodules && { submodules }, ...Object.keys(submoduleCommits).length > 0 && { submoduleCommits } };
}

async function listSubmodules(artifacts: ArtifactStore, artifact: ArtifactRef): Promise<Listing> {
  const files = await listArtifact(artifacts, artifact);
  const found = listed.getOrInsertComputed(files, async () => {
    const skipped = await readSkippedSubmodules(files.file(SKIPPED_SUBMODULES));
    // In an artifact of version 0.4.0, only this file shows them. Git itself ignores it if it is a symlink.
    const modules = new TextDecoder().decode(await files.file(".gitmodules")?.read().catch(() => undefined));
    const declared = Array.from(
      modules.matchAll(/^[ \t]*path[ \t]*=[ \t]*"?([^"\r\n]+)/gm),
      ([, path]) => path!.trim(),
    );
    const absent = new Set([...skipped.keys(), ...declared.filter((path) => !files.isFolder(path))]);
    return { skipped, absent: [...absent].sort() };
  });
  found.catch(() => listed.delete(files));
  return await found;
}

/** Omits the submodules below the source path that the job would ignore even if they were fetched. */
export function selectUsed({ type, folder, settings }: RenderJob, submodules: readonly string[] = []): string[] {
  const { include, exclude = [], recurse } = settings;
  return submodules.filter((submodule) => {
    if (type === "Helm" || submodule === folder || !containsPath(folder, submodule)) return true;
    const relative = folder === "." ? submodule : submodule.slice(folder.length + 1);
    if (type === "Kustomize") return IN_CHART.test(relative);
    return recurse !== false && compileGlobs("spec.render", include, exclude).mayMatchUnder(relative);
  });
}

export function describeSubmodules(
  submodules: readonly string[],
  fix = FIX,
  effect = "its files are missing",
): RenderProblem[] {
  return submodules.map((file) => ({
    file,
    line: 0,
    column: 0,
    message: `this submodule is not fetched, so ${effect}: ${fix}`,
  }));
}

/** Adds a skipped submodule to the message of an error, because it may have the file that is missing. */
export function withSubmoduleHint<T>(error: T, { submodules }: Source): T {
  const [first] = submodules?.skipped ?? [];
  const isOfFiles = error instanceof RenderError || error instanceof ArtifactError;
  if (first && isOfFiles) error.message += `. The submodule ${first} is not fetched: ${submodules!.fix}`;
  return error;
}

/**
 * Refuses a render that removes objects if the same revision adds or updates a Git submodule that Convoy has not
 * fetched. The submodule's files are unknown, so the objects may have moved into it.
 * @throws RenderError if a deployed object would be pruned in such a revision
 */
export async function checkChangedSubmodules(
  job: RenderJob,
  { submodules }: Source,
  objects: readonly Unstructured[],
  { release, deployed, load }: Pick<ResolveContext, "release" | "deployed" | "load">,
): Promise<void> {
  const changed = selectUsed(job, submodules?.changed);
  const renderRef = activeRender(release.status)?.renderRef;
  if (changed.length === 0 || !renderRef) return;
  const identify = ({ kind, metadata }: Unstructured): string => `${kind} ${metadata.namespace}/${metadata.name}`;
  const kept = new Set(objects.map(identify));
  const before = selectManagedObjects(deployed ?? (await load(renderRef))?.objects ?? []);
  const lost = before.find((object) => !kept.has(identify(object)));
  if (lost) {
    throw new RenderError(describeSubmodules(changed, submodules!.fix, `a deployed ${lost.kind} would be deleted`));
  }
}
