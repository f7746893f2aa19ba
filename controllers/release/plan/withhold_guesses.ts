/** Relates the merged objects to their earlier manifests, and withholds the dry runs that would confirm a guess. @module */
import { checkOwnership, formatOwner } from "../../../shared/cluster/apply/mod.ts";
import { StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { hasSecretInputs } from "../../../shared/render/pipeline/mod.ts";
import type { EntryKey } from "../../../shared/status/inventory/mod.ts";
import { createManifestFinder } from "../../common/mod.ts";
import { findLive } from "../hooks/live.ts";
import { mapLimit, type ObjectPreview } from "../preview/object_preview.ts";
import { explainGuess, listHiddenEdits, type Versions } from "./guesses.ts";
import type { ClusterContext, Rollout } from "./cluster_context.ts";

type Objects = readonly Unstructured[];

/** Returns the Renders whose values the report must not depend on. */
export function listHiddenRenders({ release }: ClusterContext, { base, deployed }: Rollout): Objects[] {
  const real = base && base.real !== base.shown ? [base.real] : [];
  return deployed && (real.length > 0 || hasSecretInputs(release, [deployed])) ? [...real, deployed.objects] : real;
}

/** Reports each object that may hold a guess as not checked, and returns the other previews. */
export async function withholdGuesses(
  ctx: ClusterContext,
  rollout: Rollout,
  previews: readonly ObjectPreview[],
): Promise<ObjectPreview[]> {
  const { release, peers, findings } = ctx;
  const findMerged = createManifestFinder(rollout.merged.shown, release);
  const findShown = createManifestFinder(rollout.base?.shown ?? [], release);
  const hiddenFinders = listHiddenRenders(ctx, rollout).map((objects) => createManifestFinder(objects, release));
  const reasons = await mapLimit(previews, async (preview) => {
    const { key, cause } = preview;
    const merged = findMerged(key);
    const live = merged && (cause instanceof StatusError ? await readLive(ctx, key) : preview.live);
    if (!merged || !live) return undefined;
    if (checkOwnership(live, release) !== "other") {
      const hidden = hiddenFinders.flatMap((find) => find(key) ?? []);
      return explainGuess({ merged, shown: findShown(key), hidden }, live, release);
    }
    const { shown, real = live } = peers.findBase(formatOwner(live), key);
    const versions: Versions = { merged, shown, hidden: [real] };
    // The new owner has none of the real values, so even an unchanged placeholder counts as an edit.
    const hasHidden = listHiddenEdits({ ...versions, merged: real }).length > 0;
    return explainGuess(hasHidden ? { ...versions, shown: undefined } : versions, live, release);
  });
  for (const [i, reason] of reasons.entries()) if (reason) findings.addNotChecked(previews[i]!.key, reason);
  return previews.filter((_, i) => !reasons[i]);
}

async function readLive(ctx: ClusterContext, key: EntryKey): Promise<Unstructured | undefined> {
  try {
    return (await findLive(ctx, key))?.live;
  } catch (error) {
    // The dry run starts with the same read, so it has compared nothing.
    if (error instanceof StatusError && error.code === 403) return undefined;
    throw error;
  }
}
