/** Reports what the import assumes, and where Convoy's defaults differ from Argo CD's. Each text is printed once. @module */
import { join } from "../../../shared/base/paths/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import type { Conversion } from "../../../shared/convert/conversion.ts";
import { isFile, readText } from "./local_files.ts";
import type { LocalFolders } from "./local_folders.ts";
import { unsupportedAnnotations } from "../../../shared/cluster/apply/mod.ts";
import { describePath } from "../disk_checkout.ts";
import { Fields } from "../../../shared/convert/fields.ts";

/**
 * Matches text, because a chart's templates are not YAML. The value can be a block scalar. In a JSON patch, the key is
 * the end of the path, and `value` follows it.
 */
const ANNOTATION =
  /^[^#\n]*?argocd\.argoproj\.io(?:\/|~1)(sync-options|ignore-healthcheck|ignore-restart-policy)["']?(?:[\s,]+["']?value["']?)?:\s*(?:[>|]-?\s+)?["']?(true|\w+=\w+(?:\s*,\s*\w+=\w+)*)/gm;
const VALUES_PREFIX = "$values/";

/** Reports the assumptions that follow from the output of a conversion. */
export function reportAssumptions(conversion: Conversion, isLive: boolean): void {
  const { outputs, fields } = conversion;
  const finalizers = String(fields.peek("metadata.finalizers"));
  const specs = outputs.filter(({ kind }) => kind.startsWith("Release")).map(({ spec }) =>
    getField(spec, "template", "spec") ?? spec
  );
  const isProject = fields.peek("kind") === "AppProject";
  if (
    (!isProject && finalizers.includes("resources-finalizer")) ||
    specs.some((spec) => getField(spec, "deletionPolicy") === "Delete")
  ) {
    conversion.remind(
      "deleting an Application that has the resources finalizer deletes its objects, even after Convoy has taken them over. Use convoy switch",
      "DataLoss",
    );
  }
  if (specs.length > 0) {
    conversion.remind(
      "a rollout fails after five minutes, unlike a sync in Argo CD: raise spec.timeout for slow applications",
    );
  }
  if (specs.some((spec) => getField(spec, "prune"))) {
    conversion.remind(
      "a Release prunes only when its rollout is healthy, as with PruneLast=true, and protects PersistentVolumeClaims and other data",
    );
  }
  if (specs.some((spec) => !getField(spec, "prune"))) {
    conversion.remind(
      "with prune: false, a removed object is orphaned instead of being shown as out of sync: set prune: true, or delete it yourself",
    );
  }
  if (
    !isLive &&
    outputs.some(({ kind, spec }) => /^(GitRepository|HelmRegistry)$/.test(kind) && !getField(spec, "secretRef"))
  ) {
    conversion.remind("a source without a repository Secret in the input is assumed to be public");
  }
}

/** @param paths the local copy of each source path, or undefined if there is none */
export function reportRenderAssumptions(
  conversion: Conversion,
  spec: JsonObject,
  paths: readonly (string | undefined)[],
  folders: LocalFolders,
): void {
  const local = paths.filter((path) => path !== undefined);
  reportManifestOptions(conversion, spec, local, folders);
  const type = getField(spec, "source", "chart") ? "Helm" : getField(spec, "render", "type");
  if (type ? type === "Helm" : local.some((path) => isFile(join(path, "Chart.yaml")))) {
    conversion.remind(
      "with keepGenerated, a chart's generated passwords keep their values on upgrades, unlike in Argo CD",
    );
  }
}

/**
 * Reports Argo CD's annotations on manifests that have no effect in Convoy.
 * Searches the manifests, and the values and patches that can add an annotation to them.
 * @param spec the spec of the Release
 * @param paths the local copy of each source path
 */
function reportManifestOptions(
  conversion: Conversion,
  spec: JsonObject,
  paths: readonly string[],
  folders: LocalFolders,
): void {
  const files = new Set([
    ...paths.flatMap((path) => [...folders.listManifests(path), ...folders.listValuesFiles(path)]),
    ...listValuesFiles(conversion, spec, paths, folders),
  ]);
  for (const file of [...files].filter(isFile)) reportOptions(conversion, readText(file), describePath(file));
  reportOptions(conversion, listLines(spec["render"]).join("\n"), "set in its source");
}

/** Returns the local paths of the Release's `valuesFiles`. */
function listValuesFiles(
  { outputs }: Conversion,
  spec: JsonObject,
  paths: readonly string[],
  folders: LocalFolders,
): string[] {
  const helm = new Fields(spec).at("render.helm");
  const name = helm.string("valuesRepository");
  const repository = outputs.find(({ kind, metadata }) => kind === "GitRepository" && metadata.name === name);
  const root = repository && folders.find(new Fields(repository).requireString("spec.url"), ".");
  return helm.strings("valuesFiles").flatMap((file) => {
    if (!file.startsWith(VALUES_PREFIX)) return paths.map((path) => join(path, file));
    return root ? [join(root, file.slice(VALUES_PREFIX.length))] : [];
  });
}

/** Returns each scalar as `KEY: VALUE`, without the escapes that serializing an embedded patch would add. */
function listLines(value: JsonValue | undefined, key = ""): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => listLines(item));
  return isObject(value) ? Object.entries(value).flatMap(([key, item]) => listLines(item, key)) : [`${key}: ${value}`];
}

function reportOptions(conversion: Conversion, content: string, location: string): void {
  for (const [, key, value] of content.matchAll(ANNOTATION)) {
    const annotations = { [`argocd.argoproj.io/${key}`]: value! };
    for (
      const text of unsupportedAnnotations({ apiVersion: "v1", kind: "Any", metadata: { name: "any", annotations } })
    ) {
      const fix = text.includes("Replace=true") && !value!.includes("Force=true")
        ? ". Add Force=true if it must be recreated when an immutable field changes, as for a Job"
        : "";
      conversion.note(
        `on a manifest, ${text}${fix} [${location}]`,
        text.includes("PrunePropagationPolicy=orphan") ? "DataLoss" : "Deployment",
      );
    }
  }
}
