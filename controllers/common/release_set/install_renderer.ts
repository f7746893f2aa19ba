/** How the ReleaseSet controller uses the Release controller's renderer, without importing that role. @module */
import type { ReleaseSet } from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import type { RoleContext } from "../../../shared/role/mod.ts";
import type { InstallRender } from "../../../shared/rollout/mod.ts";

export interface InstallRequest {
  set: ReleaseSet;
  /** The name of the Release. */
  name: string;
  /** Identifies the request within the set. The default is `name`. */
  id?: string;
  item: string | undefined;
  content: ReleaseContent;
}

export type InstallResult = { value: InstallRender & { warning?: string | undefined } } | { error: string };

/** Renders Releases that do not exist yet, in the background. It writes nothing. */
export interface InstallRenderer {
  /** Returns the latest result, and starts the render if the request is new. A failed one is retried until it is removed. */
  poll(request: InstallRequest): InstallResult | undefined;
  remove(setKey: string, id: string): void;
  close(): void;
}

/** @param onResult receives the key of each set that has a new result */
export type CreateInstallRenderer = (ctx: RoleContext, onResult: (setKey: string) => void) => InstallRenderer;
