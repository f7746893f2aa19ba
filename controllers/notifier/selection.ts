/** Applies a Notification's `spec.releases`. @module */
import { matchesLabels, type Notification, RELEASE_SET, type ReleaseSet, SET_ITEM } from "../../shared/api/mod.ts";
import type { KubeObject } from "../../shared/kube/client/mod.ts";
import { setLabel } from "../common/mod.ts";

export function isSelected({ spec: { releases } }: Notification, { metadata }: Pick<KubeObject, "metadata">): boolean {
  const { names, selector } = releases ?? {};
  if (!names && !selector) return true;
  return names?.includes(metadata.name) || (selector !== undefined && matchesLabels(selector, metadata.labels ?? {}));
}

/** Whether a Release that the set creates for the item would be selected. Expressions in labels are not evaluated. */
export function isItemSelected(notification: Notification, { metadata, spec }: ReleaseSet, item: string): boolean {
  const name = notification.spec.releases?.names?.find((name) => name.startsWith(`${metadata.name}-${item}-`)) ?? "";
  const labels = { ...spec.template.metadata?.labels, [RELEASE_SET]: setLabel(metadata.name), [SET_ITEM]: item };
  return isSelected(notification, { metadata: { name, labels } });
}
