/** Selects the Releases that a change may affect, given the edits that are known so far. @module */
import { formatOrigin, type Release, RELEASE_SET, type ReleaseSet } from "../../../shared/api/mod.ts";
import { setLabel } from "../../../shared/hub/mod.ts";
import type { NotFetched } from "../../sources/plan/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { canReturnToArgoCd } from "../predict/converted.ts";
import { isRemovedByTool } from "../predict/planned_peers.ts";
import type { PlanSides } from "./plan_sides.ts";
import { findChangedAccess, listInputEdits, listLiftedFreeze, readsChangedRepository } from "./inputs.ts";
import { Memo } from "./memo.ts";
import { expandSet } from "./sets.ts";
import type { Edit, PlanContext, Subject } from "./types.ts";
import type { Gap } from "../../../shared/api/plan/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { leavesWithOrphaningParent } from "../../../shared/release/changes/converted_children.ts";

const TWO_WRITERS: Gap = {
  cause: "Failure",
  message:
    "A ReleaseSet and a parent Release both change this Release, so the result depends on which one writes last. Remove the Release from one of them",
};
const LEAVES_PARENT: Gap = {
  cause: "Limitation",
  message:
    "The change moves this Release from its parent Release to a ReleaseSet. The parent may delete the Release before the ReleaseSet adopts it",
};
const BEING_DELETED: Gap = { cause: "Unavailable", message: "It is being deleted. Plan again once that has finished" };

export interface Selection {
  subjects: Subject[];
  /** The ReleaseSets whose Releases are unknown, by key. */
  unresolved: Map<string, NotFetched>;
}

/** It returns the same Subject object while the inputs of a Release stay the same. */
export class SubjectSelector {
  readonly #subjects = new Memo<Subject>();

  constructor(private readonly ctx: PlanContext) {}

  /** Selects the Releases with `spec.hub`. A ReleaseSet cannot create one. */
  selectParents(view: PlanSides): Subject[] {
    return listReleases(view).filter(isParent).flatMap((subject) => this.#complete(view, subject) ?? []);
  }

  async selectAll(view: PlanSides): Promise<Selection> {
    const subjects = new Map(listReleases(view).map((subject) => [subject.key, subject]));
    const unresolved = new Map<string, NotFetched>();
    const bySet = Map.groupBy(
      view.objects<Release>("live", "Release").values(),
      ({ metadata }) => `${metadata.namespace}/${metadata.labels?.[RELEASE_SET] ?? ""}`,
    );
    // Expand each ReleaseSet that exists after the merge into its Releases. Skip removed ReleaseSets: the parent
    // Release of such a set decides what happens to the set's Releases.
    for (const [key, set] of view.objects<ReleaseSet>("merged", "ReleaseSet")) {
      const { namespace, name, deletionTimestamp } = set.metadata;
      if (deletionTimestamp) continue;
      await this.ctx.clock.awaitTimeSlice?.();
      this.ctx.signal.throwIfAborted();
      const members = await expandSet(this.ctx, view, set, bySet.get(`${namespace}/${setLabel(name)}`) ?? []);
      if ("notFetched" in members) unresolved.set(key, members);
      else {
        for (const member of members) {
          // A parent that keeps a removed child leaves it to the set.
          const written = view.findEdit("Release", member.key)?.merged;
          const obstacle = written ? TWO_WRITERS : LEAVES_PARENT;
          subjects.set(member.key, written === undefined ? member : { ...member, obstacle });
        }
      }
    }
    return { subjects: [...subjects.values()].flatMap((subject) => this.#complete(view, subject) ?? []), unresolved };
  }

  /** Adds the edits of the Release's inputs. Returns undefined if the change touches none of its inputs. */
  #complete(view: PlanSides, subject: Subject): Subject | undefined {
    const { key, base, merged, consequence } = subject;
    const live = view.objects("live", "Release").get(key);
    if (!live && !merged) return undefined;
    if (live?.metadata.deletionTimestamp) {
      const isWritten = merged && merged !== base;
      return isWritten ? { ...subject, obstacle: BEING_DELETED } : undefined;
    }
    const sides = [base, merged].filter((release) => release !== undefined);
    const edits = [...new Set([...subject.edits, ...sides.flatMap((release) => listInputEdits(view, release))])];
    const obstacle = subject.obstacle ?? (merged && findChangedAccess(view, merged));
    const { lifted = merged ? listLiftedFreeze(this.ctx, view, merged) : [] } = subject;
    const isTouched = base !== merged || lifted.length > 0 || edits.length > 0 || obstacle || consequence ||
      readsChangedRepository(this.ctx.change, merged!);
    if (!isTouched) return undefined;
    const inputs = [base, merged, obstacle?.message, consequence?.message, ...subject.holds, ...lifted, ...edits];
    const remaining = !merged && base?.spec.convertedFrom ? listSiblings(view, "merged", key) : [];
    const isEmptied = hasChildren(base, remaining);
    const isFilled = !base && merged?.spec.convertedFrom && hasChildren(merged, listSiblings(view, "base", key));
    const toolDeletion = findToolDeletion(view, subject);
    const isExposed = merged &&
      (merged.spec.observeOnly ? toolDeletion?.uninstalls : canReturnToArgoCd(merged, findOwner(view, key)));
    const parentChange = live && isExposed ? toolDeletion?.cause : undefined;
    let deletionPolicy: Release["spec"]["deletionPolicy"] | undefined;
    if (base && !merged) {
      if (base.spec.observeOnly && toolDeletion) deletionPolicy = toolDeletion.uninstalls ? "Delete" : "Orphan";
      else if (isKeptByConvoy(view, base, remaining)) deletionPolicy = "Orphan";
    }
    return this.#subjects.get(key, [...inputs, deletionPolicy, isEmptied, isFilled, parentChange], () => ({
      ...subject,
      isEmptied,
      isFilled,
      parentChange,
      ...base && deletionPolicy && { base: { ...base, spec: { ...base.spec, deletionPolicy } } },
      edits,
      obstacle,
      lifted,
    }));
  }
}

export function isParent({ base, merged }: Subject): boolean {
  return (base?.spec.hub ?? merged?.spec.hub) !== undefined;
}

/**
 * Returns a value if the change can make Argo CD or Flux delete the Release's application. The value says whether that
 * deletion uninstalls the application's objects. If the Release belongs to a ReleaseSet, this looks at the deletion of
 * the corresponding ApplicationSet.
 */
function findToolDeletion(view: PlanSides, { key, base }: Subject): Edit["toolDeletion"] {
  const set = base?.metadata.labels?.[RELEASE_SET];
  if (!set) return view.findEdit("Release", key)?.toolDeletion;
  const deletion = view.listEdits("ReleaseSet").find((one) => {
    const [namespace, name] = one.key.split("/");
    return namespace === base.metadata.namespace && setLabel(name!) === set;
  })?.toolDeletion;
  // `deletion` describes the ApplicationSet, not the single Application. Argo CD uninstalls nothing when it deletes an
  // Application without the resources finalizer. The Release of such an Application has the policy `Orphan`.
  return deletion && base.spec.deletionPolicy === "Orphan" ? { ...deletion, uninstalls: false } : deletion;
}

function findOwner(view: PlanSides, edited: string): Release | undefined {
  return view.objects<Release>("merged", "Release").get(view.findEdit("Release", edited)?.owner ?? "");
}

/**
 * Whether the Release's objects stay on the cluster when its parent deletes the Release. The parent can decide to keep
 * them (`keepsObjects`). That decision does not count if Argo CD or Flux deploys the application, because that tool can
 * still delete the objects.
 */
function isKeptByConvoy(view: PlanSides, release: Release, remaining: readonly Release[]): boolean {
  const keepsObjects = !isRemovedByTool(release) && view.findEdit("Release", keyOf(release))?.keepsObjects;
  return keepsObjects || leavesWithOrphaningParent(release, remaining);
}

/** Whether the application of `release` is a parent, in Argo CD or Flux, of an application in `others`. */
function hasChildren(release: Release | undefined, others: readonly Release[]): boolean {
  const origin = release?.spec.convertedFrom;
  return origin !== undefined && others.some(({ spec }) => spec.convertedFrom?.parents?.includes(formatOrigin(origin)));
}

/**
 * Returns the Releases that have the same parent Release as `edited`, which is a Release's key. `side` selects the
 * Releases before (`base`) or after (`merged`) the change.
 */
function listSiblings(view: PlanSides, side: "base" | "merged", edited: string): Release[] {
  const parent = view.findEdit("Release", edited)?.owner;
  return [...view.objects<Release>(side, "Release")].flatMap(([key, release]) =>
    (view.findEdit("Release", key)?.owner ?? getOwner(release)?.release) === parent ? release : []
  );
}

function listReleases(view: PlanSides): Subject[] {
  const base = view.objects<Release>("base", "Release");
  const merged = view.objects<Release>("merged", "Release");
  return [...new Set([...base.keys(), ...merged.keys()])].map((key) => {
    const edit = view.findEdit("Release", key);
    return { key, base: base.get(key), merged: merged.get(key), edits: edit ? [edit] : [], holds: [] };
  });
}
