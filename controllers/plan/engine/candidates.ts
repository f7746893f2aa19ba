/** Fetches the files of a Release on both sides of the change, and decides whether it has to be rendered. @module */
import {
  type Cluster,
  CLUSTERS,
  type GitRepository,
  parseCommit,
  type Release,
  RELEASES,
} from "../../../shared/api/mod.ts";
import { toSnapshot } from "../../../shared/relations/mod.ts";
import { listUnpinnedEdits } from "./order_notes.ts";
import { followsSource, readFreeze, readReleaseState } from "../../../shared/api/state/mod.ts";
import { keyOf, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { PlanSide } from "../../sources/plan/mod.ts";
import type { PlannedFleet, ReleaseChange, ReleaseSide } from "../predict/types.ts";
import { sourceKey } from "../../../shared/hub/source_use/mod.ts";
import type { PlanSides } from "./plan_sides.ts";
import { findExclusion, mayEditFiles, readsChangedRepository } from "./inputs.ts";
import { getSubjectRelease, type PlanContext, type Subject } from "./types.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { addIndexes, isPassive } from "../../../shared/release/common/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { listProvided } from "../predict/cluster/missing_objects.ts";
import { hasSameSpec } from "../predict/diff.ts";
import { findRemovingParent } from "../../../shared/hub/parent/mod.ts";
import { carryRevisions, type CommitLookup } from "../../../shared/hub/unaffected/mod.ts";

export interface Candidate {
  subject: Subject;
  exists: boolean;
  /** Unset if the Release must not be rendered. */
  change: ReleaseChange | undefined;
  isAffected: boolean;
  /** Whether it has yet to apply the base commit. */
  isBehind: boolean;
  /** What it waits for because of its sources, its set and its parents. */
  holds: string[];
}

export async function loadCandidate(ctx: PlanContext, view: PlanSides, subject: Subject): Promise<Candidate> {
  const live = view.objects<Release>("live", "Release").get(subject.key);
  const holds = [
    ...subject.holds,
    ...listInheritedHolds(view, subject),
    ...listClusterHolds(ctx, view, getSubjectRelease(subject)),
  ];
  const candidate = { subject, exists: live !== undefined, isAffected: true, isBehind: false, holds };
  if (subject.obstacle || subject.consequence?.type === "Reject") return { ...candidate, change: undefined };
  if (await isUntouched(ctx, view, subject)) {
    return { ...candidate, change: undefined, isAffected: false };
  }

  const isConverted = view.listParents(getSubjectRelease(subject))[0]?.spec.render.convert !== undefined;
  const load = async (side: PlanSide): Promise<ReleaseSide | undefined> => {
    const release = subject[side];
    if (!release) return undefined;
    const sources = await ctx.change.resolve(release, side, view.editedSources, isConverted);
    if (side === "merged" && "holds" in sources) holds.push(...sources.holds);
    const hubObjects = collectObjects(subject, side, view.location);
    return { release, sources, hubObjects, targetObjects: collectObjects(subject, side, view.locate(release)) };
  };
  const before = await load("base");
  const after = await load("merged");
  const { lifted = [], isEmptied, parentChange } = subject;
  const isAffected = !before || !after || lifted.length > 0 || subject.consequence !== undefined ||
    (await ctx.predictor.hasChangedInputs(before, after) ?? await mayEditSource(ctx, subject));
  const bypassesSet = live && listUnpinnedEdits({ before, after }).length > 0 && lifted.length === 0 &&
    await ctx.predictor.hasChangedInputs(before!, { ...after!, targetObjects: before!.targetObjects! }) === false;
  const removal = isAffected && after && await describeRemoval(ctx, view, after.release);
  if (removal) holds.push(removal);
  const hub: CommitLookup = {
    releases: view.objects<Release>("live", "Release"),
    repositories: view.objects<GitRepository>("live", "GitRepository"),
  };
  const hasBase = (live ? [live, carryRevisions(hub, live)] : [])
    .flatMap(({ status }) => [status?.source?.revision, status?.source?.valuesRevision]).map(parseCommit).includes(
      ctx.change.baseCommit,
    );
  const exclusion = findExclusion(ctx, view, getSubjectRelease(subject));
  return {
    ...candidate,
    holds: holds.slice(bypassesSet ? subject.holds.length : 0),
    // A Release that the base commit has yet to create is still an installation.
    change: {
      ...isAffected && !live ? { pending: before } : { before },
      after,
      lifted,
      exclusion,
      isEmptied,
      parentChange,
    },
    isAffected,
    isBehind: !live || (readsChangedRepository(ctx.change, live) && !hasBase),
  };
}

/**
 * Whether the change certainly does not affect the Release. This is a quick test that downloads none of the Release's
 * sources, so false means only that the Release may be affected.
 */
async function isUntouched(ctx: PlanContext, view: PlanSides, subject: Subject): Promise<boolean> {
  const { base, merged, lifted = [], consequence, edits } = subject;
  if (!ctx.change.keepsDownloads || !base || !merged || lifted.length > 0 || consequence) return false;
  return hasSameSpec(base, merged) &&
    edits.every((edit) => !["ConfigMap", "Secret"].includes(edit.kind) || equalJson(edit.base, edit.merged)) &&
    !await mayEditFiles(ctx, merged) && await ctx.change.keepsDownloads(merged, view.editedSources);
}

/**
 * Returns a message if a parent Release is about to prune this Release or its ReleaseSet. That happens after the
 * manifest was removed from Git. The message names the parent. If the change restores the manifest, there is no
 * message.
 */
async function describeRemoval(ctx: PlanContext, view: PlanSides, release: Release): Promise<string | undefined> {
  const set = await ctx.predictor.findSet(release);
  const kind = set ? "ReleaseSet" : "Release";
  const object = set ?? view.objects<Release>("live", "Release").get(keyOf(release));
  if (!object || view.findEdit(kind, keyOf(object))?.merged) return undefined;
  const parent = await findRemovingParent(ctx, { kind, object }, release);
  return parent &&
    `Release ${
      keyOf(parent)
    } removes ${kind} ${object.metadata.name}, which deploys no commit until its manifest is restored`;
}

/** Decides for a Release whose source cannot be loaded, so that its failure does not concern every change. */
async function mayEditSource(ctx: PlanContext, subject: Subject): Promise<boolean> {
  const release = getSubjectRelease(subject);
  const isSame = subject.base && subject.merged && hasSameSpec(subject.base, subject.merged);
  const edits = subject.edits.filter(({ kind, key }) => !(isSame && kind === "Release" && key === subject.key));
  if (edits.some(({ kind, base, merged }) => kind === "GitRepository" || !equalJson(base, merged))) return true;
  return ctx.change.dependents.has(sourceKey(release)) || await mayEditFiles(ctx, release);
}

/** A reader of this Release may have no access to the namespace of the Release that holds it. */
function listInheritedHolds(view: PlanSides, subject: Subject): string[] {
  const { key, edits } = subject;
  const { observeOnly, convertedFrom } = getSubjectRelease(subject).spec;
  // If Argo CD or Flux still deploys the application, ignore a hold (such as a pause) on the Release that converts that
  // tool's repository. The tool reads Git itself, so the hold does not delay it.
  const isBypassed = (owner: string): boolean =>
    Boolean(observeOnly && convertedFrom && view.objects<Release>("live", "Release").get(owner)?.spec.render.convert);
  const held = edits.filter(({ owner, holds }) => owner !== key && holds.length > 0 && !isBypassed(owner));
  return held.flatMap(({ owner, holds }) =>
    owner.split("/")[0] === key.split("/")[0]
      ? holds
      : "It waits for a Release in another namespace that is held, for example by a pause"
  );
}

/**
 * Returns a message if the change itself freezes or suspends the Release's Cluster. `ctx.predictor` misses that case,
 * because it reads only the live Cluster.
 */
function listClusterHolds({ clock }: PlanContext, view: PlanSides, release: Release): string[] {
  const [wasHeld, isHeld] = (["live", "merged"] as const).map((side) => {
    const cluster = view.cluster(side, release);
    return cluster && (cluster.spec.suspend || readFreeze(cluster, clock.now()) !== undefined);
  });
  return isHeld && !wasHeld ? ["The change also freezes or suspends its Cluster"] : [];
}

function collectObjects({ edits }: Subject, side: PlanSide, location: string): Map<string, Unstructured | null> {
  const objects = new Map<string, Unstructured | null>();
  for (const { kind, key, [side]: object } of edits.filter((edit) => edit.location === location)) {
    if (object !== undefined && ["ConfigMap", "Secret"].includes(kind)) objects.set(`${kind}/${key}`, object);
  }
  return objects;
}

/** Whether Convoy deploys this Release, and the change edits its `dependsOn` but nothing that needs a render. */
export function isReordered({ isAffected, subject: { base, merged } }: Candidate): boolean {
  return !isAffected && !isPassive(merged!) && !equalJson(base!.spec.dependsOn, merged!.spec.dependsOn);
}

/** Lays the changed Releases over the live ones. Each keeps its generation, so that its status still counts. */
export function planFleet(
  ctx: PlanContext,
  view: PlanSides,
  affected: readonly Candidate[],
  reordered: readonly Candidate[],
): Omit<PlannedFleet, "listAwaited"> {
  const live = view.objects<Release>("live", "Release");
  const toPlanned = ({ subject }: Candidate): Release => {
    const release = getSubjectRelease(subject);
    const { metadata } = live.get(subject.key) ?? release;
    return {
      ...release,
      metadata: { ...metadata, ...!subject.merged && { deletionTimestamp: rfc3339(ctx.clock.now()) } },
    };
  };
  const planned = affected.map(toPlanned);
  const releases = toSnapshot(RELEASES, [...live.values(), ...planned, ...reordered.map(toPlanned)]);
  addIndexes(releases);
  const held = planned.filter((release, i) =>
    affected[i]!.holds.length > 0 || release.status?.freeze || !followsSource(readReleaseState(release))
  );
  const merged = view.objects<Cluster>("merged", "Cluster");
  const clusters = [...view.objects<Cluster>("live", "Cluster")].map(([key, cluster]) =>
    merged.get(key)?.spec.freeze ? cluster : { ...cluster, spec: { ...cluster.spec, freeze: undefined } }
  );
  return {
    releases,
    clusters: toSnapshot(CLUSTERS, clusters),
    affected: new Set(planned.map(keyOf)),
    held: new Set(held.map(keyOf)),
    findExclusion: (release) => findExclusion(ctx, view, release),
  };
}

/** The Releases of a cluster are rendered only once a dry run has missed an object there. */
export function createAwaitedLister(
  { predictor, signal }: PlanContext,
  view: PlanSides,
  waiting: readonly Candidate[],
): PlannedFleet["listAwaited"] {
  const byLocation = Map.groupBy(waiting, ({ subject }) => view.locate(getSubjectRelease(subject)));
  const found = new Map<string, Promise<string[]>>();
  async function list(location: string): Promise<string[]> {
    const ids: string[] = [];
    for (const { subject, change } of byLocation.get(location) ?? []) {
      const { before = [], isBroken } = await predictor.render({ before: change?.before }, signal);
      if (!isBroken) ids.push(...listProvided(getSubjectRelease(subject), before));
    }
    return ids;
  }
  return (release) => found.getOrInsertComputed(view.locate(release), list);
}
