/** Reports what the import assumes, and where Convoy's defaults differ from Argo CD's. Each text is printed once. @module */
import { join } from "node:path";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { Conversion } from "../conversion.ts";
import { isFile } from "./local_files.ts";
import type { LocalFolders } from "./local_folders.ts";
import { reportManifestOptions } from "./manifest_options.ts";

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
      "deleting an Application that has the resources finalizer deletes its objects, even after the takeover. Use convoy switch",
      "DataLoss",
    );
  }
  if (specs.length > 0) {
    conversion.remind("a rollout fails after five minutes, unlike a sync: raise spec.timeout for slow applications");
  }
  if (specs.some((spec) => getField(spec, "prune"))) {
    conversion.remind(
      "a Release prunes only when its rollout is healthy, as with PruneLast=true, and protects claims and other data",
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
  if (getField(spec, "source", "git") && paths.includes(undefined)) {
    conversion.remind(
      "a folder that is not in the input is assumed to have no .argocd-source files, only manifests, and no unsupported sync options: add a clone with -f",
    );
  }
  const local = paths.filter((path) => path !== undefined);
  reportManifestOptions(conversion, spec, local, folders);
  if (getField(spec, "render", "kustomize")) {
    conversion.remind(
      "render.kustomize is an overlay, whereas Argo CD edits the kustomization: check the result with --observe",
    );
  }
  const type = getField(spec, "source", "chart") ? "Helm" : getField(spec, "render", "type");
  if (type ? type === "Helm" : local.some((path) => isFile(join(path, "Chart.yaml")))) {
    conversion.remind(
      "a chart's lookup reads the cluster, and its install hooks run only in an install, unlike in Argo CD. With keepGenerated, its generated passwords stay",
    );
  }
  if (local.some((path) => folders.hasHelmCharts(path))) {
    conversion.remind(
      "charts in helmCharts get Helm's default .Capabilities instead of the cluster's: set kubeVersion and apiVersions there",
    );
  }
}
