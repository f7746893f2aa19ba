/** Converts an Argo CD Application to the specs of Releases. @module */
import { canonicalJson, type JsonObject } from "../../../base/json/mod.ts";
import { sha256 } from "../../../hub/mod.ts";
import { readArgoDestination } from "../destination.ts";
import { type ApplicationIdentity, createExpansion } from "./build_environment.ts";
import { type ApplicationContext, type ConvertedSource, getHintImpact } from "../context.ts";
import { convertDirectory } from "./directory.ts";
import type { Fields } from "../../fields.ts";
import { hasGeneratedValue } from "../placeholders.ts";
import { HOOK_FINALIZER } from "../kinds.ts";
import { readSourceStatus, type SourceStatus, useApplicationStatus } from "../live_status.ts";
import { compact, dropIfSet, isSet } from "../values.ts";
import { convertHelm, noteNulls } from "./helm.ts";
import { convertKustomize } from "./kustomize.ts";
import { convertLocation } from "./location.ts";
import { convertSyncPolicy } from "./sync_policy.ts";

export interface ConvertedApplication extends ApplicationIdentity {
  destination: { server: string | undefined; name: string | undefined };
  /** One Release for each source that renders objects. */
  releases: ConvertedSource[];
}

/** A source uses a render plugin, which Convoy does not support by design. */
export class PluginError extends Error {
  override readonly name = "PluginError";

  constructor(readonly source: Fields) {
    super(`${source.path}.plugin: Convoy runs no render plugins: render in CI, and publish to Git or OCI`);
  }
}

const RENDER_TYPES = { helm: "Helm", kustomize: "Kustomize", directory: "Manifests" } as const;
/**
 * Matches the Argo CD annotations of an Application that need no "Convoy has no equivalent" warning. Each of them is
 * converted to a Release setting, tells an app of apps how to sync this Application, or is internal to Argo CD.
 */
const KNOWN_ANNOTATION = new RegExp(
  "/(sync-wave|sync-options|compare-options|skip-reconcile|manifest-generate-paths|refresh|application-set-refresh|" +
    "hydrate|tracking-id|installation-id|deletion-approved|ignore-healthcheck|ignore-resource-updates|" +
    "ignore-default-links|managed-by-url)$",
);
const MAX_RELEASE_NAME_LENGTH = 53;

/**
 * Converts the `metadata` and `spec` of an Application or of an ApplicationSet's template.
 * @throws ConversionError
 * @throws PluginError
 */
export function convertApplication(application: Fields, context: ApplicationContext): ConvertedApplication {
  const metadata = application.at("metadata");
  const spec = application.at("spec");
  const destination = spec.at("destination");
  const name = metadata.requireString("name");
  const home = context.settings.namespace;
  const own = metadata.peek("namespace");
  const identity: ApplicationIdentity = {
    name,
    instance: home && own && own !== home ? `${own}_${name}` : name,
    namespace: destination.string("namespace"),
    project: spec.string("project") ?? "default",
  };
  dropIfSet(spec, "info", "Convoy does not display it", "Minor");
  for (const key of Object.keys(metadata.peek("annotations") ?? {})) {
    if (!key.match(/^(notifications|link\.argocd)\.argoproj\.io\/|^argocd\.argoproj\.io\/compare-options$/)) continue;
    metadata.at("annotations").key(key).drop("", "it affects only what Argo CD displays or sends", "Minor");
  }
  // When Convoy follows the repository, warn only about unknown Argo CD annotations. This loop is skipped for the
  // one-time `convoy import`, which reports the unconverted annotations of all tools.
  for (const key of context.isFollowed ? Object.keys(metadata.peek("annotations") ?? {}) : []) {
    if (key.startsWith("argocd.argoproj.io/") && !KNOWN_ANNOTATION.test(key)) {
      metadata.at("annotations").key(key).drop("", "Convoy has no equivalent");
    }
  }
  const count = spec.number("revisionHistoryLimit");
  const common = {
    ...convertSyncPolicy(spec, readCascade(metadata), context),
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
  // An Application from a cluster has already lost what its parent dropped.
  if (!metadata.has("uid") && !application.has("status")) sources.forEach(noteNulls);
  const rendered = sources.filter((s) =>
    sources.length === 1 || !isSet(s, "ref") || isSet(s, "path") || isSet(s, "chart")
  );
  if (rendered.length === 0) spec.fail("sources", "no source has a path or a chart");
  if (rendered.length > 1) {
    spec.note("sources", "each becomes a Release: they roll out independently and must not define the same object");
  }
  const releases = rendered.map((source, index) => {
    const status = readSourceStatus(application, sources.indexOf(source));
    const converted = convertSource(source, status, identity, references, context);
    const repoURL = converted.source.git ? source.string("repoURL") : undefined;
    return { suffix: index === 0 ? "" : `-${index + 1}`, spec: { ...converted, ...structuredClone(common) }, repoURL };
  });
  context.convertImages?.(application, releases, context);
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

/**
 * Returns the renderer, such as Helm, that replaces the source's Argo CD plugin. The user declares it with `--plugin`.
 * @throws PluginError if the user has declared nothing for this plugin
 */
function readPluginType(source: Fields, { plugins = {} }: ApplicationContext): string {
  const name = source.string("plugin.name") ?? "";
  if (!Object.hasOwn(plugins, name)) throw new PluginError(source);
  for (const field of ["plugin.env", "plugin.parameters"].filter((field) => source.items(field).length > 0)) {
    // Put a digest of the ignored field into the warning. An edit of the field changes no manifest, so only the changed
    // warning makes that edit visible in a plan.
    const digest = sha256(canonicalJson(source.peek(field))).slice(0, 8);
    source.drop(field, `Convoy renders with ${plugins[name]} and ignores this input of the plugin (digest ${digest})`);
  }
  return plugins[name]!;
}

/** Reads no file, because the source can be at any revision. `render.argocd` leaves that to the Release's render. */
function convertSource(
  source: Fields,
  status: SourceStatus,
  application: ApplicationIdentity,
  references: ReadonlyMap<string, Fields>,
  context: ApplicationContext,
): { source: JsonObject; render: JsonObject } {
  const isChart = isSet(source, "chart");
  const declared = source.has("plugin") || status.type === "Plugin" ? readPluginType(source, context) : undefined;
  const explicit = Object.entries(RENDER_TYPES).filter(([key]) => isSet(source, key));
  if (explicit.length > 1) source.fail(explicit[1]![0], `cannot be combined with ${explicit[0]![0]}`);
  if (declared && explicit[0]) source.fail(explicit[0][0], "cannot be combined with plugin");
  const detected = declared ?? status.type?.replace("Directory", "Manifests") ?? "Auto";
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

  const expand = createExpansion(application, source, getHintImpact(context));
  const mayBe = (name: string) => type === name || type === "Auto";
  const helm = mayBe("Helm") && fitsHelm
    ? convertHelm(source, { application, references, expand, context })
    : undefined;
  const kustomize = mayBe("Kustomize") ? convertKustomize(source.at("kustomize"), expand) : undefined;
  const tool = source.at(type === "Kustomize" ? "kustomize" : "helm");
  const render = {
    ...compact({ type: type === "Auto" || isChart ? undefined : type, targetNamespace: application.namespace }),
    ...mayBe("Manifests") && convertDirectory(source.at("directory"), expand),
    ...compact({ helm: helm?.helm, kustomize: kustomize?.kustomize }),
    argocd: {
      application: application.instance,
      runAllHooks: true,
      ...compact({ kubeVersion: tool.string("kubeVersion"), apiVersions: tool.strings("apiVersions") }),
      ...helm?.argocd,
      ...kustomize?.argocd,
    },
  };
  return { source: convertLocation(source, context, status.revision), render };
}
