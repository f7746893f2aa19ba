/** Decides whether a child has to wait for the Release that manages it, or that generates its values. @module */
import { listGenerators, type Release } from "../../api/mod.ts";
import { listFileInputs, selectMode } from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { keyOf, type KubeObject } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { getRelease } from "../get_release.ts";
import { getSourceArtifact, isSameRevision, sharesRevisions, sourceOverlap } from "../source_use/mod.ts";
import type { Child, ParentDeps } from "./types.ts";
import { describeUnapplied, isListed, isRemovedBy } from "./unapplied.ts";
import { findGeneratedObject, listGeneratedReferences, ValuesPendingError } from "../../render/inputs/mod.ts";
import { withCarriedRevisions } from "../unaffected/mod.ts";
import { hasUnchangedManifest } from "./unchanged_manifest.ts";

/** Limits the search for Releases that manage each other. */
const MAX_DEPTH = 10;

export interface ParentWait {
  parent: Release;
  message: string;
  /** Whether the parent is only about to read the commit, so that the wait need not be reported. */
  isBrief: boolean;
}

/** Returns the wait, unless the child's spec is known to be the one that belongs to the revisions that it reads. */
export async function findParentWait(deps: ParentDeps, child: Child): Promise<ParentWait | undefined> {
  const parent = await findParent(deps, child);
  const wait = parent && await describeWait(deps, child, parent);
  return wait && !await hasLeftObject(deps, child, wait.parent) ? wait : undefined;
}

/** Like {@link findParentWait}, for a parent that is already known. */
export async function describeWait(deps: ParentDeps, child: Child, stored: Release): Promise<ParentWait | undefined> {
  const parent = await withCarriedRevisions(deps, stored);
  const { sourceRender, conditions, pin } = parent.status ?? {};
  const shared = child.reads.filter(({ revision }) => revision !== undefined).flatMap((read) =>
    listFileInputs(parent).filter(({ use }) => sharesRevisions(read.use, use, deps)).map((input) => ({
      ...read,
      input,
    }))
  );
  if (shared.length === 0) return undefined;

  const unrendered = shared.find(({ input, revision }) => {
    const rendered = input.read(sourceRender);
    return rendered !== revision && !isSameRevision({ digest: "", revision: rendered }, { revision });
  });
  const applied = findCondition(conditions, "Applied");
  const hasFailed = applied?.reason === "RenderFailed";
  const isUnknown = unrendered && !(hasFailed && await hasUnchangedManifest(deps, child, parent, unrendered.revision));
  const cause = isUnknown ? `has not rendered ${unrendered.revision}` : await describeUnapplied(deps, child, parent);
  if (!cause) return undefined;
  // Users of another namespace may not read the parent.
  const error = hasFailed && parent.metadata.namespace === child.object.metadata.namespace
    ? `: ${applied.message}`
    : "";
  const state = applied && applied.status !== "True" ? ` (Applied is ${applied.status}, ${applied.reason})` : "";
  const isUnread = unrendered !== undefined && unrendered.input.selected !== unrendered.revision &&
    sourceOverlap(unrendered.use, unrendered.input.use, deps) === "object";
  const fix = pin ? ". The parent is pinned: revert the change in Git, or roll back the Releases that wait for it" : "";
  const isReader = child.readerUid === child.object.metadata.uid;
  const subject = isReader ? `this ${child.kind}` : `${child.kind} ${child.object.metadata.name}`;
  return {
    parent,
    message: `Waiting for Release ${keyOf(parent)}, which manages ${subject} and ${cause}${state}${error}${fix}`,
    isBrief: isUnread && applied?.status === "True" && !pin,
  };
}

/**
 * Whether the owner of a ConfigMap or Secret is not going to apply it. An operator can copy the owner label of its custom object
 * to one. A Release that its own parent no longer renders reads no further commit, and is pruned only after its readers are healthy.
 */
async function hasLeftObject(deps: ParentDeps, { kind, object, isMissing }: Child, parent: Release): Promise<boolean> {
  if (isMissing || (kind !== "ConfigMap" && kind !== "Secret")) return false;
  const { namespace = "", name } = object.metadata;
  if (await isListed(deps, parent, { group: "", kind, namespace, name }) === false) return true;
  const manager = await findParent(deps, { object: parent, readerUid: parent.metadata.uid });
  return manager !== undefined && await isRemovedBy(deps, manager, "Release", parent);
}

/**
 * Returns the parent Release that is about to prune `object`, if it gets the same revisions as `reader`, for example
 * from the same Git branch. The caller then keeps `reader` from deploying further commits.
 * @param reader `object` itself if it is a Release. If `object` is a ReleaseSet, one of its Releases
 */
export async function findRemovingParent(
  deps: ParentDeps,
  { kind, object }: Pick<Child, "kind" | "object">,
  reader: Release,
): Promise<Release | undefined> {
  const parent = await findParent(deps, { object, readerUid: object.metadata.uid });
  const isShared = parent &&
    listFileInputs(parent).some(({ use }) => listFileInputs(reader).some((own) => sharesRevisions(own.use, use, deps)));
  return isShared && await isRemovedBy(deps, parent, kind, object) ? parent : undefined;
}

/** Returns the Release that applies the object. There is none if the reader manages it, even through others. */
async function findParent(
  deps: ParentDeps,
  { object, readerUid }: Pick<Child, "object" | "readerUid">,
): Promise<Release | undefined> {
  const ancestors: Release[] = [];
  for (let child = object; ancestors.length < MAX_DEPTH;) {
    const owner = getOwner(child as KubeObject);
    if (owner && owner.uid === readerUid) return undefined;
    const parent = owner?.uid && owner.uid !== child.metadata.uid && await getRelease(deps, owner.release, deps.signal);
    if (!parent || parent.metadata.uid !== owner.uid || ["Delete", "Retire"].includes(selectMode(parent))) break;
    ancestors.push(parent);
    child = parent;
  }
  return ancestors[0];
}

/** Returns the fetched revision of each generator's source by the generator's name, or undefined if there is none. */
export function getGeneratorRevisions(deps: ParentDeps, release: Release): Record<string, string> | undefined {
  const entries = listGenerators(deps.releases, release).flatMap((generator) => {
    const revision = getSourceArtifact(generator, deps)?.revision;
    return revision ? [[generator.metadata.name, revision]] : [];
  });
  return entries.length > 0 ? Object.fromEntries(entries) : undefined;
}

/**
 * Returns the wait, unless each generator has rendered its newest revision and the revisions in `reads` that it shares,
 * and has applied the generated object. Reading the values reports the other reasons why an object is not available.
 */
export async function findGeneratorWait(
  deps: ParentDeps,
  release: Release,
  reads: Child["reads"],
): Promise<ParentWait | undefined> {
  for (const reference of listGeneratedReferences(release)) {
    const generator = await getRelease(deps, `${release.metadata.namespace}/${reference.generatedBy}`, deps.signal);
    if (!generator) continue;
    const found = await findGeneratedObject(deps.client, release, reference, generator);
    if (found instanceof Error && !(found instanceof ValuesPendingError)) continue;
    const name = found instanceof Error ? reference.name : found.metadata.name;
    const wait = await describeWait(deps, {
      kind: reference.kind,
      object: { metadata: { namespace: reference.clusterNamespace!, name } },
      readerUid: release.metadata.uid,
      // A chart from a registry shares no source with the generator, but still must not get ahead of it.
      reads: [...reads, { use: generator, revision: getSourceArtifact(generator, deps)?.revision }],
    }, generator);
    if (wait) return wait;
  }
  return undefined;
}
