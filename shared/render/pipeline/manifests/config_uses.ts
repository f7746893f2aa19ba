/** Lists the keys of ConfigMaps and Secrets that the containers of a Pod can see. @module */
import { posix } from "node:path";
import { isObject, type JsonObject } from "../../../base/json/mod.ts";
import { getItems, getString } from "../../../base/json_fields/mod.ts";

export interface ConfigUse {
  kind: "ConfigMap" | "Secret";
  name: string;
  /** The keys that the containers can see, or undefined if they see all keys. */
  keys: unknown[] | undefined;
  /** Whether a running container mounts the whole volume. Only then does the kubelet update the mounted files. */
  isDirectory: boolean;
}

export function* listConfigUses(pod: unknown): Generator<ConfigUse> {
  const volumes = new Map(getItems(pod, "volumes").map((volume) => [volume.name, volume]));
  for (const list of ["containers", "initContainers"]) {
    for (const container of getItems(pod, list)) {
      const variables = [...getItems(container, "envFrom"), ...getItems(container, "env").map((one) => one.valueFrom)];
      for (const { source, ...object } of listReferences(variables)) {
        yield { ...object, keys: source.key ? [source.key] : undefined, isDirectory: false };
      }
      const keepsRunning = list === "containers" || container.restartPolicy === "Always";
      for (const mount of getItems(container, "volumeMounts")) {
        yield* listMountedUses(mount, volumes.get(mount.name), keepsRunning);
      }
    }
  }
}

function* listMountedUses(mount: JsonObject, volume: unknown, keepsRunning: boolean): Generator<ConfigUse> {
  const expression = getString(mount, "subPathExpr");
  const path = toAbsolute(getString(mount, "subPath") || expression);
  // Assume that all files are visible if the subpath has a variable, which can select any file, or is under `..data`,
  // the kubelet's link to the whole volume.
  const isWhole = path === "/" || expression.includes("$(") || path.startsWith("/..data");
  for (const { source, ...object } of listReferences([volume, ...getItems(volume, "projected", "sources")])) {
    const items = getItems(source, "items");
    const mounted = items.filter((item) => isWhole || `${toAbsolute(`${item.path}`)}/`.startsWith(`${path}/`));
    const keys = items.length > 0 ? mounted.map(({ key }) => key) : isWhole ? undefined : [path.slice(1)];
    if (keys?.length !== 0) yield { ...object, keys, isDirectory: keepsRunning && path === "/" };
  }
}

function* listReferences(holders: unknown[]): Generator<Pick<ConfigUse, "kind" | "name"> & { source: JsonObject }> {
  for (const [field, source] of holders.filter(isObject).flatMap((holder) => Object.entries(holder))) {
    if (!isObject(source) || !/^(configMap|secret)(Ref|KeyRef)?$/.test(field)) continue;
    yield {
      kind: field.startsWith("secret") ? "Secret" : "ConfigMap",
      name: `${source.secretName ?? source.name}`,
      source,
    };
  }
}

function toAbsolute(path: string): string {
  return posix.resolve("/", path);
}
