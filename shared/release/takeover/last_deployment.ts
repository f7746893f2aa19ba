/** The types that describe how an application was last deployed before a Release took it over. @module */
import type { Unstructured } from "../../kube/client/mod.ts";
import type { Uses } from "../context.ts";
import type { RenderHook } from "../diff/mod.ts";

export type TakeoverContext = Uses<"release" | "target" | "signal"> & {
  /** Reads the object of `spec.convertedFrom`, which can be on another cluster. */
  readOrigin?: (() => Promise<{ live: Unstructured | undefined } | undefined>) | undefined;
};

/**
 * The last deployment of an application: either a successful one by Helm, Argo CD or Flux, or one by a Release that the
 * hub no longer has.
 */
export interface LastDeployment {
  /** When the deployment ran, in ms since the epoch, or NaN if that is unknown. */
  time: number;
  /**
   * Whether the takeover can skip this hook. It cannot if the hook has failed, has changed, or did not run when it was
   * due.
   */
  covers(hook: RenderHook): boolean | Promise<boolean>;
}
