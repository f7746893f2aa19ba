/** Finds the configuration that workloads read from their own Render, and implements `render.restartOnConfigChange`. @module */
import { createHmac } from "node:crypto";
import { canonicalJson, equalJson, isObject, type JsonObject } from "../../../base/json/mod.ts";
import { getField, getItems } from "../../../base/json_fields/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { secretData } from "../secrets/secret_data.ts";

const DIGEST_ANNOTATION = "convoy.kumodo.io/config-digest";
const OPT_OUT_ANNOTATION = "convoy.kumodo.io/restart-on-config-change";
/** The kinds whose controllers replace Pods. Each run of a Job reads the current data. */
const WORKLOAD = /^(apps\/\w+ (Deployment|StatefulSet|DaemonSet)|argoproj\.io\/\w+ Rollout)$/;

/** The data that a workload reads, by `Kind/name`. */
export type Config = Record<string, Record<string, unknown>>;

/** Maps the workloads to what they read. It omits what Reloader restarts them for, and workloads that have opted out. */
export function readConfigs(
  objects: readonly Unstructured[],
  defaultNamespace: string,
): Map<string, { workload: Unstructured; config: Config }> {
  const locate = ({ metadata }: Unstructured, reference: string): string =>
    `${metadata.namespace ?? defaultNamespace}/${reference}`;
  const identify = (object: Unstructured): string => locate(object, `${object.kind}/${object.metadata.name}`);
  const sources = new Map(
    objects.filter(({ apiVersion }) => apiVersion === "v1").map((object) => [identify(object), object]),
  );
  const workloads = objects.filter((object) =>
    WORKLOAD.test(`${object.apiVersion} ${object.kind}`) && readAnnotation(object, OPT_OUT_ANNOTATION) !== "false"
  );
  return new Map(workloads.map((workload) => {
    const config: Config = {};
    for (const { reference, keys } of listReads(getField(workload, "spec", "template", "spec"))) {
      const source = sources.get(locate(workload, reference));
      if (!source || isReloaded(workload, source)) continue;
      const data = [...secretData(source), ...Object.entries(source.binaryData ?? {})];
      config[reference] = {
        ...config[reference],
        ...Object.fromEntries(data.filter(([key]) => keys.length === 0 || keys.includes(key))),
      };
    }
    return [identify(workload), { workload, config }];
  }));
}

/** Without `keys`, the Pod reads all of the object. */
function* listReads(spec: unknown): Generator<{ reference: string; keys: unknown[] }> {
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
      reference: `${field.startsWith("secret") ? "Secret" : "ConfigMap"}/${source.secretName ?? source.name}`,
      keys: [source, ...getItems(source, "items")].flatMap(({ key }) => key ?? []),
    };
  }
}

/** Follows the annotations of https://github.com/stakater/Reloader. */
function isReloaded(workload: Unstructured, source: Unstructured): boolean {
  const kind = source.kind!.toLowerCase();
  const isSet = (object: Unstructured, name: string): boolean => readAnnotation(object, name) === "true";
  const lists = (name: string): boolean =>
    readAnnotation(workload, name).split(",").some((item) => item.trim() === source.metadata.name);
  if (isSet(source, "reloader.stakater.com/ignore") || lists(`${kind}s.exclude.reloader.stakater.com/reload`)) {
    return false;
  }
  return isSet(workload, "reloader.stakater.com/auto") || isSet(workload, `${kind}.reloader.stakater.com/auto`) ||
    lists(`${kind}.reloader.stakater.com/reload`) ||
    (isSet(workload, "reloader.stakater.com/search") && isSet(source, "reloader.stakater.com/match"));
}

/** Many charts can only annotate the Pod template. */
function readAnnotation(object: Unstructured, name: string): string {
  const value = getField(object, "spec", "template", "metadata", "annotations", name) ??
    object.metadata.annotations?.[name];
  return typeof value === "string" ? value : "";
}

interface DigestOptions {
  namespace: string;
  /** Unset on a user's machine, where a new digest is "unknown". */
  getKey: (() => Promise<string>) | undefined;
  /** A workload keeps its digest while its data is the same, so that a new key restarts nothing. */
  deployed: readonly Unstructured[];
}

/** Adds a keyed digest of each workload's configuration to its Pod template. */
export async function addConfigDigests(
  objects: readonly Unstructured[],
  { namespace, getKey, deployed }: DigestOptions,
): Promise<Unstructured[]> {
  const readers = [...readConfigs(objects, namespace)].filter(([, { config }]) => Object.keys(config).length > 0);
  const key = readers.length > 0 ? await getKey?.() : undefined;
  const earlier = readConfigs(deployed, namespace);
  const annotated = new Map(readers.map(([id, { workload, config }]) => {
    const old = earlier.get(id);
    const kept = old && equalJson(old.config, config) && readAnnotation(old.workload, DIGEST_ANNOTATION);
    const digest = kept ||
      (key ? createHmac("sha256", key).update(canonicalJson([id, config])).digest("hex").slice(0, 16) : "unknown");
    return [workload, withDigest(workload, digest)];
  }));
  return objects.map((object) => annotated.get(object) ?? object);
}

function withDigest(workload: Unstructured, digest: string): Unstructured {
  const spec = workload.spec as JsonObject;
  const template = spec.template as JsonObject;
  const metadata = isObject(template.metadata) ? template.metadata : {};
  const annotations = { ...isObject(metadata.annotations) && metadata.annotations, [DIGEST_ANNOTATION]: digest };
  return { ...workload, spec: { ...spec, template: { ...template, metadata: { ...metadata, annotations } } } };
}
