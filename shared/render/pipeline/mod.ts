/** Renders source files into the objects of a Release and stores the result. @module */
export { type LocatedObject, type ManifestFile, separateDocuments, withListKind } from "./documents.ts";
export { describeProblem, RenderError, type RenderProblem } from "./error.ts";
export * from "./engine/mod.ts";
export {
  type Capabilities,
  getRenderDefaults,
  prepareRender,
  type RenderContext,
  type RenderJob,
  type RenderSettings,
} from "./job.ts";
export { finishObjects } from "./manifests.ts";
export { applyOrder, applyRank } from "./order.ts";
export { type RenderedRelease, renderObjects, renderRelease } from "./render.ts";
export { definedKind, isPrerequisite, unmarkPrerequisite } from "./crds.ts";
export { type InstallState, installState, nextRevision } from "./install_state.ts";
export { type RenderContent, type ResolvedRender, resolveRender } from "./resolve.ts";
export { type ReadLog, TargetReader } from "./target_reader.ts";
export {
  CHUNK_CHARACTERS,
  computeRenderRef,
  deleteRender,
  evictRender,
  getRender,
  limitRenderCache,
  putRender,
  putSharedRender,
  RenderStoreError,
  type StoredRender,
} from "./store.ts";
export {
  belongsToHookRun,
  describeHook,
  getGroupVersionKind,
  hasHookAnnotation,
  type HookPhase,
  hookPhases,
  hookRunAnnotations,
  type HookSettings,
  hookSettings,
  isHook,
  isSyncHook,
  type RolloutAction,
  runsToCompletion,
  selectManagedObjects,
  wasCreatedAsHook,
} from "./hooks.ts";
export { cleanPath, ListedFiles, MAX_SOURCE_BYTES, type SourceFiles } from "./source_files.ts";
export { decodeVariable, Substitution, SubstitutionLimitError, type Variable } from "./substitute/mod.ts";
export { digestSourceInputs, digestValuesInputs, type InputStore } from "./input_digest.ts";
export { selectFileSettings } from "./file_settings.ts";
export { ignoresOverlay, overlayIgnoredGeneration } from "./ignored_overlay.ts";
export { listArtifact } from "./read_cache.ts";
export { listValuesPaths } from "./values_files.ts";
export { decodeEntry } from "./text_encoding.ts";
export { createRenderRedactor, hasSecretInputs, loadRedactor, loadRenderFacts } from "./secret_redactor.ts";
export { type ChartValues, SecretTexts } from "./secret_texts.ts";
export {
  describeDependency,
  getDependencyKey,
  isMovingRemote,
  type MissingDependency,
  readMissingDependencies,
} from "./missing_dependencies.ts";
export { MissingDependencyCache } from "./missing_dependency_cache.ts";
export { MissingRemoteError } from "./localizer.ts";
export { findRemotes, getRemoteSettings, type RemoteSettings } from "./remote_finder.ts";
export { type FetchedRemote, getDownloadPath, mountRemotes } from "./remote_mounts.ts";
export { isCommit, parseGitUrl, parseRemote, toGitDependency } from "./remote_url.ts";
export { RenderGate, type RenderMeter } from "./render_gate.ts";
export { overlapsTargetPath } from "./target_path.ts";
