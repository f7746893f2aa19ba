/**
 * Restarts a workload when its ConfigMaps or Secrets change, by annotating its Pod template with digests of their data.
 * A deployed workload keeps its digests, or stays without any, until a rollout changes data that it reads. So neither a
 * new digest key nor an upgrade of Convoy restarts it.
 * @module
 */
import { createHmac } from "node:crypto";
import type { Release } from "../../../api/mod.ts";
import { canonicalJson, equalJson } from "../../../base/json/mod.ts";
import { getField, getObject } from "../../../base/json_fields/mod.ts";
import { mapLimit } from "../../../base/runtime/mod.ts";
import { DIGEST_ANNOTATION, hasAlias, readDigest, withAlias, withDigest } from "../../../cluster/apply/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { isSecret } from "../../../masking/mod.ts";
import { sha256 } from "../../artifact/mod.ts";
import type { EarlierObject } from "../helm/keep_generated.ts";
import { secretData } from "../secrets/secret_data.ts";
import {
  type ConfigRead,
  type ConfigReader,
  findRead,
  getRestartSetting,
  listChangedReads,
  readConfigs,
} from "./config_readers.ts";

type Objects = readonly Unstructured[];

interface DigestOptions {
  release: Release;
  /** Unset on a user's machine, where a new digest is "unknown". */
  getKey: (() => Promise<string>) | undefined;
  deployed: Objects;
  /** Whether the objects are the deployed ones with placeholders. They get new digests wherever those have one. */
  isStandIn?: boolean | undefined;
  /**
   * Whether the objects have placeholders instead of Secret data. If so, they are not compared with live data, because
   * the result would reveal whether a guessed value is correct.
   */
  hasPlaceholders?: boolean | undefined;
  /** Whether the chart takes values from the cluster. */
  dependsOnTarget: boolean;
  readLive: EarlierObject;
}

/** Adds keyed digests of each workload's configuration to its Pod template. */
export async function addConfigDigests(objects: Objects, options: DigestOptions): Promise<Unstructured[]> {
  const { release, getKey, deployed, isStandIn } = options;
  const setting = getRestartSetting(release);
  if (setting === false && !deployed.some((object) => listDigestAnnotations(object).length > 0)) return [...objects];
  const earlier = readConfigs(deployed, release);
  // An observe-only Release gets no new digests, because another tool applies its objects and writes none.
  const deploys = !release.spec.observeOnly;
  let key: Promise<string> | undefined;
  const annotated = await mapLimit([...readConfigs(objects, release)], async ([id, reader]) => {
    const old = await findRunning(id, reader, earlier.get(id), options);
    let { workload } = reader;
    // Include the old annotations, so that the workload keeps a digest if its ConfigMap or Secret moves to another
    // Release.
    const annotations = [...listDigestAnnotations(old?.workload), ...reader.reads.map((read) => read.annotation)];
    for (const annotation of new Set([DIGEST_ANNOTATION, ...annotations])) {
      const select = ({ reads }: ConfigReader): ConfigRead[] =>
        reads.filter((read) => read.annotation === annotation && read.effect === "Restart");
      const reads = select(reader);
      let digest = readDigest(old?.workload, annotation);
      const isNew = isStandIn
        ? digest
        : deploys && (old ? await isChanged(old, { workload, reads }, options) : setting && reads.length > 0);
      if (isNew) {
        const secret = await (key ??= getKey?.());
        const hash = (config: ConfigRead[], salt = ""): string =>
          createHmac("sha256", secret!)
            .update(canonicalJson([id, config.map(({ reference, data }) => [reference, data]), salt]))
            .digest("hex").slice(0, 16);
        if (!secret) digest = "unknown";
        else if (!old || isStandIn) digest = hash(reads);
        else digest = replaceDigest(digest, hash(select(old)), (salt) => hash(reads, salt));
      }
      workload = withDigest(workload, digest, annotation);
    }
    return [reader.workload, workload] as const;
  });
  const replacements = new Map(annotated);
  return objects.map((object) => replacements.get(object) ?? object);
}

/**
 * Returns a new digest that differs from `kept`, so that the workload restarts. If the workload was first deployed
 * without a digest, the result has the form `CURRENT-FIRST`, where FIRST is the hash of its configuration at that time.
 * Reverting to that configuration returns "", which removes the digest and yields the original Render.
 */
function replaceDigest(kept: string, oldHash: string, hash: (salt?: string) => string): string {
  const [current, first] = kept ? kept.split("-") : ["", oldHash];
  if (kept && hash() === first) return "";
  // Salt the hash if it equals the kept one. That happens if this rollout undoes a rotation made on the cluster, and
  // the workload must still restart.
  return hash(hash() === current ? current : "") + (first ? `-${first}` : "");
}

/** Whether the workloads of two Renders have the same digests. */
export function haveSameDigests(first: Objects, second: Objects): boolean {
  const list = (objects: Objects): string[] =>
    objects.flatMap((object) => listDigestAnnotations(object).map((name) => readDigest(object, name))).sort();
  return equalJson(list(first), list(second));
}

function listDigestAnnotations(workload: Unstructured | undefined): string[] {
  return Object.keys(getObject(workload, "spec", "template", "metadata", "annotations"))
    .filter((name) => name.startsWith(DIGEST_ANNOTATION));
}

/** Returns the workload and its configuration before the rollout. Objects that the Release takes over come from the cluster. */
async function findRunning(
  id: string,
  reader: ConfigReader,
  deployed: ConfigReader | undefined,
  { release, readLive, getKey, hasPlaceholders }: DigestOptions,
): Promise<ConfigReader | undefined> {
  const { workload, reads } = reader;
  // Tolerate failed reads in a preview, because a plan or a user's machine may have no access to the cluster.
  const isPreview = hasPlaceholders || !getKey;
  // Do not rely on the last Render if the Release has been observing, because another tool may have changed the objects
  // since.
  const known = release.status?.observedSince && !isPreview ? undefined : deployed;
  const unknown = reads.filter((read) => read.effect === "Restart" && !(known && findRead(known, read)));
  const getPod = (object: Unstructured): unknown => getField(object, "spec", "template", "spec");
  if (unknown.length === 0 || (known && !equalJson(getPod(known.workload), getPod(workload)))) return deployed;
  const read: EarlierObject = (object) =>
    readLive(object).catch((error) => isPreview ? undefined : Promise.reject(error));
  const running = known?.workload ?? await read(workload);
  if (!running) return deployed;
  const sources = await mapLimit(release.spec.observeOnly ? [] : unknown, async ({ object }) => {
    const live = await read(object);
    // Use the manifest of a custom resource that requests a Secret, so that it counts as unchanged. The live object has
    // defaults that the manifest lacks.
    return !live ? [] : object.apiVersion === "v1" && !isPreview ? live : object;
  });
  const found = readConfigs([running, ...sources.flat()], release).get(id)?.reads ?? [];
  return { workload: running, reads: [...known?.reads ?? [], ...found.map((one) => withoutForeignKeys(one, reader))] };
}

/**
 * Returns the live data without the parts that an apply does not overwrite, so that they do not count as a change.
 * These are the keys that another client has added, and the values that it has written to a Secret's empty keys.
 */
function withoutForeignKeys(live: ConfigRead, reader: ConfigReader): ConfigRead {
  const data = Object.entries(findRead(reader, live)?.data ?? {})
    .map(([key, value]) => [key, isSecret(live.object) && !value ? value : live.data[key] ?? null]);
  return { ...live, data: Object.fromEntries(data) };
}

/** A rollout does not change a password that was rotated on the cluster, and that the chart has taken from there. */
async function isChanged(old: ConfigReader, reader: ConfigReader, options: DigestOptions): Promise<boolean> {
  const isRotated = async (read: ConfigRead): Promise<boolean> => {
    if (!options.dependsOnTarget || options.hasPlaceholders || !isSecret(read.object)) return false;
    const live = secretData(await options.readLive(read.object));
    const before = findRead(old, read)?.data ?? {};
    return live.size > 0 && Object.keys({ ...before, ...read.data })
      .every((key) => [before[key], live.get(key)].some((value) => equalJson(value, read.data[key])));
  };
  return (await mapLimit(listChangedReads(old, reader), isRotated)).includes(false);
}

/**
 * Returns the objects of a stored Render, adjusted so that a workload restarts if and only if its configuration
 * changes. The stored digests do not guarantee that, because each depends on the Render before it, and earlier versions
 * of Convoy wrote none by default.
 * @param token identifies a rollout that still has to apply the objects
 */
export async function keepLiveDigests(
  objects: Objects,
  replaced: Objects,
  release: Release,
  readLive: EarlierObject,
  token: string | undefined,
): Promise<Objects> {
  const earlier = readConfigs(replaced, release);
  const replacements = new Map<Unstructured, Unstructured>();
  for (const [id, { workload, reads }] of readConfigs(objects, release)) {
    const old = earlier.get(id);
    if (!old) continue;
    const own = reads.filter(({ annotation, effect }) => annotation === DIGEST_ANNOTATION && effect === "Restart");
    const isSame = listChangedReads(old, { workload, reads: own }).length === 0;
    if (readDigest(old.workload) === readDigest(workload)) {
      if (token && !isSame) replacements.set(workload, withAlias(workload, sha256(token).slice(-16)));
      continue;
    }
    const live = isSame && await readLive(workload);
    if (live && (readDigest(live) === readDigest(old.workload) || hasAlias(live, old.workload))) {
      replacements.set(workload, withAlias(workload, readDigest(live)));
    }
  }
  return replacements.size > 0 ? objects.map((object) => replacements.get(object) ?? object) : objects;
}
