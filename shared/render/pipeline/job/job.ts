/** Builds a render job, which holds all inputs of a render and their digest. @module */
import { createHash } from "node:crypto";
import { sha256 } from "../../artifact/mod.ts";
import { isHubOnly, type Release, type ReleaseSpec } from "../../../api/mod.ts";
import type { SelectedImage } from "../../../api/state/mod.ts";
import { listAssignments } from "../images/assignments.ts";
import { canonicalJson, stringifyJson } from "../../../base/json/mod.ts";
import type { Source } from "../argocd/override_file.ts";
import { getReleaseName, resolveSource } from "../argocd/source.ts";
import { isChartFile } from "../kustomize/kustomize_charts.ts";
import { formatNames } from "../../../base/format/mod.ts";
import { collectFiles, type PlainFolder } from "./collect_files.ts";
import type { DecryptionKeys } from "../../sops/mod.ts";
import { Decryptor } from "../secrets/decryption.ts";
import type { EngineFile, HelmJob, KustomizeJob } from "../engine/contract.ts";
import { createFileError, redactProblem, RenderError, type RenderProblem } from "../common/error.ts";
import { findIgnoredSettings } from "./ignored_settings.ts";
import { mayHaveFolded } from "../kustomize/folded_scalars.ts";
import { ignoresOverlay } from "../kustomize/ignored_overlay.ts";
import { cleanPath, type SourceFiles } from "../files/source_files.ts";
import { mergeVariables, substituteValues, type Variable } from "../substitute/mod.ts";
import { type ChartValues, SecretTexts } from "../secrets/secret_texts.ts";
import { overrideValue, resolveTargetPaths } from "../helm/target_path.ts";
import { withoutValuesRepository } from "../helm/values_files.ts";
import { type ChartOrigin, findStaleDependencies, type StaleDependency } from "./stale_dependencies.ts";
import { resolveEntryValues } from "../secrets/entry_values.ts";
import { createRedactor } from "../../../masking/mod.ts";

export type RenderSettings = Partial<ReleaseSpec["render"]>;

/** The target cluster's properties that a chart reads from `.Capabilities`. */
export type Capabilities = Pick<HelmJob, "kubeVersion" | "apiVersions" | "moreApiVersions">;

/** The inputs of a render other than files and settings. */
export interface RenderContext extends ChartOrigin, DecryptionKeys {
  /** The Helm release name to use if `helm.releaseName` is unset. */
  releaseName: string;
  /** The namespace to use if `targetNamespace` is unset. @default "default" */
  namespace?: string;
  /** The values from `helm.valuesFrom`. Later entries take precedence, and `helm.values` overrides them all. */
  values?: readonly ChartValues[];
  /** The files of `helm.valuesRepository`. */
  valuesRepository?: Pick<SourceFiles, "file"> | undefined;
  /**
   * The variables from `substitute.variablesFrom`. Later entries take precedence, and `substitute.variables` overrides
   * them all.
   */
  variables?: readonly Variable[];
  /** The selections of `spec.images`. They take precedence over all values and variables. */
  images?: readonly SelectedImage[] | undefined;
  /** The entries of `spec.images`. They match the selections to the tags in the manifests, and are in no digest. */
  imagePolicies?: ReleaseSpec["images"];
  /** Loads the cluster's capabilities. Called only if the chart may use them. If unset, Helm's defaults apply. */
  capabilities?: () => Promise<Capabilities>;
  /** The rollout number, which determines `.Release.Revision`, `IsInstall` and `IsUpgrade`. @default 1 */
  rollout?: number;
  /** Whether to render the first rollout as an upgrade. @default false */
  isUpgrade?: boolean;
  /** Whether plain manifests are rendered without `render.kustomize`, as earlier versions did. @default false */
  ignoresOverlay?: boolean;
  /**
   * The kind of the Argo CD or Flux object that the Release was converted from. If set, the render reproduces a bug of
   * that tool, which adds or removes line breaks in some folded YAML scalars (`>`).
   */
  convertedKind?: string | undefined;
  /** Whether the Release has `observeOnly`, and so applies nothing. @default false */
  isObserving?: boolean | undefined;
}

/** Returns the part of the context that follows from the Release itself. */
export function getRenderDefaults(
  release: Release,
): Pick<
  RenderContext,
  "releaseName" | "namespace" | "ignoresOverlay" | "imagePolicies" | "isPublished" | "convertedKind" | "isObserving"
> {
  const { name, namespace = "default" } = release.metadata;
  return {
    releaseName: name,
    namespace: isHubOnly(release) ? namespace : "default",
    ignoresOverlay: ignoresOverlay(release),
    imagePolicies: release.spec.images,
    isPublished: !release.spec.source.git,
    convertedKind: release.spec.convertedFrom?.kind,
    isObserving: release.spec.observeOnly,
  };
}

interface CommonJob {
  folder: string;
  settings: RenderSettings;
  namespace: string;
  /** The values for `${NAME}` substitution, or undefined if substitution is disabled. */
  variables: ReadonlyMap<string, string> | undefined;
  images: readonly SelectedImage[] | undefined;
  /**
   * Set if the render may alter the line breaks of folded YAML scalars (`>`), as Argo CD or Flux does. The field's only
   * purpose is to change the job's digest, so that manifests stored by Convoy 0.5.0 are rendered again.
   */
  reprintsFolded?: true;
}

/** The prepared inputs of a render. The digest covers all inputs except lookups and generated values. */
export type RenderJob =
  & CommonJob
  & Pick<RenderContext, "imagePolicies" | "convertedKind">
  & {
    digest: string;
    /** Warnings about files and settings that have no effect. */
    notes: readonly RenderProblem[];
    /** The entries of `notes` that warn about a committed chart dependency of the wrong version. */
    staleDependencies?: readonly StaleDependency[];
    /** The values from Secrets and encrypted files, which must be redacted from messages. */
    secrets: SecretTexts;
    /** The files, values and variables, without anything that was decrypted or read from a Secret. */
    plainInputs: readonly (EngineFile | string)[];
    /** The problems of variables whose values are not text, by name. */
    unreadable: ReadonlyMap<string, string | undefined>;
    /** What the next render of a following root, or of a chart with `expectsNewVersion`, needs to know of this one. */
    outlines?: string | undefined;
  }
  & (
    | ({ type: "Manifests" } & Omit<PlainFolder, "notes">)
    | { type: "Kustomize"; job: KustomizeJob }
    | {
      type: "Helm";
      job: HelmJob;
      /** Whether the digest covers the revision. A search of the text decides this, because no engine has run yet. */
      mentionsRevision: boolean;
      /** Whether the chart may read `.Release.Revision`, `IsInstall` or `IsUpgrade`. Its output shows whether it did. */
      isPerRollout: boolean;
      /** Like `digest`, but independent of the revision, the capabilities and the chart's location. */
      sourceDigest: string;
      /** The Kustomize job that post-renders the chart. The chart's objects are added to it later. */
      postRender: KustomizeJob | undefined;
    }
  );

export type ChartJob = RenderJob & { type: "Helm" };

/**
 * Creates the render job for a directory. Reads only the files that it needs, which can be anywhere in the source.
 * @throws RenderError if a required file is missing
 */
export async function prepareRender(
  files: SourceFiles,
  folder: string,
  settings: RenderSettings,
  context: RenderContext,
): Promise<RenderJob> {
  const secrets = new SecretTexts();
  try {
    const { settings: resolved, variables } = resolveEntryValues(settings, context.variables, secrets);
    return await createJob(files, folder, resolved, { ...context, ...variables && { variables } }, secrets);
  } catch (error) {
    // Callers handle the subclasses by their type.
    if (!(error instanceof RenderError) || error.constructor !== RenderError) throw error;
    // No template has run yet, so a search finds every value.
    const redact = createRedactor({ hasSecretInputs: false, secrets });
    const problems = error.problems.map((problem) => redactProblem(problem, redact));
    throw new RenderError(problems, { cause: error.cause });
  }
}

async function createJob(
  files: SourceFiles,
  folder: string,
  written: RenderSettings,
  context: RenderContext,
  secrets: SecretTexts,
): Promise<RenderJob> {
  if (written.convert) {
    throw createFileError(folder, "render.convert works only in the Release controller and in plans: use convoy plan");
  }
  const path = cleanPath(folder);
  const { settings, parameters, notes } = await resolveSource(files, path, written);
  if (settings.argocd) context = { ...context, ...pinCapabilities(settings.argocd, context.capabilities) };
  const namespace = settings.targetNamespace ?? context.namespace ?? "default";
  const decryption = new Decryptor(context, secrets);
  secrets.addValues(context.values ?? []);
  const resolved = settings.substitute && resolveVariables(settings.substitute, context, secrets);
  const isForValues = settings.substitute?.target === "Values";
  const variables = isForValues ? undefined : resolved;
  const { images } = context;
  const common: CommonJob = {
    folder: path || ".",
    settings: withoutValuesRepository(settings),
    namespace,
    variables,
    images,
  };
  const unreadable = new Map(context.variables?.map(({ name, problem }) => [name, problem]));
  for (const name of Object.keys(settings.substitute?.variables ?? {})) unreadable.delete(name);
  for (const { name } of listAssignments(images, "variable")) unreadable.delete(name);
  const collected = await collectFiles(files, path, settings, { ...context, decryption });
  const { type } = collected;
  const staleDependencies = await findStaleDependencies(files, path, collected, context);
  notes.unshift(...staleDependencies);
  notes.push(...findIgnoredSettings(written, collected), ...type === "Manifests" ? collected.notes : []);
  const { plainInputs } = decryption;
  for (const { value, isSecret } of context.variables ?? []) if (!isSecret) plainInputs.push(value);
  const { imagePolicies, convertedKind } = context;
  const base = { ...common, secrets, plainInputs, unreadable, notes, staleDependencies, imagePolicies, convertedKind };
  // Convoy 0.5.0 did not alter folded YAML scalars (`>`) as Argo CD and Flux do. Change the job's digest, so that
  // manifests stored by that version are rendered again. Do so only if the Release has `observeOnly`, because the new
  // manifests would otherwise be deployed.
  const versioned = (read: readonly EngineFile[]): CommonJob =>
    convertedKind && context.isObserving && mayHaveFolded(read) ? { ...common, reprintsFolded: true } : common;
  if (type === "Manifests") {
    const read = [...collected.files, ...collected.jsonnet?.files ?? [], ...collected.postRender?.files ?? []];
    const digest = computeDigest(type, versioned(read), read, collected.jsonnet?.paths);
    return { ...collected, digest, ...base };
  }
  if (type === "Kustomize") {
    const { job, capabilities } = settings.argocd
      ? await withCapabilities(collected.job, context)
      : { job: collected.job };
    return { type, job, digest: computeDigest(type, versioned(job.files), job.files, capabilities), ...base };
  }
  const { postRender } = collected;
  const helm = resolved && isForValues ? substituteValues(settings, resolved, unreadable) : settings.helm;
  const job = await createHelmJob(collected.chart, { ...settings, helm }, namespace, parameters, {
    ...context,
    values: await decryption.decryptValues([...collected.values, ...context.values ?? []]),
  });
  const sourceDigest = computeDigest(
    type,
    { ...common, folder: "" },
    job.files.toSorted((a, b) => a.path < b.path ? -1 : 1),
    {
      releaseName: job.releaseName,
      values: job.values.map(({ text }) => text),
      // The first file is the generated kustomization, which contains paths.
      components: postRender?.files.slice(1).map(({ data }) => sha256(data)).sort(),
    },
  );
  const mentionsRevision = !settings.argocd &&
    searchTemplates(job.files, job.values, /\b(IsInstall|IsUpgrade|Revision)\b/);
  // `tpl` can run any file, and a template can pass `.Release` on as a whole.
  const isPerRollout = mentionsRevision ||
    !settings.argocd &&
      job.files.some(({ data }) => /\.Release\b(?!\.(Name|Service))/.test(new TextDecoder().decode(data)));
  const chart = { type, digest: "", ...base, job, mentionsRevision, isPerRollout, sourceDigest, postRender };
  return atRevision(chart, context.rollout ?? 1, context.isUpgrade);
}

/** Returns the job for another `.Release.Revision`. By default, revision 1 is an install. */
export function atRevision<T extends RenderJob>(job: T, revision: number, isUpgrade: boolean = revision > 1): T {
  if (job.type !== "Helm") return job;
  const { folder, settings, namespace, variables, images, postRender } = job;
  // Argo CD runs `helm template`, which always renders a first install.
  if (settings.argocd) [revision, isUpgrade] = [1, false];
  const { files, revision: _revision, isUpgrade: _isUpgrade, ...rest } = job.job;
  const head = job.mentionsRevision ? { ...rest, revision, isUpgrade } : rest;
  const digest = computeDigest(
    "Helm",
    { folder, settings, namespace, variables, images },
    [...files, ...postRender?.files ?? []],
    head,
  );
  return { ...job, digest, job: { ...job.job, revision, isUpgrade } };
}

/** Returns undefined if nothing is substituted. @throws RenderError if a required variable is not set */
function resolveVariables(
  { variables: inline = {}, strategy, required = [] }: NonNullable<RenderSettings["substitute"]>,
  { variables = [], images }: RenderContext,
  secrets: SecretTexts,
): ReadonlyMap<string, string> | undefined {
  for (const { value } of variables.filter(({ isSecret }) => isSecret)) {
    secrets.add([value, value.replaceAll("\n", "")]);
    // A substituted value is parsed as YAML, which removes its quotes.
    secrets.addYaml(value);
  }
  const merged = mergeVariables([
    ...variables,
    ...Object.entries(inline).map(([name, value]) => ({ name, value })),
    ...listAssignments(images, "variable"),
  ]);
  if (merged.size === 0 && strategy === "WithVariables") return undefined;
  const unset = required.filter((name) => !merged.has(name));
  if (unset.length === 0) return merged;
  const problem = `the required variable ${
    formatNames(unset, 5)
  } is not set: set it, or correct its name where it is used`;
  throw createFileError("spec.render.substitute", problem);
}

async function createHelmJob(
  files: readonly EngineFile[],
  settings: RenderSettings,
  namespace: string,
  parameters: Source["parameters"],
  context: RenderContext,
): Promise<HelmJob> {
  const { argocd } = settings;
  const { releaseName = argocd ? getReleaseName(argocd.application) : context.releaseName, values: inline } =
    settings.helm ?? {};
  const values = resolveTargetPaths(
    context.values ?? [],
    inline && { name: "spec.render.helm.values", text: stringifyJson(inline) },
  );
  for (const { file, name, value } of parameters) values.push(overrideValue(values, name, value, file));
  for (const { name, value } of listAssignments(context.images, "value")) {
    values.push(overrideValue(values, name, value, "spec.images"));
  }
  const usesCapabilities = context.capabilities !== undefined &&
    searchTemplates(files, values, USES_CAPABILITIES);
  return {
    files,
    releaseName,
    namespace,
    values: values.map(({ name, text }) => ({ name, text })),
    ...(usesCapabilities ? await context.capabilities!() : {}),
  };
}

/** Replaces the cluster's capabilities with those that the Application sets. */
function pinCapabilities(
  { kubeVersion, apiVersions }: NonNullable<RenderSettings["argocd"]>,
  load: RenderContext["capabilities"],
): Pick<RenderContext, "capabilities"> {
  if (!kubeVersion && !apiVersions) return {};
  return {
    capabilities: async () => {
      const { apiVersions: served, ...cluster } = await load?.() ?? {};
      const versions = apiVersions ? { moreApiVersions: apiVersions } : served && { apiVersions: served };
      return { ...cluster, ...kubeVersion && { kubeVersion }, ...versions };
    },
  };
}

/** Argo CD passes the cluster's capabilities to the charts of a kustomization, in place of their own settings. */
async function withCapabilities(
  job: KustomizeJob,
  context: RenderContext,
): Promise<{ job: KustomizeJob; capabilities?: Capabilities }> {
  const charts = job.files.filter(isChartFile).map(({ chart }) => chart.job);
  if (!context.capabilities || !charts.some(({ files, values }) => searchTemplates(files, values, USES_CAPABILITIES))) {
    return { job };
  }
  const capabilities = await context.capabilities();
  const files = job.files.map((file) =>
    isChartFile(file)
      ? { ...file, chart: { ...file.chart, job: { ...file.chart.job, moreApiVersions: [], ...capabilities } } }
      : file
  );
  return { job: { ...job, files }, capabilities };
}

const USES_CAPABILITIES = /\bCapabilities\b|^kubeVersion:/m;

/** Searches the templates and the values, which `tpl` can execute. A packaged subchart is assumed to match. */
function searchTemplates(files: readonly EngineFile[], values: readonly ChartValues[], pattern: RegExp): boolean {
  if (files.some(({ path }) => path.endsWith(".tgz")) || values.some(({ text }) => pattern.test(text))) return true;
  return files.filter(({ path }) => /(^|\/)(templates\/.*|values\.yaml|Chart\.yaml)$/.test(path))
    .some(({ data }) => pattern.test(new TextDecoder().decode(data)));
}

/** Part of the digests in stored Renders. Changing it, or what a digest covers, renders every Release again. */
const DIGEST_VERSION = 2;

function computeDigest(
  type: RenderJob["type"],
  { variables, images, ...common }: CommonJob,
  files: readonly EngineFile[],
  rest?: object,
): string {
  const head = {
    type,
    rest,
    ...common,
    ...images && { images },
    ...(variables ? { variables: [...variables].sort() } : {}),
  };
  const hash = createHash("sha256").update(canonicalJson([DIGEST_VERSION, head]));
  for (const { path, data } of files) hash.update(`\0${path}\0${data.length}\0`).update(data);
  return hash.digest("hex");
}
