/** The label and annotation that link every applied object to its Release. @module */
import type { KubeObject } from "../../kube/client/mod.ts";
import { OWNER_ANNOTATION, OWNER_LABEL } from "../../api/mod.ts";

export { OWNER_ANNOTATION, OWNER_LABEL };

/** Returns a copy of the object with the Release's owner label and annotation. */
export function withOwnerLabel<T extends { metadata: object }>(object: T, release: KubeObject): T {
  const { uid, name, namespace = "" } = release.metadata;
  if (!uid) throw new TypeError(`Cannot set the owner label: Release ${namespace}/${name} has no UID`);
  const { labels, annotations } = object.metadata as { labels?: object | null; annotations?: object | null };
  return {
    ...object,
    metadata: {
      ...object.metadata,
      labels: { ...labels, [OWNER_LABEL]: uid },
      annotations: { ...annotations, [OWNER_ANNOTATION]: `${namespace}/${name}` },
    },
  };
}

/** Returns the UID and `namespace/name` of the owning Release. If only one of them is set, the other is "". */
export function getOwner(live: KubeObject): { uid: string; release: string } | undefined {
  const uid = live.metadata.labels?.[OWNER_LABEL] ?? "";
  const release = live.metadata.annotations?.[OWNER_ANNOTATION] ?? "";
  return uid === "" && release === "" ? undefined : { uid, release };
}
