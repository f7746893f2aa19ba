import type { KubeObject } from "../../kube/client/mod.ts";
import { RESTORED } from "../resources.ts";

/** Whether the Release has a restore state. Unlike `getRestoreState`, it loads no schema. */
export function isCatchingUp({ metadata }: Pick<KubeObject, "metadata">): boolean {
  return metadata.annotations?.[RESTORED] !== undefined;
}
