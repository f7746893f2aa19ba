/**
 * Finds the chart and the images that Argo CD, Flux or another tool has deployed for a Release with `spec.observeOnly`.
 * The result goes into `status.versions.observed`.
 * @module
 */
import type { ObservedVersions, Release, ReleaseVersion } from "../../shared/api/mod.ts";
import { listImages } from "../../shared/api/preview/mod.ts";
import { parseChart } from "../../shared/api/state/mod.ts";
import { equalJson, stringifyJson } from "../../shared/base/json/mod.ts";
import type { Unstructured } from "../../shared/kube/client/mod.ts";
import { createRedactor, createRenderRedactor, hasSecretInputs, REDACTED } from "../../shared/masking/mod.ts";
import {
  describePublicImages,
  findPublicImageParts,
  selectManagedObjects,
  type StoredRender,
} from "../../shared/render/pipeline/mod.ts";
import type { LiveVersion } from "./cache.ts";
import type { EntryDrift } from "./condition.ts";

const CHART_LABEL = "helm.sh/chart";

/**
 * Returns the images and the chart label of a live object.
 * @param fields the paths at which the object differs from its manifest
 */
export function readLiveVersion(live: Unstructured, manifest: Unstructured, fields: readonly string[]): LiveVersion {
  // Take the chart label from the manifest unless the drift check reports it as different. Flux adds a suffix to the
  // live label, which would otherwise look like another chart version.
  const labeled = fields.includes("/metadata/labels/helm.sh~1chart") ? live : manifest;
  return { images: listImages([live]), chartLabel: labeled.metadata.labels?.[CHART_LABEL] };
}

/**
 * Returns the chart and the images that are running, and also the desired ones if they differ.
 * @param checked a drift result for every object of the desired Render (`status.next`). The results must come from this
 * process, because stored results lack the live images
 */
export function describeObservedVersions(
  release: Release,
  render: StoredRender,
  checked: readonly EntryDrift[],
): ObservedVersions {
  const { next, versions: { observed: previous } = {} } = release.status!;
  const { objects, hiddenSpans } = render;
  const found = checked.flatMap(({ finding }) => finding?.version ?? []);
  const rendered = listImages(selectManagedObjects(objects));
  const rank = (image: string): number => rendered.findIndex((one) => getName(one) === getName(image)) >>> 0;
  const live = [...new Set(found.flatMap(({ images }) => images))].sort((a, b) => rank(a) - rank(b));
  const isSecret = hasSecretInputs(release, [render]);
  const publicImageParts = isSecret && hiddenSpans !== undefined
    ? findPublicImageParts(objects, hiddenSpans)
    : undefined;
  const ofRender = { objects, hasSecretInputs: isSecret, publicImageParts, publicText: stringifyJson(release.spec) };
  const redact = isSecret
    ? createRedactor({ hasSecretInputs: false, objects })
    : createRenderRedactor(release, [render]);
  // If the manifests were rendered with values from Secrets, a live image's tag may come from a Secret too. Treat the
  // tag as secret if the rendered manifests or the previous status redact the tag of an image with the same name.
  const hasPublicTag = (image: string): boolean => {
    const isPeer = (one: string): boolean => getName(one) === getName(image);
    const inGit = describePublicImages(rendered.filter(isPeer), ofRender).images;
    return !!inGit && ![...inGit, ...previous?.running.images?.filter(isPeer) ?? []].some(hasSecretTag);
  };
  const others = live.filter((image) => !rendered.includes(image));
  const known = isSecret
    ? [
      previous?.running.images,
      previous?.desired?.images,
      others.filter(hasPublicTag).map((one) => redact(getTag(one))),
    ]
    : others.filter((image) => redact(image) === image);
  const origin = { ...ofRender, publicText: stringifyJson([release.spec, known.flat().filter(Boolean)]) };
  const isMatching = checked.every(({ finding }) => finding?.state === "InSync");
  const chart = isMatching ? next!.chart : findLiveChart(found, next!.chart, previous);
  const running = { ...chart && { chart }, ...describePublicImages(live, origin) };
  const desired = { ...next!.chart && { chart: next!.chart }, ...describePublicImages(rendered, origin) };
  // `desired` is omitted if all objects are in sync, even if an ignore rule or a webhook lets an image differ.
  return isMatching || equalJson(running, desired) ? { running } : { running, desired };
}

function getName(image: string): string {
  return image.replace(/^.*\/|[:@].*$/g, "");
}

/** Returns the part of an image reference after the name, such as `:1.2@sha256:…`. */
function getTag(image: string): string {
  return image.replace(/^(.*\/)?[^:@]*/, "");
}

function hasSecretTag(shown: string): boolean {
  return shown.endsWith(REDACTED) || getTag(shown).includes(REDACTED);
}

/**
 * Returns the name and version of the installed chart, or undefined if they are unknown. It is used when the live
 * objects are not all in sync, so the desired chart may not be the installed one.
 */
function findLiveChart(
  found: readonly LiveVersion[],
  desired: ReleaseVersion["chart"],
  previous: ObservedVersions | undefined,
): ReleaseVersion["chart"] {
  if (!desired) return undefined;
  const labeled = found.flatMap(({ chartLabel = "" }) => parseChart(chartLabel.replaceAll("_", "+")) ?? [])
    .filter(({ name }) => name === desired.name);
  if (labeled.length > 0) return labeled.find(({ version }) => version !== desired.version) ?? desired;
  // Without chart labels, the installed chart is known only if the status already records the desired version as
  // running.
  return previous?.running.chart?.version === desired.version ? desired : undefined;
}
