/** The result of the search for another tool's last deployment. @module */
import type { Unstructured } from "../../kube/client/mod.ts";
import type { Uses } from "../context.ts";
import type { RenderHook } from "../diff/mod.ts";

export type TakeoverContext = Uses<"release" | "target" | "signal"> & {
  /** Reads the object of `spec.convertedFrom`, which can be on another cluster. */
  readOrigin?: (() => Promise<Unstructured | undefined>) | undefined;
};

/** The last deployment of an application by Helm, Argo CD or Flux. It has succeeded. */
export interface LastDeployment {
  /** When it ran, in ms, or NaN if that is unknown. */
  time: number;
  /** Whether it had this hook with the same content, and ran it successfully if it was due. */
  covers(hook: RenderHook): boolean | Promise<boolean>;
}
