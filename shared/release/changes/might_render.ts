/**
 * Estimates whether a Release might contain an object at a revision that it has not rendered. Uncertain cases count as
 * a match.
 * @module
 */
import { getDefaultNamespace } from "../../cluster/apply/mod.ts";
import { tryDecodeText } from "../../base/text/mod.ts";
import type { Release } from "../../api/mod.ts";
import { ArtifactError, type ArtifactRef, type ArtifactStore } from "../../render/artifact/mod.ts";
import { cleanPath } from "../../render/pipeline/mod.ts";
import type { EntryKey } from "../../status/inventory/mod.ts";

const MAX_SEARCHED_BYTES = 16 * 2 ** 20;
const TEMPLATE_FILE = /(^|\/)(kustomization\.ya?ml|Kustomization|Chart\.yaml)$|\.tgz$/;
const ENCRYPTED_IDENTITY = /\b(kind|name|namespace)["']?:\s*["']?ENC\[/;

interface SourceText {
  /** The paths and contents of the files, concatenated and in lowercase. */
  text: string;
  /** Whether Helm, Kustomize, Jsonnet or variable substitution can compute names that do not occur in the text. */
  isTemplated: boolean;
}

/**
 * Reads the Release's folder from the artifact. Returns undefined if it cannot be searched completely.
 * @param expectsFolder reads all files if the folder is missing, because it is then mistyped or has been renamed
 */
export async function readSourceText(
  { spec: { source, render } }: Release,
  artifact: ArtifactRef,
  artifacts: Pick<ArtifactStore, "files">,
  expectsFolder = false,
): Promise<SourceText | undefined> {
  const folder = cleanPath((source.git ?? source.oci)?.path ?? ".");
  try {
    const all = await artifacts.files(artifact, ".", { linked: true });
    const own = all.filter(({ path }) => folder === "" || path === folder || path.startsWith(`${folder}/`));
    const files = own.length === 0 && expectsFolder ? all : own;
    const isTemplated = files.some(({ path }) => hasTemplates(render) || TEMPLATE_FILE.test(path));
    if (isTemplated && files === all) return undefined;
    let text = "";
    for (const file of files) {
      const data = await file.read();
      // A file that is not text may still contain names.
      text += `${file.path}\n${tryDecodeText(data) ?? new TextDecoder().decode(data)}\n`;
      if (text.length > MAX_SEARCHED_BYTES) return undefined;
    }
    if (ENCRYPTED_IDENTITY.test(text)) return undefined;
    return { text: text.toLowerCase(), isTemplated };
  } catch (error) {
    if (error instanceof ArtifactError) return undefined;
    throw error;
  }
}

/**
 * Whether the source might render an object with this key.
 *
 * @param literalOnly ignores names that a template might compute
 */
export function mightRender(
  release: Release,
  { group, namespace, name }: EntryKey,
  source: SourceText | undefined,
  literalOnly = false,
): boolean {
  if (!source || (source.isTemplated && !literalOnly)) return true;
  if (namespace !== getDefaultNamespace(release, group) && !source.text.includes(namespace)) return false;
  const escaped = name.toLowerCase().replace(/[^a-z0-9]/g, "\\$&");
  return new RegExp(`(?<![a-z0-9-])${escaped}(?![a-z0-9-])`).test(source.text);
}

/** Returns the settings on which an estimate depends. */
export function describeSearch({ spec: { source, render } }: Release): unknown[] {
  return [source, render.targetNamespace ?? "", hasTemplates(render)];
}

function hasTemplates({ helm, kustomize, jsonnet, substitute }: Release["spec"]["render"]): boolean {
  return Boolean(helm || kustomize || jsonnet || substitute);
}
