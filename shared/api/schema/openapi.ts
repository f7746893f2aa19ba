/** Converts zod schemas to the structural OpenAPI v3 schemas that CustomResourceDefinitions require. @module */
import * as z from "zod";
import type { OpenApiSchema, Value } from "../../kube/ssa/mod.ts";

type Node = Record<string, unknown>;

const OMITTED_KEYWORDS = new Set(["$schema", "id", "$id", "propertyNames"]);

export function toOpenApi(schema: z.ZodType): OpenApiSchema {
  const json = z.toJSONSchema(schema, { target: "openapi-3.0", io: "input", unrepresentable: "any", reused: "inline" });
  return toStructural(json as Node);
}

function toStructural(node: Node): OpenApiSchema {
  const out: OpenApiSchema = {};
  for (const [key, value] of Object.entries(node)) {
    if (OMITTED_KEYWORDS.has(key)) continue;
    if (key === "properties") {
      out.properties = Object.fromEntries(Object.entries(value as Node).map(([k, v]) => [k, toStructural(v as Node)]));
    } else if (key === "items") out.items = toStructural(value as Node);
    else if (key === "additionalProperties") {
      // Only maps keep additionalProperties. Other objects either prune or preserve unknown fields.
      const isMap = node.properties === undefined && !node["x-kubernetes-preserve-unknown-fields"];
      if (isMap && typeof value === "object" && value !== null) out.additionalProperties = toStructural(value as Node);
    } else out[key] = value as Value;
  }
  if (out.properties && Object.keys(out.properties).length === 0) delete out.properties;
  return out;
}
