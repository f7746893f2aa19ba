/** Finds the files that define or patch an object, without rendering them. @module */
import { LRUCache } from "lru-cache";
import type { ReleaseSpec } from "../../../api/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { isManifest, type ManifestFile, readObjects } from "../common/documents.ts";
import type { RenderProblem } from "../common/error.ts";

export type Definition = Pick<Unstructured["metadata"], "name" | "namespace"> & { kind: string };

/** By the digest of a file, because most are the same in each commit. */
const definitions = new LRUCache<string, Definition[]>({ max: 20_000 });

/** Returns the objects in a file. A template, or a file with an error, has none. @throws ArtifactError */
export async function listDefinitions(file: ManifestFile): Promise<Definition[]> {
  const known = file.digest && definitions.get(file.digest);
  if (known) return known;
  const problems: RenderProblem[] = [];
  const objects = await readObjects([file], problems, []);
  const found = (problems.length > 0 ? [] : objects).map(({ object: { kind, metadata: { name, namespace } } }) => ({
    kind,
    name,
    ...namespace && { namespace },
  }));
  if (file.digest && isManifest(file.path)) definitions.set(file.digest, found);
  return found;
}

export function definesObject(all: readonly Definition[], { kind, namespace, name }: Definition): boolean {
  return all.some((one) => one.kind === kind && one.name === name && (one.namespace ?? namespace) === namespace);
}

const TEMPLATE_FILE = /(^|\/)(kustomization\.ya?ml|Kustomization|Chart\.yaml)$|\.tgz$/;

/** Whether Helm, Kustomize, Jsonnet, variables or a conversion can make the objects differ from the text of these files. */
export function hasTemplates(
  render: Partial<ReleaseSpec["render"]> = {},
  files: readonly { path: string }[] = [],
): boolean {
  const { helm, kustomize, jsonnet, substitute, convert } = render;
  // A set names the Helm release of each of its Releases, whatever they render, and `includeCRDs` has a default.
  const isChart = Object.keys(helm ?? {}).some((field) => field !== "releaseName" && field !== "includeCRDs");
  return Boolean(isChart || kustomize || jsonnet || substitute || convert) ||
    files.some(({ path }) => TEMPLATE_FILE.test(path));
}
