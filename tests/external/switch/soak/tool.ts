/** The interface through which the soak test of `convoy switch` drives *the tool*, which is Argo CD or Flux. @module */
import type { KubeClient, KubeObject, Resource } from "../../../../shared/kube/client/mod.ts";
import type { TestRepository } from "../../../support/sources/repository.ts";
import type { ControlPlane } from "../../kube/control_plane.ts";

export const ROOT = "prod";
/**
 * Each application deploys one ConfigMap to this namespace. The ConfigMap is named after the application, and has the
 * key `version`.
 */
export const NAMESPACE = "apps";

export type Files = Record<string, string>;

export interface Site {
  plane: ControlPlane;
  client: KubeClient;
  repository: TestRepository;
  /** The repository's address on loopback. */
  url: string;
}

export interface Application {
  name: string;
  /**
   * Whether the number in the application's name is even. With Flux, an even application is a HelmRelease, and an odd
   * one is a Kustomization. With Argo CD, each version of an even application has its own path, while an odd
   * application keeps one path.
   */
  isEven: boolean;
}

export interface Tool {
  title: "Argo CD" | "Flux";
  /** The value of `convoy bootstrap --from`. */
  from: string;
  /** The default number of round trips. A round trip switches an application to Convoy and back. */
  count: number;
  /** Returns the files that belong to no application. */
  buildCommon(url: string): Files;
  build(application: Application, version: number, url: string): Files;
  /**
   * Starts the tool's controllers, and creates the parent: the Application or Kustomization that applies all others.
   */
  start(site: Site, stack: AsyncDisposableStack): Promise<void>;
  /** Tells the tool that a commit has changed these applications, as a Git webhook would. */
  announce(site: Site, changed: Application[]): Promise<void>;
  locate(application: Application): { resource: Resource; namespace: string; release: string };
  /** Whether the tool applies the application's objects. */
  isActive(object: KubeObject): boolean;
  /** Whether the parent Application or Kustomization still updates this Argo CD or Flux object from Git. */
  isUpdated(object: KubeObject): boolean;
}

export function buildConfigMap(name: string, version: number | string): string {
  return `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  namespace: ${NAMESPACE}\n  name: ${name}\ndata:\n  version: "${version}"\n`;
}
