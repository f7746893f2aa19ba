/** Removes one object from the Release of a Kustomization. @module */
import type { JsonObject } from "../../base/json/mod.ts";
import { hasHashSuffix, removeHashSuffix } from "../../render/inputs/mod.ts";
import { DELETE_PATCH } from "../../render/pipeline/mod.ts";
import { getGroupKind, getNamespacedName } from "../objects.ts";
import type { FluxNode } from "./objects.ts";
import type { Patch } from "./overlay.ts";

/** Kustomize applies a patch before it sets the namespace, the prefix and the suffix, and before variables are substituted. */
export function createDropPatch({ content, spec }: FluxNode, object: JsonObject): Patch {
  const written = content!.folder?.objects[content!.objects.indexOf(object)] ?? object;
  const { namespace, name } = getNamespacedName(written);
  const [group, kind] = getGroupKind(object).split("/") as [string, string];
  const isMoved = spec.has("targetNamespace");
  const [prefix = "", suffix = ""] = ["namePrefix", "nameSuffix"].map((field) =>
    spec.peek(field) as string | undefined
  );
  const hasAffixes = name.startsWith(prefix) && name.endsWith(suffix);
  const bare = hasAffixes ? name.slice(prefix.length, name.length - suffix.length) : name;
  // A generator appends its hash last.
  const names = new Set([name, bare, ...hasHashSuffix(name) ? [removeHashSuffix(name)] : []]);
  const target = {
    ...group && { group },
    kind,
    ...!(isMoved && kind === "Namespace") && { name: [...names].map(escape).join("|") },
    ...!isMoved && namespace && { namespace: escape(namespace) },
  };
  return { patch: DELETE_PATCH, target };
}

function escape(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}
