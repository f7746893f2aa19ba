/**
 * Pins Helm chart dependencies and remote Kustomize bases. The set lists the directories that declare them in
 * `status.pinnedArtifacts`. The source controllers fetch what is listed there and retain it, so the last step gets the
 * same dependencies as the first.
 * @module
 */
import {
  checkSourceGrant,
  getSourceRef,
  MAX_DEPENDENCIES,
  type PinnedArtifact,
  type Release,
  type ReleaseSet,
  requestedArtifact,
} from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { ArtifactError, type ArtifactRef } from "../../../shared/render/artifact/mod.ts";
import {
  describeDependency,
  getRemoteSettings,
  type InputStore,
  MissingDependencyCache,
  RenderError,
} from "../../../shared/render/pipeline/mod.ts";
import {
  dependenciesPinKey,
  findPin,
  pinContent,
  recordUnfinishedFetch,
  type ResolvedSources,
  type SourcePin,
  type SourcePins,
  type SourceProblem,
} from "../../../shared/releaseset/resolve/mod.ts";
import {
  digestDependencies,
  findDependencies,
  getSourceArtifact,
  getSourceObject,
  sourceKey,
} from "../../../shared/hub/source_use/mod.ts";
import type { PinDeps } from "./types.ts";

interface DependencyPins extends Pick<ResolvedSources, "pins" | "waiting"> {
  /** The directories that have dependencies, whether or not those are fetched. */
  artifacts: PinnedArtifact[];
}

const caches = new WeakMap<InputStore, MissingDependencyCache>();

function getCache(artifacts: InputStore): MissingDependencyCache {
  return caches.getOrInsertComputed(artifacts, () => new MissingDependencyCache(artifacts));
}

/**
 * Whether any of these Releases needs a subchart or a remote base to render its directory of the Git artifact.
 * @throws ArtifactError
 */
export async function hasDependencies(
  artifacts: InputStore,
  artifact: ArtifactRef,
  contents: readonly ReleaseContent[],
): Promise<boolean> {
  for (const { spec: { source, render } } of new Map(contents.map((one) => [dependenciesPinKey(one), one])).values()) {
    const location = { artifact, path: source.git!.path };
    const found = await findDependencies(getCache(artifacts), location, render, () => []).catch((error) => {
      if (!(error instanceof RenderError)) throw error;
    });
    if (found && found.subcharts.length + found.remotes.length > 0) return true;
  }
  return false;
}

/**
 * Pins the dependencies of each Release to a digest of their fetched content.
 * @param sourcePins the pins of the sources that contain the charts and kustomizations
 */
export async function pinDependencies(
  deps: PinDeps,
  set: ReleaseSet,
  contents: readonly ReleaseContent[],
  sourcePins: SourcePins,
): Promise<DependencyPins> {
  const cache = getCache(deps.artifacts);
  const pins = new Map<string, SourcePin | SourceProblem>();
  const result: DependencyPins & { pins: typeof pins } = { pins, artifacts: [] };
  for (const [key, content] of new Map(contents.map((content) => [dependenciesPinKey(content), content]))) {
    const pin = findPin(sourcePins, content);
    if (pin && "message" in pin) continue;
    const use = { ...set, spec: (pin ? pinContent(content, pin) : content).spec, status: {} } as Release;
    const source = getSourceObject(deps, use);
    const denied = checkSourceGrant(deps.listGrants, set.metadata.namespace ?? "", getSourceRef(use), source);
    const block = (message: string) => pins.set(key, { reason: "SourceNotReady", message });
    const artifact = getSourceArtifact(use, deps);
    if (!source || denied || artifact?.digest === undefined) continue;
    const entries = source.status?.dependencies ?? [];
    const path = use.spec.source.git?.path ?? use.spec.source.oci?.path ?? ".";
    const found = await findDependencies(
      cache,
      { artifact: artifact as ArtifactRef, path },
      use.spec.render,
      () => entries,
    )
      .catch((error) => {
        if (error instanceof ArtifactError) block(error.message);
        // The Release reports an invalid chart.
        else if (!(error instanceof RenderError)) throw error;
      });
    const all = found ? [...found.subcharts, ...found.remotes] : [];
    if (!found || all.length === 0) continue;
    const directory = describeDirectory(use, path);
    result.artifacts.push(directory);
    const missing = all.filter((dependency) => !found.findFetched(dependency));
    if (missing.length === 0) {
      pins.set(key, { value: digestDependencies(found), revision: "", artifact: directory });
      continue;
    }
    const blocking = missing.find((dependency) => found.findEntry(dependency)?.reason) ?? missing[0]!;
    const waiting = `Waiting for ${sourceKey(use)} to fetch the ${describeDependency(blocking)}`;
    const { reason, message } = found.findEntry(blocking) ?? {};
    if (reason) block(`${waiting}: ${reason}: ${message}`);
    else if (source.spec.suspend) block(`${waiting}: the source is suspended (spec.suspend)`);
    else if (entries.length >= MAX_DEPENDENCIES) block(`${waiting}: it has more than ${MAX_DEPENDENCIES} dependencies`);
    else recordUnfinishedFetch(result, key, content, waiting);
  }
  return result;
}

function describeDirectory(use: Release, path: string): PinnedArtifact {
  const { namespace, name } = getSourceRef(use);
  const requested = requestedArtifact(use.spec);
  const { kustomize, type = "Auto", ...settings } = getRemoteSettings(use.spec.render);
  return {
    kind: requested?.kind ?? "GitRepository",
    namespace,
    name,
    ...(requested && { artifact: requested.name, reference: requested.reference }),
    dependenciesOf: { path, type, ...settings, ...kustomize },
  };
}
