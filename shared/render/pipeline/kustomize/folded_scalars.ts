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

/** Matches the `>` header of a folded scalar, also inside a patch that is embedded in a JSON string. */
const HEADER = / >[-+\d]{0,2}(?:[ \t]+#|[ \t]*(?:$|\\[rn]))/m;
/**
 * Matches a string that go-yaml quotes instead of folding: one with a space at the end of a line, or with a character
 * that go-yaml regards as unprintable.
 */
const QUOTED = / $|[^\t\n -~\xa0-\ud7ff\ue000-\ufefe\uff00-\ufffd]/m;

/**
 * Returns the value of a folded scalar after go-yaml has written and parsed it, which can add or remove line breaks.
 */
export function reprintFolded(text: string): string {
  if (QUOTED.test(text)) return text;
  // To decide whether to double a line break, go-yaml should test the next line, but tests the first line of the
  // scalar. This reproduces that bug.
  if (/^\n*[^ \t\n]/.test(text)) return text.replace(/(?<![^\n])[^ \t\n][^\n]*\n(?=\n*[ \t]|\n+$)/g, "$&\n");
  return text.replace(/(?<![^\n])([^ \t\n][^\n]*)\n(\n*)(?=[^ \t\n])/g, (_, line, blank) => line + (blank || " "));
}

/** Whether any file may contain a folded scalar. It is a quick text search that can have false positives. */
export function mayHaveFolded(files: readonly EngineFile[]): boolean {
  return files.some(({ data }) => HEADER.test(tryDecodeText(data) ?? ""));
}

export function listFoldedInCharts(outputs: readonly HelmOutput[]): string[] {
  return outputs.flatMap(({ manifests }) => manifests)
    .flatMap(({ path, text }) => HEADER.test(text) ? listFolded(splitLikeHelm(path, text)) : []);
}

/**
 * Lists the folded scalars whose value {@link reprintFolded} changes, each without its last line break. It searches the
 * Kubernetes objects in `yaml` or, for a kustomization, its inline strategic merge patches.
 */
export function listFolded(yaml: string, isKustomization = false): string[] {
  if (!HEADER.test(yaml)) return [];
  return yaml.split(/^(?=---\s)/m).filter((document) => HEADER.test(document)).flatMap((document) => {
    // Ignore invalid YAML, because a ConfigMap or Secret generator may read any file as plain text.
    const scalars = unlessThrown(YamlError, () => [...locateScalars(document)]) ?? [];
    if (isKustomization) {
      return scalars.flatMap(({ path, text }) => path[0]?.startsWith("patches") ? listFolded(text) : []);
    }
    if (!scalars.some(({ path }) => path.length === 1 && path[0] === "kind")) return [];
    return scalars.filter(({ start, text }) => document[start] === ">" && reprintFolded(text) !== text)
      .map(({ text }) => trimBreak(text));
  });
}

/**
 * Removes one trailing line break. Comparisons ignore it, because at the end of a template it depends on how Helm is
 * run.
 */
export function trimBreak(text: string): string {
  return text.endsWith("\n") ? text.slice(0, -1) : text;
}
