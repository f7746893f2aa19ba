/** Writes and reads `status.references`: the ConfigMaps and Secrets that a Release or a ReleaseSet has read. @module */
import type { ReleaseStatus } from "../kinds/release_status.ts";
import type { Release, ReleaseSet } from "../kinds/types.ts";

/** The version of an object that the last reconcile did not get to read. */
export const UNREAD = "Unread";

export interface Reference {
  kind: "ConfigMap" | "Secret";
  name: string;
  /** Set if the object is on the target cluster. */
  clusterNamespace?: string | undefined;
}

export interface ReferenceVersion {
  version: string;
  /** The key of the Release that applies the object. */
  supplier?: string | undefined;
  /**
   * When the ConfigMap or Secret was last updated. It is set only for an object without a `supplier`, and is not stored
   * in `status.references`.
   */
  writtenAt?: string | undefined;
}

/** By {@link formatReference}. */
export type ReferenceVersions = Map<string, ReferenceVersion>;

export function formatReference({ kind, name, clusterNamespace }: Reference): string {
  return [kind, name, clusterNamespace].filter(Boolean).join("/");
}

export function listReferences(status: Pick<ReleaseStatus, "references"> = {}): (Reference & ReferenceVersion)[] {
  return (status.references ?? []).flatMap(({ supplier, versions }) =>
    Object.entries(versions).map(([id, version]) => {
      const [kind, name, clusterNamespace] = id.split("/") as [Reference["kind"], string, string?];
      return { kind, name, clusterNamespace, version, supplier };
    })
  );
}

/** Returns the keys of the Releases that apply the values of these objects. */
export function listSuppliers(...readers: (Release | ReleaseSet | undefined)[]): string[] {
  return readers.flatMap((reader) => reader?.status?.references ?? []).flatMap(({ supplier }) => supplier ?? []);
}

/** Returns the suppliers of the values on the target cluster, which neither a parent's order nor a set's steps cover. */
export function listTargetSuppliers({ status }: Release): string[] {
  return [
    ...new Set(
      listReferences(status).flatMap(({ clusterNamespace, supplier }) => clusterNamespace && supplier ? supplier : []),
    ),
  ];
}

/**
 * Returns the new `status.references`. A missing object keeps its supplier, whose commit may have removed it.
 * @param read omitted if the reconcile has read nothing
 */
export function recordReferences(
  status: Pick<ReleaseStatus, "references"> | undefined,
  read?: ReferenceVersions,
): ReleaseStatus["references"] {
  const before = new Map(listReferences(status).map((one) => [formatReference(one), one.supplier]));
  const groups = new Map<string | undefined, Record<string, string>>();
  for (const id of [...(read ?? before).keys()].sort()) {
    const { version = UNREAD, supplier = before.get(id) } = read?.get(id) ?? {};
    groups.getOrInsert(version === "Unmanaged" ? undefined : supplier, {})[id] = version;
  }
  if (groups.size === 0) return undefined;
  return [...groups].map(([supplier, versions]) => ({ ...supplier && { supplier }, versions }));
}

/** Whether no Release applies the object with this version, so that any Release can start to. */
export function isVacant(version: string): version is "Missing" | "Unmanaged" {
  return version === "Missing" || version === "Unmanaged";
}
