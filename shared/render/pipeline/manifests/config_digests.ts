/**
 * Implements `render.restartOnConfigChange`. A deployed workload keeps its digests, or their absence, until a rollout
 * changes data that it reads. Neither a new key nor another version's rules can therefore restart it.
 * @module
 */
import { createHmac } from "node:crypto";
import type { Release } from "../../../api/mod.ts";
import { canonicalJson, equalJson } from "../../../base/json/mod.ts";
import { mapLimit } from "../../../base/runtime/mod.ts";
import { DIGEST_ANNOTATION, hasAlias, readDigest, withAlias, withDigest } from "../../../cluster/apply/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { isSecret } from "../../../masking/mod.ts";
import type { EarlierObject } from "../helm/keep_generated.ts";
import { secretData } from "../secrets/secret_data.ts";
import { type ConfigRead, type ConfigReader, findRead, listChangedReads, readConfigs } from "./config_readers.ts";

type Objects = readonly Unstructured[];

interface DigestOptions {
  release: Release;
  /** Unset on a user's machine, where a new digest is "unknown". */
  getKey: (() => Promise<string>) | undefined;
  deployed: Objects;
  /** Whether the objects are the deployed ones with placeholders. They get new digests wherever those have one. */
  isStandIn?: boolean | undefined;
  /** Whether the chart takes values from the cluster. */
  dependsOnTarget: boolean;
  /** Unset if the result must not depend on live data. */
  readLive: EarlierObject | undefined;
}

/** Adds keyed digests of each workload's configuration to its Pod template. */
export async function addConfigDigests(objects: Objects, options: DigestOptions): Promise<Unstructured[]> {
  const { release, getKey, deployed, isStandIn } = options;
  const earlier = readConfigs(deployed, release);
  let key: Promise<string> | undefined;
  const annotated = await mapLimit([...readConfigs(objects, release)], async ([id, reader]) => {
    // A user's machine may have no access to the cluster.
    const old = earlier.get(id) ?? (getKey && await findTakenOver(id, reader, options));
    let { workload } = reader;
    // The workload keeps its digest if its ConfigMap moves to another Release.
    for (const annotation of new Set([DIGEST_ANNOTATION, ...reader.reads.map((read) => read.annotation)])) {
      const reads = reader.reads.filter((read) => read.annotation === annotation && read.effect === "Restart");
      const kept = readDigest(old?.workload, annotation);
      let digest = kept;
      if (!old ? reads.length > 0 : isStandIn ? kept : await isChanged(old, { workload, reads }, options)) {
        const config = Object.fromEntries(reads.map(({ reference, data }) => [reference, data]));
        const secret = await (key ??= getKey?.());
        const hash = (...input: unknown[]): string =>
          secret ? createHmac("sha256", secret).update(canonicalJson(input)).digest("hex").slice(0, 16) : "unknown";
        // The kept digest may date from before a rotation that this rollout undoes.
        digest = hash(id, config) === kept && !isStandIn ? hash(id, config, kept) : hash(id, config);
      }
      workload = withDigest(workload, digest, annotation);
    }
    return [reader.workload, workload] as const;
  });
  const replacements = new Map(annotated);
  return objects.map((object) => replacements.get(object) ?? object);
}

/** Reads a workload that another tool or Release has deployed, and its configuration. */
async function findTakenOver(
  id: string,
  { workload, reads }: ConfigReader,
  { release, readLive }: DigestOptions,
): Promise<ConfigReader | undefined> {
  const sources = reads.filter(({ effect }) => effect === "Restart").map(({ object }) => object);
  const live = sources.length > 0 && await readLive?.(workload);
  if (!live) return undefined;
  // An operator's object has defaults that its manifest lacks, so it counts as unchanged.
  const found = await mapLimit(sources, async (one) => one.apiVersion === "v1" ? await readLive!(one) ?? [] : one);
  return readConfigs([live, ...found.flat()], release).get(id);
}

/** A rollout does not change a password that was rotated on the cluster, and that the chart has taken from there. */
async function isChanged(old: ConfigReader, reader: ConfigReader, options: DigestOptions): Promise<boolean> {
  const isRotated = async (read: ConfigRead): Promise<boolean> => {
    if (!options.dependsOnTarget || !isSecret(read.object)) return false;
    const live = secretData(await options.readLive?.(read.object));
    const before = findRead(old, read)?.data ?? {};
    return live.size > 0 && Object.keys({ ...before, ...read.data })
      .every((key) => [before[key], live.get(key)].some((value) => equalJson(value, read.data[key])));
  };
  return (await mapLimit(listChangedReads(old, reader), isRotated)).includes(false);
}

/**
 * Returns the objects of a stored Render, in which a workload keeps its live digest if its configuration stays the same.
 * Two Renders can have different digests for that, as those of version 0.4.0 do, which counted data that was never written.
 */
export async function keepLiveDigests(
  objects: Objects,
  replaced: Objects,
  release: Release,
  readLive: EarlierObject,
): Promise<Objects> {
  const earlier = readConfigs(replaced, release);
  const replacements = new Map<Unstructured, Unstructured>();
  for (const [id, { workload, reads }] of readConfigs(objects, release)) {
    const old = earlier.get(id);
    if (!old || readDigest(old.workload) === readDigest(workload)) continue;
    const own = reads.filter(({ annotation }) => annotation === DIGEST_ANNOTATION);
    const live = listChangedReads(old, { workload, reads: own }).length === 0 && await readLive(workload);
    if (live && (readDigest(live) === readDigest(old.workload) || hasAlias(live, old.workload))) {
      replacements.set(workload, withAlias(workload, live));
    }
  }
  return replacements.size > 0 ? objects.map((object) => replacements.get(object) ?? object) : objects;
}
