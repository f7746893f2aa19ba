/** The interface through which the soak test of `convoy switch` drives *the tool*, which is Argo CD or Flux. @module */
import type { KubeClient, KubeObject, Resource } from "../../../../shared/kube/client/mod.ts";
import type { TestRepository } from "../../../support/sources/repository.ts";
import type { ControlPlane } from "../../kube/control_plane.ts";

export const ROOT = "prod";
/** Each application is a ConfigMap of its name in this namespace, with the key `version`. */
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
   * Selects one of two variants of the application. With Flux, it is a Kustomization or a HelmRelease. With Argo CD, a
   * new version changes either the Application's path or only the files in that path.
   */
  isEven: boolean;
}

export interface Tool {
  title: "Argo CD" | "Flux";
  /** The value of `convoy bootstrap --from`. */
  from: string;
  /** The default number of switches. */
  count: number;
  /** Returns the files that belong to no application. */
  buildCommon(url: string): Files;
  build(application: Application, version: number, url: string): Files;
  /**
   * Starts the tool's controllers, and creates the parent: the Application or Kustomization that applies all others.
   */
  start(site: Site, stack: AsyncDisposableStack): Promise<void>;
  /** Does what the tool's webhook does for a commit to these applications. */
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
