/** Reads and caches the Secrets and ConfigMaps that a Release references, in Convoy's API server or on its target. @module */
import { Buffer } from "node:buffer";
import { LRUCache } from "lru-cache";
import { checkGrantedNamespace, CONFIG_MAPS, NAMESPACES, type Release, RELEASES, SECRETS } from "../../api/mod.ts";
import type { ReferenceVersion } from "../../api/state/mod.ts";
import type { Clock } from "../../base/runtime/mod.ts";
import { impersonation } from "../../cluster/apply/mod.ts";
import { getOwner, type Target, unconfined } from "../../cluster/target/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient, type KubeObject, StatusError } from "../../kube/client/mod.ts";
import { ValuesError, ValuesPendingError } from "./errors.ts";
import { findGeneratedObject } from "./generated_names.ts";
import type { ObjectReference } from "./object_reference.ts";
import type { ReferenceWatches, WatchedObject } from "./reference_watches.ts";

/** Reconciles follow each other closely during a rollout, so reads are cached briefly. */
const CACHE_MS = 10_000;
export const DATA_RESOURCES = { Secret: SECRETS, ConfigMap: CONFIG_MAPS };

export interface Data {
  /** The name of the object. Pinned data has none. */
  name?: string;
  /** Set if the data was read from a live object. */
  origin?: ReferenceVersion;
  entries: ReadonlyMap<string, Uint8Array>;
  /** A ConfigMap's `binaryData`, where kubectl puts a file that is not UTF-8. It is read only by key. */
  binary: ReadonlyMap<string, Uint8Array>;
}

/** A reference with the object's current name. */
interface Resolved extends ObjectReference {
  /** The data in the generator's Render. */
  rendered?: Data;
}

/** Connects to the Release's target cluster, confined to its Grant. The CLI's connection has only a client. */
export type ConnectTarget = () => Promise<Pick<Target, "client" | "grant" | "unconfined"> & { key?: string }>;

/**
 * Returns an object's data, or undefined if it does not exist.
 * @throws ValuesError if the target rejects the read, or if a generated object is not available
 */
type ReadData = (reference: ObjectReference) => Promise<Data | undefined>;

export function describeReference(
  { metadata, spec }: Release,
  { kind, name, clusterNamespace }: ObjectReference,
): string {
  return clusterNamespace
    ? `${kind} ${clusterNamespace}/${name} on Cluster ${spec.cluster.name}`
    : `${kind} ${metadata.namespace}/${name}`;
}

export class ReferencedData {
  readonly #cache = new LRUCache<string, { at: number; version: string; data: Promise<Data | undefined> }>({
    max: 1000,
  });

  constructor(
    private readonly client: KubeClient,
    private readonly clock: Clock,
    private readonly watches?: ReferenceWatches,
  ) {}

  /**
   * Starts to watch all references of a Release, and returns a function that reads one of them.
   * @param refresh bypasses the cache
   * @throws TargetError
   */
  async open(
    release: Release,
    references: readonly ObjectReference[],
    refresh: boolean,
    connect: ConnectTarget | undefined,
  ): Promise<ReadData> {
    const target = references.some(({ clusterNamespace }) => clusterNamespace) ? await connect!() : undefined;
    // A watch is shared, so it uses the Cluster's credentials. It only triggers reads, which use the Release's.
    const locate = ({ kind, name, clusterNamespace }: ObjectReference): WatchedObject => ({
      client: clusterNamespace ? unconfined(target!).client : this.client,
      cluster: clusterNamespace ? target!.key ?? "target" : "",
      resource: DATA_RESOURCES[kind],
      namespace: clusterNamespace ?? release.metadata.namespace ?? "",
      name,
    });
    const isGranted = ({ clusterNamespace }: ObjectReference) =>
      !clusterNamespace || !target?.grant || !checkGrantedNamespace(target.grant, clusterNamespace);
    const locateGenerator = ({ generatedBy }: ObjectReference): WatchedObject[] =>
      generatedBy ? [{ ...locate({ kind: "ConfigMap", name: generatedBy }), resource: RELEASES }] : [];
    const getVersions = (objects: WatchedObject[]): string => objects.map((o) => this.watches?.getVersion(o)).join();
    const generators = references.flatMap(locateGenerator);
    const before = getVersions(generators);
    const resolved = await this.#resolve(release, references);
    const named = [...resolved.values()].filter((one): one is Resolved => !(one instanceof ValuesError));
    this.watches?.follow(keyOf(release), [...generators, ...named.filter(isGranted).map(locate)]);
    // The generators were read before they were followed.
    if (getVersions(generators) !== before) this.watches?.enqueue(keyOf(release));

    const readNamed: ReadData = (reference) => {
      const object = locate(reference);
      const version = getVersions([object, ...locateGenerator(reference)]);
      const title = describeReference(release, reference);
      if (!reference.clusterNamespace) {
        return this.#readCached(title, version, refresh, () => this.#readLocal(object, reference));
      }
      // Releases have different permissions on a cluster, so they never share a result.
      const { uid, generation } = release.metadata;
      const grant = target!.grant?.metadata;
      const id = [title, uid, generation, grant?.uid, grant?.generation].join(" ");
      return this.#readCached(
        id,
        version,
        refresh,
        () =>
          read(target!.client, object, impersonation(release)).catch((error) => {
            throw error instanceof StatusError
              ? new ValuesError(`Cannot read ${title}: ${error.message}`, { cause: error })
              : error;
          }),
      );
    };
    return async (reference) => {
      const current = resolved.get(reference)!;
      if (current instanceof ValuesError) throw current;
      const data = await readNamed(current);
      const { rendered, generatedBy, key, useName } = current;
      if (!rendered || (data && hasSameData(data, rendered, useName ? undefined : key))) return data;
      const state = data
        ? `does not have the data that Release ${generatedBy} has rendered`
        : `Release ${generatedBy} generates`;
      throw new ValuesPendingError(
        `Waiting for ${describeReference(release, current)}, which ${state}. ` +
          "If that Release is observe-only, the tool that deploys its application, such as Flux, has to apply the object",
      );
    };
  }

  /** Gives generated objects their current names. An error is deferred, because a plan may supply the data itself. */
  async #resolve(
    release: Release,
    references: readonly ObjectReference[],
  ): Promise<Map<ObjectReference, Resolved | ValuesError>> {
    const { namespace = "" } = release.metadata;
    const generators = new Map<string, Release | undefined>();
    const resolved = new Map<ObjectReference, Resolved | ValuesError>();
    for (const reference of references) {
      const { generatedBy } = reference;
      if (!generatedBy) {
        resolved.set(reference, reference);
        continue;
      }
      if (!generators.has(generatedBy)) {
        const key = { namespace, name: generatedBy };
        generators.set(generatedBy, await ignoreNotFound(this.client.get<Release>(RELEASES, key)));
      }
      const found = await findGeneratedObject(this.client, release, reference, generators.get(generatedBy));
      resolved.set(
        reference,
        found instanceof ValuesError
          ? found
          : { ...reference, name: found.metadata.name, rendered: readObjectData(found, reference.kind === "Secret") },
      );
    }
    return resolved;
  }

  /** Deleting a namespace can remove an optional object before its Release, which must not roll out without it. */
  async #readLocal(object: WatchedObject, { kind, optional }: ObjectReference): Promise<Data | undefined> {
    const { namespace, name } = object;
    const data = await read(this.client, object);
    // Without watches the caller is the CLI, whose user may be unable to read namespaces.
    if (data || !optional || !this.watches) return data;
    const live = await ignoreNotFound(this.client.get(NAMESPACES, { name: namespace }));
    if (!live?.metadata.deletionTimestamp) return undefined;
    throw new ValuesError(`${kind} ${namespace}/${name} not found, and its namespace is being deleted`);
  }

  async #readCached(
    id: string,
    version: string,
    refresh: boolean,
    load: () => Promise<Data | undefined>,
  ): Promise<Data | undefined> {
    const at = this.clock.monotonic();
    const cached = this.#cache.get(id);
    if (!refresh && cached?.version === version && at - cached.at < CACHE_MS) return await cached.data;
    const entry = { at, version, data: load() };
    this.#cache.set(id, entry);
    const found = await entry.data.catch(() => undefined);
    // A missing object is not cached, because it may be created at any time.
    if (!found && this.#cache.get(id) === entry) this.#cache.delete(id);
    return await entry.data;
  }
}

/** Compares one key, or all keys if it is undefined. */
export function hasSameData(a: Data, b: Data, key: string | undefined): boolean {
  const keys = key === undefined
    ? [a, b].flatMap(({ entries, binary }) => [...entries.keys(), ...binary.keys()])
    : [key];
  return keys.every((name) => {
    const [first, second] = [a, b].map(({ entries, binary }) => entries.get(name) ?? binary.get(name));
    return first && second ? Buffer.compare(first, second) === 0 : first === second;
  });
}

async function read(
  client: KubeClient,
  { resource, namespace, name }: WatchedObject,
  options?: ReturnType<typeof impersonation>,
): Promise<Data | undefined> {
  const object = await ignoreNotFound(client.get(resource, { namespace, name }, options));
  return object && { ...readObjectData(object, resource === SECRETS), origin: readReferenceVersion(object) };
}

/** Returns the data of a live ConfigMap or Secret, or of its manifest. */
export function readObjectData(object: KubeObject, isSecret: boolean): Data {
  const { data, stringData, binaryData } = object as { [field in "data" | "stringData" | "binaryData"]?: object };
  return {
    name: object.metadata.name,
    entries: new Map([...toBytes(data, isSecret ? "base64" : "utf8"), ...toBytes(stringData, "utf8")]),
    binary: toBytes(binaryData, "base64"),
  };
}

function toBytes(data: object | undefined, encoding: "base64" | "utf8"): Map<string, Uint8Array> {
  return new Map(
    Object.entries(data ?? {}).map((
      [key, value],
    ) => [key, Buffer.from(typeof value === "string" ? value : "", encoding)]),
  );
}

/** An object that no Release applies gets a constant version, so that its updates cause no status write. */
export function readReferenceVersion(object: KubeObject | undefined): ReferenceVersion {
  if (!object) return { version: "Missing" };
  const supplier = getOwner(object)?.release;
  if (supplier) return { version: object.metadata.resourceVersion!, supplier };
  return {
    version: "Unmanaged",
    writtenAt: object.metadata.managedFields?.flatMap(({ time }) => time ?? []).sort().at(-1),
  };
}
