/** Turns a render job into objects. @module */
import { gunzipSync } from "node:zlib";
import { unlessRejected } from "../../base/errors/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import { rendersSecrets } from "../../api/mod.ts";
import { equalJson, parseJson, stringifyJson } from "../../base/json/mod.ts";
import { tryDecodeText } from "../../base/text/mod.ts";
import { createRedactor } from "../../masking/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { findArgoDifferences, findIgnoredNulls, isExcluded } from "./argocd/objects.ts";
import { objectId, parseChartOutput, withoutDuplicates } from "./helm/chart.ts";
import { addDocument, type LocatedObject, readObjects } from "./common/documents.ts";
import {
  EngineError,
  EngineFailure,
  type EngineFile,
  type HelmOutput,
  isEncodingError,
  type KustomizeJob,
  omitAnchorNames,
  RejectedValuesError,
} from "./engine/mod.ts";
import {
  createFileError,
  createProblem,
  MAX_PROBLEMS,
  redactProblem,
  RenderError,
  type RenderProblem,
} from "./common/error.ts";
import { findMissingTests, findUnmatchedImages } from "./job/ignored_settings.ts";
import { normalizeImageName } from "./images/image_name.ts";
import { replaceImages } from "./images/replace_images.ts";
import type { ChartJob, RenderJob } from "./job/job.ts";
import { shortenJsonnetError } from "./jsonnet/jsonnet.ts";
import { createCounterpartFinder, type EarlierObject, type GeneratedKey, type Sample } from "./helm/keep_generated.ts";
import { type KeptValues, preserveValues } from "./helm/preserve_values.ts";
import { reprintObjects } from "./reprint_objects.ts";
import { findMisplacedObjects, isChartFile, selectDocuments } from "./kustomize/kustomize_charts.ts";
import { findUnmatchedPatches } from "./job/unmatched_patches.ts";
import { finishObjects, type RenderResult } from "./manifests/manifests.ts";
import { RENDERED_OBJECTS, SOURCE_DIR } from "./kustomize/overlay.ts";
import { type ChartPass, type RenderTools, runChart, runChartOffline } from "./run_chart.ts";
import { substituteObjects } from "./substitute/mod.ts";
import { MAX_SOURCE_BYTES } from "./files/source_files.ts";
import { findEncodingProblems } from "./common/text_encoding.ts";
import { stabilizeTestNames } from "./helm/test_names.ts";
import { enableTest } from "./annotations/hooks.ts";
import { explainRejectedValues, ValuesSyntaxError } from "./helm/values_syntax.ts";
import { own, words } from "./wording.ts";

/** Objects as the files, Helm or Kustomize produce them, each with its location. */
interface RenderedObjects {
  objects: LocatedObject[];
  /** A chart's hooks. After `render.kustomize`, only those that share a name with another object. */
  hooks: LocatedObject[];
  /** Warnings for the user. */
  notes: RenderProblem[];
  /** False if a chart generates values, so that another render has different objects. */
  isDeterministic: boolean;
  /** The engine's output for each chart. */
  outputs: HelmOutput[];
  /**
   * Whether the render has reproduced the bug by which Argo CD or Flux alters line breaks in folded YAML scalars (`>`).
   * That applies only to a Release that was converted from one of these tools.
   */
  hasReprinted?: boolean | undefined;
}

/** The objects of a Release, including hooks and prerequisites. */
export interface RenderedRelease
  extends Pick<RenderedObjects, "notes" | "isDeterministic" | "outputs" | "hasReprinted"> {
  objects: Unstructured[];
  /** Whether the chart called `lookup` or earlier generated values were preserved. */
  dependsOnTarget: boolean;
  /** Whether the chart called `lookup` for Secrets. */
  looksUpSecrets: boolean;
  /** The keys in Secrets' data that hold a generated value, such as a random password, which later upgrades keep. */
  keptKeys: readonly GeneratedKey[];
}

interface ReleaseTools extends RenderTools {
  /** If set, generated values are taken from the earlier version of each object. */
  earlier?: EarlierObject | undefined;
  /**
   * Which generated values, such as random passwords, are copied from the objects that `earlier` returns.
   * @default "All"
   */
  keeps?: KeptValues | undefined;
  /**
   * Returns the objects of the last Render. Set it to reproduce `helm.keepGenerated` of Convoy 0.1.0, which copied each
   * generated field and checksum unchanged from those objects.
   */
  previous?: () => Promise<readonly Unstructured[] | undefined>;
}

/**
 * Renders as `kubectl`, Helm and `kustomize build` do, and substitutes variables and followed images in the result.
 * @throws RenderError with all problems
 */
export async function renderObjects(job: RenderJob, tools: RenderTools): Promise<RenderedObjects> {
  return await withMaskedErrors(job, tools, async () => {
    const { objects: allObjects, hooks: allHooks, notes: found, ...rest } = await renderFiles(job, tools);
    const { variables, settings } = job;
    const isKept = ({ object }: LocatedObject): boolean => !isExcluded(settings, object);
    const { objects, hasReprinted } = reprintObjects(job, allObjects.filter(isKept), rest.outputs);
    const hooks = allHooks.filter(isKept);
    if (settings.argocd) found.push(...findArgoDifferences([...objects, ...hooks].map(({ object }) => object)));
    const overlay = job.type === "Kustomize" || job.postRender ? settings.kustomize : undefined;
    const unmatched = findUnmatchedImages(overlay, [...objects, ...hooks].map(({ object }) => object));
    const substitute = (located: LocatedObject[]) =>
      variables ? substituteObjects(located, variables, settings.substitute?.strict ?? true, job.unreadable) : located;
    const substituted = substitute(objects);
    const replaced = replaceImages([...substituted, ...substitute(hooks)], job.images, job.imagePolicies);
    return {
      ...rest,
      hasReprinted,
      objects: replaced.objects.slice(0, substituted.length),
      hooks: replaced.objects.slice(substituted.length),
      notes: maskAll(job, tools, [...job.notes, ...unmatched, ...replaced.notes, ...found]),
    };
  });
}

/**
 * Like {@link renderObjects}, and adds the Release's namespace, common labels and common annotations.
 * @throws RenderError also for conflicting duplicates and invalid hook annotations
 */
export async function renderJob(job: RenderJob, tools: ReleaseTools): Promise<RenderedRelease> {
  const previous = job.settings.helm?.keepGenerated ? await tools.previous?.() : undefined;
  const findPrevious = previous && createCounterpartFinder(previous);
  const earlier: EarlierObject | undefined = findPrevious ? async (o) => findPrevious(o) : tools.earlier;
  const render = async (replay?: RenderTools["replay"]) => {
    const rendered = await renderObjects(job, { ...tools, replay });
    const { objects, problems } = await finish(job, rendered, tools);
    const outputs = previous ? [] : rendered.outputs;
    const checksums = Object.assign({}, ...outputs.map(({ checksums }) => checksums));
    const sample: Sample = { objects, generated: outputs.flatMap(({ generated }) => generated), checksums };
    return { ...rendered, objects, sample, notes: [...rendered.notes, ...problems] };
  };
  const { objects, sample, notes, isDeterministic, outputs, hasReprinted } = await render();
  const preserved = earlier && !isDeterministic
    ? await preserveValues(sample, {
      earlier,
      keeps: tools.keeps ?? "All",
      setting: job.settings.helm?.keepGenerated,
      updatesInstallHooks: job.settings.argocd !== undefined,
      render: async (select) => (await render(select && outputs.map(({ generated }) => select(generated)))).sample,
    })
    : undefined;
  if (job.settings.argocd && job.settings.helm?.keepGenerated && !isDeterministic) {
    const message =
      "Convoy keeps the chart's generated values, whereas Argo CD generates new ones. Certificates are not renewed, " +
      "and a random annotation restarts no Pods";
    notes.push(createProblem("", 0, own(message)));
  }
  for (const field of preserved?.frozen ?? []) {
    const cause = own("Convoy cannot separate the generated value in it from the other changes");
    const message = words`${field} was not updated, because ${cause}: supply the generated value in the chart's values`;
    notes.push(createProblem("", 0, message));
  }
  return {
    objects: preserved ? preserved.objects : objects,
    notes: [...maskAll(job, tools, notes), ...findMissingTests(job.settings, objects)],
    outputs,
    isDeterministic,
    hasReprinted,
    keptKeys: preserved?.keys ?? [],
    looksUpSecrets: outputs.some(({ lookups }) => lookups.some(({ kind }) => kind === "Secret")),
    dependsOnTarget: Boolean(preserved?.hasEarlier || (job.type === "Helm" && outputs[0]?.lookups.length)),
  };
}

/** Whether a chart that was rendered with one `.Release.Revision` has the same objects and notes with another. */
export function holdsForRevision({ outputs }: RenderedRelease, from: number, to: number): boolean {
  if (from === to) return true;
  const { reads } = outputs[0]!;
  return !reads.revision && (!reads.isUpgrade || (from > 1 && to > 1));
}

/** See {@link runChartOffline}. @throws RenderError if the chart cannot be loaded */
export function renderOffline(job: ChartJob, tools: RenderTools): Promise<ChartPass> {
  return withMaskedErrors(job, tools, () => runHelm("Chart.yaml", job, () => runChartOffline(job, tools)));
}

async function renderFiles(job: RenderJob, tools: RenderTools): Promise<RenderedObjects> {
  if (job.type === "Helm") return await renderChart(job, tools);
  if (job.type === "Kustomize") return await build(job, job.job, tools);
  return await renderPlainFolder(job, tools);
}

async function renderPlainFolder(job: RenderJob & { type: "Manifests" }, tools: RenderTools): Promise<RenderedObjects> {
  const problems: RenderProblem[] = [];
  const notes: RenderProblem[] = [];
  const { jsonnet } = job;
  const files = job.files.map(({ path, data }) => ({ path, read: () => Promise.resolve(data) }));
  const objects = await readObjects(files, problems, notes, Boolean(job.settings.argocd));
  const evaluated = jsonnet
    ? await runEngine(job.folder, [], () => tools.engines.jsonnet(jsonnet, tools.limits), shortenJsonnetError)
    : [];
  for (const { path, data } of evaluated) {
    const result = parseJson(new TextDecoder().decode(data));
    for (const value of Array.isArray(result) ? result : [result]) {
      if (value !== null) addDocument(value, { file: path, line: 0 }, objects, problems);
    }
  }
  if (problems.length > 0) throw new RenderError(problems);
  // Argo CD deploys the last of several definitions.
  const unique = job.settings.argocd
    ? withoutDuplicates(objects, job.namespace, (copies) => copies.at(-1)!, notes)
    : objects;
  const rendered = { objects: unique, hooks: [], notes, outputs: [], isDeterministic: true };
  return job.postRender ? await postRender(job, job.postRender, rendered, tools) : rendered;
}

async function renderChart(job: ChartJob, tools: RenderTools): Promise<RenderedObjects> {
  const problems: RenderProblem[] = [];
  const notes: RenderProblem[] = [];
  const { includeCRDs = true, runTests = false } = job.settings.helm ?? {};
  const sampled = { ...job, job: { ...job.job, sampleHooks: runTests } };
  const output = stabilizeTestNames(await runHelm("Chart.yaml", job, () => runChart(sampled, tools)), job.job);
  const options = { includeCRDs, runTests, namespace: job.namespace };
  const { objects, hooks } = parseChartOutput(output, options, problems, notes);
  if (problems.length > 0) throw new RenderError(problems);
  // The generated values of tests that do not run have no effect.
  const deployed = new Set([...objects, ...hooks].map(({ file }) => file));
  const random = output.random.filter((file) => file === "" || deployed.has(file));
  notes.push(...chartNotes(output, tools).slice(0, MAX_PROBLEMS));
  if (job.settings.argocd) notes.push(...findIgnoredNulls(job.job, output));
  const rendered = { objects, hooks, notes, outputs: [output], isDeterministic: random.length === 0 };
  return job.postRender && deployed.size > 0 ? await postRender(job, job.postRender, rendered, tools) : rendered;
}

/** Passes rendered objects through Kustomize. As in Helm 4, that includes a chart's hooks. */
async function postRender(
  job: RenderJob,
  { files, path }: KustomizeJob,
  rendered: RenderedObjects,
  tools: RenderTools,
): Promise<RenderedObjects> {
  // Kustomize rejects two objects with the same name.
  const unique = new Map<string, LocatedObject>();
  const duplicates: LocatedObject[] = [];
  for (const located of [...rendered.objects, ...rendered.hooks]) {
    const first = unique.get(objectId(located.object));
    if (!first) unique.set(objectId(located.object), located);
    else if (!equalJson(first.object, located.object)) duplicates.push(located);
  }
  const text = [...unique.values()].map(({ object }) => stringifyJson(object)).join("\n---\n");
  const input = [...files, { path: RENDERED_OBJECTS, data: new TextEncoder().encode(text) }];
  const built = await build(job, { files: input, path }, {
    ...tools,
    replay: tools.replay?.slice(rendered.outputs.length),
  });
  const objects = built.objects.map((located) =>
    unique.get(objectId(located.object))?.isPrerequisite ? { ...located, isPrerequisite: true } : located
  );
  return {
    objects,
    hooks: duplicates,
    notes: [...rendered.notes, ...built.notes],
    isDeterministic: rendered.isDeterministic && built.isDeterministic,
    outputs: [...rendered.outputs, ...built.outputs],
  };
}

async function build(
  { folder, settings, namespace }: RenderJob,
  job: KustomizeJob,
  tools: RenderTools,
): Promise<RenderedObjects> {
  const objects: LocatedObject[] = [];
  const problems: RenderProblem[] = [];
  const { files, notes, ...charts } = await inflateCharts(job.files, settings, tools);
  const run = () => tools.engines.kustomize({ files, path: job.path }, tools.limits);
  // Errors show paths as they are in the source, also when Convoy added a kustomization on top.
  const { objects: built, warnings } = await runEngine(
    folder,
    job.files,
    run,
    (text) => text.replaceAll(`/${SOURCE_DIR}/`, "/"),
  );
  for (const object of built) addDocument(object, { file: folder, line: 0 }, objects, problems);
  if (problems.length > 0) throw new RenderError(problems);
  notes.push(...warnings.map((message) => createProblem(folder, 0, message)));
  if (!settings.overrideNamespace) notes.push(...findMisplacedObjects(job.files, files, objects, namespace));
  const probe = async (files: EngineFile[]) =>
    (await unlessRejected(EngineError, tools.engines.kustomize({ files, path: job.path }, tools.limits)))?.objects;
  notes.push(
    ...await findUnmatchedPatches(
      settings.kustomize,
      { files, path: job.path },
      objects.map(({ object }) => object),
      probe,
    ),
  );
  return { objects, hooks: [], notes, ...charts };
}

/** Fills in the objects of `helmCharts`. As in `kustomize build`, the charts cannot read the cluster. */
async function inflateCharts(
  inputs: readonly EngineFile[],
  settings: RenderJob["settings"],
  { engines, limits, replay }: RenderTools,
): Promise<{ files: EngineFile[] } & Omit<RenderedObjects, "objects" | "hooks">> {
  const files: EngineFile[] = inputs.filter((file) => !isChartFile(file));
  const notes: RenderProblem[] = [];
  const outputs: HelmOutput[] = [];
  let isDeterministic = true;
  let bytes = 0;
  for (const { path, chart: { entry, file, folder, job } } of inputs.filter(isChartFile)) {
    const label = `${file}: chart ${entry.name}`;
    const replayed = replay && { replay: replay[outputs.length] ?? [] };
    const run = () => engines.helm({ ...job, ...replayed, sampleHooks: settings.helm?.runTests ?? false }, limits);
    const output = stabilizeTestNames(await runHelm(label, { folder, job }, run), job);
    const documents = selectDocuments(output, entry);
    const data = new TextEncoder().encode(documents.map(({ text }) => text).join("\n---\n"));
    if ((bytes += data.length) > MAX_SOURCE_BYTES) {
      throw createFileError(
        label,
        words`the charts' output exceeds the limit of ${MAX_SOURCE_BYTES / 2 ** 20} MiB; split the Release`,
      );
    }
    files.push({ path, data });
    outputs.push(output);
    const random = output.random.filter((template) =>
      template === "" || documents.some(({ path }) => path === template)
    );
    isDeterministic &&= random.length === 0;
    notes.push(...chartNotes(output, { engines }, label));
  }
  return { files, notes, outputs, isDeterministic };
}

function finish(job: RenderJob, { objects, hooks }: RenderedObjects, tools: ReleaseTools): Promise<RenderResult> {
  const { commonLabels, commonAnnotations, overrideNamespace = false } = job.settings;
  let all = [...objects, ...hooks];
  if (job.settings.helm?.runTests) all = all.map((located) => ({ ...located, object: enableTest(located.object) }));
  return withMaskedErrors(job, tools, async () =>
    finishObjects(all, {
      targetNamespace: job.namespace,
      overrideNamespace,
      ...(commonLabels ? { commonLabels } : {}),
      ...(commonAnnotations ? { commonAnnotations } : {}),
    }));
}

/** Removes Secret data from a RenderError. An EngineError is dropped as its cause, because it holds the unmasked text. */
async function withMaskedErrors<T>(job: RenderJob, tools: RenderTools, run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof RenderError) || error instanceof ValuesSyntaxError) throw error;
    const { problems, cause } = error;
    throw new RenderError(maskAll(job, tools, problems), cause instanceof EngineError ? {} : { cause });
  }
}

function maskAll(job: RenderJob, { reader }: RenderTools, problems: readonly RenderProblem[]): RenderProblem[] {
  if (problems.length === 0) return [];
  const secrets = [...job.secrets, ...reader?.secrets ?? []];
  const hasSecretInputs = secrets.length > 0 || rendersSecrets({ spec: { render: job.settings } });
  const redact = createRedactor({ hasSecretInputs, secrets, publicTexts: () => listSources(job) });
  return problems.slice(0, MAX_PROBLEMS).map((problem) => redactProblem(problem, redact));
}

/** Whether the job runs Helm, also for the `helmCharts` of a kustomization. Only Helm generates values. */
export function hasCharts(job: RenderJob): boolean {
  if (job.type === "Helm") return true;
  return (job.type === "Kustomize" ? job.job : job.postRender)?.files.some(isChartFile) ?? false;
}

/** Yields the settings, paths and files of a job. An error may show their words, such as the text of a `fail`. */
export function* listSources(job: RenderJob): Generator<string> {
  yield* listSettings(job);
  for (const file of listSourceFiles(job)) yield* file;
}

export function* listSettings(job: RenderJob): Generator<string> {
  yield `${job.namespace} ${job.type === "Helm" ? job.job.releaseName : ""} ${stringifyJson(job.settings)}`;
  if (job.images) yield job.images.map((one) => `${stringifyJson(one)} ${normalizeImageName(one.image)}`).join(" ");
}

/** Yields the files of a job. The text of a `.tgz` file is that of its tar archive. */
export function* listSourceFiles(job: RenderJob): Generator<[path: string, text: string]> {
  const own = job.type === "Manifests" ? [...job.files, ...job.jsonnet?.files ?? []] : job.job.files;
  const files = [...own, ...job.type === "Kustomize" ? [] : job.postRender?.files ?? []];
  for (const file of [...files, ...files.filter(isChartFile).flatMap(({ chart }) => chart.job.files)]) {
    yield [file.path, decodeSourceFile(file)];
  }
}

/** Returns a file's content as text to search in. A `.tgz` is decompressed, and binary data is decoded as UTF-8. */
export function decodeSourceFile({ path, data }: EngineFile): string {
  try {
    if (path.endsWith(".tgz")) return new TextDecoder().decode(gunzipSync(data, { maxOutputLength: MAX_SOURCE_BYTES }));
    return tryDecodeText(data) ?? new TextDecoder().decode(data);
  } catch {
    return "";
  }
}

const TEXT_FILE = /\.(ya?ml|json|tpl|env)$/i;

/** Runs an engine and reports its error as a problem of `file`. */
async function runEngine<T>(
  file: string,
  inputs: readonly EngineFile[],
  run: () => Promise<T>,
  reword = (text: string) => text,
): Promise<T> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof EngineError) && !(error instanceof EngineFailure)) throw error;
    if (error instanceof EngineFailure && error.kind === "Closed") throw error;
    // The engines' errors for a wrong encoding do not name the encoding, and often not the file.
    const suspects = isEncodingError(error.message) ? inputs.filter(({ path }) => TEXT_FILE.test(path)) : [];
    const causes = suspects.flatMap(({ path, data }) => findEncodingProblems(reword(`/${path}`).slice(1), data));
    throw new RenderError([...causes, createProblem(file, 0, reword(omitAnchorNames(error.message)))], {
      cause: error,
    });
  }
}

/** Like {@link runEngine}, but reports invalid values as a problem of their own file. */
function runHelm<T>(
  file: string,
  { folder, job }: Pick<ChartJob, "folder" | "job">,
  run: () => Promise<T>,
): Promise<T> {
  return runEngine(file, job.files, () =>
    run().catch((error) => {
      throw error instanceof RejectedValuesError ? explainRejectedValues(error, folder) : error;
    }));
}

function chartNotes({ warnings, lookups }: HelmOutput, tools: RenderTools, chart = "Chart.yaml"): RenderProblem[] {
  const notes = warnings.map((message) => createProblem(chart, 0, message));
  if (!tools.reader && lookups.length > 0) {
    const shown = formatNames(lookups.map((l) => `${l.apiVersion}/${l.kind}/${l.namespace}/${l.name}`), 3);
    notes.push(createProblem(chart, 0, words`lookup finds nothing without a cluster (${shown})`));
  }
  return notes;
}

/** A timeout or a crash of the engine shows nothing about the chart, so it is not ignored. */
export function ignoreRenderError(error: unknown): undefined {
  if (!(error instanceof RenderError) || error.cause instanceof EngineFailure) throw error;
  return undefined;
}
