/** Reads the entries in `status.inventory` of a Kustomization or a HelmRelease. @module */
import type { EntryKey } from "../../status/inventory/mod.ts";

/** Parses an inventory ID of the form `NAMESPACE_NAME_GROUP_KIND`. Two underscores in the name stand for a colon. */
export function parseInventoryId(id: string): EntryKey {
  const [namespace = "", ...parts] = id.split("_");
  const [group = "", kind = ""] = parts.splice(-2);
  return { group, kind, namespace, name: parts.join("_").replaceAll("__", ":") };
}
