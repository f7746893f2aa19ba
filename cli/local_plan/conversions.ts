/**
 * Converts the objects of one Argo CD or Flux installation to Releases, once for the base commit and once for the
 * working tree.
 * @module
 */
import type { ConvertSettings } from "../../shared/api/mod.ts";
import {
  type ConversionTools,
  type ConvertedRepository,
  convertRepository,
} from "../../shared/convert/follow/convert_repository.ts";
import { listArtifact } from "../../shared/render/pipeline/mod.ts";
import type { PlanSide } from "../../controllers/sources/plan/mod.ts";
import type { LocalRoot } from "./roots.ts";
import type { Snapshots } from "./snapshots.ts";

/** The namespace of all objects in the hub's snapshot. */
export const NAMESPACE = "default";
/** The name of the GitRepository that stands for the clone. */
export const REPOSITORY = "repository";

export interface ConvertedRoot extends Record<PlanSide, ConvertedRepository> {
  name: string;
  /** The conversion settings of the working tree, or those of the base commit if the change removes the root. */
  settings: ConvertSettings;
}

/**
 * Converts a root at the base commit and in the working tree. A side that lacks the root has no applications. As on a
 * server, the result for the base is passed to the working tree's conversion as the previous result.
 */
export async function convertRoot(
  root: LocalRoot,
  snapshots: Snapshots,
  tools: ConversionTools,
): Promise<ConvertedRoot> {
  const { name } = root;
  const settings = (root.merged ?? root.base)!;
  const convert = async (side: PlanSide, previous?: ConvertedRepository): Promise<ConvertedRepository> =>
    await convertRepository(
      {
        namespace: NAMESPACE,
        name,
        repository: REPOSITORY,
        isOffline: true,
        settings: root[side] ?? { ...settings, objects: [] },
        previous: previous ?? { objects: [] },
      },
      await listArtifact(snapshots.artifacts, snapshots[side]),
      tools,
    );
  const base = await convert("base");
  return { name, settings, base, merged: await convert("merged", base) };
}
