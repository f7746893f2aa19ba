/** Finds the local copies of an Application's sources, for the report and for the search of its children. @module */
import { cloneJson, type JsonObject } from "../../../shared/base/json/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { convertApplication, PluginError } from "../../../shared/convert/argocd/application/application.ts";
import type { ConvertedSource } from "../../../shared/convert/argocd/context.ts";
import { ConversionError, Fields } from "../../../shared/convert/fields.ts";
import type { LocalFolders } from "./local_folders.ts";

export interface LocalSource extends ConvertedSource {
  /** The absolute path of the source's directory, if it is available locally. Its revision may be another. */
  folder: string | undefined;
}

export function withFolder(source: ConvertedSource, folders: LocalFolders): LocalSource {
  const { repoURL, spec } = source;
  return { ...source, folder: repoURL && folders.find(repoURL, String(getField(spec, "source", "git", "path"))) };
}

/** Returns the sources of an Application, with URLs in place of source names, or none if it cannot be converted. */
export function previewApplication(object: JsonObject, folders: LocalFolders): LocalSource[] {
  if (object.kind !== "Application") return [];
  try {
    const { releases } = convertApplication(new Fields(cloneJson(object)), {
      addSource: (_kind, { url }) => url,
      settings: { ignore: [] },
    });
    return releases.map((source) => withFolder(source, folders));
  } catch (error) {
    // The conversion reports it.
    if (error instanceof ConversionError || error instanceof PluginError) return [];
    throw error;
  }
}
