/** Selects the sync windows that apply to an Application. @module */
import { matchesLabels } from "../../../api/mod.ts";
import type { JsonObject } from "../../../base/json/mod.ts";
import { Fields } from "../../fields.ts";
import { getNamespacedName } from "../../objects.ts";
import { readSelector } from "../selector.ts";
import { hasGeneratedValue } from "../placeholders.ts";
import type { ApplicationIdentity } from "../application/build_environment.ts";
import { IN_CLUSTER } from "../clusters.ts";
import type { ProjectContext } from "../context.ts";
import { Match, matchPattern } from "../patterns.ts";
import { isAlwaysActive, type Period } from "./schedule.ts";
import type { Destination } from "../destination.ts";

export interface SyncWindow extends Period {
  isAllow: boolean;
  allowsManualSync: boolean;
  /** Whether it may apply to only some of the Applications of a template. */
  isPartial: boolean;
}

export type WindowSubject = ApplicationIdentity & { destination: Destination };

/** Returns the project of an Application, and the global ones that it inherits from. */
export function listProjects(subject: WindowSubject, context: ProjectContext): JsonObject[] {
  const { projects, settings: { globalProjects = [] } } = context;
  const own = projects.filter((project) =>
    matchPattern(getNamespacedName(project).name, subject.project) !== Match.None
  );
  const inherited = globalProjects.filter((global) =>
    own.some((project) => {
      const labels = new Fields(project).stringMap("metadata.labels") ?? {};
      return matchesLabels(readSelector(new Fields(global).at("labelSelector")) ?? {}, labels);
    })
  );
  const isInherited = (project: JsonObject): boolean =>
    inherited.some((one) => one.projectName === getNamespacedName(project).name);
  return projects.filter((project) => own.includes(project) || isInherited(project));
}

export function selectWindows(subject: WindowSubject, context: ProjectContext): SyncWindow[] {
  return listProjects(subject, context).flatMap((project) =>
    new Fields(project.spec, `AppProject ${getNamespacedName(project).name}: spec`).items("syncWindows").flatMap(
      (window) => {
        const match = matchWindow(window, subject, context);
        return match === Match.None ? [] : [{
          isAllow: window.string("kind") === "allow",
          ...readPeriod(window),
          allowsManualSync: window.boolean("manualSync") ?? false,
          isPartial: match === Match.Some || hasGeneratedValue(subject.project),
        }];
      },
    )
  );
}

/** Whether a project's windows can ever block a sync. */
export function canBlock(windows: readonly Fields[]): boolean {
  if (windows.some((window) => window.string("kind") !== "allow")) return true;
  // Windows complement each other only for the Applications that all of them select.
  const groups = Map.groupBy(
    windows,
    (window) =>
      JSON.stringify(["applications", "namespaces", "clusters", "andOperator"].map((key) => window.peek(key))),
  );
  return [...groups.values()].some((group) => !isAlwaysActive(group.map(readPeriod)));
}

function readPeriod(window: Fields): Period {
  return {
    schedule: window.string("schedule") ?? "",
    duration: window.string("duration") ?? "",
    timeZone: window.string("timeZone")?.replace(/^Etc\/UTC$/, "UTC") ?? "UTC",
  };
}

function matchWindow(window: Fields, subject: WindowSubject, context: ProjectContext): number {
  const tests: Record<string, (pattern: string) => number> = {
    applications: (pattern) => matchPattern(pattern, subject.name),
    namespaces: (pattern) => matchPattern(pattern, subject.namespace ?? ""),
    clusters: (pattern) => matchCluster(pattern, subject.destination, context),
  };
  const results = Object.entries(tests).filter(([key]) => window.strings(key).length > 0)
    .map(([key, test]) => Math.max(...window.strings(key).map(test)));
  return results.length === 0 ? Match.None : (window.boolean("andOperator") ? Math.min : Math.max)(...results);
}

/** Whether the name matches for a destination with a server, or the reverse, depends on the version of Argo CD. */
function matchCluster(pattern: string, { name, server }: Destination, { clusters }: ProjectContext): number {
  const all = [...clusters.list.map(({ argoName, server }) => ({ name: argoName, server })), IN_CLUSTER];
  const known = all.find((cluster) => server ? cluster.server === server : cluster.name === name);
  const mayMatchOther = known
    ? matchPattern(pattern, server ? known.name : known.server) !== Match.None
    : /[:/.]/.test(pattern) !== Boolean(server);
  return Math.max(matchPattern(pattern, server ?? name ?? ""), mayMatchOther ? Match.Some : Match.None);
}
