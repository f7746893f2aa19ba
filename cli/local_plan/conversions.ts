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

/** The namespace of the Releases, sources and Clusters that a local plan creates in memory. */
export const NAMESPACE = "default";
/** The name of the GitRepository that stands for the clone. */
export const REPOSITORY = "repository";

export interface ConvertedRoot extends Record<PlanSide, ConvertedRepository> {
  name: string;
  /**
   * The settings for converting the working tree to Releases. If the change removes this Argo CD or Flux installation,
   * these are the base commit's settings.
   */
  settings: ConvertSettings;
}

/**
 * Converts the objects of one Argo CD or Flux installation to Releases, first at the base commit and then in the
 * working tree. If the base commit or the working tree lacks the installation, that side has no applications. The
 * second conversion treats the base commit as the previously deployed commit, as a Convoy server would after the merge.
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
