/** Defines Gadget, a test kind with unusual printer columns and selectable fields of several types. @module */
import type { JsonObject } from "../../../../shared/base/json/mod.ts";
import type { KindDefinition, PrinterColumn } from "../../../../apiserver/generic/mod.ts";

const schema: JsonObject = {
  type: "object",
  properties: {
    spec: {
      type: "object",
      properties: {
        color: { type: "string" },
        size: { type: "integer", format: "int64" },
        ratio: { type: "number" },
        on: { type: "boolean" },
        at: { type: "string" },
        text: { type: "string" },
        tags: { type: "array", items: { type: "string" } },
        items: {
          type: "array",
          items: { type: "object", properties: { name: { type: "string" }, value: { type: "integer" } } },
        },
        free: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
      },
    },
    status: {
      type: "object",
      properties: {
        conditions: {
          type: "array",
          items: { type: "object", properties: { type: { type: "string" }, status: { type: "string" } } },
        },
      },
    },
  },
};

const columns: PrinterColumn[] = [
  { name: "Color", type: "string", jsonPath: ".spec.color", description: "Color of the gadget" },
  { name: "Size", type: "integer", jsonPath: ".spec.size", format: "int64" },
  { name: "Ratio", type: "number", jsonPath: ".spec.ratio" },
  { name: "On", type: "boolean", jsonPath: ".spec.on" },
  { name: "At", type: "date", jsonPath: ".spec.at" },
  { name: "Tags", type: "string", jsonPath: ".spec.tags", priority: 1 },
  { name: "First", type: "string", jsonPath: ".spec.tags[0]" },
  { name: "Last", type: "string", jsonPath: ".spec.tags[-1]" },
  { name: "Names", type: "string", jsonPath: ".spec.items[*].name" },
  { name: "Values", type: "integer", jsonPath: ".spec.items[*].value" },
  { name: "Free", type: "string", jsonPath: ".spec.free" },
  { name: "Deep", type: "string", jsonPath: ".spec.free.a.b" },
  { name: "Ready", type: "string", jsonPath: '.status.conditions[?(@.type=="Ready")].status' },
  { name: "SizeText", type: "string", jsonPath: ".spec.size" },
  { name: "OnText", type: "string", jsonPath: ".spec.on" },
  { name: "RatioText", type: "string", jsonPath: ".spec.ratio" },
  { name: "ColorNumber", type: "integer", jsonPath: ".spec.color" },
  { name: "Labels", type: "string", jsonPath: ".metadata.labels" },
  { name: "Age", type: "date", jsonPath: ".metadata.creationTimestamp" },
];

const selectable = ["spec.color", "spec.size", "spec.on"];
const names = {
  kind: "Gadget",
  listKind: "GadgetList",
  plural: "gadgets",
  singular: "gadget",
  shortNames: ["gd"],
  categories: ["all", "odd"],
};

/** The Gadget definition for Convoy's API server. */
export const GADGET: KindDefinition = {
  group: "demo.example",
  ...names,
  namespaced: true,
  flavor: "custom",
  versions: [{
    name: "v1",
    served: true,
    storage: true,
    statusSubresource: true,
    schema,
    columns,
    selectableFields: selectable,
  }],
};

/** The Gadget definition for kube-apiserver. */
export const GADGET_CRD: JsonObject = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "gadgets.demo.example" },
  spec: {
    group: "demo.example",
    scope: "Namespaced",
    names,
    versions: [{
      name: "v1",
      served: true,
      storage: true,
      subresources: { status: {} },
      schema: { openAPIV3Schema: schema },
      selectableFields: selectable.map((f) => ({ jsonPath: `.${f}` })),
      additionalPrinterColumns: columns as unknown as JsonObject[],
    }],
  },
};

/** API path of the Gadgets in the test namespace. */
export const GADGETS = "/apis/demo.example/v1/namespaces/diff/gadgets";

/** Builds a Gadget manifest. */
export function gadget(name: string, spec: JsonObject = {}, metadata: JsonObject = {}): JsonObject {
  return { apiVersion: "demo.example/v1", kind: "Gadget", metadata: { name, ...metadata }, spec };
}
