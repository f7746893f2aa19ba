/** Implements `spec.render.overrideNamespace`, which moves objects to the target namespace. @module */
import { cloneJson, isObject, type JsonValue } from "../../../base/json/mod.ts";
import type { LocatedObject } from "../common/documents.ts";

/** Fields of built-in kinds that refer to a ServiceAccount or a Service by name and namespace. */
const REFERENCES: ReadonlyMap<string, readonly string[]> = new Map([
  ["RoleBinding", ["subjects"]],
  ["ClusterRoleBinding", ["subjects"]],
  ["MutatingWebhookConfiguration", ["webhooks", "clientConfig", "service"]],
  ["ValidatingWebhookConfiguration", ["webhooks", "clientConfig", "service"]],
  ["APIService", ["spec", "service"]],
  ["CustomResourceDefinition", ["spec", "conversion", "webhook", "clientConfig", "service"]],
]);

/** Replaces the namespace of every object that specifies one, and of references to the objects of the render. */
export function overrideNamespace(all: readonly LocatedObject[], namespace: string): LocatedObject[] {
  const moved = new Set(all.flatMap(({ object: { kind, metadata } }) => {
    const from = metadata.namespace || "default";
    // Moved pods use the default ServiceAccount of their new namespace.
    return [`${kind}/${from}/${metadata.name}`, `ServiceAccount/${from}/default`];
  }));
  return all.map((located) => {
    const object = cloneJson(located.object);
    const path = REFERENCES.get(object.kind);
    if (object.metadata.namespace) object.metadata.namespace = namespace;
    for (const reference of path ? valuesAt(object as never, path).filter(isObject) : []) {
      const id = `${reference.kind ?? "Service"}/${reference.namespace || "default"}/${reference.name}`;
      if (moved.has(id)) reference.namespace = namespace;
    }
    return { ...located, object };
  });
}

function valuesAt(value: JsonValue | undefined, path: readonly string[]): (JsonValue | undefined)[] {
  if (Array.isArray(value)) return value.flatMap((item) => valuesAt(item, path));
  if (path.length === 0) return [value];
  return isObject(value) ? valuesAt(value[path[0]!], path.slice(1)) : [];
}
