/** Converts an Argo CD Application to the specs of Releases. @module */
import { join } from "../../../base/paths/mod.ts";
import { cloneJson, type JsonObject, setKey } from "../../../base/json/mod.ts";
import { mergePatch } from "../../../kube/patch/mod.ts";
import { readArgoDestination } from "../destination.ts";
import { type ApplicationIdentity, createExpansion } from "./build_environment.ts";
import type { ApplicationContext, ConvertedSource } from "../context.ts";
import { convertDirectory } from "./directory.ts";
import { ConversionError, Fields } from "../../fields.ts";
import { hasGeneratedValue } from "../placeholders.ts";
import { HOOK_FINALIZER } from "../delete_hooks.ts";
import { convertImages } from "./image_updater.ts";
import { readSourceStatus, type SourceStatus, useApplicationStatus } from "../live_status.ts";
import type { LocalFolders } from "../local_folders.ts";
import { compact, dropIfSet, isSet } from "../values.ts";
import { convertHelm } from "./helm.ts";
import { convertKustomize } from "./kustomize.ts";
import { findKustomizationPath, isFile, readYamlMap } from "../local_files.ts";
import { convertLocation, isOci, readPath } from "./location.ts";
import { convertSyncPolicy } from "./sync_policy.ts";

export interface ConvertedApplication extends ApplicationIdentity {
  destination: { server: string | undefined; name: string | undefined };
  /** One Release for each source that renders objects. */
  releases: ConvertedSource[];
}

/** A source uses a render plugin, which Convoy does not support by design. */
export class PluginError extends Error {
  override readonly name = "PluginError";
}

const RENDER_TYPES = { helm: "Helm", kustomize: "Kustomize", directory: "Manifests" } as const;
const MAX_RELEASE_NAME_LENGTH = 53;

/** Returns the sources of an Application, with URLs in place of source names, or none if it cannot be converted. */
export function previewApplication(object: JsonObject, folders: LocalFolders): ConvertedSource[] {
  if (object.kind !== "Application") return [];
  try {
    return convertApplication(new Fields(cloneJson(object)), {
      addSource: (_kind, { url }) => url,
      findFolder: (url, path) => folders.find(url, path),
      settings: { ignore: [] },
    }).releases;
  } catch (error) {
    // The conversion reports it.
    if (error instanceof ConversionError || error instanceof PluginError) return [];
    throw error;
  }
}

/**
 * Converts the `metadata` and `spec` of an Application or of an ApplicationSet's template.
 * @throws ConversionError
 * @throws PluginError
 */
export function convertApplication(application: Fields, context: ApplicationContext): ConvertedApplication {
  const metadata = application.at("metadata");
  const spec = application.at("spec");
  const destination = spec.at("destination");
  const identity: ApplicationIdentity = {
    name: metadata.requireString("name"),
    namespace: destination.string("namespace"),
    project: spec.string("project") ?? "default",
  };
  dropIfSet(spec, "info", "Convoy does not display it", "Minor");
  for (const key of Object.keys(metadata.peek("annotations") ?? {})) {
    if (!key.match(/^(notifications|link\.argocd)\.argoproj\.io\/|^argocd\.argoproj\.io\/compare-options$/)) continue;
    metadata.at("annotations").key(key).drop("", "it affects only what Argo CD displays or sends", "Minor");
  }
  const count = spec.number("revisionHistoryLimit");
  const common = {
    ...convertSyncPolicy(spec, readCascade(metadata), context.settings),
    ...compact({
      retentionPolicy: count === undefined ? undefined : { count: Math.min(Math.max(count, 1), 1000) },
      suspend: metadata.at("annotations").key("argocd.argoproj.io/skip-reconcile").value() === "true" || undefined,
    }),
  };

  const sources = readSources(spec);
  const references = new Map<string, Fields>();
  for (const source of sources) {
    const ref = source.string("ref");
    if (ref) references.set(ref, source);
  }
  const rendered = sources.filter((s) =>
    sources.length === 1 || !isSet(s, "ref") || isSet(s, "path") || isSet(s, "chart")
  );
  if (rendered.length === 0) spec.fail("sources", "no source has a path or a chart");
  if (rendered.length > 1) {
    spec.note("sources", "each becomes a Release: they roll out independently and must not define the same object");
  }
  const releases = rendered.map((source, index) => {
    const status = readSourceStatus(application, sources.indexOf(source));
    const { folder, ...converted } = convertSource(source, status, identity, references, context);
    return { suffix: index === 0 ? "" : `-${index + 1}`, spec: { ...converted, ...structuredClone(common) }, folder };
  });
  if (!context.leavesImages) convertImages(application, releases, context);
  useApplicationStatus(application, releases.map(({ spec }) => spec));
  return {
    ...identity,
    destination: readArgoDestination({ server: destination.string("server"), name: destination.string("name") }),
    releases,
  };
}

/** Returns whether deleting the Application deletes its objects. */
function readCascade(metadata: Fields): boolean {
  return metadata.items("finalizers").map((item) => {
    const name = item.string() ?? "";
    if (/^resources-finalizer\.argocd\.argoproj\.io(\/(back|fore)ground)?$/.test(name)) return true;
    // Convoy runs deletion hooks without a separate finalizer.
    if (!HOOK_FINALIZER.test(name)) item.drop("", "Releases do not get it");
    return false;
  }).includes(true);
}

function readSources(spec: Fields): Fields[] {
  if (isSet(spec, "sourceHydrator")) {
    spec.fail("sourceHydrator", "Convoy does not push rendered manifests: use its drySource as spec.source");
  }
  const sources = spec.items("sources");
  if (sources.length > 0) dropIfSet(spec, "source", "it has no effect, because spec.sources is set", "Minor");
  else sources.push(isSet(spec, "source") ? spec.at("source") : spec.fail("source", "is required"));
  for (const source of sources) source.ignore("name", "repoURL", "targetRevision");
  return sources;
}

function convertSource(
  source: Fields,
  status: SourceStatus,
  application: ApplicationIdentity,
  references: ReadonlyMap<string, Fields>,
  context: ApplicationContext,
): { source: JsonObject; render: JsonObject; folder: string | undefined } {
  const isChart = isSet(source, "chart");
  const folder = isChart || isOci(source)
    ? undefined
    : context.findFolder(source.string("repoURL") ?? "", readPath(source));
  if (folder) applyOverrideFiles(source, folder, application.name);
  if (source.has("plugin") || status.type === "Plugin") {
    throw new PluginError(
      `${source.path}.plugin: Convoy runs no render plugins: render in CI, and publish to Git or OCI`,
    );
  }
  const explicit = Object.entries(RENDER_TYPES).filter(([key]) => isSet(source, key));
  if (explicit.length > 1) source.fail(explicit[1]![0], `cannot be combined with ${explicit[0]![0]}`);
  const detected = status.type?.replace("Directory", "Manifests") ?? (folder ? detectType(folder) : "Auto");
  const type = isChart ? "Helm" : explicit[0]?.[1] ?? detected;
  const releaseName = source.string("helm.releaseName") ?? application.name;
  // Helm rejects a longer name in Argo CD too, so a source of unknown type is then not a chart.
  const fitsHelm = hasGeneratedValue(releaseName) || releaseName.length <= MAX_RELEASE_NAME_LENGTH;
  if (type === "Helm" && !fitsHelm) {
    source.fail(
      "helm.releaseName",
      `set it to a name of at most ${MAX_RELEASE_NAME_LENGTH} characters, as Helm requires`,
    );
  }
  source.ignore(...Object.keys(RENDER_TYPES).filter((key) => !isSet(source, key)));

  const expand = createExpansion(application, source);
  const mayBe = (name: string) => type === name || type === "Auto";
  const render = {
    ...compact({ type: type === "Auto" || isChart ? undefined : type, targetNamespace: application.namespace }),
    ...mayBe("Manifests") && convertDirectory(source.at("directory"), folder, expand),
    ...compact({
      helm: mayBe("Helm") && fitsHelm ? convertHelm(source, { application, references, expand, context }) : undefined,
      kustomize: mayBe("Kustomize") ? convertKustomize(source.at("kustomize"), folder, expand) : undefined,
    }),
  };
  return { source: convertLocation(source, context, status.revision), render, folder };
}

/** Unlike Convoy, Argo CD prefers the kustomization in a directory that also has a chart. */
function detectType(folder: string): string {
  return findKustomizationPath(folder) ? "Kustomize" : isFile(join(folder, "Chart.yaml")) ? "Helm" : "Manifests";
}

/** Merges the repository's override files into the source, in place, so that their fields are tracked too. */
function applyOverrideFiles(source: Fields, folder: string, application: string): void {
  for (const name of [".argocd-source.yaml", `.argocd-source-${application}.yaml`]) {
    if (!isFile(join(folder, name))) continue;
    const { chart: _chart, path: _path, repoURL: _url, targetRevision: _revision, ...patch } =
      readYamlMap(join(folder, name)) ?? source.fail("path", `${name} is not a YAML map`);
    const settings = source.peek() as JsonObject;
    const merged = mergePatch(settings, patch) as JsonObject;
    for (const key of Object.keys(patch)) setKey(settings, key, merged[key] ?? null);
    source.note("path", `the settings in ${name} were copied: Convoy does not read later changes to this file`);
  }
}
