import { asArray, asRecord, asString, asStrings } from "../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject } from "../../shared/base/json/mod.ts";
import type { OpenApiSchema } from "../../shared/kube/ssa/mod.ts";
import type { KindDefinition, KindVersion, PrinterColumn } from "./contract.ts";

/** Returns the kind that a CRD describes, or undefined if the CRD lacks a group, names or a storage version. */
export function kindFromCrd(crd: JsonObject): KindDefinition | undefined {
  const spec = asRecord(crd.spec);
  const names = asRecord(spec.names);
  const group = asString(spec.group);
  const kind = asString(names.kind);
  const plural = asString(names.plural);
  const versions = asArray(spec.versions).filter(isObject).map(convertVersion);
  if (!group || !kind || !plural || !versions.some((v) => v.storage)) return undefined;
  return {
    group,
    kind,
    listKind: asString(names.listKind) || `${kind}List`,
    plural,
    singular: asString(names.singular) || kind.toLowerCase(),
    ...(asStrings(names.shortNames).length ? { shortNames: asStrings(names.shortNames) } : {}),
    ...(asStrings(names.categories).length ? { categories: asStrings(names.categories) } : {}),
    namespaced: spec.scope === "Namespaced",
    flavor: "custom",
    versions,
  };
}

function convertVersion(version: JsonObject): KindVersion {
  const schema = isObject(version.schema) && isObject(version.schema.openAPIV3Schema)
    ? version.schema.openAPIV3Schema as OpenApiSchema
    : { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  const subresources = asRecord(version.subresources);
  const columns = asArray(version.additionalPrinterColumns)
    .filter(isObject).map(convertColumn);
  const selectable = asArray(version.selectableFields)
    .filter(isObject).map((f) => asString(f.jsonPath).replace(/^\./, ""));
  return {
    name: asString(version.name),
    served: version.served === true,
    storage: version.storage === true,
    schema,
    ...(columns.length ? { columns } : {}),
    statusSubresource: isObject(subresources.status),
    ...(isObject(subresources.scale) ? { scale: convertScale(subresources.scale) } : {}),
    ...(selectable.length ? { selectableFields: selectable } : {}),
  };
}

function convertScale(scale: JsonObject): NonNullable<KindVersion["scale"]> {
  return {
    specReplicasPath: asString(scale.specReplicasPath),
    statusReplicasPath: asString(scale.statusReplicasPath),
    ...(scale.labelSelectorPath ? { labelSelectorPath: asString(scale.labelSelectorPath) } : {}),
  };
}

function convertColumn(column: JsonObject): PrinterColumn {
  return {
    name: asString(column.name),
    type: asString(column.type) as PrinterColumn["type"],
    jsonPath: asString(column.jsonPath),
    ...(column.description ? { description: asString(column.description) } : {}),
    ...(column.format ? { format: asString(column.format) } : {}),
    ...(typeof column.priority === "number" ? { priority: column.priority } : {}),
  };
}
