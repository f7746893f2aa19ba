import type { KubeObject } from "../../kube/client/mod.ts";
import { RESTORED } from "../resources.ts";

/**
 * Whether the Release has the annotation that a restore from a backup sets. Unlike `getRestoreState`, this does not
 * parse the annotation, so it needs no schema.
 */
export function isCatchingUp({ metadata }: Pick<KubeObject, "metadata">): boolean {
  return metadata.annotations?.[RESTORED] !== undefined;
}
