/** Reads `helm.valuesFiles` from the source and from the values repository. @module */
import type { ReleaseSpec } from "../../../api/mod.ts";
import { resolvePath } from "../../artifact/mod.ts";
import { createProblem, RenderError, type RenderProblem } from "../common/error.ts";
import type { ManifestFile } from "../common/documents.ts";
import { rejectLfsPointers } from "../common/lfs_pointers.ts";
import { readFiles, type SourceFiles } from "../files/source_files.ts";
import type { ChartValues } from "../secrets/secret_texts.ts";
import { decodeFile } from "../common/text_encoding.ts";

export interface ValuesFileSettings {
  valuesFiles?: readonly string[] | undefined;
  ignoreMissingValuesFiles?: boolean | undefined;
}

/** Marks an entry of `valuesFiles` that is relative to the root of the values repository. */
const PREFIX = "$values/";

export function isInValuesRepository(name: string): boolean {
  return name.startsWith(PREFIX);
}

/**
 * Reads the files in `helm.valuesFiles`, relative to the chart's directory or to the root of `repository`.
 * @throws RenderError listing each file that is missing or outside its source
 */
export async function readValuesFiles(
  files: SourceFiles,
  folder: string,
  { valuesFiles = [], ignoreMissingValuesFiles }: ValuesFileSettings = {},
  repository?: Pick<SourceFiles, "file">,
): Promise<ChartValues[]> {
  const found: ManifestFile[] = [];
  const problems: RenderProblem[] = [];
  for (const name of valuesFiles) {
    const report = (reason: string) =>
      problems.push(createProblem(folder || ".", 0, `render.helm.valuesFiles references "${name}", ${reason}`));
    const from = name.startsWith(PREFIX) ? repository : undefined;
    const path = from ? resolvePath("", name.slice(PREFIX.length)) : resolvePath(folder, name);
    const file = path === undefined ? undefined : (from ?? files).file(path);
    if (file) found.push(from ? { ...file, path: PREFIX + path } : file);
    else if (path === undefined) report(`which is outside the ${from ? "values repository" : "source"}`);
    else if (!from && name.startsWith(PREFIX)) {
      report("but render.helm.valuesRepository is not set: name a GitRepository");
    } else if (!ignoreMissingValuesFiles) {
      report(`which does not exist at ${path}${from ? " in the values repository" : ""}`);
    }
  }
  if (problems.length > 0) throw new RenderError(problems);
  const read = rejectLfsPointers(await readFiles(found));
  return read.map(({ path, data }) => ({ name: path, text: decodeFile(path, data) }));
}

/** Keeps the repository's name out of render digests, because a ReleaseSet replaces it with that of a snapshot. */
export function withoutValuesRepository<T extends Partial<ReleaseSpec["render"]>>(settings: T): T {
  if (!settings.helm?.valuesRepository) return settings;
  const { valuesRepository: _, ...helm } = settings.helm;
  return { ...settings, helm };
}

/** Returns the paths in the values repository that a render reads. */
export function listValuesPaths({ valuesFiles = [] }: ValuesFileSettings = {}): string[] {
  return valuesFiles.flatMap((name) => name.startsWith(PREFIX) ? resolvePath("", name.slice(PREFIX.length)) ?? [] : []);
}
