/** Predicts the names and labels of a ReleaseSet's Releases from its spec, because its status may be behind. @module */
import { matchesLabels, type Notification, RELEASE_SET, type ReleaseSet, SET_ITEM } from "../../shared/api/mod.ts";
import { hasSetExpression } from "../../shared/api/releaseset/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { releaseName, setLabel } from "../../shared/hub/mod.ts";
import type { DesiredRelease, HubView } from "../../shared/releaseset/resolve/mod.ts";
import { isSelected } from "./selection.ts";

export interface MemberInputs {
  listSets(namespace: string): ReleaseSet[];
  hub: HubView;
}

/**
 * Returns the set without its ConfigMaps, which do not affect names and labels.
 * @param reduce returns the part of the template's or an override's spec that the caller needs
 */
export function outlineSet(set: ReleaseSet, reduce: (spec: JsonObject) => JsonObject): ReleaseSet {
  const template = { ...set.spec.template, spec: reduce(set.spec.template.spec as unknown as JsonObject) };
  const overrides = set.spec.overrides?.map(({ spec, configMap: _configMap, ...override }) =>
    spec ? { ...override, spec: reduce(spec as JsonObject) } : override
  );
  const spec = { ...set.spec, template, overrides } as unknown as ReleaseSet["spec"];
  return { ...set, spec };
}

/** Whether the Notification may select a desired Release. A label that cannot be expanded may match any selector. */
export function maySelect(
  notification: Notification,
  set: ReleaseSet,
  { cluster, item, content }: DesiredRelease,
): boolean {
  const own = "digest" in content ? content.labels : set.spec.template.metadata?.labels ?? {};
  if (notification.spec.releases?.selector && Object.values(own).some(hasSetExpression)) return true;
  const name = releaseName(set.metadata.name, cluster.metadata.name, item);
  const labels = { ...own, [RELEASE_SET]: setLabel(set.metadata.name), ...(item && { [SET_ITEM]: item }) };
  return isSelected(notification, { metadata: { name, labels } });
}

/** Whether the Notification may select a Release of a set whose items are unknown. */
export function maySelectSet({ spec: { releases } }: Notification, { metadata, spec }: ReleaseSet): boolean {
  const { names, selector } = releases ?? {};
  if (names?.some((name) => name.startsWith(`${metadata.name}-`))) return true;
  if (!selector) return !names;
  const labels = { ...spec.template.metadata?.labels, [RELEASE_SET]: setLabel(metadata.name) };
  return Object.values(labels).some(hasSetExpression) || JSON.stringify(selector).includes(SET_ITEM) ||
    matchesLabels(selector, labels);
}
