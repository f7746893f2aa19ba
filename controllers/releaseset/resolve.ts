/** Turns a set's current inputs into its newest revision. @module */
import type { ReleaseSet } from "../../shared/api/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { type Followed, getItemsSource, getsSameRevisions, qualify } from "../../shared/releaseset/order/mod.ts";
import { listActivePins } from "../../shared/api/state/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { findParentWait } from "../../shared/hub/parent/mod.ts";
import { describeFailedRepository, getSourceArtifact } from "../../shared/hub/source_use/mod.ts";
import { ArtifactPendingError } from "../../shared/render/artifact/mod.ts";
import type { SetDeps } from "./deps.ts";
import type { Pass } from "./load.ts";
import { digestLayout } from "../../shared/releaseset/steps/mod.ts";
import type { CurrentInputs, InputWait } from "./revisions/current_inputs.ts";
import { hasOtherClusters, noteSources } from "./revisions/newest.ts";

/** Records a new revision if the inputs have changed. Returns undefined if the attempt is to be repeated shortly. */
export async function resolveNewest(
  deps: SetDeps,
  { set, cache, selected, revisions, now, sync, signal }: Pass,
): Promise<CurrentInputs | InputWait | undefined> {
  const { sources = [] } = set.status ?? {};
  if (listActivePins(set, now).some(({ step }) => hasOtherClusters(set, step, selected))) {
    const message =
      "spec.strategy.steps has changed since a step was pinned, or no longer has that step, so the pin may " +
      "now apply to different clusters: revert that change, or run convoy unpin";
    return { reason: "PinOutdated", message };
  }
  const inputs = await cache.inputs.read(deps, set, selected, signal).catch(async (error): Promise<InputWait> => {
    if (!(error instanceof ArtifactPendingError)) throw error;
    // A lost artifact is usually back within seconds, which is not worth a status. A rollback must not wait for it.
    const failure = await describeFailedRepository(set, (key) => deps.repositories.get(key));
    if (!failure && listActivePins(set, now).length === 0) throw error;
    return { reason: "WaitingForSource", message: failure ?? error.message };
  });
  if ("message" in inputs) return inputs.isBrief ? undefined : inputs;
  const isNew = cache.store.isNew(set, revisions, inputs, selected);
  // A commit that changes no files can still change the set, and `status.sources` would report it as rolled out.
  if (inputs.child && (isNew || !equalJson(inputs.sources.sources, sources))) {
    const wait = await findParentWait({ ...deps, signal }, inputs.child);
    // A pin requests a sync for a commit that the set lacks, and must not wait until another team repairs the parent.
    const isSynced = sync !== undefined &&
      findCondition(wait?.parent.status?.conditions, "Applied")?.reason === "RenderFailed";
    if (isSynced && isNew) await cache.store.addForPins(set, revisions, inputs, selected);
    if (wait && !wait.isBrief) return { reason: "WaitingForSource", message: wait.message, isSynced };
    // The pins must not come from a commit that arrived after the one that was checked.
    const hasMoved = inputs.child.reads.some(({ use, revision }) =>
      getSourceArtifact(use, deps)?.revision !== revision
    );
    if (wait || hasMoved) return undefined;
  }
  if (isNew) await cache.store.add(set, revisions, inputs, selected);
  else await cache.store.keep(set, revisions, inputs);
  noteSources(revisions.progress.revisions[0]!, listItemSources(deps, set, inputs));
  return inputs;
}

/** A commit of the items names a revision, unless it also has files for the Releases, which may not be pinned at it. */
function listItemSources(deps: SetDeps, set: ReleaseSet, { sources, itemsRevision }: CurrentInputs): Followed[] {
  const items = getItemsSource(set);
  if (!items || set.spec.strategy.commits === "Follow") return [];
  const hasFiles = qualify(set, sources.sources).some((source) => getsSameRevisions(deps, source, items));
  return hasFiles ? [] : [{ ...items, revision: itemsRevision }];
}

/** Whether the steps can continue with the stored revisions while a new one cannot be recorded, so that a rollback works. */
export function canContinue({ set, revisions: { progress, loaded } }: Pass): boolean {
  return loaded.has(progress.revisions[0]?.revision ?? "") &&
    set.status?.stepLayout === digestLayout(set) && set.status.restoreRevision === undefined;
}
