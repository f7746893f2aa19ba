/** Decides whether a child has to wait for the Release that manages it. @module */
import { listSourceUses, type Release } from "../../api/mod.ts";
import { selectMode } from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { keyOf, type KubeObject } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { getRelease } from "../get_release.ts";
import { isSameRevision, sourceOverlap } from "../source_use/mod.ts";
import type { Child, ParentDeps } from "./types.ts";
import { describeUnapplied, isListed } from "./unapplied.ts";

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
  return wait && !await hasCopiedOwner(deps, child, wait.parent) ? wait : undefined;
}

/** Like {@link findParentWait}, for a parent that is already known. */
export async function describeWait(deps: ParentDeps, child: Child, parent: Release): Promise<ParentWait | undefined> {
  const { sourceRender, conditions, attemptedRevision, pin } = parent.status ?? {};
  const rendered = [sourceRender?.revision, sourceRender?.valuesRevision];
  const shared = child.reads.flatMap(({ use, revision }) =>
    listSourceUses(parent).map((other, index) => ({
      overlap: sourceOverlap(use, other, deps),
      revision,
      isRendered: revision === rendered[index] ||
        isSameRevision({ digest: "", revision: rendered[index] }, { revision }),
    }))
  ).filter(({ overlap, revision }) => revision !== undefined && (overlap === "object" || overlap === "ref"));
  if (shared.length === 0) return undefined;

  const unrendered = shared.find(({ isRendered }) => !isRendered);
  const cause = unrendered ? `has not rendered ${unrendered.revision}` : await describeUnapplied(deps, child, parent);
  if (!cause) return undefined;
  const applied = findCondition(conditions, "Applied");
  const state = applied && applied.status !== "True" ? ` (Applied is ${applied.status}, ${applied.reason})` : "";
  const isReader = child.readerUid === child.object.metadata.uid;
  const subject = isReader ? `this ${child.kind}` : `${child.kind} ${child.object.metadata.name}`;
  return {
    parent,
    message: `Waiting for Release ${keyOf(parent)}, which manages ${subject} and ${cause}${state}`,
    isBrief: unrendered?.overlap === "object" && applied?.status === "True" && !pin &&
      attemptedRevision !== unrendered.revision,
  };
}

/** An operator can copy the owner label of its custom object to a ConfigMap or Secret, which no Release then applies. */
async function hasCopiedOwner(deps: ParentDeps, { kind, object }: Child, parent: Release): Promise<boolean> {
  if (kind !== "ConfigMap" && kind !== "Secret") return false;
  const { namespace = "", name } = object.metadata;
  return await isListed(deps, parent, { group: "", kind, namespace, name }) === false;
}

/** Returns the Release that applies the object. There is none if the reader manages it, even through others. */
async function findParent(deps: ParentDeps, { object, readerUid }: Child): Promise<Release | undefined> {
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
