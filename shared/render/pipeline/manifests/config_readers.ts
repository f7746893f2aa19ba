/** Decides which configuration of a Render each workload reads, and whether a rollout can restart it for that. @module */
import type { Release } from "../../../api/mod.ts";
import { equalJson, isObject } from "../../../base/json/mod.ts";
import { getField, getItems } from "../../../base/json_fields/mod.ts";
import { DIGEST_ANNOTATION, findSkipMarker, resolveIgnoreRules } from "../../../cluster/apply/mod.ts";
import { diffPaths } from "../../../cluster/drift/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { sha256 } from "../../artifact/mod.ts";
import { hookPhases, isHook, selectManagedObjects } from "../annotations/hooks.ts";
import { getWave } from "../annotations/waves.ts";
import { ALL_KEYS, type ConfigSource, createSourceFinder } from "./config_sources.ts";

const OPT_OUT_ANNOTATION = "convoy.kumodo.io/restart-on-config-change";
/** The kinds whose controllers replace Pods. */
const WORKLOAD = /^(apps\/\w+ (Deployment|StatefulSet|DaemonSet)|argoproj\.io\/\w+ Rollout)$/;

/**
 * What an upgrade does about a change. `Restart` needs `render.restartOnConfigChange`. `None`: it does not write the data,
 * or the workload has opted out. The others say why Convoy cannot restart the workload with the new data.
 */
export type ConfigEffect = "Restart" | "None" | "WrittenLater" | "OtherOperator" | "OtherKind";

/** A ConfigMap or Secret that a workload reads. `data` has only the keys that it reads. */
export interface ConfigRead extends ConfigSource {
  /** `Kind/name`. */
  reference: string;
  effect: ConfigEffect;
  /** The annotation with the digest. An operator's Secret has its own, so that its restart can wait separately. */
  annotation: string;
  /** Whether the workload asks Reloader to restart it. */
  isReloaded: boolean;
}

export interface ConfigReader {
  workload: Unstructured;
  reads: ConfigRead[];
}

/** Maps the objects with long-running Pods to what they read from these objects. Each run of a Job reads the current data. */
export function readConfigs(objects: readonly Unstructured[], release: Release): Map<string, ConfigReader> {
  const { targetNamespace = "default" } = release.spec.render;
  const findSources = createSourceFinder(objects, targetNamespace);
  return new Map(objects.flatMap((workload): [string, ConfigReader][] => {
    const { kind, metadata: { namespace = targetNamespace, name } } = workload;
    const pod = kind === "Pod" ? workload.spec : getField(workload, "spec", "template", "spec");
    if (!pod || kind === "Job" || (kind === "Pod" && selectManagedObjects([workload]).length === 0)) return [];
    const reads = [...Map.groupBy(listReads(pod), (one) => `${one.kind}/${one.name}`)].flatMap(([reference, uses]) => {
      const sources = findSources(namespace, uses[0]!.kind, uses[0]!.name);
      // A chart can have an install hook and an upgrade hook with one name.
      const source = sources.find(({ object }) => findWriteOrder(object) !== undefined) ?? sources[0];
      if (!source) return [];
      const isRead = (key: string): boolean => uses.some(({ keys }) => keys.length === 0 || keys.includes(key));
      const data = Object.entries(source.data).filter(([key]) =>
        key === ALL_KEYS || (isRead(key) && !isIgnored(source, namespace, key, release))
      );
      const suffix = source.writer === "Convoy" ? "" : `-${sha256(reference).slice(-8)}`;
      const reloader = readReloader(workload, source.object, uses[0]!);
      return [
        {
          ...source,
          data: Object.fromEntries(data),
          reference,
          effect: reloader === false ? "None" : decideEffect(workload, source),
          annotation: DIGEST_ANNOTATION + suffix,
          isReloaded: reloader === true,
        } as const,
      ];
    });
    return [[`${namespace}/${kind}/${name}`, { workload, reads }]];
  }));
}

/** Lists the reads whose data a rollout from `earlier` changes. */
export function listChangedReads(earlier: ConfigReader, { reads }: ConfigReader): ConfigRead[] {
  return reads.filter((read) => read.effect !== "None" && !equalJson(findRead(earlier, read)?.data, read.data));
}

export function findRead({ reads }: ConfigReader, { reference }: ConfigRead): ConfigRead | undefined {
  return reads.find((read) => read.reference === reference);
}

function decideEffect(workload: Unstructured, { object, writer }: ConfigSource): ConfigEffect {
  const order = findWriteOrder(object);
  if (order === undefined || readAnnotation(workload, OPT_OUT_ANNOTATION) === "false") return "None";
  if (!WORKLOAD.test(`${workload.apiVersion} ${workload.kind}`)) return "OtherKind";
  if (order > (findWriteOrder(workload) ?? Infinity)) return "WrittenLater";
  return writer === "OtherOperator" ? writer : "Restart";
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

/** Whether `spec.drift.ignore` keeps a rollout from writing the key. */
function isIgnored({ object, writer }: ConfigSource, namespace: string, key: string, release: Release): boolean {
  if (writer !== "Convoy" || isHook(object)) return false;
  const located = { ...object, metadata: { ...object.metadata, namespace } };
  const ignore = resolveIgnoreRules(release, located, located, { ignoreRules: undefined }).paths;
  return ignore.length > 0 && diffPaths({ data: { [key]: "a" } }, { data: { [key]: "b" } }, { ignore }).length === 0;
}

/** Without `keys`, the Pod reads all of the object. */
function* listReads(spec: unknown): Generator<{ kind: string; name: string; keys: unknown[] }> {
  const containers = ["containers", "initContainers"].flatMap((list) => getItems(spec, list));
  const holders = [
    ...getItems(spec, "volumes").flatMap((volume) => [volume, ...getItems(volume, "projected", "sources")]),
    ...containers.flatMap((
      one,
    ) => [...getItems(one, "envFrom"), ...getItems(one, "env").map(({ valueFrom }) => valueFrom)]),
  ];
  for (const [field, source] of holders.filter(isObject).flatMap((holder) => Object.entries(holder))) {
    if (!isObject(source) || !/^(configMap|secret)(Ref|KeyRef)?$/.test(field)) continue;
    yield {
      kind: field.startsWith("secret") ? "Secret" : "ConfigMap",
      name: `${source.secretName ?? source.name}`,
      keys: [source, ...getItems(source, "items")].flatMap(({ key }) => key ?? []),
    };
  }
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
