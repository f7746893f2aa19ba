/**
 * The path from a Release's spec and sources to its Render: `loadSource`, `prepareJob` and `renderRelease`. Rollouts,
 * previews and plans all take it. They differ in the referenced data and the engines that they pass.
 * @module
 */
import type { Release } from "../../api/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { ArtifactError, type ArtifactStore } from "../../render/artifact/mod.ts";
import {
  getRenderDefaults,
  isPrerequisite,
  isSyncHook,
  listArtifact,
  ListedFiles,
  type MissingDependencyCache,
  mountRemotes,
  prepareRender,
  type RenderContext,
  type RenderJob,
  type RenderMeter,
  type ResolveContext,
  type ResolvedRender,
  resolveRender,
  selectManagedObjects,
  type SourceFiles,
  withoutIgnored,
} from "../../render/pipeline/mod.ts";
import { Blocked } from "../common/mod.ts";
import { addCharts, resolveDependencies } from "./charts.ts";
import { type ConvertTools, prepareConvertedJob } from "./converted_job.ts";
import { describeNestedObjects, withChartVersionNote } from "./flux_notes.ts";
import {
  addContentDigest,
  type ArtifactContext,
  currentArtifact,
  type FoundSource,
  type Source,
  sourceFailed,
} from "./source.ts";
import {
  checkChangedSubmodules,
  describeSubmodules,
  findSubmodules,
  selectUsed,
  withSubmoduleHint,
} from "./submodules.ts";
import { checkStaleDependencies, listAppliedFiles } from "./stale_dependencies.ts";
import { equalJson } from "../../base/json/mod.ts";
import { requireGrant } from "../../cluster/target/mod.ts";
import { getSourceObject } from "../../hub/source_use/mod.ts";

const EMPTY_RENDER_HINT = "the path in spec.source, or set spec.allowEmpty: true if this is intended";
/**
 * The settings that a user should check after an empty render of a converted Release. The keys are the kinds of Argo CD
 * and Flux objects. The Release's spec is generated, so the user must edit that object instead.
 */
const TOOL_HINTS: Record<string, string> = {
  Application: "the Application's source, or set its spec.syncPolicy.automated.allowEmpty: true if this is intended",
  ApplicationSet: "the source in the ApplicationSet's spec.template",
  HelmRelease: "the HelmRelease's chart or values",
  Kustomization: "the Kustomization's spec.path",
};

export interface SourceContext extends ArtifactContext {
  artifacts: ArtifactStore;
  missingDependencies: MissingDependencyCache;
  /** Called before the fetched dependencies are read from the source object. */
  onDependencies?(): void;
}

export interface RenderOptions extends Omit<ResolveContext, "release" | "artifactDigest"> {
  /** The result of {@link prepareJob}. A plan renders one job several times. */
  job: RenderJob;
}

/** Returns the source with its digest and its dependencies, within the current Grants. */
export async function loadSource(
  ctx: SourceContext,
  found: FoundSource | Blocked = currentArtifact(ctx),
): Promise<Source | Blocked> {
  const { release, artifacts, missingDependencies } = ctx;
  const { error } = release.spec.convertedFrom ?? {};
  // The spec belongs to an earlier commit, so it must not be combined with the files of this one.
  if (error !== undefined) return new Blocked("RenderFailed", error);
  if (found instanceof Blocked) return found;
  const source = await addContentDigest(found, release, artifacts);
  if (source instanceof Blocked) return source;
  const submodules = await findSubmodules(artifacts, found, release)
    .catch((error) => error instanceof ArtifactError ? sourceFailed(error) : Promise.reject(error));
  if (submodules instanceof Blocked) return submodules;
  return await resolveDependencies({ ...source, ...submodules && { submodules } }, release, {
    missingDependencies,
    grant: requireGrant(ctx, release),
    getSourceObject() {
      ctx.onDependencies?.();
      return getSourceObject(ctx, release);
    },
  });
}

/** Returns the Render that the Release deploys from the source. @throws RenderError */
export async function renderRelease(release: Release, source: Source, options: RenderOptions): Promise<ResolvedRender> {
  const { job } = options;
  const context = { ...options, release, artifactDigest: source.artifact.digest };
  const hasNewNotes = release.spec.render.convert !== undefined || Boolean(job.staleDependencies?.length) ||
    !equalJson(source.submodules?.absent, release.status?.source?.submodules);
  const resolved = await resolveRender(job, { ...context, hasNewNotes }).catch((error) => {
    throw selectUsed(job, source.submodules?.skipped).length > 0 ? withSubmoduleHint(error, source) : error;
  });
  await checkChangedSubmodules(job, source, resolved.objects, context);
  const notes = resolved.notes?.concat(describeNestedObjects(release, resolved.objects));
  return { ...resolved, notes, ...job.outlines && { outlines: job.outlines } };
}

/** Reads the files of the source that the render needs. @throws ArtifactError, RenderError */
export async function prepareJob(...input: Parameters<typeof readJob>): Promise<RenderJob> {
  const [artifacts, release, source] = input;
  const job = await readJob(...input).catch((error) => Promise.reject(withSubmoduleHint(error, source)));
  const notes = describeSubmodules(selectUsed(job, source.submodules?.skipped), source.submodules?.fix);
  // The render uses a missing submodule if `notes` has an entry. In a local clone (`submoduleFix` is set), fail,
  // because the server may have the submodule's files and render a different result. On the server, a note is enough,
  // because nothing is deployed from a submodule that the GitRepository does not fetch.
  if (notes[0] && artifacts.submoduleFix && !release.spec.render.convert) {
    throw new ArtifactError("FetchFailed", `${notes[0].file}: ${notes[0].message}`);
  }
  return { ...job, notes: [...notes, ...job.notes] };
}

async function readJob(
  artifacts: ArtifactStore,
  release: Release,
  source: Source,
  inputs: Omit<RenderContext, "releaseName">,
  meter: RenderMeter,
  tools: ConvertTools,
): Promise<RenderJob> {
  const context = { ...inputs, ...getRenderDefaults(release) };
  const listed = await listFiles(artifacts, source, release);
  // Git does not store empty folders, so a missing folder has no objects.
  if (!listed) return await prepareRender(new ListedFiles([]), source.path, { type: "Manifests" }, context);
  if (release.spec.render.convert) return await prepareConvertedJob(release, meter.files(listed), context, tools);
  const mounted = await mountRemotes(withoutIgnored(listed, release.spec.render.ignore), source.remotes, artifacts);
  const files = meter.files(addCharts(mounted, source.charts, artifacts));
  const valuesRepository = source.values && meter.files(await listArtifact(artifacts, source.values));
  const job = await prepareRender(files, source.path, getRenderSettings(release), {
    ...context,
    valuesRepository,
    images: source.images,
    listAppliedFiles: () => listAppliedFiles(artifacts, release),
  });
  checkStaleDependencies(job, release, source);
  return await withChartVersionNote(job, release, tools.load);
}

/**
 * Returns the Release's render settings. For a kustomization that was converted from Argo CD, it adds Helm settings so
 * that the charts in `helmCharts` keep generated values, such as random passwords. They are added here because a
 * Release's spec of type Kustomize cannot have Helm settings.
 */
function getRenderSettings({ spec: { render, convertedFrom } }: Release): Release["spec"]["render"] {
  const isInflating = convertedFrom?.tool === "ArgoCD" && render.type === "Kustomize";
  return isInflating ? { ...render, helm: { includeCRDs: true, keepGenerated: true } } : render;
}

/**
 * Returns undefined if the path does not exist and `spec.allowEmpty` permits that. It never does for a Release that was
 * converted from Argo CD, because Argo CD rejects a missing path even with `allowEmpty`.
 */
async function listFiles(
  artifacts: ArtifactStore,
  { artifact, path }: Source,
  { spec }: Release,
): Promise<SourceFiles | undefined> {
  const found = await listArtifact(artifacts, artifact);
  if (found.file(path) || found.isFolder(path)) return found;
  const isArgoCd = spec.render.argocd !== undefined;
  if (spec.allowEmpty && !isArgoCd) return undefined;
  try {
    // This call fails with an error that lists the paths that do exist.
    await artifacts.files(artifact, path);
  } catch (error) {
    if (!(error instanceof ArtifactError)) throw error;
    const field = spec.convertedFrom ? `the ${spec.convertedFrom.kind}'s source` : "spec.source";
    const hint = isArgoCd ? `the path in ${field}` : getEmptyHint(spec);
    throw new ArtifactError(error.problem, `${error.message}; correct ${hint}`);
  }
  return found;
}

function getEmptyHint({ convertedFrom }: Release["spec"]): string {
  return TOOL_HINTS[convertedFrom?.kind ?? ""] ?? EMPTY_RENDER_HINT;
}

function hasLiveObjects({ healthSummary }: Release["status"] = {}): boolean {
  const { healthy = 0, progressing = 0, degraded = 0, suspended = 0, unknown = 0 } = healthSummary ?? {};
  return healthy + progressing + degraded + suspended + unknown > 0;
}

/**
 * Returns `Blocked` with the reason EmptyRender if the render has nothing to apply, unless the Release allows that.
 * @param hadObjects whether the application had objects before this render. By default, this is true if the Release's
 * `status.healthSummary` counts a live object
 */
export function checkEmptyRender(
  { spec, status }: Release,
  { path, artifact: { revision } }: Source,
  objects: readonly Unstructured[],
  hadObjects: boolean = hasLiveObjects(status),
): Blocked | undefined {
  const isEmpty = selectManagedObjects(objects).length === 0 &&
    !objects.some((o) => isPrerequisite(o) || isSyncHook(o));
  // Flux accepts an empty folder, and a converted one may have had only Flux's objects. Observing deletes nothing.
  const isLeftToFlux = spec.observeOnly && spec.convertedFrom?.kind === "Kustomization";
  const staysEmpty = spec.observeOnly && spec.convertedFrom !== undefined && !hadObjects;
  if (!isEmpty || spec.allowEmpty || isLeftToFlux || staysEmpty) return undefined;
  const problem = `${path} of ${revision} has no objects${objects.length > 0 ? " other than hooks" : ""}`;
  return new Blocked("EmptyRender", `${problem}; nothing is deleted. Correct ${getEmptyHint(spec)}`);
}
