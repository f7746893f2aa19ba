/**
 * Holds each Release of a set at one revision of each render input. A new revision then changes the Release's spec, so
 * it goes through the set's steps like any template change.
 *
 * @module
 */
import {
  followedArtifact,
  type FollowedImage,
  type PinnedArtifact,
  type PinnedInputs,
  type Release,
  type ReleaseSetStatus,
  requestedImage,
} from "../../api/mod.ts";
import type { ReferenceVersions } from "../../api/state/mod.ts";
import type { ReleaseContent } from "../../api/releaseset/mod.ts";
import { parseVersion } from "../../base/semver/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { getRemoteSettings, listValuesPaths } from "../../render/pipeline/mod.ts";
import { sha256, sortByKey } from "../../hub/mod.ts";
import { listHubReferences, referenceId } from "../../render/inputs/mod.ts";

/** The current revision of an input. It is stored in the revisions of a set, and never contains Secret data. */
export interface SourcePin {
  /** The value written to a Release's spec: a GitRepository name, a chart version, a `TAG@DIGEST`, a Render name or a digest. */
  value: string;
  /** The revision that the followed source reports, or "" for other inputs. */
  revision: string;
  /** What a source controller must keep while the pin is retained. */
  artifact?: PinnedArtifact;
  /** The name of the original GitRepository, if it has `spec.ref.commit`. */
  fixedIn?: string;
  /** Whether a Release applies one of the ConfigMaps and Secrets. */
  isManaged?: boolean;
}

/** A source error, which blocks only the clusters that use the source. It is hashed into `status.revision`. */
export interface SourceProblem {
  reason: "SourceNotReady";
  message: string;
  /** The fetch has not failed, but is still running. */
  isPending?: boolean;
  /** The name of the Git snapshot that is being fetched, which must not be deleted. */
  snapshot?: string;
}

/** Pins by the keys of {@link listPinKeys}. */
export type SourcePins = ReadonlyMap<string, SourcePin | SourceProblem>;

/**
 * Lists the values to which a set's inputs are pinned, such as chart versions. If an input's commit is still being
 * fetched, the list has the name of the GitRepository that fetches it.
 */
export function listPinnedValues(pins: SourcePins): string[] {
  return [...pins.values()].flatMap((pin) => "value" in pin ? pin.value : pin.snapshot ?? []);
}

export interface ResolvedSources {
  pins: SourcePins;
  /** The value of `status.sources`. */
  sources: NonNullable<ReleaseSetStatus["sources"]>;
  reads?: ReleaseSetStatus["reads"];
  /** Describes a fetch that has to finish before the rollout can be planned. */
  waiting?: string | undefined;
  /** Whether a snapshot has just been created. It normally gets its files within moments, so the wait is not reported yet. */
  isBrief?: boolean | undefined;
}

export interface ResolvedRevision extends ResolvedSources {
  /** The directories whose dependencies have to be fetched, for `status.pinnedArtifacts`. */
  artifacts: PinnedArtifact[];
  /** The value of `status.revision` in the last version that pinned only moving sources. */
  revision: string;
  /** The same rollout's revision as stored by Convoy versions that pinned neither registries nor signed tags. */
  legacyRevision: string;
  /** The ConfigMaps and Secrets from which the pins have their data. */
  references?: ReferenceVersions;
}

/** Returns the head commit of the Release's pull request, if the Release reads this GitRepository at that commit. */
export function getHeadIn(
  { head, isInHeadNamespace }: ReleaseContent,
  repository: string | undefined,
): string | undefined {
  return isInHeadNamespace && head!.repository.split("/")[1] === repository ? head!.commit : undefined;
}

function identifyRepository(content: ReleaseContent, repository: string): string {
  const commit = getHeadIn(content, repository);
  return commit ? `${repository}@${commit}` : repository;
}

/** Records an unfinished fetch. A set waits for it as a whole, but a pull request waits alone. */
export function recordUnfinishedFetch(
  result: { pins: Map<string, SourcePin | SourceProblem>; waiting?: string | undefined },
  key: string,
  { head }: ReleaseContent,
  message: string,
): void {
  if (head) result.pins.set(key, { reason: "SourceNotReady", message, isPending: true });
  else result.waiting ??= message;
}

/** Identifies what a Release reads. The key is part of `status.revision`, so its format must stay stable. */
export function pinKey(content: ReleaseContent): string {
  const { spec } = content;
  const { git, namespace } = spec.source;
  const { helm, kustomize } = spec.render;
  const prefix = namespace ? `${namespace}/` : "";
  if (git) {
    const repository = prefix + identifyRepository(content, git.repository);
    return [repository, git.path, ...kustomize?.components ?? [], ...helm?.valuesFiles ?? []].join("\n");
  }
  const { kind, registry, name, reference } = followedArtifact(spec)!;
  return [kind, prefix + registry, name, reference].join("\n");
}

/** Identifies what a Release reads from its values repository, if it has one. */
export function valuesPinKey(content: ReleaseContent): string | undefined {
  const { source, render: { helm } } = content.spec;
  if (helm?.valuesRepository === undefined) return undefined;
  const repository = identifyRepository(content, helm.valuesRepository);
  return ["$values", source.namespace ?? "", repository, ...listValuesPaths(helm)].join("\n");
}

/** Identifies what a Release reads from ConfigMaps and Secrets in the hub, if anything. */
export function referencesPinKey({ spec }: ReleaseContent): string | undefined {
  const ids = listHubReferences(spec).map((from) => referenceId(from) + (from.optional ? "?" : ""));
  return ids.length === 0 ? undefined : ["$references", ...ids].join("\n");
}

/** Identifies the directory whose chart dependencies and remote bases a Release reads. Most have none, and no pin. */
export function dependenciesPinKey(content: ReleaseContent): string {
  const { source, render } = content.spec;
  return ["$dependencies", pinKey(content), source.oci?.path ?? "", JSON.stringify(getRemoteSettings(render))].join(
    "\n",
  );
}

/** Identifies one of the images that a Release follows. */
export function imagePinKey({ spec }: ReleaseContent, image: FollowedImage): string {
  const { registry, name, reference } = requestedImage(image);
  return ["$image", spec.source.namespace ?? "", registry, name, reference].join("\n");
}

/** The pins of one Release. An input that it lacks or that cannot change has none. */
export interface ContentPin {
  source: SourcePin | undefined;
  values: SourcePin | undefined;
  references?: SourcePin | undefined;
  dependencies?: SourcePin | undefined;
  /** `NAME:TAG@DIGEST` by the name of the image. */
  images?: Record<string, string>;
}

const keyCache = new WeakMap<ReleaseContent, readonly (string | undefined)[]>();

/** Returns the keys in the order of the fields of {@link ContentPin}. */
function getPinKeys(content: ReleaseContent): readonly (string | undefined)[] {
  return keyCache.getOrInsertComputed(content, () => [
    pinKey(content),
    valuesPinKey(content),
    referencesPinKey(content),
    dependenciesPinKey(content),
    ...(content.spec.images ?? []).map((image) => imagePinKey(content, image)),
  ]);
}

/** Lists every key that {@link findPin} looks up for the content. */
export function listPinKeys(content: ReleaseContent): string[] {
  return getPinKeys(content).filter((key) => key !== undefined);
}

/** Returns the pins of the content, the first problem of its inputs, or undefined if nothing is pinned. */
export function findPin(pins: SourcePins, content: ReleaseContent): ContentPin | SourceProblem | undefined {
  const found = getPinKeys(content).map((key) => pins.get(key ?? ""));
  const problem = found.find((pin) => pin && "message" in pin);
  if (problem || !found.some(Boolean)) return problem as SourceProblem | undefined;
  const [source, values, references, dependencies, ...rest] = found as (SourcePin | undefined)[];
  const images = rest.flatMap((pin, i) => pin ? [[content.spec.images![i]!.name, pin.value]] : []);
  return { source, values, references, dependencies, ...(images.length > 0 && { images: Object.fromEntries(images) }) };
}

/** Whether the Release has applied the revisions of the pins. */
export function isAtPin(
  release: Release,
  { source, values }: ContentPin,
): release is Release & { status: NonNullable<Release["status"]> } {
  const applied = release.status?.source;
  return (!source || source.revision === applied?.revision) && (!values || values.revision === applied?.valuesRevision);
}

/**
 * Whether the Release may be waiting for the Release that applies its ConfigMaps and Secrets. Their current data can then
 * belong to another commit, so pinning it would change the cluster.
 */
export function withholdsReferences({ status }: Release, { references }: ContentPin): boolean {
  return references?.isManaged === true &&
    findCondition(status?.conditions, "Applied")?.reason === "WaitingForDependency";
}

/** Whether the content names one chart version. Helm reads a partial version such as 1.2 as a range. */
export function isFixedChart({ spec: { source: { chart } } }: ReleaseContent): boolean {
  return chart !== undefined && /^v?\d+\.\d+\.\d+/.test(chart.version) && parseVersion(chart.version) !== undefined;
}

/** Returns the content with all of its inputs held at their pins. */
export function pinContent(content: ReleaseContent, pin: ContentPin): ReleaseContent {
  const inputs: PinnedInputs = {
    ...(pin.references && { references: pin.references.value }),
    ...(pin.source && content.spec.source.chart && { chart: pin.source.revision }),
    ...(pin.dependencies && { dependencies: pin.dependencies.value }),
    ...(pin.images && { images: pin.images }),
  };
  const held = pinSources(content, pin.source, pin.values);
  if (Object.keys(inputs).length === 0) return held;
  return derive(held, `$inputs\n${JSON.stringify(inputs)}`, () => ({ pinnedInputs: inputs }));
}

/** Returns the content as versions wrote it that pinned only branches, tags and version ranges. */
export function pinMovingSources(content: ReleaseContent, { source, values }: ContentPin): ReleaseContent {
  return pinSources(content, source?.fixedIn ? undefined : source, values?.fixedIn ? undefined : values);
}

function pinSources(content: ReleaseContent, source?: SourcePin, values?: SourcePin): ReleaseContent {
  const held = source ? pinSource(content, source) : content;
  const { render } = held.spec;
  if (!values || values.value === render.helm!.valuesRepository) return held;
  const helm = { ...render.helm!, valuesRepository: values.value };
  return derive(held, `$values\n${values.value}`, () => ({ render: { ...render, helm } }));
}

function pinSource(content: ReleaseContent, { value }: SourcePin): ReleaseContent {
  const { git, chart, oci } = content.spec.source;
  if (value === git?.repository || isFixedChart(content)) return content;
  return derive(content, value, () => ({
    source: {
      ...content.spec.source,
      ...(git && { git: { ...git, repository: value } }),
      ...(chart && { chart: { ...chart, version: value } }),
      ...(oci && { oci: { ...oci, resolved: value } }),
    },
  }));
}

/** The most results that are cached for one content. Its pins differ between revisions. */
const MAX_DERIVED = 4;
const derived = new WeakMap<ReleaseContent, Map<string, ReleaseContent>>();

/** Returns the content with changed spec fields. `change` identifies the change, and is hashed into the digest. */
function derive(
  content: ReleaseContent,
  change: string,
  fields: () => Partial<ReleaseContent["spec"]>,
): ReleaseContent {
  const cache = derived.getOrInsertComputed(content, () => new Map<string, ReleaseContent>());
  let result = cache.get(change);
  if (!result) {
    const digest = sha256(`${content.digest}\n${change}`).slice(0, 16);
    result = { ...content, spec: { ...content.spec, ...fields() }, digest };
    if (cache.size >= MAX_DERIVED) cache.delete(cache.keys().next().value!);
    cache.set(change, result);
  }
  return result;
}

/** Computes `status.revision` from the revision of the set's spec and its pins. */
export function setRevision(specRevision: string, pins: SourcePins): string {
  if (pins.size === 0) return specRevision;
  const entries = sortByKey(pins)
    .map(([key, pin]) => [key, "value" in pin ? pin.value : pin]);
  return sha256(JSON.stringify([specRevision, ...entries])).slice(0, 12);
}
