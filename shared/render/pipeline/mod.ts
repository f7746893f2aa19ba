/** Renders source files into the objects of a Release and stores the result. @module */
export { type LocatedObject, type ManifestFile, separateDocuments, withListKind } from "./common/documents.ts";
export { createFileError, createProblem, describeProblem, RenderError, type RenderProblem } from "./common/error.ts";
export * from "./engine/mod.ts";
export {
  type Capabilities,
  getRenderDefaults,
  prepareRender,
  type RenderContext,
  type RenderJob,
  type RenderSettings,
} from "./job/job.ts";
export { finishObjects } from "./manifests/manifests.ts";
export { applyOrder, applyRank } from "./manifests/order.ts";
export { decodeSourceFile, hasCharts, listSourceFiles, listSources, renderJob, renderObjects } from "./render.ts";
export { definedKind, isPrerequisite, unmarkPrerequisite } from "./annotations/crds.ts";
export { parseHelmManifests, readNewestHelmRelease } from "./helm/application.ts";
export { type InstallState, installState, newestRender, nextRevision } from "./helm/install_state.ts";
export type { RenderContent, ResolveContext, ResolvedRender } from "./job_renderer.ts";
export { resolveRender } from "./resolve.ts";
export { createCounterpartFinder } from "./helm/keep_generated.ts";
export { type ReadLog, requireRead, TargetReader } from "./helm/target_reader.ts";
export {
  computeRenderRef,
  deleteRender,
  evictRender,
  getRender,
  limitRenderCache,
  putRender,
  putSharedRender,
  RenderStoreError,
  type StoredRender,
  tryGetRender,
} from "./store/store.ts";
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
  isPreRollbackHook,
  isSyncHook,
  nameHookPhase,
  type RolloutAction,
  RUN_ANNOTATION,
  runsToCompletion,
  selectManagedObjects,
  wasCreatedAsHook,
} from "./annotations/hooks.ts";
export { cleanPath, findFiles, ListedFiles, MAX_SOURCE_BYTES, type SourceFiles } from "./files/source_files.ts";
export { decodeVariable, Substitution, SubstitutionLimitError, type Variable } from "./substitute/mod.ts";
export {
  digestSourceInputs,
  digestValuesInputs,
  type InputStore,
  recordSourceReads,
  recordValuesReads,
} from "./job/input_digest.ts";
export { selectFileSettings } from "./job/file_settings.ts";
export { ignoresOverlay, overlayIgnoredGeneration } from "./kustomize/ignored_overlay.ts";
export { createScopeLookup } from "./manifests/scope.ts";
export { listArtifact, ReadMemo } from "./files/read_cache.ts";
export { listValuesPaths } from "./helm/values_files.ts";
export { decodeEntry } from "./common/text_encoding.ts";
export {
  encodeChartRecord,
  MAX_CHART_RECORD_LENGTH,
  readChartRecord,
  replaceChartRecord,
} from "./store/chart_record.ts";
export {
  createChartInfo,
  createMask,
  loadRedactor,
  loadRenderFacts,
  recordSourceSecrets,
  withHiddenSpans,
} from "./render_masks.ts";
export { describePublicImages, findPublicImageParts } from "./versions/public_images.ts";
export { readChartVersion } from "./versions/chart_version.ts";
export { type ChartValues, SecretTexts } from "./secrets/secret_texts.ts";
export {
  describeDependency,
  getDependencyKey,
  isMovingRemote,
  type MissingDependency,
  readMissingDependencies,
} from "./helm/missing_dependencies.ts";
export { MissingDependencyCache } from "./job/missing_dependency_cache.ts";
export { KUSTOMIZATION_NAMES } from "./kustomize/kustomization_file.ts";
export { editKustomization } from "./kustomize/edit.ts";
export { MissingRemoteError } from "./kustomize/localizer.ts";
export { findRemotes, getRemoteSettings, type RemoteSettings } from "./job/remote_finder.ts";
export { type FetchedRemote, getDownloadPath, mountRemotes } from "./kustomize/remote_mounts.ts";
export { isCommit, parseGitUrl, parseRemote, toGitDependency } from "./kustomize/remote_url.ts";
export { RenderGate, type RenderMeter } from "./files/render_gate.ts";
export { isValuePath, overlapsTargetPath } from "./helm/target_path.ts";
export { normalizeImageName } from "./images/image_name.ts";
export { isChartFile } from "./kustomize/kustomize_charts.ts";
export { secretData } from "./secrets/secret_data.ts";
export { replaceEntryValues } from "./secrets/entry_values.ts";
export { removeEscapes } from "./common/set_value.ts";
export { definesObject, type Definition, hasTemplates, listDefinitions } from "./files/manifest_files.ts";
export { findWaveAnnotation, getWave } from "./annotations/waves.ts";
export { keepLiveDigests } from "./manifests/config_digests.ts";
export { type ConfigRead, findRead, listChangedReads, readConfigs } from "./manifests/config_readers.ts";
export {
  type ClusterValue,
  decodeSecret,
  estimateClusterValues,
  identifySecret,
  keepClusterValues,
  readValue,
  type ValueReader,
} from "./secrets/cluster_values.ts";
export { type GeneratedSecret, listGeneratedSecrets } from "./secrets/generated_secrets.ts";
export { describeClient, listClaimUses } from "./secrets/claim_uses.ts";
export { findLastValues, getRemovedKeysName, selectGeneratedData, selectVersions } from "./helm/last_values.ts";
export { selectLastCopies } from "./store/last_copies.ts";
export { listNulls } from "./argocd/objects.ts";
export {
  expandBuildVariables,
  LONG_INTEGER,
  parseImageEntry,
  parseParameter,
  splitUnescaped,
} from "./argocd/syntax.ts";
export { withoutIgnored } from "./files/ignored_files.ts";
export { DELETE_PATCH } from "./job/unmatched_patches.ts";
export { keepFolds } from "./deployed_text.ts";
export { listFolded } from "./kustomize/folded_scalars.ts";
