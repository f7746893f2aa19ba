/** Edits each commit, so that a repository for another tool has a root that generates Releases. @module */
import { Buffer } from "node:buffer";
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { API_VERSION } from "../../../../shared/api/mod.ts";
import { type Commit, type File, REGULAR_FILE } from "./commits.ts";

export interface Adaptation {
  /** The root's folder in the repository. */
  root: string;
  /** Whether the root is a chart whose Argo CD Applications become Releases. */
  argocd?: boolean | undefined;
  /** The Applications that get no Release. */
  exclude?: readonly string[] | undefined;
  /** A folder whose files are added to each commit, in place of those with the same path. */
  overlay?: string | undefined;
  /** Pairs of a text in the YAML files and its replacement. */
  replacements?: readonly [string, string][] | undefined;
}

/** The names that converted Applications use, and that the root uses if it generates no Release. */
export const DEFAULT_NAMES = { cluster: "production", repository: "apps" };

export function adaptCommits(commits: readonly Commit[], adaptation: Adaptation): Commit[] {
  const added = listAddedFiles(adaptation);
  return commits.map((commit, index) => {
    const own = [...commit.changes].filter(([path]) => !added.has(path))
      .map(([path, file]) => [path, file && adaptFile(path, file, adaptation)] as const);
    return { ...commit, changes: new Map([...own, ...index === 0 ? added : []]) };
  });
}

function listAddedFiles({ root, argocd, exclude = [], overlay }: Adaptation): Map<string, File> {
  const files = new Map<string, File>();
  const add = (path: string, data: Buffer): unknown => files.set(path, { mode: REGULAR_FILE, data });
  if (argocd) add(join(root, "templates/_convoy.tpl"), Buffer.from(formatConverter(exclude)));
  for (const entry of overlay ? readdirSync(overlay, { recursive: true, withFileTypes: true }) : []) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile()) add(relative(overlay!, path), readFileSync(path));
  }
  return files;
}

function adaptFile(path: string, file: File, { root, argocd, replacements = [] }: Adaptation): File {
  if (!/\.ya?ml$/.test(path)) return file;
  let text = replacements.reduce((text, [from, to]) => text.replaceAll(from, () => to), file.data.toString());
  if (argocd && path.startsWith(join(root, "templates/")) && /^kind: "?Application"?\s*$/m.test(text)) {
    const name = JSON.stringify(`convoy ${path}`);
    text = `{{ define ${name} }}${text}{{ end }}{{ include "convoy.convert" (include ${name} .) }}`;
  }
  return { ...file, data: Buffer.from(text) };
}

/** Returns the template that turns the Applications among YAML documents into Releases. Those without a path are dropped. */
function formatConverter(exclude: readonly string[]): string {
  return `{{- define "convoy.convert" }}
{{- range splitList "\\n---" (print "\\n" .) }}
{{- $object := fromYaml . }}
{{- if $object.Error }}{{ fail $object.Error }}{{ end }}
---
{{- if ne (toString $object.kind) "Application" }}
{{ . }}
{{- else if and (dig "spec" "source" "path" "" $object) (not (has $object.metadata.name (splitList "," "${exclude}"))) }}
{{- $helm := $object.spec.source.helm | default dict }}
{{- $values := $helm.valuesObject | default (fromYaml ($helm.values | default "")) }}
{{- if $values.Error }}{{ fail $values.Error }}{{ end }}
apiVersion: ${API_VERSION}
kind: Release
metadata: {name: {{ quote $object.metadata.name }}}
spec:
  cluster: {name: ${DEFAULT_NAMES.cluster}}
  source: {git: {repository: ${DEFAULT_NAMES.repository}, path: {{ quote $object.spec.source.path }}}}
  render:
    targetNamespace: {{ $object.spec.destination.namespace | default "default" | quote }}
    {{- if $helm }}
    helm:
      releaseName: {{ $helm.releaseName | default $object.metadata.name | quote }}
      valuesFiles: {{ $helm.valueFiles | default list | toJson }}
      ignoreMissingValuesFiles: {{ $helm.ignoreMissingValueFiles | default false }}
      values: {{ toJson $values }}
    {{- end }}
{{- end }}
{{- end }}
{{ end }}`;
}
