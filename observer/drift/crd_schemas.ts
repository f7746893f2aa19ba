/**
 * Reads CRD schemas from a target cluster, so that a drift check can distinguish quantities from plain strings.
 * @module
 */
import { LRUCache } from "lru-cache";
import { isObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { type Resource, StatusError, type Unstructured } from "../../shared/kube/client/mod.ts";
import { cacheClock, type Clock } from "../../shared/base/runtime/mod.ts";
import type { Target } from "../../shared/cluster/target/mod.ts";
import { builtinResource } from "../../shared/api/mod.ts";

const CRDS: Resource = builtinResource(
  "apiextensions.k8s.io",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);
const CACHE_TTL_MS = 600_000;

export class CrdSchemas {
  readonly #cache: LRUCache<string, { schema: JsonValue | undefined }>;

  constructor(readonly target: Target, clock: Clock) {
    this.#cache = new LRUCache({
      max: 20,
      ttl: CACHE_TTL_MS,
      perf: cacheClock(clock),
      ttlResolution: 0,
    });
  }

  /** Returns the schema of a kind, or undefined if it has no CustomResourceDefinition that Convoy can read. */
  async get(resource: Resource, signal: AbortSignal): Promise<JsonValue | undefined> {
    if (!resource.group.includes(".")) return undefined;
    const name = `${resource.plural}.${resource.group}`;
    const id = `${name}/${resource.version}`;
    const cached = this.#cache.get(id);
    if (cached) return cached.schema;
    let schema: JsonValue | undefined;
    try {
      const crd = await this.target.client.get<Unstructured>(CRDS, { name }, { signal });
      schema = findVersionSchema(crd, resource.version);
    } catch (error) {
      if (!(error instanceof StatusError) || error.code >= 500) throw error;
    }
    this.#cache.set(id, { schema });
    return schema;
  }
}

function findVersionSchema(crd: Unstructured, version: string): JsonValue | undefined {
  const versions = isObject(crd.spec) && Array.isArray(crd.spec.versions) ? crd.spec.versions : [];
  const found = versions.find((v) => isObject(v) && v.name === version);
  return isObject(found) && isObject(found.schema) ? found.schema.openAPIV3Schema : undefined;
}
