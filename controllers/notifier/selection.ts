/** Applies a Notification's `spec.releases`. @module */
import { matchesLabels, type Notification } from "../../shared/api/mod.ts";
import type { KubeObject } from "../../shared/kube/client/mod.ts";

export function isSelected({ spec: { releases } }: Notification, { metadata }: Pick<KubeObject, "metadata">): boolean {
  const { names, selector } = releases ?? {};
  if (!names && !selector) return true;
  return names?.includes(metadata.name) || (selector !== undefined && matchesLabels(selector, metadata.labels ?? {}));
}
