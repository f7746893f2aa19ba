/**
 * Reports the Applications that a local plan cannot list. Either their ApplicationSet needs Argo CD's cluster Secrets,
 * or their parent is already broken. The check does not pass if the change may affect these Applications, because
 * nothing has then rendered it.
 * @module
 */
import { applyExclusion } from "../../controllers/plan/mod.ts";
import type { Gap } from "../../shared/api/plan/mod.ts";
import { formatOrigin } from "../../shared/api/state/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { equalJson, type JsonObject, stringifyJson } from "../../shared/base/json/mod.ts";
import { getField, getItems, getObject } from "../../shared/base/json_fields/mod.ts";
import { getConfigurationType } from "../../shared/convert/argocd/kinds.ts";
import { toSourcePath } from "../../shared/convert/flux/locate.ts";
import type { ArtifactCheckout } from "../../shared/convert/follow/artifact_checkout.ts";
import { readOrigin } from "../../shared/convert/follow/assemble.ts";
import type { ConvertedRepository } from "../../shared/convert/follow/convert_repository.ts";
import { getNamespacedName, getObjectKey, type InputObject } from "../../shared/convert/objects.ts";
import { toLocalAdvice } from "./advice.ts";
import type { ConvertedRoot } from "./conversions.ts";
import { type Applier, SIDES } from "./entry_points/entry_point.ts";
import { isExcluded } from "./expand_sets.ts";
import { renameIn } from "./parents.ts";
import { mayReadAny } from "./set_inputs.ts";
import type { UnreadFile } from "./unread_files.ts";

export interface UncheckedChange {
  roots: readonly ConvertedRoot[];
  appliers: readonly Applier[];
  /** The paths of the changed files, except documentation. */
  changed: readonly string[];
  unread: readonly UnreadFile[];
  /** The values of `--exclude`. */
  exclude: readonly string[];
}

/** Whether any Argo CD or Flux object of `roots` may have applications that the plan cannot list. */
export function hasUnknownApplications(roots: readonly ConvertedRoot[]): boolean {
  return roots.some(({ merged }) =>
    merged.following.report.all.values().some(({ from, error }) => error !== undefined || readsClusters(from))
  );
}

/**
 * Reports the ApplicationSets that may have Applications on clusters whose Secrets Convoy does not know. The check does
 * not pass if the change may affect only such Applications.
 *
 * Git may have the Secrets of only some clusters, so only `--with` proves that the list is complete. An ApplicationSet
 * that selects none of the Secrets in `--with` deploys nothing, and gets only a note.
 * @param isFleetGiven whether the user has passed cluster Secrets with `--with`
 */
export async function listMissingClusters(change: UncheckedChange, isFleetGiven: boolean): Promise<Gap[]> {
  const affected = new Set<string>();
  const unmatched = new Set<string>();
  for (const root of change.roots) {
    for (const side of SIDES) {
      const outcomes = [...root[side].following.report.all.values()];
      const hasSecrets = isFleetGiven || outcomes.some(({ from }) => isCluster(from));
      const parents = new Set(outcomes.flatMap(({ from }) => from.parent ? getObjectKey(from.parent.object) : []));
      for (const { from: { object }, error } of outcomes.filter(({ from }) => readsClusters(from))) {
        const key = getObjectKey(object);
        const { name } = getNamespacedName(object);
        const hasApplications = parents.has(key);
        // If the ApplicationSet has an Application, the plan has rendered an edit of its template for that one.
        const mayBeAffected = async (): Promise<boolean> =>
          side === "merged" &&
          (!hasApplications && !equalJson(findObject(root.base, key)?.spec, object.spec) ||
            await maySetRead(root, object, change.unread));
        // A broken ApplicationSet generates no Application even if a cluster matches, so no Secret would help.
        if (hasSecrets && !hasApplications && error !== undefined) continue;
        if (isFleetGiven) {
          if (!hasApplications && await mayBeAffected()) unmatched.add(name);
        } else {
          if (!hasSecrets || !hasApplications) unmatched.add(name);
          if (!isExcluded(getNamespacedName(object), change.exclude) && await mayBeAffected()) affected.add(name);
        }
      }
    }
  }
  const gaps: Gap[] = [];
  if (affected.size > 0) {
    const message = `${describeSets(affected)}. The change may affect a cluster whose Secret is not in Git. ` +
      "Pass the Secrets of all clusters with --with FILE, including those in Git, or skip each ApplicationSet with --exclude NAME";
    gaps.push({ cause: "Unavailable", message });
  }
  const others = unmatched.difference(affected);
  if (others.size > 0) {
    const lack = isFleetGiven ? "--with has none that match" : "Git has none that match. Pass them with --with FILE";
    gaps.push({ cause: "Limitation", message: `${describeSets(others)}, and ${lack}` });
  }
  return gaps;
}

function describeSets(names: ReadonlySet<string>): string {
  const list = formatNames([...names].sort());
  const subject = names.size === 1 ? `ApplicationSet ${list} generates` : `The ApplicationSets ${list} generate`;
  return `${subject} Applications from Argo CD's cluster Secrets`;
}

/**
 * Names the changed manifests that no application reads, and the broken Argo CD and Flux objects that may deploy them.
 * The check does not pass if such an object is an ApplicationSet or an app of apps whose children may read the files.
 */
export async function listUnreadChanges(change: UncheckedChange): Promise<Gap[]> {
  const { roots, appliers, unread, exclude } = change;
  const changed = change.changed.map((path) => ({ path, isDeployable: true }));
  const manifests = unread.filter(({ isDeployable, isExample }) => isDeployable && !isExample).map(({ path }) => path);
  const gaps = new Map<string, Gap>();
  for (const root of roots) {
    for (const origin of root.merged.objects.filter(({ kind }) => kind === "Release").map(readOrigin)) {
      const object = findObject(root.merged, formatOrigin(origin));
      if (!origin.error || !object) continue;
      const isSet = object.kind === "ApplicationSet";
      const isAffected = isSet
        ? await maySetRead(root, object, unread)
        : manifests.length > 0 && isBrokenParent(root.merged, object);
      // A broken ApplicationSet may lack only some of its Applications. If the others read the changed files, the plan
      // has checked the files for those, and only notes the error.
      if (!isAffected && manifests.length === 0 && !(isSet && await maySetRead(root, object, changed))) continue;
      const applier = appliers.find(({ name }) => name === origin.name);
      // `text` starts with the object's kind and name, so the message does not repeat them.
      const text = toLocalAdvice(origin.error, origin.kind);
      const cause = applier ? `${applier.path}: ${renameIn(text, applier)}` : text;
      const message = `An application that may deploy the changed files is already broken: ${cause}`;
      const exclusion = {
        name: applier?.path ?? origin.name,
        isExcluded: isExcluded(getNamespacedName(object), exclude),
        hasParent: false,
      };
      if (isAffected) gaps.set(message, applyExclusion({ cause: "Broken", message }, exclusion));
      else gaps.getOrInsert(message, { cause: "Limitation", message });
    }
  }
  const message = `No application that the plan covers reads ${formatNames(manifests)}`;
  return [...manifests.length > 0 ? [{ cause: "Limitation" as const, message }] : [], ...gaps.values()];
}

export function isCluster({ object }: InputObject): boolean {
  return getConfigurationType(object) === "cluster";
}

function readsClusters({ object }: InputObject): boolean {
  return object.kind === "ApplicationSet" &&
    stringifyJson(getField(object, "spec", "generators") ?? null).includes('"clusters":');
}

/** Looks at the base too, because the change may have removed a file. */
async function maySetRead(
  root: ConvertedRoot,
  set: JsonObject,
  files: readonly Omit<UnreadFile, "isExample">[],
): Promise<boolean> {
  for (const side of files.length > 0 ? SIDES : []) {
    if (await mayReadAny(root[side].following.checkout as ArtifactCheckout, set, files)) return true;
  }
  return false;
}

/**
 * Whether the build of an Application's folder has failed. The conversion builds only folders that mention Argo CD's
 * objects, and adds the folder itself to `reached` if the build fails.
 */
function isBrokenParent({ reached }: ConvertedRepository, { spec }: JsonObject): boolean {
  return [getObject(spec, "source"), ...getItems(spec, "sources")]
    .some(({ path }) => typeof path === "string" && reached.has(`/${toSourcePath(path)}`));
}

function findObject({ following }: ConvertedRepository, key: string): JsonObject | undefined {
  return following.report.all.get(key)?.from.object;
}
