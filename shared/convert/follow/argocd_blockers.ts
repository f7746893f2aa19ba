/** Finds why Convoy must not deploy an Application in Argo CD's place. @module */
import type { SwitchBlocker } from "../../api/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { getString } from "../../base/json_fields/mod.ts";
import { IN_CLUSTER } from "../argocd/clusters.ts";
import { type ProjectContext, readSetPolicy } from "../argocd/context.ts";
import { readArgoDestination } from "../argocd/destination.ts";
import { describeKargoStage } from "../argocd/kargo.ts";
import { Match, matchPattern } from "../argocd/patterns.ts";
import { hasWindows, listProjects, type WindowSubject } from "../argocd/sync_windows/mod.ts";
import { normalizeGitUrl } from "../checkout.ts";
import { Fields } from "../fields.ts";
import { getNamespacedName, getObjectKey } from "../objects.ts";
import { isSkipped } from "./argocd_deletion.ts";
import { listRestrictions } from "./argocd_notes.ts";
import type { Entry } from "./argocd_tree.ts";

/** Argo CD's chart, and its manifests in its own repository. */
const TOOL_SOURCE = /[ /]argo-cd$|\/argoproj\/argo-cd (\.?\/)?manifests/;
const CONSENT =
  "limit the Cluster's credentials or its Grant instead, and consent with convoy switch --ignore-restrictions";

export function* listBlockers(entry: Entry, context: ProjectContext): Iterable<SwitchBlocker> {
  if (installsTool(entry)) {
    yield { reason: "InstallsTool", message: "it installs Argo CD, which Convoy never installs or removes" };
  }
  for (let at: Entry | undefined = entry; at; at = at.parent) {
    const message = describeDelay(at, at === entry, context);
    if (message) yield { reason: "Unsupported", message };
  }
  const restriction = describeRestriction(entry.object, context);
  if (restriction) yield { reason: "Restricted", message: `${restriction}: ${CONSENT}` };
}

/**
 * Yields a message for the Application and for each of its ancestors that a Kargo Stage may edit. Ancestors count
 * because an edit of an app of apps can change the specs of its children.
 */
export function* listKargoStages(entry: Entry): Iterable<string> {
  for (let at: Entry | undefined = entry; at; at = at.parent) {
    const message = at.object.kind === "Application" && describeKargoStage(at.object);
    if (message) yield message;
  }
}

function installsTool({ object, installsTool }: Entry): boolean {
  return installsTool || listSources(object).some((source) => {
    const place = source.string("chart") || source.string("path")?.replace(/^\.$|\/$/, "");
    const url = source.string("repoURL") ?? "";
    // A folder of this name can have just its settings. The tree has looked into those of the followed branch.
    const isFolder = !source.string("chart") && !url.startsWith("oci://") && !url.includes("/argoproj/");
    return !isFolder && TOOL_SOURCE.test(`${normalizeGitUrl(url)}${place ? ` ${place}` : ""}`);
  });
}

/** Returns how the Application or one of its ancestors keeps back a commit that Convoy would deploy at once. */
function describeDelay(entry: Entry, isOwn: boolean, context: ProjectContext): string | undefined {
  const { object } = entry;
  const title = getObjectKey(object);
  if (object.kind === "Application") {
    if (!isOwn && isSkipped(entry)) {
      return `Argo CD skips ${title}, and Convoy would not: remove its annotation skip-reconcile`;
    }
    return hasWindows(readSubject(object), context)
      ? `${title} has sync windows, for which a converted Release cannot wait: remove them, or write a ReleaseSet with windows`
      : undefined;
  }
  if (getString(object, "spec", "strategy", "type") === "RollingSync") {
    return `${title} has a RollingSync strategy, which Releases do not follow: remove it, or write a ReleaseSet with steps`;
  }
  const policy = readSetPolicy(object, context.settings);
  if (policy === "sync" || policy === "create-update") return undefined;
  return `the policy ${policy} keeps ${title} from updating its Applications, and Convoy would: use create-update or sync`;
}

/** The conversion checks the sources and the cluster at every commit. Nothing checks the rendered objects. */
function describeRestriction(application: JsonObject, context: ProjectContext): string | undefined {
  const subject = readSubject(application);
  const projects = listProjects(subject, context);
  const own = projects.find((project) => getNamespacedName(project).name === subject.project);
  if (!own) {
    return subject.project === "default"
      ? undefined
      : `the root does not know what AppProject ${subject.project} allows`;
  }
  const title = getObjectKey(own);
  const spec = new Fields(own).at("spec");
  const isOpenToNamespaces =
    spec.items("destinations").some((entry) =>
      entry.string("namespace") === "*" && matchesCluster(entry, subject, context)
    ) && !spec.items("destinations").some((entry) => /"!/.test(JSON.stringify(entry.peek())));
  const urls = listSources(application).map((source) => source.string("repoURL") ?? "");
  const isMet: Record<string, boolean> = {
    destinations: isOpenToNamespaces,
    sourceRepos: urls.every((url) => permitsSource(spec.strings("sourceRepos"), url)),
  };
  const inherited = projects.flatMap(listRestrictions).filter((key) => key.endsWith("Blacklist"));
  const keys = new Set([...listRestrictions(own).filter((key) => !isMet[key]), ...inherited]);
  return keys.size > 0 ? `${title} limits it (${[...keys].join(", ")}), and Convoy would not` : undefined;
}

function permitsSource(patterns: readonly string[], url: string): boolean {
  // Only ** matches a slash, unless * is the whole pattern.
  const matches = (pattern: string): boolean =>
    pattern === "*" || matchPattern(normalizeGitUrl(pattern), normalizeGitUrl(url)) === Match.All &&
      (pattern.includes("**") || normalizeGitUrl(pattern).split("/").length === normalizeGitUrl(url).split("/").length);
  return patterns.some((pattern) => !pattern.startsWith("!") && matches(pattern)) &&
    !patterns.some((pattern) => pattern.startsWith("!") && matches(pattern.slice(1)));
}

function matchesCluster(entry: Fields, { destination }: WindowSubject, { clusters }: ProjectContext): boolean {
  const all = [...clusters.list.map(({ argoName, server }) => ({ name: argoName, server })), IN_CLUSTER];
  const cluster = all.find(({ name, server }) => server === destination.server || name === destination.name) ??
    destination;
  return (["server", "name"] as const).some((key) => {
    const pattern = entry.string(key);
    return pattern && matchPattern(pattern, cluster[key] ?? "") === Match.All;
  });
}

function listSources(application: JsonObject): Fields[] {
  const spec = new Fields(application).at("spec");
  return spec.items("sources").length > 0 ? spec.items("sources") : [spec.at("source")];
}

export function readSubject(application: JsonObject): WindowSubject {
  const { name } = getNamespacedName(application);
  const read = (key: string): string | undefined => getString(application, "spec", "destination", key) || undefined;
  return {
    name,
    instance: name,
    namespace: read("namespace"),
    project: getString(application, "spec", "project") || "default",
    destination: readArgoDestination({ server: read("server"), name: read("name") }),
  };
}
