/** The types that describe how an application was last deployed before a Release took it over. @module */
import type { Unstructured } from "../../kube/client/mod.ts";
import type { Uses } from "../context.ts";
import type { RenderHook } from "../diff/mod.ts";

export type TakeoverContext = Uses<"release" | "target" | "signal"> & {
  /** Reads the Argo CD or Flux object that the Release's `spec.convertedFrom` names. It can be on another cluster. */
  readOrigin?: (() => Promise<{ live: Unstructured | undefined } | undefined>) | undefined;
};

/**
 * The last deployment of an application before the Release took it over. It is either a successful deployment by Helm,
 * Argo CD or Flux, or one by an earlier Release that no longer exists in Convoy.
 */
export interface LastDeployment {
  /** When the deployment ran, in ms since the epoch, or NaN if that is unknown. */
  time: number;
  /**
   * Whether the Release can skip this hook when it takes over the application. It cannot if the hook has failed, has
   * changed since, or should have run in this deployment but did not.
   */
  covers(hook: RenderHook): boolean | Promise<boolean>;
}
