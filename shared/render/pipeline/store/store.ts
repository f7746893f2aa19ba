/**
 * Stores Renders in the API server as immutable chunks that are named by digest. Chunk 0 is written last and read
 * first, so a partially written Render is never visible. Storing the same Render again completes it.
 * @module
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { gunzipSync, gzipSync } from "node:zlib";
import { API_VERSION, type Release, type Render, type RenderRow, RENDERS, rendersSecrets } from "../../../api/mod.ts";
import { canonicalJson, parseJson } from "../../../base/json/mod.ts";
import {
  deepFreeze,
  hasReason,
  ignoreNotFound,
  ignoreReasons,
  type KubeClient,
  type OwnerReference,
  trackWrite,
  type Unstructured,
} from "../../../kube/client/mod.ts";
import type { RenderFacts } from "../../../masking/mod.ts";
import { unlessRejected } from "../../../base/errors/mod.ts";
import { CHART_RECORD } from "./chart_record.ts";
import type { GeneratedSecret } from "../secrets/generated_secrets.ts";
import type { ClusterValue } from "../secrets/cluster_values.ts";
import { ExpiringCache } from "../../../base/runtime/mod.ts";

/** The maximum data length of a chunk. It keeps the object's JSON under 1 MiB, within etcd's 1.5 MiB limit. */
export const CHUNK_CHARACTERS = 700 * 1024;
/** The maximum uncompressed size of a stored Render. */
const MAX_BYTES = 256 * 2 ** 20;
/** The maximum uncompressed size of the parsed Renders that are cached per client. */
const CACHE_BYTES = 32 * 2 ** 20;
/** The annotation on a Render's first chunk that records which text a diff hides. See `recordHiddenSpans`. */
const HIDDEN_SPANS = "convoy.kumodo.io/hidden-spans";
/**
 * The annotation on a Render's first chunk that lists the lines that contain a value from a `lookup` of a Secret. A
 * plan masks these lines.
 */
const LOOKUP_SPANS = "convoy.kumodo.io/lookup-spans";
/** The annotation on a Render's first chunk that lists, as JSON, the Secret keys whose values come from the cluster. */
const CLUSTER_VALUES = "convoy.kumodo.io/cluster-values";
/** The annotation on a Render's first chunk that lists, as JSON, the Secrets that have generated values. */
const GENERATED_SECRETS = "convoy.kumodo.io/generated-secrets";
/** The annotation on a Render's first chunk that holds the digest of the Helm values. */
const VALUES_DIGEST = "convoy.kumodo.io/values-digest";
/**
 * The annotation on a Render's first chunk that summarizes each application's last successful build. It is used by a
 * Release that converts an Argo CD or Flux repository.
 */
const OUTLINES = "convoy.kumodo.io/outlines";

/** A stored render. The objects are shared and frozen. */
export interface StoredRender extends RenderFacts {
  release: string;
  revision: string;
  /** The digest of the job that produced the Render, if it was recorded. */
  inputs?: string | undefined;
  clusterValues?: readonly ClusterValue[] | undefined;
  generatedSecrets?: readonly GeneratedSecret[] | undefined;
  valuesDigest?: string | undefined;
  outlines?: string | undefined;
}

interface RenderDetails extends
  Pick<
    StoredRender,
    | "inputs"
    | "lookedUpSecrets"
    | "hiddenSpans"
    | "lookupSpans"
    | "clusterValues"
    | "generatedSecrets"
    | "valuesDigest"
    | "outlines"
  > {
  /** The result of `encodeChartRecord`. */
  chartRecord?: string | undefined;
}

/** A Render cannot be read, because it is missing or incomplete (`NotFound`) or corrupt (`Damaged`). */
export class RenderStoreError extends Error {
  override readonly name = "RenderStoreError";
  constructor(readonly problem: "NotFound" | "Damaged", message: string, options?: ErrorOptions) {
    super(message, options);
  }
}

/** Returns the name of a Render, which is a digest of its objects and of its Release's namespace and name. */
export function computeRenderRef(
  release: { namespace: string; name: string },
  objects: readonly Unstructured[],
): string {
  return computeRefFromJson(release, canonicalJson(objects));
}

function computeRefFromJson(release: { namespace: string; name: string }, text: string): string {
  const hash = createHash("sha256").update(`{"objects":`).update(text);
  hash.update(`,"release":${JSON.stringify(`${release.namespace}/${release.name}`)}}`);
  return `sha256-${hash.digest("hex")}`;
}

/**
 * Stores a Render that the Release, or an object of another `kind`, owns. An existing Render is not written again.
 * @returns the Render's name, its uncompressed size in bytes and its number of objects
 */
export async function putRender(
  client: KubeClient,
  release: Pick<Release, "metadata"> & Partial<Pick<Release, "kind" | "spec" | "status">>,
  revision: string,
  objects: readonly Unstructured[],
  {
    inputs,
    lookedUpSecrets,
    hiddenSpans,
    lookupSpans,
    chartRecord,
    clusterValues,
    generatedSecrets,
    valuesDigest,
    outlines,
  }: RenderDetails = {},
): Promise<{ renderRef: string; size: number; objects: number }> {
  const namespace = release.metadata.namespace ?? "";
  const text = canonicalJson(objects);
  const renderRef = computeRefFromJson({ namespace, name: release.metadata.name }, text);
  const size = Buffer.byteLength(text);
  const result = { renderRef, size, objects: objects.length };
  const owner = createOwnerReference(release);
  const renders = splitIntoChunks(text, { namespace, ownerReferences: [owner] }, {
    release: release.metadata.name,
    revision,
    ...(inputs === undefined ? {} : { inputs }),
    ...(release.spec ? { secretInputs: rendersSecrets({ spec: release.spec }) } : {}),
    digest: renderRef,
    objects: objects.length,
    size,
  });
  // A Render that the status does not list is almost always new. If it has one chunk, the create is the only check needed.
  const isUnlisted = release.status && !release.status.renders?.some((row) => row.renderRef === renderRef);
  const existing = isUnlisted && renders.length === 1 ? undefined : await find(client, namespace, renderRef);
  if (existing) {
    await adopt(client, existing, owner);
    return result;
  }
  if (lookedUpSecrets) renders[0]!.spec.masked = locateTexts(text, lookedUpSecrets);
  const annotations = {
    ...hiddenSpans !== undefined && { [HIDDEN_SPANS]: hiddenSpans },
    ...lookupSpans !== undefined && { [LOOKUP_SPANS]: lookupSpans },
    ...chartRecord && { [CHART_RECORD]: chartRecord },
    ...clusterValues && { [CLUSTER_VALUES]: JSON.stringify(clusterValues) },
    ...generatedSecrets && { [GENERATED_SECRETS]: JSON.stringify(generatedSecrets) },
    ...valuesDigest && { [VALUES_DIGEST]: valuesDigest },
    ...outlines && { [OUTLINES]: outlines },
  };
  if (Object.keys(annotations).length > 0) renders[0]!.metadata.annotations = annotations;
  for (const render of renders.toReversed()) await createOrAdopt(client, render, owner);
  return result;
}

/**
 * Stores a Render without an owner, which the caller finds by its labels and deletes. An existing one is not changed.
 * @returns the names of its chunks
 */
export async function putSharedRender(
  client: KubeClient,
  holder: { namespace: string; name: string },
  labels: Record<string, string>,
  objects: readonly Unstructured[],
): Promise<string[]> {
  const text = canonicalJson(objects);
  const digest = computeRefFromJson(holder, text);
  const spec = { release: holder.name, revision: "", digest, objects: objects.length, size: Buffer.byteLength(text) };
  const renders = splitIntoChunks(text, { namespace: holder.namespace, labels }, spec);
  for (const render of renders.toReversed()) {
    await ignoreReasons(client.create(RENDERS, render), "AlreadyExists");
  }
  return renders.map(({ metadata }) => metadata.name);
}

function splitIntoChunks(
  text: string,
  metadata: Omit<Render["metadata"], "name">,
  spec: Omit<Render["spec"], "encoding" | "chunk" | "chunks" | "data">,
): Render[] {
  const data = gzipSync(text).toString("base64");
  const chunks = Math.max(1, Math.ceil(data.length / CHUNK_CHARACTERS));
  return Array.from({ length: chunks }, (_, chunk) => ({
    apiVersion: API_VERSION,
    kind: "Render",
    metadata: { name: chunkName(spec.digest, chunk), ...metadata },
    spec: {
      ...spec,
      encoding: "gzip+base64",
      chunk,
      chunks,
      data: data.slice(chunk * CHUNK_CHARACTERS, (chunk + 1) * CHUNK_CHARACTERS),
    },
  }));
}

/** Stores positions instead of a second copy of the Secret data: `OFFSET:LENGTH` in the JSON text, separated by commas. */
function locateTexts(json: string, texts: readonly string[]): string {
  return texts.map((text) => JSON.stringify(text).slice(1, -1)).filter((escaped) => json.includes(escaped))
    .map((escaped) => `${json.indexOf(escaped)}:${escaped.length}`).join(",");
}

function extractTexts(json: string, positions: string): string[] {
  return positions.split(",").filter(Boolean).map((position) => {
    const [offset = 0, length = 0] = position.split(":").map(Number);
    return JSON.parse(`"${json.slice(offset, offset + length)}"`);
  });
}

function chunkName(renderRef: string, chunk: number): string {
  return chunk === 0 ? renderRef : `${renderRef}.${chunk}`;
}

function createOwnerReference(
  { kind = "Release", metadata }: Pick<Release, "metadata"> & { kind?: string },
): OwnerReference {
  return { apiVersion: API_VERSION, kind, name: metadata.name, uid: metadata.uid ?? "" };
}

function find(client: KubeClient, namespace: string, name: string): Promise<Render | undefined> {
  return ignoreNotFound(client.get<Render>(RENDERS, { namespace, name }));
}

async function createOrAdopt(client: KubeClient, render: Render, owner: OwnerReference): Promise<void> {
  try {
    await trackWrite(`Render ${render.metadata.name}`, client.create<Render>(RENDERS, render));
  } catch (error) {
    if (!hasReason(error, "AlreadyExists")) throw error;
    const existing = await find(client, render.metadata.namespace ?? "", render.metadata.name);
    if (existing) await adopt(client, existing, owner, render.spec.chunk === 0);
  }
}

/** Transfers a Render to a recreated Release, so that it is not garbage collected with its deleted owner. */
async function adopt(client: KubeClient, render: Render, owner: OwnerReference, allChunks = true): Promise<void> {
  if (render.metadata.ownerReferences?.some((o) => o.uid === owner.uid)) return;
  const last = allChunks ? render.spec.chunks - 1 : render.spec.chunk;
  for (let chunk = last; chunk >= (allChunks ? 0 : render.spec.chunk); chunk--) {
    const key = { namespace: render.metadata.namespace ?? "", name: chunkName(render.spec.digest, chunk) };
    await client.patch(RENDERS, key, { type: "merge", body: { metadata: { ownerReferences: [owner] } } });
  }
}

/**
 * Deletes a Render, starting with chunk 0 so that readers never see a partial one.
 * Also completes a deletion that was interrupted.
 */
export async function deleteRender(
  client: KubeClient,
  namespace: string,
  { renderRef, size }: Pick<RenderRow, "renderRef" | "size">,
): Promise<void> {
  const first = await find(client, namespace, renderRef);
  // If chunk 0 is already deleted, estimate an upper bound for the chunk count from the size after gzip and base64.
  const chunks = first ? first.spec.chunks : Math.ceil((size * 1.001 + 100) * 4 / 3 / CHUNK_CHARACTERS);
  for (let chunk = 0; chunk < chunks; chunk++) {
    await ignoreNotFound(client.delete(RENDERS, { namespace, name: chunkName(renderRef, chunk) }));
  }
}

type CachedRender = { render: StoredRender; size: number };

/** The time is longer than the default resync, so only replaced Renders and those of deleted Releases expire. */
const CACHE_LIMITS = { maxSize: CACHE_BYTES, ttl: 900_000, updateAgeOnGet: true };

const caches = new WeakMap<KubeClient, ExpiringCache<CachedRender>>();
const reading = new WeakMap<KubeClient, Map<string, Promise<StoredRender>>>();

/** Replaces a client's cache of parsed Renders with one that holds `count` of them, or more if they are small. */
export function limitRenderCache(client: KubeClient, count: number): void {
  const sizeCalculation = ({ size }: CachedRender): number => Math.max(size, Math.min(16 * size, CACHE_BYTES / count));
  caches.set(client, new ExpiringCache({ ...CACHE_LIMITS, sizeCalculation }));
}

/** Removes a Render from a client's cache. */
export function evictRender(client: KubeClient, namespace: string, renderRef: string): void {
  caches.get(client)?.delete(`${namespace}/${renderRef}`);
}

/**
 * Reads a Render and verifies its digest. Parsed Renders are cached per client.
 * @throws RenderStoreError, or the API server's StatusError
 */
export async function getRender(client: KubeClient, namespace: string, renderRef: string): Promise<StoredRender> {
  const cache = caches.getOrInsertComputed(
    client,
    () => new ExpiringCache<CachedRender>({ ...CACHE_LIMITS, max: 4096, sizeCalculation: ({ size }) => size }),
  );
  const key = `${namespace}/${renderRef}`;
  const cached = cache.get(key);
  if (cached) return cached.render;
  const running = reading.getOrInsertComputed(client, () => new Map<string, Promise<StoredRender>>());
  let read = running.get(key);
  if (!read) {
    read = readRender(client, namespace, renderRef).then(({ size, ...render }) => {
      cache.set(key, { render, size: Math.max(1, size) });
      return render;
    }).finally(() => running.delete(key));
    running.set(key, read);
  }
  return await read;
}

/** Like {@link getRender}, but returns undefined if the Render is missing or damaged. */
export async function tryGetRender(
  client: KubeClient,
  { namespace = "" }: { namespace?: string },
  renderRef: string,
): Promise<StoredRender | undefined> {
  return await unlessRejected(RenderStoreError, getRender(client, namespace, renderRef));
}

async function readRender(
  client: KubeClient,
  namespace: string,
  renderRef: string,
): Promise<StoredRender & { size: number }> {
  const first = await find(client, namespace, renderRef);
  if (!first) {
    throw new RenderStoreError(
      "NotFound",
      `Cannot read the render ${renderRef}: it was not found in namespace ${namespace}`,
    );
  }
  const parts = [first.spec.data];
  for (let chunk = 1; chunk < first.spec.chunks; chunk++) {
    const next = await find(client, namespace, chunkName(renderRef, chunk));
    if (!next) throw damagedError(renderRef, `chunk ${chunk} of ${first.spec.chunks} is missing`);
    parts.push(next.spec.data);
  }
  let text: string;
  try {
    const maxOutputLength = Math.min(MAX_BYTES, first.spec.size + 1);
    text = gunzipSync(Buffer.from(parts.join(""), "base64"), { maxOutputLength }).toString();
  } catch (error) {
    throw damagedError(renderRef, "its data cannot be decompressed", { cause: error });
  }
  if (computeRefFromJson({ namespace, name: first.spec.release }, text) !== renderRef) {
    throw damagedError(renderRef, "its data does not match its digest");
  }
  const objects = deepFreeze(parseJson(text)) as unknown as Unstructured[];
  const { release, revision, inputs, size, masked, secretInputs } = first.spec;
  const secrets = masked === undefined ? {} : { lookedUpSecrets: extractTexts(text, masked) };
  const hiddenSpans = first.metadata.annotations?.[HIDDEN_SPANS];
  const lookupSpans = first.metadata.annotations?.[LOOKUP_SPANS];
  const clusterValues = first.metadata.annotations?.[CLUSTER_VALUES];
  const generatedSecrets = first.metadata.annotations?.[GENERATED_SECRETS];
  const valuesDigest = first.metadata.annotations?.[VALUES_DIGEST];
  const outlines = first.metadata.annotations?.[OUTLINES];
  const recorded = {
    ...valuesDigest && { valuesDigest },
    ...outlines && { outlines },
    ...clusterValues && { clusterValues: JSON.parse(clusterValues) as ClusterValue[] },
    ...generatedSecrets && { generatedSecrets: JSON.parse(generatedSecrets) as GeneratedSecret[] },
    ...(hiddenSpans === undefined ? {} : { hiddenSpans }),
    ...(lookupSpans === undefined ? {} : { lookupSpans }),
    ...(inputs === undefined ? {} : { inputs }),
    ...(secretInputs === undefined ? {} : { secretInputs }),
  };
  return { objects, release, revision, size, ...secrets, ...recorded };
}

function damagedError(renderRef: string, reason: string, options?: ErrorOptions): RenderStoreError {
  const remedy = "delete the Render and request a sync of its Release. The sync may replace generated passwords";
  return new RenderStoreError("Damaged", `Cannot read the render ${renderRef}: ${reason}; ${remedy}`, options);
}
