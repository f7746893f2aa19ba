/**
 * Restarts a workload when its ConfigMaps or Secrets change, by annotating its Pod template with digests of their data.
 * For a deployed workload, Convoy adds or changes a digest only when a rollout changes data that the workload reads. So
 * an upgrade of Convoy restarts nothing, and neither does a new secret key for the digests.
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
   * Whether the objects have placeholders instead of Secret data, as in a plan. If so, they are not compared with live
   * data, because the author of a change could guess a secret and see from the result whether the guess is right.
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
    // Include the digest annotations of the running workload, so that they are kept. Otherwise an annotation would
    // disappear when its ConfigMap or Secret moves to another Release, and the workload would restart.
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
 * Returns a digest that differs from `kept`, the workload's current digest, so that the workload restarts.
 *
 * If the workload was originally deployed without a digest, the result has the form `CURRENT-FIRST`. `CURRENT` is the
 * hash of the new ConfigMap and Secret data, and `FIRST` is the hash of the original data. If a rollout restores the
 * original data, the result is "". The caller then removes the annotation, which restores the original manifest.
 */
function replaceDigest(kept: string, oldHash: string, hash: (salt?: string) => string): string {
  const [current, first] = kept ? kept.split("-") : ["", oldHash];
  if (kept && hash() === first) return "";
  // Salt the hash if it equals the current one, because the workload must still restart. That happens if a Secret was
  // edited directly on the cluster, and this rollout restores its earlier value.
  return hash(hash() === current ? current : "") + (first ? `-${first}` : "");
}

/** Whether the workloads in two lists of objects have the same digests of their ConfigMap and Secret data. */
export function haveSameDigests(first: Objects, second: Objects): boolean {
  const list = (objects: Objects): string[] =>
    objects.flatMap((object) => listDigestAnnotations(object).map((name) => readDigest(object, name))).sort();
  return equalJson(list(first), list(second));
}

function listDigestAnnotations(workload: Unstructured | undefined): string[] {
  return Object.keys(getObject(workload, "spec", "template", "metadata", "annotations"))
    .filter((name) => name.startsWith(DIGEST_ANNOTATION));
}

/**
 * Returns the workload and the ConfigMap and Secret data that it reads, as they are before the rollout. Objects that
 * this Release has not deployed yet, such as those installed by another tool, are read from the cluster.
 */
async function findRunning(
  id: string,
  reader: ConfigReader,
  deployed: ConfigReader | undefined,
  { release, readLive, getKey, hasPlaceholders }: DigestOptions,
): Promise<ConfigReader | undefined> {
  const { workload, reads } = reader;
  // Tolerate failed reads in a plan or in a render on a user's machine, because these may have no access to the
  // cluster.
  const isPreview = hasPlaceholders || !getKey;
  // Do not rely on the last deployed manifests if the Release has had `observeOnly` since then, because another tool
  // may have changed the objects.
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
    // A live custom resource, such as an ExternalSecret, has defaults that its manifest lacks, so it would always seem
    // changed. Use the new manifest in its place, so that it counts as unchanged. Do so for all objects in a preview.
    return !live ? [] : object.apiVersion === "v1" && !isPreview ? live : object;
  });
  const found = readConfigs([running, ...sources.flat()], release).get(id)?.reads ?? [];
  return { workload: running, reads: [...known?.reads ?? [], ...found.map((one) => withoutForeignKeys(one, reader))] };
}

/**
 * Returns the live data without the parts that an apply does not overwrite, so that they do not count as a change:
 * - keys that another client has added
 * - values that another client has written to Secret keys that are empty in the manifest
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
 * Adjusts the digests in old manifests for a rollback, so that a workload restarts if and only if its ConfigMaps or
 * Secrets change. The stored digests do not guarantee that, for two reasons: a digest depends on what was deployed
 * before it, and earlier versions of Convoy wrote no digests by default.
 * @param replaced the manifests that the rollback replaces
 * @param token identifies the rollback. It is unset once `objects` have been applied. If a workload must restart but
 * has the same digest in `objects` and `replaced`, a hash of the token becomes its digest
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
