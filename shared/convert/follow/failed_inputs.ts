/**
 * Computes a digest of the files that an Argo CD or Flux object reads, for an object that fails to convert. The
 * object's Release stores the digest, so a commit that edits one of the files changes the Release. A plan can then show
 * that the commit affects the application, although Convoy cannot render it.
 * @module
 */
import { posix } from "node:path";
import { unlessRejected } from "../../base/errors/mod.ts";
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../base/json/mod.ts";
import { getField, objectItems } from "../../base/json_fields/mod.ts";
import { tryDecodeText } from "../../base/text/mod.ts";
import { tryParseDocuments } from "../../base/yaml/mod.ts";
import { sha256 } from "../../hub/mod.ts";
import { ArtifactError } from "../../render/artifact/mod.ts";
import { cleanPath, type ManifestFile } from "../../render/pipeline/mod.ts";
import { MANIFEST } from "../checkout.ts";
import { getNamespacedName, getObjectKey, type InputObject } from "../objects.ts";
import type { ArtifactCheckout } from "./artifact_checkout.ts";
import type { Following } from "./following.ts";
import { listTopInputs } from "./top_inputs.ts";

interface Paths {
  /** The folders that are built. */
  folders: string[];
  valuesFiles: string[];
}

const DEPLOYING_KIND = /\bkind"?:\s*["']?(Application|Kustomization|HelmRelease)\b/;
const TOOL_API = /^(argoproj\.io|(kustomize|helm)\.toolkit\.fluxcd\.io)\//;

/**
 * Returns a digest of the object's spec and its input files. These include the inputs of its last successful build.
 *
 * If no build has succeeded, the digest also covers the inputs of the object's descendants, such as the children of an
 * app of apps. Those have no Releases yet that could record a change.
 */
export async function digestFailedInputs(following: Following, from: InputObject): Promise<string> {
  const checkout = following.checkout as ArtifactCheckout;
  const outline = following.recall(from);
  const files = new Map<string, string | undefined>();
  const objects = [from.object];
  for (const object of objects) {
    const { spec = null } = object;
    const isOwn = object === from.object;
    const { folders: built, valuesFiles } = following.root.settings.tool === "Flux"
      ? listFluxPaths(spec, isOwn && !from.parent && object.kind === "Kustomization")
      : listArgoPaths(following, spec);
    const top = built.includes("") ? await listTopInputs(checkout, object, from) : [];
    const folders = [...built.filter(Boolean), ...top.filter((path) => !checkout.file(path))];
    // Prefer the files of the last build to the whole folder, which can also have the files of other applications.
    const found = [...outline?.paths ?? folders, ...valuesFiles].flatMap((path) => checkout.listFiles(path));
    for (const path of top) found.push(...[checkout.file(path) ?? []].flat());
    for (const folder of folders) for (const file of await checkout.listInputs(folder)) found.push(file);
    for (const file of found) {
      if (files.has(file.path)) continue;
      files.set(file.path, file.digest);
      if (!outline) objects.push(...(await readDeployers(file)).filter((one) => !isReached(following, one)));
    }
  }
  const entries = [...files].sort(([a], [b]) => a < b ? -1 : 1);
  return sha256(stringifyJson([from.object.spec ?? null, entries])).slice(0, 16);
}

async function readDeployers(file: ManifestFile): Promise<JsonObject[]> {
  // Reading fails for a symbolic link that leaves the repository. Such a file counts as empty.
  const data = MANIFEST.test(file.path) ? await unlessRejected(ArtifactError, file.read()) : undefined;
  const text = (data && tryDecodeText(data)) ?? "";
  const documents = DEPLOYING_KIND.test(text) ? tryParseDocuments(text) ?? [] : [];
  return documents.filter(isObject).filter(({ apiVersion }) => TOOL_API.test(String(apiVersion)));
}

/**
 * Whether the conversion's report has a result for this Argo CD or Flux object. An object without a namespace is
 * matched by kind and name, because a build may set the namespace.
 */
function isReached({ report }: Following, object: JsonObject): boolean {
  const { namespace, name } = getNamespacedName(object);
  if (namespace) return report.all.has(getObjectKey(object));
  return report.all.keys().some((key) => key.startsWith(`${object.kind} `) && key.endsWith(`/${name}`));
}

function listArgoPaths(following: Following, spec: JsonValue): Paths {
  const sources = objectItems([getField(spec, "source") ?? null, getField(spec, "sources") ?? null].flat());
  const own = sources.filter(({ repoURL, targetRevision }) =>
    following.isFollowed(String(repoURL), String(targetRevision || "HEAD"))
  );
  const valuesFiles = toInnerPaths(listOwnValuesFiles(sources, own));
  return { folders: listTexts(own.map(({ path }) => path)).map(cleanPath), valuesFiles };
}

/**
 * Returns the paths of the Helm values files that an Application reads from this repository.
 * @param own those of the Application's `sources` that name this repository
 */
export function listOwnValuesFiles(sources: readonly JsonObject[], own: readonly JsonObject[]): string[] {
  return sources.flatMap((source) =>
    listTexts(getField(source, "helm", "valueFiles")).flatMap((file) => {
      const [, ref, path = ""] = /^\$([^/]+)\/(.+)/.exec(file) ?? [];
      if (ref) return own.some((other) => other.ref === ref) ? [path] : [];
      return own.includes(source) ? [file.startsWith("/") ? file : posix.join(String(source.path ?? ""), file)] : [];
    })
  );
}

/**
 * Returns the folders and values files that a Kustomization or a HelmRelease reads.
 * @param isEntry whether the object is a Kustomization without a parent, which always reads the followed repository.
 * Any other object may read another repository, so the result omits the top folder (`.`) for it
 */
function listFluxPaths(spec: JsonValue, isEntry: boolean): Paths {
  const chart = getField(spec, "chart", "spec");
  if (getField(chart, "sourceRef", "kind") === "GitRepository") {
    const valuesFiles = toInnerPaths(listTexts(getField(chart, "valuesFiles")));
    return { folders: toInnerPaths(listTexts(getField(chart, "chart"))), valuesFiles };
  }
  const [path = ""] = listTexts(getField(spec, "path"));
  const components = listTexts(getField(spec, "components")).map((component) => posix.join(path, component));
  const folders = [path, ...components];
  return { folders: isEntry ? folders.map(cleanPath) : toInnerPaths(folders), valuesFiles: [] };
}

/**
 * Normalizes the paths, and drops any that is the top folder (`.`). An object that reads another repository could name
 * that path too, and would then wrongly appear to read every file of this one.
 */
function toInnerPaths(paths: readonly string[]): string[] {
  return paths.map(cleanPath).filter(Boolean);
}

function listTexts(value: unknown): string[] {
  return [value].flat().filter((item) => typeof item === "string");
}
