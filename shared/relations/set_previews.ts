/** Reads what a ReleaseSet has rendered for the Releases that its rollout has yet to reach. @module */
import type { Release, ReleaseSet } from "../api/mod.ts";
import { makesPreviews, readAwaitedRevision } from "../api/preview/mod.ts";
import { listSteps } from "../api/state/mod.ts";
import { unlessRejected } from "../base/errors/mod.ts";
import { loadStoredObjects } from "../hub/mod.ts";
import type { KubeClient, Unstructured } from "../kube/client/mod.ts";
import { RenderStoreError } from "../render/pipeline/mod.ts";
import { getInstallPreviews, getInstallRender } from "./install_previews.ts";

/**
 * Returns what a waiting set has rendered from its newest revision for one of its Releases, if it has.
 * @param member the Release, or its name if the set has yet to create it
 */
export async function loadSetPreview(
  client: KubeClient,
  set: ReleaseSet,
  member: Release | string,
): Promise<{ release: Release; objects: readonly Unstructured[] } | undefined> {
  // Such a preview is not renewed for a new commit.
  if (set.spec.strategy.commits === "Follow") return undefined;
  if (typeof member !== "string") {
    const { revision, preview } = readAwaitedRevision(member) ?? {};
    if (revision !== set.status?.revision || !preview?.renderRef) return undefined;
    const objects = await loadStoredObjects(preview.renderRef, member, client);
    return objects && { release: member, objects };
  }
  try {
    for (const { pending } of listSteps(set)) {
      if (!pending?.previewRef || pending.revision !== set.status?.revision) continue;
      const preview = (await getInstallPreviews(client, set, pending.previewRef)).find(({ name }) => name === member);
      if (!preview?.renderRef) continue;
      const { release, render: { objects } } = await getInstallRender(client, set, preview.renderRef);
      return { release, objects };
    }
  } catch (error) {
    if (!(error instanceof RenderStoreError)) throw error;
  }
}

/** Whether the set is still rendering Releases that it has yet to create. */
export async function awaitsInstallPreviews(client: KubeClient, set: ReleaseSet): Promise<boolean> {
  for (const { pending } of listSteps(set).filter((step) => makesPreviews(set, step))) {
    const { previewRef, installs = 0 } = pending ?? {};
    const listed = previewRef
      ? await unlessRejected(RenderStoreError, getInstallPreviews(client, set, previewRef))
      : [];
    if ((listed?.length ?? 0) < installs) return true;
  }
  return false;
}
