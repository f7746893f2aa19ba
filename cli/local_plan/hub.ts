/**
 * Simulates the API of a Convoy server for the planner. It keeps Releases, sources and Clusters in memory. They are the
 * result of converting the base commit's Argo CD or Flux objects.
 * @module
 */
import type * as z from "zod";
import { createOfflineTarget, toTargets } from "../../controllers/plan/mod.ts";
import type { SourceObject } from "../../controllers/sources/plan/mod.ts";
import {
  API_VERSION,
  clusterSpec,
  gitRepositorySpec,
  helmRegistrySpec,
  HUB_CLUSTER,
  ociRegistrySpec,
  type Release,
  releaseSetSpec,
  releaseSpec,
  SOURCE_RESOURCES,
} from "../../shared/api/mod.ts";
import { cloneJson, type JsonObject } from "../../shared/base/json/mod.ts";
import { getField } from "../../shared/base/json_fields/mod.ts";
import { type Targets, withOwnerLabel } from "../../shared/cluster/target/mod.ts";
import type { OutputObject } from "../../shared/convert/conversion.ts";
import { isRelease, readOrigin } from "../../shared/convert/follow/assemble.ts";
import { sha256 } from "../../shared/hub/mod.ts";
import type { Informer, InformerFactory, KubeObject, Resource, Unstructured } from "../../shared/kube/client/mod.ts";
import { toSnapshot } from "../../shared/relations/mod.ts";
import { concernsConvoy } from "./advice.ts";
import { type ConvertedRoot, NAMESPACE, REPOSITORY } from "./conversions.ts";
import { CLONE_URL } from "./entry_points/entry_point.ts";

const SCHEMAS: Record<string, z.ZodType> = {
  Release: releaseSpec,
  ReleaseSet: releaseSetSpec,
  Cluster: clusterSpec,
  GitRepository: gitRepositorySpec,
  HelmRegistry: helmRegistrySpec,
  OCIRegistry: ociRegistrySpec,
};

export interface LocalHub {
  informers: InformerFactory;
  /**
   * Simulates the dry runs of Convoy's own objects, such as Releases. A dry run returns the object as a server would
   * store it.
   */
  targets: Targets;
}

export function createHub(roots: readonly ConvertedRoot[]): LocalHub {
  const converted = roots.flatMap(({ name, settings, base }) => {
    const root = create("Release", name, {
      cluster: { name: HUB_CLUSTER },
      hub: { scope: "Fleet" },
      source: { git: { repository: REPOSITORY, path: "." } },
      allowEmpty: true,
    });
    // Set `render.convert` only after `create` has validated the Release, because the schema's limits on that field
    // apply to a server and not to a local plan.
    (root as unknown as Release).spec.render.convert = settings;
    return [root, ...base.objects.map((object) => admit(withOwnerLabel(object, root)))];
  });
  const clusters = roots.flatMap(({ settings, base, merged }) => [
    settings.cluster.name,
    ...[...base.objects, ...merged.objects].filter(({ kind }) => kind === "Release")
      .map(({ spec }) => String(getField(spec, "cluster", "name"))),
  ]);
  const objects = [
    ...converted,
    admit(createRepository(roots)),
    ...[...new Set(clusters)].map(createCluster),
  ];
  const empty = createOfflineTarget();
  const apply = (_: Resource, object: object) => Promise.resolve(admit(object as OutputObject) as never);
  return {
    informers: toInformers(objects),
    targets: toTargets(() => Promise.resolve({ ...empty, client: { ...empty.client, apply } })),
  };
}

export function createRepository(roots: readonly ConvertedRoot[]): OutputObject {
  const url = roots[0]?.settings.urls[0] ?? CLONE_URL;
  // Use CLONE_URL if the repository's URL is one that Argo CD accepts but a GitRepository rejects. The URL makes no
  // difference, because the files are read from the clone.
  const spec = { url: gitRepositorySpec.safeParse({ url }).success ? url : CLONE_URL };
  return { apiVersion: API_VERSION, kind: "GitRepository", metadata: { name: REPOSITORY, namespace: NAMESPACE }, spec };
}

export function createCluster(name: string): Unstructured {
  return { ...create("Cluster", name, { inCluster: true }), status: { clusterID: `cluster ${name}` } };
}

export function listSources(objects: readonly OutputObject[]): SourceObject[] {
  const sources = objects.filter(({ kind }) => SOURCE_RESOURCES.some((resource) => resource.kind === kind));
  return sources.map(admit) as unknown as SourceObject[];
}

function create(kind: string, name: string, spec: JsonObject): Unstructured {
  return admit({ apiVersion: API_VERSION, kind, metadata: { name, namespace: NAMESPACE }, spec });
}

/** Returns a copy of the object as a server would store it, with a UID, a generation and the schema's defaults. */
export function admit(manifest: OutputObject): Unstructured {
  const object = cloneJson(manifest);
  const { kind, metadata, spec } = object;
  const origin = isRelease(object) ? readOrigin(object) : undefined;
  // `privateConfigMaps` names the ConfigMaps that are not in Git. A server masks their data, because a plan's readers
  // may lack access to the cluster. Here the user has supplied them with `--with`, so do not mask them.
  delete origin?.privateConfigMaps;
  if (origin?.differences) origin.differences = origin.differences.filter((text) => !concernsConvoy(text));
  const uid = sha256(`${kind} ${metadata.name}`).slice(0, 32);
  return {
    ...object,
    apiVersion: API_VERSION,
    metadata: { ...metadata, uid, generation: 1 },
    spec: SCHEMAS[kind]!.parse(spec),
  } as Unstructured;
}

function toInformers(objects: readonly Unstructured[]): InformerFactory {
  const informers = new Map<string, Informer<KubeObject>>();
  return {
    for: <T extends KubeObject>(resource: Resource) =>
      informers.getOrInsertComputed(
        resource.kind,
        () => toSnapshot<KubeObject>(resource, objects.filter(({ kind }) => kind === resource.kind)),
      ) as unknown as Informer<T>,
    whenSynced: () => Promise.resolve(),
  };
}
