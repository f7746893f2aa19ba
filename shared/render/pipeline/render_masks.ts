/** Connects the masks to render jobs and stored Renders. @module */
import { GROUP, type Release, rendersSecrets, toRenderName } from "../../api/mod.ts";
import {
  type ChartInfo,
  createRenderRedactor,
  Mask,
  maskChartInfo,
  recordHiddenSpans,
  recordLookupSpans,
  type Redact,
  type RedactorOptions,
  type RenderFacts,
  UNKNOWN_RENDER,
} from "../../masking/mod.ts";
import type { KubeClient, Unstructured } from "../../kube/client/mod.ts";
import type { ResolvedRender } from "./job_renderer.ts";
import type { RenderJob } from "./job/job.ts";
import { decodeSourceFile, hasCharts, listSettings } from "./render.ts";
import { readChartVersion } from "./versions/chart_version.ts";
import { listPublicImages } from "./versions/public_images.ts";
import type { TargetReader } from "./helm/target_reader.ts";
import { tryGetRender } from "./store/store.ts";
import type { HelmOutput } from "./engine/mod.ts";
import { type JsonObject, parseJson } from "../../base/json/mod.ts";

/** Adds the record of the text that masks hide. It affects neither the Render's name nor its objects. */
export function withHiddenSpans(
  rendered: ResolvedRender,
  job: RenderJob,
  reader: TargetReader,
): ResolvedRender & { hiddenSpans: string } {
  const { objects, lookedUpSecrets, digests, rollout } = rendered;
  const hiddenSpans = recordHiddenSpans(objects, {
    secrets: [...job.secrets.listAll(), ...lookedUpSecrets ?? []],
    lookedUp: lookedUpSecrets ? reader.secrets : [],
    hasUnknownText: readsSecrets(job) || hasCharts(job) && !digests?.pure,
    listPlainTexts: () => [`${rollout}`, ...listPlainTexts(job)],
  });
  return { ...rendered, hiddenSpans, lookupSpans: lookedUpSecrets && recordLookupSpans(objects, reader.secrets) };
}

/** Returns the record for objects that were rendered with placeholders. Only the source can have put Secret data in them. */
export function recordSourceSecrets(objects: readonly Unstructured[], job: RenderJob): string {
  const listTexts = (): string[] => [...listPlainTexts(job), ...job.secrets];
  return recordHiddenSpans(objects, { secrets: [], hasUnknownText: false, listPlainTexts: listTexts });
}

/** Returns the masked values and notes of a chart that has rendered these objects. */
export function createChartInfo(
  { values, notes, generated, lookups }: HelmOutput,
  objects: readonly Unstructured[],
  job: RenderJob,
  reader?: TargetReader,
): ChartInfo {
  const secrets = job.secrets.listAll();
  return maskChartInfo({ values: parseJson(values) as JsonObject, notes }, objects, {
    secrets,
    lookedUp: reader?.secrets ?? [],
    hasUnknownText: readsSecrets(job) || generated.length + lookups.length > 0,
    listPlainTexts: () => listPlainTexts(job),
  });
}

/** Whether the job has secret inputs: a Secret, a decrypted file, or a ConfigMap whose data is treated as secret. */
function readsSecrets({ settings, secrets }: RenderJob): boolean {
  return rendersSecrets({ spec: { render: settings } }) || secrets.size > 0;
}

function* listPlainTexts(job: RenderJob): Generator<string> {
  const chart = readChartVersion(job);
  if (chart) yield `${chart.name}-${chart.version}`;
  if (job.type === "Helm") yield `${job.job.kubeVersion} ${job.job.apiVersions}`;
  yield* listSettings(job);
  yield GROUP;
  const programs = job.type === "Manifests" ? job.jsonnet?.files ?? [] : [];
  for (const input of [...job.plainInputs, ...programs]) {
    yield* typeof input === "string" ? [input] : [input.path, decodeSourceFile(input)];
  }
}

/** Returns the mask for a diff or a live object. Renders of earlier versions record only which of their images are plain. */
export function createMask(release: Release, renders: readonly RenderFacts[]): Mask {
  const images = renders.flatMap(({ renderRef = "", objects }) => listPublicImages(release, renderRef, objects));
  return new Mask(release, renders, images);
}

/** Loads the Render of an inventory entry or hook, and the one that was deployed before it if that is retained. */
export async function loadRenderFacts(client: KubeClient, release: Release, ref: string): Promise<RenderFacts[]> {
  const name = toRenderName(ref);
  // A live object's status may still quote the values of that Render.
  const previousName = release.status?.history?.findLast(({ renderRef }) => renderRef !== name)?.renderRef;
  const previous = previousName && await tryGetRender(client, release.metadata, previousName);
  return [await tryGetRender(client, release.metadata, name) ?? UNKNOWN_RENDER, ...previous ? [previous] : []];
}

/** Returns the redactor for text about an object of a stored Render. */
export async function loadRedactor(
  client: KubeClient,
  release: Release,
  renderRef: string,
  options?: RedactorOptions,
): Promise<Redact> {
  return createRenderRedactor(release, await loadRenderFacts(client, release, renderRef), options);
}
