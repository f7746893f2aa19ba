/**
 * Maintains `status.versions`. It changes only together with the history or another field, so it causes no status write
 * of its own during a rollout.
 * @module
 */
import { type Release, type ReleaseStatus, type ReleaseVersion, rendersSecrets } from "../../../shared/api/mod.ts";
import { listImages } from "../../../shared/api/preview/mod.ts";
import { MAX_STEP_VERSIONS, parseChart, shortenImage } from "../../../shared/api/state/mod.ts";
import { stringifyJson } from "../../../shared/base/json/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { describePublicImages, selectManagedObjects } from "../../../shared/render/pipeline/mod.ts";
import { mayRunUnrecorded } from "../../../shared/release/common/mod.ts";
import type { Rendered } from "../../../shared/release/render/renderer.ts";
import type { StatusBuilder } from "./builder.ts";
import type { Outcome } from "./outcome.ts";

const MAX_HISTORY_IMAGES = 3;

/**
 * Records the version that an apply sends. It is the running one only if no rollout has to verify it.
 * @param objects the Render's objects with overrides applied
 */
export function recordAppliedVersion(
  { release, status }: StatusBuilder,
  rendered: Rendered,
  objects: readonly Unstructured[],
): void {
  // A replaced cluster runs nothing yet.
  const running = status.renderRef === undefined ? undefined : status.versions?.running;
  const version = putChangesFirst(describeVersion(release, rendered, objects), running);
  status.versions = isVerified(status, release)
    ? { running: version }
    : { ...running && { running }, rollout: version };
  const entry = status.history?.at(-1);
  if (!release.spec.source.chart || !version.images || entry?.result !== "Progressing" || entry.versions) return;
  const isOld = (image: string): number => Number(running?.images?.includes(image) ?? false);
  const images = version.images.toSorted((a, b) => isOld(a) - isOld(b)).map(shortenImage);
  status.history = status.history!.with(-1, { ...entry, versions: [...new Set(images)].slice(0, MAX_HISTORY_IMAGES) });
}

/**
 * Sorts a long list of images so that the most recently changed come first, because ReleaseSets and summaries keep only
 * the start of the list.
 */
function putChangesFirst(version: ReleaseVersion, running: ReleaseVersion | undefined): ReleaseVersion {
  const { images = [] } = version;
  if (images.length < MAX_STEP_VERSIONS) return version;
  const before = running?.images ?? [];
  return { ...version, images: images.toSorted((a, b) => before.indexOf(a) - before.indexOf(b)) };
}

/** Moves `status.versions.rollout` to `status.versions.running` when the rollout succeeds. Stopping the Release reverses that. */
export function recordRunningVersion({ release, status }: StatusBuilder, { rollout, retirement }: Outcome): void {
  if (retirement) return void delete status.versions;
  const latest = status.versions?.rollout ?? status.versions?.running;
  if (!latest || !rollout) return;
  if (isVerified(status, release)) status.versions = { running: latest };
  else if (rollout.completed && release.spec.desiredState === "Suspended") status.versions = { rollout: latest };
}

/**
 * Removes the versions while the cluster may run something that the status does not know: during an observation, and
 * after a restore from a backup.
 */
export function dropUnknownVersions({ release, status }: StatusBuilder): void {
  if (mayRunUnrecorded(release, status)) delete status.versions;
}

export function isVerified(status: ReleaseStatus, { spec }: Release): boolean {
  return status.history?.at(-1)?.result === "Succeeded" && spec.desiredState !== "Suspended";
}

export function describeVersion(
  release: Release,
  rendered: Rendered,
  objects: readonly Unstructured[],
): ReleaseVersion {
  const { renderRef, secretInputs = rendersSecrets(release), lookedUpSecrets, publicImageParts } = rendered;
  const hasSecretInputs = secretInputs || lookedUpSecrets !== undefined || publicImageParts !== undefined;
  const images = describePublicImages(listImages(selectManagedObjects(objects)), {
    objects: rendered.objects,
    hasSecretInputs,
    publicImageParts,
    publicText: stringifyJson(release.spec),
  });
  const chart = rendered.chart ?? findUnrecordedChart(release, rendered, hasSecretInputs);
  return { renderRef, ...chart && { chart }, ...images };
}

/** Renders stored by earlier versions do not record their chart. Derives it from the revision or the `helm.sh/chart` label. */
function findUnrecordedChart(
  release: Release,
  { revision, digests, objects }: Rendered,
  hasSecretInputs: boolean,
): ReleaseVersion["chart"] {
  const name = release.spec.source.chart?.name.split("/").at(-1);
  const version = /^(v?\d[\w.+-]{0,99})@sha(256|512):/.exec(revision)?.[1];
  if (name && version) return { name, version };
  // Only a chart's Render has digests. Subcharts label their objects too, so several labels identify no chart.
  const labels = new Set(digests ? objects.flatMap(({ metadata }) => metadata.labels?.["helm.sh/chart"] ?? []) : []);
  const [label = ""] = labels;
  const isUsable = labels.size === 1 && /^[\w.-]{1,63}$/.test(label) && !hasSecretInputs;
  return isUsable ? parseChart(label.replaceAll("_", "+")) : undefined;
}
