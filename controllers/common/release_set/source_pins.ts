/**
 * Holds each Release of a set at one revision of a moving source. A new revision then changes the Release's spec, so it
 * goes through the set's steps like any template change.
 *
 * @module
 */
import { followedArtifact, type Release, type ReleaseSetStatus } from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { listValuesPaths } from "../../../shared/render/pipeline/mod.ts";
import { sha256, sortByKey } from "../keys.ts";

/** The current revision of a source. */
export interface SourcePin {
  /** The value written to a Release's spec: a GitRepository name, a chart version, or an OCI `TAG@DIGEST`. */
  value: string;
  /** The revision that the followed source reports. */
  revision: string;
}

/** A source error, which blocks only the clusters that use the source. It is hashed into `status.revision`. */
export interface SourceProblem {
  reason: "SourceNotReady";
  message: string;
}

/** Pins by {@link pinKey} and {@link valuesPinKey}. */
export type SourcePins = ReadonlyMap<string, SourcePin | SourceProblem>;

export interface ResolvedSources {
  pins: SourcePins;
  /** The value of `status.sources`. */
  sources: NonNullable<ReleaseSetStatus["sources"]>;
  /** Describes a fetch that has to finish before the rollout can be planned. */
  waiting?: string | undefined;
}

/** Identifies what a Release reads. The key is part of `status.revision`, so its format must stay stable. */
export function pinKey({ spec }: ReleaseContent): string {
  const { git, namespace } = spec.source, { helm, kustomize } = spec.render, prefix = namespace ? `${namespace}/` : "";
  if (git) {
    return [prefix + git.repository, git.path, ...kustomize?.components ?? [], ...helm?.valuesFiles ?? []].join("\n");
  }
  const { kind, registry, name, reference } = followedArtifact(spec)!;
  return [kind, prefix + registry, name, reference].join("\n");
}

/** Identifies what a Release reads from its values repository, if it has one. */
export function valuesPinKey({ spec: { source, render: { helm } } }: ReleaseContent): string | undefined {
  if (helm?.valuesRepository === undefined) return undefined;
  return ["$values", source.namespace ?? "", helm.valuesRepository, ...listValuesPaths(helm)].join("\n");
}

/** Lists every key that {@link findPin} looks up for the content. */
export function listPinKeys(content: ReleaseContent): string[] {
  return [pinKey(content), valuesPinKey(content)].filter((key) => key !== undefined);
}

/** The pins of one Release. A source that does not move has none. */
export interface ContentPin {
  source: SourcePin | undefined;
  values: SourcePin | undefined;
}

/** Returns the pins of the content, the first problem of its sources, or undefined if nothing is pinned. */
export function findPin(pins: SourcePins, content: ReleaseContent): ContentPin | SourceProblem | undefined {
  const source = pins.get(pinKey(content)), values = pins.get(valuesPinKey(content) ?? "");
  if (source && "message" in source) return source;
  if (values && "message" in values) return values;
  return (source ?? values) && { source, values };
}

/** Whether the Release has applied the revisions of the pins. */
export function isAtPin(
  release: Release,
  { source, values }: ContentPin,
): release is Release & { status: NonNullable<Release["status"]> } {
  const applied = release.status?.source;
  return (!source || source.revision === applied?.revision) && (!values || values.revision === applied?.valuesRevision);
}

const pinned = new WeakMap<ReleaseContent, { value: string; content: ReleaseContent }>();
const pinnedValues = new WeakMap<ReleaseContent, { value: string; content: ReleaseContent }>();

/** Returns the content with its source and its values repository held at their pins. */
export function pinContent(content: ReleaseContent, { source, values }: ContentPin): ReleaseContent {
  const held = source ? pinSource(content, source) : content;
  return values ? pinValues(held, values) : held;
}

function pinValues(content: ReleaseContent, { value }: SourcePin): ReleaseContent {
  const { render } = content.spec;
  if (value === render.helm!.valuesRepository) return content;
  let cached = pinnedValues.get(content);
  if (cached?.value !== value) {
    const spec = { ...content.spec, render: { ...render, helm: { ...render.helm!, valuesRepository: value } } };
    const digest = sha256(`${content.digest}\n$values\n${value}`).slice(0, 16);
    pinnedValues.set(content, cached = { value, content: { ...content, spec, digest } });
  }
  return cached.content;
}

function pinSource(content: ReleaseContent, { value }: SourcePin): ReleaseContent {
  const { git, chart, oci } = content.spec.source;
  if (value === git?.repository) return content;
  let cached = pinned.get(content);
  if (cached?.value !== value) {
    const source = {
      ...content.spec.source,
      ...(git && { git: { ...git, repository: value } }),
      ...(chart && { chart: { ...chart, version: value } }),
      ...(oci && { oci: { ...oci, resolved: value } }),
    };
    const digest = sha256(`${content.digest}\n${value}`).slice(0, 16);
    pinned.set(content, cached = { value, content: { ...content, spec: { ...content.spec, source }, digest } });
  }
  return cached.content;
}

/** Computes `status.revision` from the revision of the set's spec and its pins. */
export function setRevision(specRevision: string, pins: SourcePins): string {
  if (pins.size === 0) return specRevision;
  const entries = sortByKey(pins)
    .map(([key, pin]) => [key, "value" in pin ? pin.value : pin]);
  return sha256(JSON.stringify([specRevision, ...entries])).slice(0, 12);
}
