/** Finds Argo CD's settings in the generators and patches of a kustomization, which often has a remote base. @module */
import { basename, resolve } from "../../../../shared/base/paths/mod.ts";
import { asArray, asRecord, getField } from "../../../../shared/base/json_fields/mod.ts";
import { type JsonObject, type JsonValue, setKey } from "../../../../shared/base/json/mod.ts";
import { describePath } from "../../disk_checkout.ts";
import { isFile, readText } from "../local_files.ts";
import { parseEmbedded } from "../../../../shared/convert/argocd/values.ts";
import { PARAMETERS, SETTINGS } from "../../../../shared/convert/argocd/kinds.ts";
import type { SettingsSource } from "./source.ts";

export function readKustomization(folder: string, kustomization: JsonObject): SettingsSource[] {
  const patches = ["patchesStrategicMerge", "patches", "patchesJson6902"].flatMap((key) => asArray(kustomization[key]));
  return [SETTINGS, PARAMETERS].flatMap((name) => {
    const data: JsonObject = {};
    const notes: string[] = [];
    const read = (path: JsonValue): string | undefined => {
      const file = resolve(folder, String(path));
      if (isFile(file)) return readText(file);
      notes.push(`cannot read ${describePath(file)}: import from the cluster`);
    };
    for (
      const generator of asArray(kustomization.configMapGenerator).map(asRecord).filter((one) => one.name === name)
    ) {
      const lines = asArray(generator.envs).flatMap((path) => read(path)?.split(/\r?\n/) ?? []);
      for (const literal of [...lines, ...asArray(generator.literals)]) {
        const [, key, , value] = /^\s*([^#=]+)=(["']?)(.*)\2$/s.exec(String(literal)) ?? [];
        if (key) setKey(data, key, value!);
      }
      for (const entry of asArray(generator.files)) {
        const [path = "", key = basename(path)] = String(entry).split("=").reverse();
        setKey(data, key, read(path) ?? null);
      }
    }
    for (const entry of patches) {
      const source = String(getField(entry, "path") ?? getField(entry, "patch") ?? entry);
      const patch = parseEmbedded(isFile(resolve(folder, source)) ? read(source) : source);
      if ((getField(entry, "target", "name") ?? getField(patch, "metadata", "name")) !== name) continue;
      for (const [key, value] of listChanges(patch)) setKey(data, key, value);
    }
    return Object.keys(data).length + notes.length > 0 ? [{ name, location: describePath(folder), data, notes }] : [];
  });
}

function listChanges(patch: JsonValue | undefined): [string, JsonValue][] {
  if (!Array.isArray(patch)) return Object.entries(asRecord(getField(patch, "data")));
  return patch.map(asRecord).filter(({ op }) => op !== "test").flatMap(
    ({ path, value = null }): [string, JsonValue][] => {
      const key = /^\/data\/(.+)/.exec(String(path))?.[1];
      return key ? [[key, value]] : path === "/data" ? Object.entries(asRecord(value)) : [];
    },
  );
}
