/** Resolves a ReleaseSet at the base commit and after the merge, to the Releases that the change may affect. @module */
import {
  type Cluster,
  clusterKey,
  type GitRepository,
  listSourceUses,
  parseCommit,
  type Release,
  RELEASE_SET,
  type ReleaseSet,
  sourceObjectKey,
} from "../../../shared/api/mod.ts";
import type { Gap } from "../../../shared/api/plan/mod.ts";
import { canonicalJson, equalJson } from "../../../shared/base/json/mod.ts";
import { forEachLimit, mapLimit } from "../../../shared/base/runtime/mod.ts";
import { setLabel } from "../../../shared/hub/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import type { NotFetched, PlanSide } from "../../sources/plan/mod.ts";
import { type PreviewedMember, type PreviewedSet, previewSet } from "../predict/set.ts";
import { mayUseCluster, resolveSet } from "../../../shared/releaseset/resolve/mod.ts";
import { listFollowed } from "../../../shared/releaseset/order/mod.ts";
import { isRejection } from "./failures.ts";
import type { PlanSides } from "./plan_sides.ts";
import {
  changesRepository,
  findExclusion,
  listInputEdits,
  listLiftedFreeze,
  mayEditFiles,
  readsChangedRepository,
  unpinInputs,
} from "./inputs.ts";
import { estimateMember, previewMember } from "./set_members.ts";
import type { Edit, PlanContext, Subject } from "./types.ts";
import { SetGates } from "./set_gates.ts";
import { findReleaseStep, hasCurrentSteps, listSteps } from "../../../shared/api/state/mod.ts";
import { excuseExistingFailure } from "../predict/existing_failures.ts";
import { applyExclusion } from "../predict/unrendered.ts";
import { hasUnappliedSettings } from "../../../shared/release/desired/mod.ts";

const MAX_FAULTS = 5;

interface SetSide extends PreviewedSet {
  set: ReleaseSet;
  gates: SetGates;
  /** The holds of the repository that has the items. */
  itemHolds: string[];
}

interface SetChange {
  base: SetSide | undefined;
  merged: SetSide;
  /** The edits of the set and of its overrides. */
  edits: Edit[];
}

/** Returns the keys of the ConfigMaps that the set's overrides read. */
export function listOverrideMaps({ metadata, spec }: ReleaseSet): string[] {
  return (spec.overrides ?? []).flatMap(({ configMap }) => configMap ? `${metadata.namespace}/${configMap.name}` : []);
}

/**
 * @param set as it is after the merge
 * @param releases the existing Releases with its label
 */
export async function expandSet(
  ctx: PlanContext,
  view: PlanSides,
  set: ReleaseSet,
  releases: readonly Release[],
): Promise<Subject[] | NotFetched> {
  const edits = [
    view.findEdit("ReleaseSet", keyOf(set)),
    ...listOverrideMaps(set).map((key) => view.findEdit("ConfigMap", key)),
  ].filter((edit) => edit !== undefined);
  const isTouched = edits.length > 0 || touchesInputs(ctx, view, set, releases);
  if (changesPullRequests(view, set)) {
    return {
      cause: "Limitation",
      notFetched: "The change edits which pull requests its GitRepository lists, which can add or delete environments",
    };
  }
  // Resolving a set is expensive, and it does not depend on other Releases and sets.
  if (!isTouched && view.edits.every(({ kind }) => kind === "Release" || kind === "ReleaseSet")) return [];

  const baseSet = view.objects<ReleaseSet>("base", "ReleaseSet").get(keyOf(set));
  const base = baseSet && await previewSide(ctx, view, "base", baseSet, releases);
  const merged = await previewSide(ctx, view, "merged", set, releases);
  if ("notFetched" in merged) {
    if (!isTouched && !(base && "set" in base)) return [];
    const error = base && "notFetched" in base ? base.notFetched : undefined;
    const existing = excuseExistingFailure({ cause: merged.cause, message: merged.notFetched }, { error });
    if (!existing) return merged;
    const { cause, message } = await weighBrokenSet(ctx, view, { set, edits, releases }, existing);
    return { cause, notFetched: message };
  }
  const change = { base: base && "set" in base ? base : undefined, merged, edits };
  const faults = merged.gates.listNewFaults(change.base?.gates, (name) => hasCluster(view, set, name));
  if (faults.length > 0) return { cause: "Failure", notFetched: faults.slice(0, MAX_FAULTS).join("; ") };
  const subjects = releases.flatMap((release) => describeUnmatched(ctx, view, change, release) ?? []);
  await forEachLimit([...merged.members], async ([name, member]) => {
    await ctx.clock.awaitTimeSlice?.();
    const subject = await describeMember(ctx, view, change, name, member);
    if (subject) subjects.push(subject);
  });
  return subjects;
}

/**
 * Returns the report entry for a ReleaseSet whose preview fails both before and after the change. The entry is normally
 * `note`, unchanged. If the change edits the ReleaseSet or the files of one of its Releases, the entry gets the cause
 * `Broken`. The plan can then pass only if the ReleaseSet is excluded (see `findExclusion`).
 */
async function weighBrokenSet(
  ctx: PlanContext,
  view: PlanSides,
  { set, edits, releases }: { set: ReleaseSet; edits: readonly Edit[]; releases: readonly Release[] },
  note: Gap,
): Promise<Gap> {
  const isEdited = edits.some(({ base, merged }) => !equalJson(base, merged)) ||
    (await mapLimit(releases, (release) => mayEditFiles(ctx, release))).includes(true);
  if (!isEdited) return note;
  const metadata = { ...set.metadata, labels: { [RELEASE_SET]: setLabel(set.metadata.name) } };
  const exclusion = findExclusion(ctx, view, { metadata, spec: {} });
  return applyExclusion({ ...note, cause: "Broken" }, exclusion);
}

function hasCluster(view: PlanSides, set: ReleaseSet, name: string): boolean {
  const key = `${set.spec.clusters.namespace ?? set.metadata.namespace}/${name}`;
  const cluster = view.objects<Cluster>("merged", "Cluster").get(key);
  return cluster !== undefined && mayUseCluster(view.grants("merged"), set, cluster);
}

/** False if the set reports that the Release has the base, so that an edit of its gates needs no render. */
function mayWait({ change, clock }: PlanContext, { set }: SetSide, live: Release | undefined): boolean {
  if (!live || live.status?.next || hasUnappliedSettings(live, clock.now())) return true;
  if (!hasCurrentSteps(set)) return true;
  const step = listSteps(set)[(findReleaseStep(set, live) ?? 0) - 1];
  if (!step || step.pending) return true;
  return (set.status?.sources ?? []).some(({ name, namespace = set.metadata.namespace, revision }) =>
    change.repositories.has(`${namespace}/${name}`) && parseCommit(revision) !== change.baseCommit
  );
}

function changesPullRequests(view: PlanSides, { metadata, spec }: ReleaseSet): boolean {
  const from = spec.items?.pullRequests;
  if (!from) return false;
  const key = `${from.namespace ?? metadata.namespace}/${from.repository}`;
  const [before, after] = (["base", "merged"] as const).map((side) => {
    const { url, ref, pullRequests } = view.objects<GitRepository>(side, "GitRepository").get(key)?.spec ?? {};
    return canonicalJson({ url, ref, pullRequests });
  });
  return before !== after;
}

/** Whether the change touches an input that is known without resolving the set. */
function touchesInputs(ctx: PlanContext, view: PlanSides, set: ReleaseSet, releases: readonly Release[]): boolean {
  const { metadata, spec: { clusters, template, items }, status } = set;
  const toKey = (name: string, namespace = metadata.namespace): string => `${namespace}/${name}`;
  const readers = [{ metadata, spec: { ...template.spec, cluster: { name: "" } } } as Release, ...releases];
  const repositories = [...readers.flatMap((reader) => listFollowed(ctx, reader)), ...status?.sources ?? []]
    .map(({ name, namespace }) => toKey(name, namespace));
  if (items?.git) repositories.push(toKey(items.git.repository, items.git.namespace));
  const readAtHead = items?.pullRequests && toKey(items.pullRequests.repository, items.pullRequests.namespace);
  const isChanged = (key: string): boolean => key !== readAtHead && changesRepository(ctx.change, key);
  return repositories.some((key) => isChanged(key) || view.findEdit("GitRepository", key)) ||
    readers.some((reader) => listInputEdits(view, unpinInputs(reader)).length > 0) ||
    ["Cluster", "Grant"].some((kind) =>
      view.listEdits(kind).some(({ key }) => key.startsWith(toKey("", clusters.namespace)))
    );
}

async function previewSide(
  ctx: PlanContext,
  view: PlanSides,
  side: PlanSide,
  set: ReleaseSet,
  releases: readonly Release[],
): Promise<SetSide | NotFetched> {
  const git = set.spec.items?.git;
  const itemsKey = git ? `${git.namespace ?? set.metadata.namespace}/${git.repository}` : "";
  const repository = git && await ctx.change.getRepository(itemsKey, side, view.editedSources);
  if (repository && "notFetched" in repository) return repository;
  const hub = { ...view.viewSide(ctx, side), ...git && { repositories: { get: () => repository } } };
  const result = await resolveSet(hub, set, { signal: ctx.signal });
  if ("error" in result) {
    // The listing of pull requests and the first fetch of a repository need no commit to succeed.
    const isAwaited = repository ? !repository.status?.artifact : set.spec.items?.pullRequests !== undefined;
    return { cause: isAwaited ? "Unavailable" : "Failure", notFetched: result.error };
  }
  const preview = await previewSet(ctx, {
    ...result,
    pullRequests: result.listing.pullRequests,
    clusters: view.objects<Cluster>(side, "Cluster"),
    listGrants: view.grants(side),
    releases,
    now: ctx.clock.now(),
  });
  const changed = ctx.change.repositories.get(itemsKey);
  const itemHolds = changed && "holds" in changed ? changed.holds : [];
  if (typeof preview === "string") return { cause: "Failure", notFetched: preview };
  return { ...preview, set, gates: new SetGates(set, result.selected, preview), itemHolds };
}

function listEdits(view: PlanSides, { edits }: SetChange, release: Release): Edit[] {
  const cluster = view.findEdit("Cluster", clusterKey(release));
  return cluster ? [...edits, cluster] : edits;
}

/** Returns the subject for a Release that the change removes from the set, or whose deletion it enables. */
function describeUnmatched(
  { clock }: PlanContext,
  view: PlanSides,
  change: SetChange,
  live: Release,
): Subject | undefined {
  const { base, merged } = change;
  const { name } = live.metadata;
  if (merged.members.has(name)) return undefined;
  const subject = { key: keyOf(live), base: live, edits: listEdits(view, change, live) };
  const holds = merged.deletions.get(name);
  if (holds) {
    const lifted = base ? merged.gates.listLifted(base.gates, live.spec.cluster.name, clock.now()) : [];
    const isUnderWay = lifted.length === 0 && (base?.deletions.get(name)?.length ?? Infinity) <= holds.length;
    return isUnderWay ? undefined : { ...subject, merged: undefined, holds: [...holds, ...merged.itemHolds] };
  }
  if (!base?.members.has(name)) return undefined;
  const message =
    `ReleaseSet ${merged.set.metadata.name} no longer selects the Release, and keeps it without updating it`;
  return { ...subject, merged: live, holds: [], consequence: { type: "Note", message } };
}

async function describeMember(
  ctx: PlanContext,
  view: PlanSides,
  change: SetChange,
  name: string,
  member: PreviewedMember,
): Promise<Subject | undefined> {
  const { set, gates, itemHolds } = change.merged;
  const { live, content } = member;
  const before = change.base?.members.get(name);
  const estimate = estimateMember(set, name, member);
  const isWaiting = before !== undefined && mayWait(ctx, change.base!, live);
  const lifted = isWaiting
    ? [
      ...gates.listLifted(change.base!.gates, member.cluster, ctx.clock.now()),
      ...listLiftedFreeze(ctx, view, estimate),
    ]
    : [];
  const memberHolds = [...member.holds, ...gates.listHolds(member.cluster)];
  const subject = { key: keyOf(estimate), base: live, merged: estimate, edits: [], holds: [], lifted };
  const reject = (cause: string): Subject => ({
    ...subject,
    merged: live ?? estimate,
    consequence: { type: "Reject", message: `ReleaseSet ${set.metadata.name} cannot write the Release: ${cause}` },
  });
  if (typeof content === "string") {
    const error = typeof before?.content === "string" ? before.content : undefined;
    return excuseExistingFailure({ message: content }, { error }) ? undefined : reject(content);
  }

  const old = typeof before?.content === "object" ? before.content : undefined;
  const isEdited = old?.digest !== content.digest;
  if (
    listSourceUses(estimate).some((use) => use.spec.source.git && sourceObjectKey(use) === content.head?.repository)
  ) {
    const message = "It deploys the commit of another pull request, which the ReleaseSet has not fetched yet";
    return isEdited ? { ...subject, obstacle: { cause: "Unavailable", message } } : undefined;
  }
  // Another field manager may have added a reference to the live Release.
  const readers = live ? [estimate, unpinInputs(live)] : [estimate];
  const readsEdit = readers.some((reader) => listInputEdits(view, reader).length > 0);
  if (!isEdited && !readsEdit && lifted.length === 0 && !readsChangedRepository(ctx.change, estimate)) return undefined;
  try {
    const merged = await previewMember(ctx, estimate, content, live);
    if (!isEdited) {
      const followsSource = live && set.spec.strategy.commits === "Follow";
      // A set reads no commit until its parent has applied its manifest.
      const edits = listEdits(view, change, merged)
        .filter(({ kind, holds }) => lifted.length > 0 || (kind === "ReleaseSet" && holds.length > 0));
      return { ...subject, base: merged, merged, edits, holds: followsSource ? [] : memberHolds };
    }
    const base = old && live &&
      await previewMember(ctx, estimateMember(set, name, before!), old, live)
        .catch((error) => isRejection(error) ? live : Promise.reject(error));
    const holds = [...memberHolds, ...itemHolds];
    return { ...subject, base: base ?? live, merged, holds, edits: listEdits(view, change, merged) };
  } catch (error) {
    if (!isRejection(error)) throw error;
    const message = `its ReleaseSet cannot write it: ${error.message}`;
    const obstacle = excuseExistingFailure({ message }, { hasSameInputs: !isEdited });
    return obstacle ? { ...subject, base: estimate, obstacle } : reject(error.message);
  }
}
