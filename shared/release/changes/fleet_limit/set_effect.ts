/** Resolves a ReleaseSet before and after an apply, to find the Releases that it would delete or uninstall. @module */
import { type Release, RELEASE_SET, RELEASES, type ReleaseSet, SET_ITEM } from "../../../api/mod.ts";
import { equalJson } from "../../../base/json/mod.ts";
import { setLabel } from "../../../hub/mod.ts";
import {
  type DesiredRelease,
  type HubChanges,
  type HubView,
  resolveSet,
  viewHub,
} from "../../../releaseset/resolve/mod.ts";
import type { Uses } from "../../context.ts";
import { explainLoosenedGuard, type Guarded, loosensSetDeletion, setsGuard, toGuarded } from "./guards.ts";
import { changesFiles, type EffectContext, explainUninstall } from "./release_effect.ts";

export type SetContext = EffectContext & Uses<"client" | "signal">;

/** An object that a change can uninstall, and how. */
export interface Uninstall {
  object: Release | ReleaseSet;
  cause: string;
}

/** Whether the set can delete Releases or give them `allowEmpty`. Expressions cannot produce that field. */
export function canUninstall({ spec }: ReleaseSet): boolean {
  return spec.onUnmatch === "Delete" || spec.template.spec.allowEmpty ||
    (spec.overrides ?? []).some(({ spec, configMap }) => spec?.["allowEmpty"] || configMap?.as === "Spec");
}

/** Whether an override can give a Release other guards when the set's inputs change. Expressions cannot set guards. */
export function canAffectGuards({ spec }: ReleaseSet): boolean {
  return (spec.overrides ?? []).some(({ spec = {} }) => setsGuard(spec));
}

/** Whether the set might read a changed object. Its overrides can name a source in any namespace. */
export function mightRead({ metadata, spec }: ReleaseSet, changes: HubChanges): boolean {
  return changes.list().some(({ kind, key }) =>
    [metadata.namespace, spec.clusters.namespace].includes(key.split("/")[0]) || /(Repository|Registry)$/.test(kind)
  );
}

/** Returns the set's existing Releases, and those of them that the changes can uninstall. */
export async function findSetUninstalls(
  ctx: SetContext,
  changes: HubChanges,
  before: ReleaseSet | undefined,
  after: ReleaseSet,
): Promise<{ members: Release[]; uninstalls: Uninstall[] }> {
  const { name, namespace = "" } = after.metadata;
  const options = { namespace, labelSelector: `${RELEASE_SET}=${setLabel(name)}`, signal: ctx.signal };
  const members = (await ctx.client.list<Release>(RELEASES, options)).items
    .filter(({ metadata }) => !metadata.deletionTimestamp);
  const uninstalls: Uninstall[] = [];
  if (before && loosensSetDeletion(before, after)) {
    uninstalls.push({ object: after, cause: "may delete more Releases, or sooner" });
  }
  if (members.length === 0) return { members, uninstalls };

  // This view reads the Clusters from the API server, because a shard caches only its own.
  const live = viewHub(ctx);
  const old = before && await listDesired(live, before, ctx.signal);
  const git = after.spec.items?.git;
  const changesItems = git && changesFiles(changes, "GitRepository", `${git.namespace ?? namespace}/${git.repository}`);
  const desired = changesItems ? undefined : await listDesired(changes.applyToView(live), after, ctx.signal);
  // The set cannot be resolved before or after the apply, for an unrelated reason. The apply has no effect on it unless
  // it changes the set, its Clusters or its overrides.
  const changesClusters = changes.list("Cluster")
    .some((change) => change.after?.metadata.namespace === (after.spec.clusters.namespace ?? namespace));
  const changesOverrides = (after.spec.overrides ?? [])
    .some(({ configMap }) => configMap && changes.get("ConfigMap", `${namespace}/${configMap.name}`));
  if (!old && !desired && before === after && !changesClusters && !changesOverrides) return { members, uninstalls };
  const keepsGuards = before && !changesClusters && !changesOverrides &&
    equalJson(before.spec.overrides, after.spec.overrides) &&
    !explainLoosenedGuard(getTemplate(before), getTemplate(after));
  const compareLater = (member: Release) => keepsGuards ? undefined : explainUnresolved(member, after);
  for (const member of members) {
    const key = identify(member.spec.cluster.name, member.metadata.labels?.[SET_ITEM]);
    const previous = old?.get(key);
    const next = desired?.get(key);
    let cause: string | undefined;
    if (!desired) {
      cause = canUninstall(after)
        ? `belongs to ReleaseSet ${name}, whose new items are not known yet`
        : compareLater(member);
    } else if (!next) {
      // A Release that the set had already stopped selecting does not count. It is being deleted regardless of this
      // apply, or waits for the set's own approval.
      const isDeleted = after.spec.onUnmatch === "Delete" && (!old || previous || before!.spec.onUnmatch !== "Delete");
      // If the items come from Git, a later commit can select a retained Release again, without another change of the
      // set. The Release would then get the new template, so its guards are compared now.
      const mayReturn = before !== after && after.spec.items?.git !== undefined;
      if (isDeleted) cause = `is no longer selected by ReleaseSet ${name}`;
      else if (mayReturn) cause = compareLater(member);
    } else if ("spec" in next) {
      const current = previous && "spec" in previous ? previous : { ...member.metadata, spec: member.spec };
      cause = await explainUninstall(ctx, changes, member, current.spec, next.spec) ??
        explainLoosenedGuard(current, next);
    } else if (before !== after) {
      cause = compareLater(member);
    }
    if (cause) uninstalls.push({ object: member, cause });
  }
  return { members, uninstalls };
}

function getTemplate({ spec: { template } }: ReleaseSet): Guarded {
  return { spec: template.spec, annotations: template.metadata?.annotations };
}

/**
 * Returns which guard a Release could lose if the set cannot compute its spec now. The set updates the Release as soon
 * as it can, so the template and every override are compared with the Release's current guards.
 */
function explainUnresolved(member: Release, set: ReleaseSet): string | undefined {
  const guarded = toGuarded(member);
  const template = getTemplate(set);
  const overrides = (set.spec.overrides ?? []).map(({ spec, configMap }) =>
    configMap?.as === "Spec" ? { spec: {} } : { ...template, spec: { ...template.spec, ...spec } }
  );
  return [template, ...overrides].map((next) => explainLoosenedGuard(guarded, next)).find(Boolean);
}

function identify(cluster: string, item = ""): string {
  return `${cluster}/${item}`;
}

/** Returns the desired Releases by {@link identify}, or undefined if they are unknown. */
async function listDesired(
  view: HubView,
  set: ReleaseSet,
  signal: AbortSignal,
): Promise<Map<string, DesiredRelease["content"]> | undefined> {
  const result = await resolveSet(view, set, { signal });
  if ("error" in result || typeof result.desired === "string") return undefined;
  return new Map(result.desired.map(({ cluster, item, content }) => [identify(cluster.metadata.name, item), content]));
}
