/**
 * Reproduces a bug of Kustomize and of Helm's post-rendering. Both print YAML with go-yaml and parse it again, and
 * go-yaml misplaces the line breaks of a folded scalar (`>`). Convoy's render engines do not have the bug, because they
 * return JSON.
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
  // A folded scalar needs a blank line to preserve a line break, unless the next line is indented. go-yaml's bug, which
  // is reproduced here, is that it checks the scalar's first line instead of the next line.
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
 * Lists the folded scalars that {@link reprintFolded} would change, each without its last line break. It searches the
 * Kubernetes objects in `yaml`. If `yaml` is a kustomization, it searches the inline strategic merge patches instead.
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
 * Removes one trailing line break, so that comparisons ignore it. A scalar at the end of a template may or may not have
 * this line break, depending on how Helm is run.
 */
export function trimBreak(text: string): string {
  return text.endsWith("\n") ? text.slice(0, -1) : text;
}
