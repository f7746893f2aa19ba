/**
 * Reproduces how Kustomize and Helm's post-rendering change a folded scalar (`>`). They write it with go-yaml, which
 * misplaces its line breaks, and parse it again. The engines return JSON instead, which keeps the author's text.
 * @module
 */
import { unlessThrown } from "../../../base/errors/mod.ts";
import { tryDecodeText } from "../../../base/text/mod.ts";
import { locateScalars, YamlError } from "../../../base/yaml/mod.ts";
import type { EngineFile, HelmOutput } from "../engine/contract.ts";
import { splitLikeHelm } from "../helm/chart.ts";

/** The header of a folded scalar, also in a patch that is a JSON string. */
const HEADER = / >[-+\d]{0,2}(?:[ \t]+#|[ \t]*(?:$|\\[rn]))/m;
/** go-yaml quotes a text with a space at the end of a line, or with a character that it regards as unprintable. */
const QUOTED = / $|[^\t\n -~\xa0-\ud7ff\ue000-\ufefe\uff00-\ufffd]/m;

/** Returns the value of a folded scalar after go-yaml has written and parsed it. */
export function reprintFolded(text: string): string {
  if (QUOTED.test(text)) return text;
  // Whether to double a line break depends on the next line, but go-yaml tests the first one.
  if (/^\n*[^ \t\n]/.test(text)) return text.replace(/(?<![^\n])[^ \t\n][^\n]*\n(?=\n*[ \t]|\n+$)/g, "$&\n");
  return text.replace(/(?<![^\n])([^ \t\n][^\n]*)\n(\n*)(?=[^ \t\n])/g, (_, line, blank) => line + (blank || " "));
}

/** A quick search, which may also match other text. */
export function mayHaveFolded(files: readonly EngineFile[]): boolean {
  return files.some(({ data }) => HEADER.test(tryDecodeText(data) ?? ""));
}

export function listFoldedInCharts(outputs: readonly HelmOutput[]): string[] {
  return outputs.flatMap(({ manifests }) => manifests)
    .flatMap(({ path, text }) => HEADER.test(text) ? listFolded(splitLikeHelm(path, text)) : []);
}

/** Lists the folded scalars that go-yaml changes in objects and strategic merge patches, without their last line break. */
export function listFolded(yaml: string, isKustomization = false): string[] {
  if (!HEADER.test(yaml)) return [];
  return yaml.split(/^(?=---\s)/m).filter((document) => HEADER.test(document)).flatMap((document) => {
    // A generator may read any file as text.
    const scalars = unlessThrown(YamlError, () => [...locateScalars(document)]) ?? [];
    if (isKustomization) {
      return scalars.flatMap(({ path, text }) => path[0]?.startsWith("patches") ? listFolded(text) : []);
    }
    if (!scalars.some(({ path }) => path.length === 1 && path[0] === "kind")) return [];
    return scalars.filter(({ start, text }) => document[start] === ">" && reprintFolded(text) !== text)
      .map(({ text }) => trimBreak(text));
  });
}

/** The last line break of a template's last text depends on how Helm is run. */
export function trimBreak(text: string): string {
  return text.endsWith("\n") ? text.slice(0, -1) : text;
}
