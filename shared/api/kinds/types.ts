/** Types of the objects that the API server returns. @module */
import type { KubeObject } from "../../kube/client/mod.ts";
import type { ClusterSpec, ClusterStatus } from "./cluster.ts";
import type { ReleaseSpec } from "./release.ts";
import type { ReleaseStatus } from "./release_status.ts";
import type { HookRecord, InventoryEntry } from "./release_inventory.ts";
import type { ReleaseSetSpec } from "./release_set.ts";
import type { ReleaseSetStatus } from "./release_set_status.ts";
import type { RenderSpec } from "./render.ts";
import type { GitRepositorySpec, HelmRegistrySpec, OCIRegistrySpec, RegistryStatus, SourceStatus } from "./sources.ts";

export interface Release extends KubeObject {
  spec: ReleaseSpec;
  status?: ReleaseStatus;
}
export interface ReleaseInventory extends KubeObject {
  inventory?: InventoryEntry[];
  hooks?: HookRecord[];
}
export interface ReleaseSet extends KubeObject {
  spec: ReleaseSetSpec;
  status?: ReleaseSetStatus;
}
export interface Cluster extends KubeObject {
  spec: ClusterSpec;
  status?: ClusterStatus;
}
export interface GitRepository extends KubeObject {
  spec: GitRepositorySpec;
  status?: SourceStatus;
}
export interface HelmRegistry extends KubeObject {
  spec: HelmRegistrySpec;
  status?: RegistryStatus;
}
export interface OCIRegistry extends KubeObject {
  spec: OCIRegistrySpec;
  status?: RegistryStatus;
}
export interface Render extends KubeObject {
  spec: RenderSpec;
}
export interface ConfigMap extends KubeObject {
  data?: Record<string, string>;
}
/** A core/v1 Secret. The values of `data` are base64-encoded. */
export interface Secret extends KubeObject {
  type?: string;
  data?: Record<string, string>;
  stringData?: Record<string, string>;
}

type RenderOptions = Partial<Release["spec"]["render"]>;
type ValueReference =
  | NonNullable<NonNullable<RenderOptions["helm"]>["valuesFrom"]>[number]
  | NonNullable<NonNullable<RenderOptions["substitute"]>["variablesFrom"]>[number];

export function listValueReferences({ helm, substitute }: RenderOptions = {}): ValueReference[] {
  return [...helm?.valuesFrom ?? [], ...substitute?.variablesFrom ?? []];
}

/**
 * Returns whether the Release's rendered objects can contain data from a Secret, from a decrypted file, or from a
 * ConfigMap that is not in Git.
 */
export function rendersSecrets(
  { spec: { render, convertedFrom } }: { spec: { render?: RenderOptions } & Pick<Release["spec"], "convertedFrom"> },
): boolean {
  return render?.decryption !== undefined || Boolean(convertedFrom?.privateConfigMaps?.length) ||
    listValueReferences(render).some(({ kind }) => kind === "Secret");
}

/** The author and subject of a Git commit. */
export type Commit = NonNullable<NonNullable<SourceStatus["artifact"]>["commit"]>;

/** An entry of `status.dependencies`. */
export type Dependency = NonNullable<SourceStatus["dependencies"]>[number];
