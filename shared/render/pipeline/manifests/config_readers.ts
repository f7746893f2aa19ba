/** Decides which configuration of a Render each workload reads, and whether a rollout can restart it for that. @module */
import type { Release } from "../../../api/mod.ts";
import { equalJson } from "../../../base/json/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";
import { DIGEST_ANNOTATION, findSkipMarker, resolveIgnoreRules } from "../../../cluster/apply/mod.ts";
import { diffPaths } from "../../../cluster/drift/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { sha256 } from "../../artifact/mod.ts";
import { hookPhases, isHook, selectManagedObjects } from "../annotations/hooks.ts";
import { getWave } from "../annotations/waves.ts";
import { ALL_KEYS, type ConfigSource, createSourceFinder } from "./config_sources.ts";
import { listConfigUses } from "./config_uses.ts";

const OPT_OUT_ANNOTATION = "convoy.kumodo.io/restart-on-config-change";
/** The kinds whose controllers replace Pods. */
const WORKLOAD = /^(apps\/\w+ (Deployment|StatefulSet|DaemonSet)|argoproj\.io\/\w+ Rollout)$/;

/**
 * What an upgrade does to a workload when a ConfigMap or Secret that it reads changes:
 * - `Restart`: it restarts the workload.
 * - `None`: nothing, because the upgrade does not write the data, or the workload has opted out.
 * - `NotRequested`: nothing, but `render.restartOnConfigChange: true` would restart the workload.
 *
 * The other values give the reason why Convoy cannot restart the workload with the new data.
 */
export type ConfigEffect =
  | "Restart"
  | "None"
  | "NotRequested"
  | "NotUpdated"
  | "WrittenLater"
  | "OtherOperator"
  | "OtherKind";

/**
 * One use of a ConfigMap or Secret by a workload. Either the workload mounts the data as a directory, or its containers
 * get the data only when they start, as with `env`. `data` has only the keys that this use reads.
 */
export interface ConfigRead extends ConfigSource {
  /** `Kind/name`. */
  reference: string;
  /** Whether running containers mount the keys as a directory, instead of getting them at their start. */
  isDirectory: boolean;
  effect: ConfigEffect;
  /**
   * The name of the Pod template annotation that holds the digest. A Secret that an operator writes gets a separate
   * annotation, so that Convoy can delay the restart for that Secret alone.
   */
  annotation: string;
  /** Whether the workload asks Reloader to restart it. */
  isReloaded: boolean;
}

export interface ConfigReader {
  workload: Unstructured;
  reads: ConfigRead[];
}

/**
 * Returns `render.restartOnConfigChange`. It defaults to false for an application that was converted from Argo CD or
 * Flux, because these tools do not restart a workload when its configuration changes.
 */
export function getRestartSetting({ spec: { render, convertedFrom } }: Release): boolean | undefined {
  return render.restartOnConfigChange ?? (render.argocd || convertedFrom ? false : undefined);
}

/** Maps the objects with long-running Pods to what they read from these objects. Each run of a Job reads the current data. */
export function readConfigs(objects: readonly Unstructured[], release: Release): Map<string, ConfigReader> {
  const { targetNamespace = "default" } = release.spec.render;
  const findSources = createSourceFinder(objects, targetNamespace);
  return new Map(objects.flatMap((workload): [string, ConfigReader][] => {
    const { kind, metadata: { namespace = targetNamespace, name } } = workload;
    const pod = kind === "Pod" ? workload.spec : getField(workload, "spec", "template", "spec");
    if (!pod || kind === "Job" || (kind === "Pod" && selectManagedObjects([workload]).length === 0)) return [];
    const groups = Map.groupBy(listConfigUses(pod), (use) => `${use.kind}/${use.name}/${use.isDirectory}`);
    const reads = [...groups.values()].flatMap((uses): ConfigRead[] => {
      const use = uses[0]!;
      const reference = `${use.kind}/${use.name}`;
      const sources = findSources(namespace, use.kind, use.name);
      // A chart can have an install hook and an upgrade hook with one name.
      const source = sources.find(({ object }) => findWriteOrder(object) !== undefined) ?? sources[0];
      if (!source) return [];
      const isRead = (key: string): boolean => uses.some(({ keys }) => keys?.includes(key) ?? true);
      const isIgnored = createIgnoreCheck(source, namespace, release);
      const data = Object.entries(source.data).filter(([key]) => key === ALL_KEYS || (isRead(key) && !isIgnored(key)));
      const suffix = source.writer === "Convoy" ? "" : `-${sha256(reference).slice(-8)}`;
      const reloader = readReloader(workload, source.object, use);
      // The kubelet updates the files of a mounted directory, so a change normally needs no restart. There are two
      // exceptions: the ConfigMap or Secret is immutable, or the workload asks Stakater Reloader for a restart.
      const needsRestart = !use.isDirectory || source.object.immutable === true || reloader === true;
      return [{
        ...source,
        data: Object.fromEntries(data),
        reference,
        isDirectory: use.isDirectory,
        effect: reloader === false
          ? "None"
          : decideEffect(workload, source, getRestartSetting(release) ?? needsRestart),
        annotation: DIGEST_ANNOTATION + suffix,
        isReloaded: reloader === true,
      }];
    });
    return [[`${namespace}/${kind}/${name}`, { workload, reads }]];
  }));
}

/** Lists the reads whose data a rollout from `earlier` changes. */
export function listChangedReads(earlier: ConfigReader, { reads }: ConfigReader): ConfigRead[] {
  return reads.filter((read) => {
    const before = findRead(earlier, read);
    // Count the data as changed if an ExternalSecret used to write its Secret only once, and now refreshes it. The
    // operator then applies all the edits of the ExternalSecret that it has ignored so far.
    const isResumed = before?.isWrittenOnce && !read.isWrittenOnce;
    return read.effect !== "None" && (isResumed || !equalJson(before?.data, read.data));
  });
}

export function findRead({ reads }: ConfigReader, { reference, isDirectory }: ConfigRead): ConfigRead | undefined {
  return reads.find((read) => read.reference === reference && read.isDirectory === isDirectory);
}

function decideEffect(
  workload: Unstructured,
  { object, writer, isWrittenOnce }: ConfigSource,
  isRequested: boolean,
): ConfigEffect {
  const order = findWriteOrder(object);
  if (order === undefined || readAnnotation(workload, OPT_OUT_ANNOTATION) === "false") return "None";
  if (isWrittenOnce) return "NotUpdated";
  if (!WORKLOAD.test(`${workload.apiVersion} ${workload.kind}`)) return "OtherKind";
  if (order > (findWriteOrder(workload) ?? Infinity)) return "WrittenLater";
  if (writer === "OtherOperator") return writer;
  return isRequested ? "Restart" : "NotRequested";
}

/** Returns the wave in which an upgrade writes the object, or undefined if it does not. */
function findWriteOrder(object: Unstructured): number | undefined {
  if (findSkipMarker(object, object)) return undefined;
  if (!isHook(object)) return selectManagedObjects([object]).length > 0 ? getWave(object) : undefined;
  const phases = hookPhases(object, "Upgrade");
  if (phases.includes("PreApply")) return -Infinity;
  if (phases.includes("Sync")) return getWave(object);
  return phases.includes("PostApply") ? Infinity : undefined;
}

/** Returns a function that tells whether `spec.drift.ignore` covers a key. A rollout does not write such a key. */
function createIgnoreCheck(
  { object, writer }: ConfigSource,
  namespace: string,
  release: Release,
): (key: string) => boolean {
  if (writer !== "Convoy" || isHook(object)) return () => false;
  const located = { ...object, metadata: { ...object.metadata, namespace } };
  const ignore = resolveIgnoreRules(release, located, located, { ignoreRules: undefined }).paths;
  return (key) =>
    ignore.length > 0 && diffPaths({ data: { [key]: "a" } }, { data: { [key]: "b" } }, { ignore }).length === 0;
}

/** Returns whether the annotations of https://github.com/stakater/Reloader ask for a restart, if they say either. */
function readReloader(
  workload: Unstructured,
  source: Unstructured,
  { kind, name }: { kind: string; name: string },
): boolean | undefined {
  const type = kind.toLowerCase();
  const read = (object: Unstructured, key: string, prefix = ""): string =>
    readAnnotation(object, `${prefix}reloader.stakater.com/${key}`);
  const lists = (prefix: string): boolean =>
    read(workload, "reload", prefix).split(",").some((item) => item.trim() === name);
  if (read(source, "ignore") === "true" || lists(`${type}s.exclude.`)) return false;
  const auto = [read(workload, "auto"), read(workload, "auto", `${type}.`)];
  const isMatched = read(workload, "search") === "true" && read(source, "match") === "true";
  if (auto.includes("true") || lists(`${type}.`) || isMatched) return true;
  return auto.includes("false") ? false : undefined;
}

/** Many charts can only annotate the Pod template. An operator copies the annotations of its template to the Secret. */
function readAnnotation(object: Unstructured, name: string): string {
  const template = getField(object, "spec", "template") ?? getField(object, "spec", "target", "template");
  const value = getField(template, "metadata", "annotations", name) ??
    getField(object, "spec", "secretTemplate", "annotations", name) ?? object.metadata.annotations?.[name];
  return typeof value === "string" ? value : "";
}
