/** Shows an icon for each family of kinds, so that users can scan a list of objects without reading it. @module */
import type { JSX } from "preact";
import { Icon, type IconName } from "../../components/mod.ts";

const FAMILIES: [RegExp, IconName][] = [
  [/^Pod$/, "pod"],
  [/^(Deployment|StatefulSet|DaemonSet)$/, "ReleaseSets"],
  [/^Release(Set)?$/, "Fleet"],
  [/^ReplicaSet$/, "replicas"],
  [/^(Cron)?Job$/, "job"],
  [/^(Service|Ingress|Gateway|NetworkPolicy|\w*Route)$/, "network"],
  [/^ConfigMap$/, "file"],
  [/Secret$/, "lock"],
  [/^Namespace$/, "folder"],
  [/^(PersistentVolume|StorageClass)/, "volume"],
  [/^(ServiceAccount|(Cluster)?Role(Binding)?)$/, "user"],
];

export function KindIcon({ kind }: { kind: string }): JSX.Element {
  return <Icon name={FAMILIES.find(([pattern]) => pattern.test(kind))?.[1] ?? "object"} />;
}
