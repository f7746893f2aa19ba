/** Decides whether a change of a Release, or of the objects that it reads, can uninstall it. @module */
import { getSourceRef, listSourceUses, listValueReferences, type Release, type ReleaseSpec } from "../../../api/mod.ts";
import { equalJson, isObject } from "../../../base/json/mod.ts";
import { keyOf } from "../../../kube/client/mod.ts";
import { managedEntries } from "../../../status/inventory/mod.ts";
import type { Uses } from "../../context.ts";
import type { HubChanges } from "../../../releaseset/resolve/mod.ts";

export type EffectContext =
  & Uses<"inventories" | "clusters" | "listGrants" | "repositories" | "registries" | "artifacts">
  & {
    /** See {@link explainEmptyRender}. */
    explainEmptyRender(release: Release): Promise<string | undefined>;
  };

/** The spec of a Release, or the part of it that a ReleaseSet manages. */
export type Spec = Pick<ReleaseSpec, "source" | "render"> & Partial<ReleaseSpec>;

export const NO_OBJECTS = "would render no objects";

/** Fields that cannot remove an object from a render, or allow its deletion. Every other field is assumed to. */
const HARMLESS_FIELDS: ReadonlySet<string> = new Set([
  ...["interval", "timeout", "deletionTimeout", "clusterWave", "dependsOn", "waves", "postHooks", "createNamespace"],
  ...["remediation", "drift", "healthRules", "adoptManagers", "retentionPolicy", "lifecycle", "desiredState"],
  ...["render.commonLabels", "render.commonAnnotations"],
  ...["images", "replicas", "labels", "commonAnnotations"].map((field) => `render.kustomize.${field}`),
]);

/** Fields of a source that cannot change which files it provides. */
const HARMLESS_SOURCE_FIELDS: ReadonlySet<string> = new Set(
  ["interval", "timeout", "suspend", "secretRef", "verify", "insecure", "passCredentials"],
);

/**
 * Returns how the change can uninstall the Release, or undefined if it cannot. Apart from retirement, that takes an empty
 * render with `allowEmpty`.
 */
export async function explainUninstall(
  ctx: EffectContext,
  changes: HubChanges,
  live: Release,
  before: Spec,
  after: Spec,
): Promise<string | undefined> {
  if (after.desiredState === "Retired") return before.desiredState === "Retired" ? undefined : "is retired";
  if (!after.allowEmpty) return undefined;
  if (!before.allowEmpty) return "gets allowEmpty";
  if (isEmpty(ctx, live)) return undefined;
  const release = { ...live, spec: { ...live.spec, ...omitted(before), ...after } };
  // New files and referenced values are not available before the apply, so they cannot be rendered here.
  const input = equalJson(listInputs(before), listInputs(after)) ? findChangedInput(changes, release) : "its source";
  if (input) return `has allowEmpty, and ${input} changes`;
  if (!hasRelevantChange(before, after, HARMLESS_FIELDS)) return undefined;
  return await ctx.explainEmptyRender(release);
}

/** For the child of a following root, whose guards are the other tool's settings. Only an empty render counts. */
export async function explainEmptied(
  ctx: EffectContext,
  live: Release,
  { spec }: Release,
): Promise<string | undefined> {
  if (live.spec.observeOnly || spec.observeOnly || !spec.allowEmpty || !spec.prune || isEmpty(ctx, live)) {
    return undefined;
  }
  const effect = await ctx.explainEmptyRender({ ...live, spec });
  // A new version of a chart cannot be rendered yet, and must not wait just because the application may be empty.
  return effect === NO_OBJECTS || !live.spec.allowEmpty ? effect : undefined;
}

/** Whether the apply changes which files a source provides. */
export function changesFiles(changes: HubChanges, kind: string, key: string): boolean {
  const change = changes.get(kind, key);
  // Deleting a source does not count, because a Release without its source keeps its objects.
  return change?.after !== undefined &&
    hasRelevantChange(change.before?.spec, change.after.spec, HARMLESS_SOURCE_FIELDS);
}

/** Whether the Release has applied a Render without objects and pruned the rest, so that it has nothing to lose. */
function isEmpty({ inventories }: EffectContext, { metadata, status }: Release): boolean {
  const inventory = inventories.get(keyOf({ metadata }));
  return inventory !== undefined && managedEntries(inventory).length === 0 && status?.renderRef !== undefined &&
    !status.waves?.length;
}

/** Unsets the fields of a spec, so that those which the new spec lacks are not taken from the live one. */
function omitted(spec: Spec): object {
  return Object.fromEntries(Object.keys(spec).map((field) => [field, undefined]));
}

function listInputs(spec: Spec): unknown {
  return [
    spec.source,
    spec.render.helm?.valuesRepository ?? null,
    spec.images ?? null,
    listValueReferences(spec.render),
  ];
}

function findChangedInput(changes: HubChanges, release: Release): string | undefined {
  for (const { resource: { kind }, namespace, name } of listSourceUses(release).map(getSourceRef)) {
    if (changesFiles(changes, kind, `${namespace}/${name}`)) return `${kind} ${name}`;
  }
  const reference = listValueReferences(release.spec.render)
    .find(({ kind, name }) => changes.get(kind, `${release.metadata.namespace}/${name}`));
  return reference && `${reference.kind} ${reference.name}`;
}

/** Whether two values differ in any field whose dotted path is not in `harmless`. */
function hasRelevantChange(before: unknown, after: unknown, harmless: ReadonlySet<string>, path = ""): boolean {
  if (harmless.has(path) || equalJson(before, after)) return false;
  const isParent = path === "" || harmless.values().some((field) => field.startsWith(`${path}.`));
  if (!isParent) return true;
  const a = isObject(before) ? before : {};
  const b = isObject(after) ? after : {};
  return Object.keys({ ...a, ...b })
    .some((field) => hasRelevantChange(a[field], b[field], harmless, path ? `${path}.${field}` : field));
}
