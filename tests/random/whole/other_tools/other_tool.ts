/** The interface that the fake Argo CD and the fake Flux share. They act only when the test calls them. @module */
import { CONFIG_MAPS } from "../../../../shared/api/mod.ts";
import type { KubeClient, KubeObject } from "../../../../shared/kube/client/mod.ts";
import type { Followed } from "../model/followed.ts";

/** The field manager of the applications' objects. */
export const TOOL_MANAGER = "other-tool";

export interface ToolObject {
  object: KubeObject;
  /** Whether the tool applies the manifests of `object`, which is an Application or a HelmRelease. */
  writes: boolean;
  /** Whether new commits reach the cluster. That needs `writes`, and the tool must also update `object` from Git. */
  deploys: boolean;
}

export interface OtherTool {
  readonly title: string;
  install(): Promise<void>;
  /**
   * Applies and prunes the commit's Applications or HelmReleases, as the parent Application or Kustomization would.
   * Pruning an Application or HelmRelease leaves its deployed objects on the cluster.
   */
  fetch(commit: Followed): Promise<void>;
  /**
   * Answers the refresh requests of `convoy switch`, and deploys each application that this command has not stopped.
   * @param newest the commit that the tool finds if it is asked to fetch
   */
  reconcile(newest: Followed): Promise<void>;
  read(name: string): Promise<ToolObject | undefined>;
}

export async function applyTag(client: KubeClient, name: string, tag: unknown): Promise<void> {
  const object = { apiVersion: "v1", kind: "ConfigMap", metadata: { namespace: "default", name }, data: { tag } };
  await client.apply(CONFIG_MAPS, object, { fieldManager: TOOL_MANAGER, force: true });
}
