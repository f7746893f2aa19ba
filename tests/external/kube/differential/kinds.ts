/**
 * Defines the kinds whose writes are compared: Convoy's kinds, and CRDs that use every structural schema feature.
 * @module
 */
import { customResourceDefinitions } from "../../../../apiserver/convoy/mod.ts";
import type { JsonObject } from "../../../../shared/base/json/mod.ts";
import type { KindDefinition } from "../../../../apiserver/generic/mod.ts";
import { kindFromCrd } from "../../../../apiserver/generic/crd_kind.ts";
import type { OpenApiSchema } from "../../../../shared/kube/ssa/mod.ts";

/** A kind under test. */
export interface TestKind {
  def: KindDefinition;
  /** The kind's CustomResourceDefinition. Built-in kinds have none. */
  crd?: JsonObject;
}

const text: OpenApiSchema = { type: "string" };
const int: OpenApiSchema = { type: "integer" };
const item = (properties: Record<string, OpenApiSchema>, required: string[] = []): OpenApiSchema => ({
  type: "object",
  properties,
  ...(required.length ? { required } : {}),
});
const list = (items: OpenApiSchema, type?: "set" | "map" | "atomic", keys?: string[]): OpenApiSchema => ({
  type: "array",
  items,
  ...(type ? { "x-kubernetes-list-type": type } : {}),
  ...(keys ? { "x-kubernetes-list-map-keys": keys } : {}),
});

/** Fields that cover every list type, map type and scalar type. */
const shapes: Record<string, OpenApiSchema> = {
  str: text,
  int,
  small: { type: "integer", format: "int32" },
  long: { type: "integer", format: "int64" },
  num: { type: "number" },
  flag: { type: "boolean" },
  port: { "x-kubernetes-int-or-string": true },
  maybe: { type: "string", nullable: true },
  maybeObj: { type: "object", nullable: true, properties: { a: text, b: int } },
  map: { type: "object", additionalProperties: text },
  numbers: { type: "object", additionalProperties: int },
  objects: { type: "object", additionalProperties: item({ a: text, b: int }) },
  atomicMap: { type: "object", additionalProperties: text, "x-kubernetes-map-type": "atomic" },
  atomicObj: { ...item({ a: text, b: int }), "x-kubernetes-map-type": "atomic" },
  plain: list(text),
  atomic: list(item({ a: text, b: int }), "atomic"),
  set: list(text, "set"),
  ints: list(int, "set"),
  items: list(item({ name: text, value: text, list: list(text) }, ["name"]), "map", ["name"]),
  pairs: list(
    item({ port: int, protocol: { ...text, default: "TCP" }, value: text }, ["port", "protocol"]),
    "map",
    ["port", "protocol"],
  ),
  deep: item({ a: item({ b: item({ c: text, d: int }) }), set: list(text, "set") }),
};

/** Fields with defaults at every nesting level. */
const defaults: Record<string, OpenApiSchema> = {
  str: { ...text, default: "d" },
  num: { ...int, default: 5 },
  flag: { type: "boolean", default: true },
  nullable: { ...text, nullable: true, default: "n" },
  obj: { ...item({ a: { ...text, default: "x" }, b: int }), default: {} },
  inner: item({ a: { ...text, default: "x" }, b: item({ c: { ...int, default: 1 } }) }),
  set: { ...list(text, "set"), default: ["a", "b"] },
  items: {
    ...list(item({ name: { ...text, default: "n" }, value: { ...text, default: "v" }, b: int }), "map", ["name"]),
    default: [{ name: "a" }],
  },
  map: { type: "object", additionalProperties: { ...text, default: "m" }, default: { k: "v" } },
  objects: { type: "object", additionalProperties: item({ a: { ...text, default: "z" }, b: int }) },
};

/** Fields that preserve unknown content or embed a resource. */
const free: Record<string, OpenApiSchema> = {
  any: { "x-kubernetes-preserve-unknown-fields": true },
  open: { ...item({ a: text, b: item({ c: int }) }), "x-kubernetes-preserve-unknown-fields": true },
  closedInOpen: { ...item({ c: item({ a: text }) }), "x-kubernetes-preserve-unknown-fields": true },
  list: list({ type: "object", "x-kubernetes-preserve-unknown-fields": true }),
  items: list(
    { ...item({ name: text }, ["name"]), "x-kubernetes-preserve-unknown-fields": true },
    "map",
    ["name"],
  ),
  template: {
    type: "object",
    "x-kubernetes-embedded-resource": true,
    "x-kubernetes-preserve-unknown-fields": true,
  },
};

/** Fields validated by bounds, patterns, formats, combinators and CEL rules. */
const checks: Record<string, OpenApiSchema> = {
  color: { ...text, enum: ["red", "green"] },
  size: { ...int, minimum: 1, maximum: 5 },
  name: { ...text, minLength: 2, maxLength: 4, pattern: "^[a-z]*$" },
  when: { ...text, format: "date-time" },
  set: { ...list(text, "set"), maxItems: 2, minItems: 1 },
  map: { type: "object", additionalProperties: { ...text, maxLength: 2 }, maxProperties: 1 },
  need: item({ a: text, b: text }, ["a", "b"]),
  nested: list(item({ a: text, b: { ...int, minimum: 0 } }, ["a"])),
  either: { ...item({ a: text, b: text }), oneOf: [{ required: ["a"] }, { required: ["b"] }] },
  any: { ...item({ a: text, b: int }), anyOf: [{ required: ["a"] }, { properties: { b: { minimum: 2 } } }] },
  port: { "x-kubernetes-int-or-string": true, anyOf: [{ type: "integer" }, { type: "string" }] },
  fixed: {
    ...text,
    "x-kubernetes-validations": [{ rule: "self == oldSelf", message: "fixed cannot be changed" }],
  },
  low: int,
  high: int,
};

const conditions = list(
  item({ type: text, status: { ...text, enum: ["True", "False", "Unknown"] }, message: text }, ["type", "status"]),
  "map",
  ["type"],
);

interface CrdOptions {
  kind: string;
  spec: Record<string, OpenApiSchema>;
  /** Additional schema keywords for `spec`. */
  specKeywords?: OpenApiSchema;
  /** Additional top-level properties of the object. */
  root?: Record<string, OpenApiSchema>;
  status?: boolean;
  preserve?: boolean;
}

function buildCrd({ kind, spec, specKeywords, root, status = true, preserve }: CrdOptions): JsonObject {
  const plural = `${kind.toLowerCase()}s`;
  const schema: OpenApiSchema = {
    type: "object",
    ...(preserve ? { "x-kubernetes-preserve-unknown-fields": true } : {}),
    properties: {
      spec: { type: "object", properties: spec, ...specKeywords },
      status: {
        type: "object",
        properties: { conditions, phase: text, count: int, map: { type: "object", additionalProperties: text } },
      },
      ...root,
    },
  };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.diff.example` },
    spec: {
      group: "diff.example",
      scope: "Namespaced",
      names: { kind, plural, singular: kind.toLowerCase(), listKind: `${kind}List` },
      versions: [{
        name: "v1",
        served: true,
        storage: true,
        schema: { openAPIV3Schema: schema as unknown as JsonObject },
        ...(status ? { subresources: { status: {} } } : {}),
      }],
    },
  };
}

const CRDS: JsonObject[] = [
  buildCrd({ kind: "Shape", spec: shapes }),
  buildCrd({ kind: "Defaulted", spec: defaults, specKeywords: { default: {} } }),
  buildCrd({ kind: "Free", spec: free, preserve: true }),
  buildCrd({
    kind: "Check",
    spec: checks,
    specKeywords: {
      "x-kubernetes-validations": [{
        rule: "!has(self.low) || !has(self.high) || self.low <= self.high",
        message: "low must not be above high",
      }],
    },
  }),
  buildCrd({
    kind: "Bare",
    spec: { str: text, set: list(text, "set"), items: shapes.items! },
    status: false,
    root: { data: { type: "object", additionalProperties: text } },
  }),
];

/** Returns the kinds of the `custom` suite. */
export function customKinds(): TestKind[] {
  const convoyCrds = customResourceDefinitions() as unknown as JsonObject[];
  return [...CRDS, ...convoyCrds].map((c) => ({ def: kindFromCrd(c)!, crd: c }));
}
