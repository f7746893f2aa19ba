/** Compiles an OpenAPI v3 schema into a tree of SchemaNodes. @module */
import type { OpenApiSchema, SchemaNode, Value } from "./contract.ts";
import { OBJECT_META } from "./object_meta.ts";

/** Shared schemas by name, for `$ref: "#/components/schemas/NAME"`. */
type Definitions = Readonly<Record<string, OpenApiSchema>>;

const QUANTITY = "io.k8s.apimachinery.pkg.api.resource.Quantity";
const INT_OR_STRING = "io.k8s.apimachinery.pkg.util.intstr.IntOrString";
const RAW_EXTENSION = "io.k8s.apimachinery.pkg.runtime.RawExtension";

/** The node for schemaless values. Their type is deduced at each level, with granular maps and atomic lists. */
export const deducedSchema: SchemaNode = { kind: "any", preserveUnknown: true, nullable: true, source: {} };

/**
 * Compiles the schema of a top-level object, adding `apiVersion`, `kind` and the standard `metadata`. A `$ref` that is
 * missing from `definitions` throws when its node is first used.
 */
export function compileSchema(openapi: OpenApiSchema, definitions: Definitions = {}): SchemaNode {
  return new Node(openapi, new Compiler(definitions), false, "object");
}

/** Compiles the schema of a nested value, without adding `apiVersion`, `kind` or `metadata`. */
export function compileNestedSchema(openapi: OpenApiSchema, definitions: Definitions = {}): SchemaNode {
  return new Node(openapi, new Compiler(definitions), false, undefined);
}

/** Returns the schema of a field or map value, or undefined if the node does not allow the key. */
export function getChildNode(node: SchemaNode, key: string): SchemaNode | undefined {
  if (node.kind === "any") return deducedSchema;
  return node.fields?.get(key) ?? node.element ?? (node.preserveUnknown ? deducedSchema : undefined);
}

/** Reports whether `key` is a declared struct field, as opposed to a free-form map key. */
export function isNamedField(node: SchemaNode | undefined, key: string): boolean {
  return node?.fields?.has(key) === true;
}

class Compiler {
  private readonly refs = new Map<string, SchemaNode>();
  constructor(private readonly definitions: Definitions) {}

  compile(schema: OpenApiSchema, preserve: boolean): SchemaNode {
    return new Node(schema, this, preserve, undefined);
  }

  /** Resolves a `$ref` or a single-element `allOf`, and returns the name of the definition if there is one. */
  resolve(schema: OpenApiSchema): { schema: OpenApiSchema; name?: string } {
    const ref = schema.$ref ?? (schema.allOf?.length === 1 ? schema.allOf[0]!.$ref : undefined);
    if (ref === undefined) {
      const only = schema.type === undefined && !schema.properties && schema.allOf?.length === 1;
      return { schema: only ? { ...schema.allOf![0]!, ...schema } : schema };
    }
    const name = ref.slice(ref.lastIndexOf("/") + 1);
    if (!Object.hasOwn(this.definitions, name)) {
      throw new Error(`Cannot compile schema: "${ref}" is not among the definitions`);
    }
    return { schema: this.definitions[name]!, name };
  }

  /** Returns the one node shared by all references to a definition, which keeps recursive schemas finite. */
  getSharedNode(name: string, schema: OpenApiSchema): SchemaNode {
    let node = this.refs.get(name);
    if (!node) {
      node = new Node(schema, this, false, undefined);
      this.refs.set(name, node);
    }
    return node;
  }
}

type Shape = Pick<
  SchemaNode,
  "kind" | "scalar" | "typing" | "listType" | "keys" | "atomic" | "fields" | "element" | "required" | "closed"
>;

/** A schema node whose children are compiled on first access. */
class Node implements SchemaNode {
  readonly kind: Shape["kind"];
  readonly scalar: Shape["scalar"];
  readonly typing: Shape["typing"];
  readonly listType: Shape["listType"];
  readonly keys: Shape["keys"];
  readonly atomic: Shape["atomic"];
  readonly required: Shape["required"];
  readonly closed: Shape["closed"];
  readonly preserveUnknown: boolean;
  readonly nullable: boolean;
  readonly source: OpenApiSchema;
  readonly default?: Value;
  private cachedFields: ReadonlyMap<string, SchemaNode> | undefined;
  private cachedElement: SchemaNode | undefined;

  /** @param preserve whether an ancestor preserves unknown fields, in which case this node accepts them too */
  constructor(
    private readonly outer: OpenApiSchema,
    private readonly compiler: Compiler,
    private readonly preserve: boolean,
    private readonly role: "object" | undefined,
  ) {
    const { schema, name } = compiler.resolve(outer);
    this.source = schema === outer ? outer : { ...schema, ...withoutRef(outer) };
    this.preserveUnknown = this.source["x-kubernetes-preserve-unknown-fields"] === true;
    this.nullable = this.source.nullable === true;
    if (this.source.default !== undefined) this.default = this.source.default;
    const shape = determineShape(this.source, name, preserve || this.preserveUnknown, role);
    this.kind = shape.kind;
    this.scalar = shape.scalar;
    this.typing = shape.typing;
    this.listType = shape.listType;
    this.keys = shape.keys;
    this.atomic = shape.atomic;
    this.required = this.source.required;
    this.closed = shape.closed;
  }

  get fields(): ReadonlyMap<string, SchemaNode> | undefined {
    if (this.kind !== "struct") return undefined;
    return this.cachedFields ??= this.compileFields();
  }

  get element(): SchemaNode | undefined {
    if (this.cachedElement) return this.cachedElement;
    const schema = this.source;
    if (this.kind === "list") this.cachedElement = schema.items ? this.child(schema.items) : deducedSchema;
    else if (this.kind === "map" || this.kind === "struct") {
      const extra = schema.additionalProperties;
      if (typeof extra === "object") this.cachedElement = this.child(extra);
      else if (extra !== false && (this.kind === "map" || extra === true || this.preserve || this.preserveUnknown)) {
        this.cachedElement = deducedSchema;
      }
    }
    return this.cachedElement;
  }

  private child(schema: OpenApiSchema): SchemaNode {
    const { name } = this.compiler.resolve(schema);
    // A reference with extra keywords, such as default or nullable, cannot share the node of its definition.
    if (name !== undefined && Object.keys(schema).every((k) => k === "$ref" || k === "description")) {
      return this.compiler.getSharedNode(name, schema);
    }
    return this.compiler.compile(schema, name === undefined && (this.preserve || this.preserveUnknown));
  }

  private compileFields(): Map<string, SchemaNode> {
    const fields = new Map<string, SchemaNode>();
    const embedded = this.source["x-kubernetes-embedded-resource"] === true;
    const properties = this.source.properties ?? {};
    for (const key of Object.keys(properties)) fields.set(key, this.child(properties[key]!));
    if (this.role === "object" || embedded) {
      for (const key of ["apiVersion", "kind"]) if (!fields.has(key)) fields.set(key, this.child({ type: "string" }));
      fields.set("metadata", objectMeta());
    }
    return fields;
  }
}

function withoutRef(schema: OpenApiSchema): OpenApiSchema {
  const { $ref: _ref, allOf: _allOf, ...rest } = schema;
  return rest;
}

let meta: SchemaNode | undefined;

export function objectMeta(): SchemaNode {
  return meta ??= compileNestedSchema(OBJECT_META);
}

function determineShape(
  schema: OpenApiSchema,
  name: string | undefined,
  preserve: boolean,
  role: "object" | undefined,
): Shape {
  if (name === QUANTITY || schema.format === "quantity") {
    return { kind: "scalar", scalar: "quantity", typing: "untyped" };
  }
  if (schema["x-kubernetes-int-or-string"] === true || schema.format === "int-or-string" || name === INT_OR_STRING) {
    // In a CRD, an int-or-string field has no type. Type checking accepts any value and leaves it to validation.
    return { kind: "scalar", scalar: "int-or-string", typing: schema.type === undefined && !name ? "any" : "untyped" };
  }
  if (name === RAW_EXTENSION) return { kind: "map", atomic: true };
  switch (schema.type) {
    case "integer":
      return { kind: "scalar", scalar: "integer", typing: "numeric" };
    case "number":
      return { kind: "scalar", scalar: "number", typing: "numeric" };
    case "boolean":
      return { kind: "scalar", scalar: "boolean", typing: "boolean" };
    case "string":
      // kube-apiserver accepts any scalar for a string with a format and leaves the type check to validation.
      return {
        kind: "scalar",
        scalar: "string",
        typing: schema.format === undefined || schema.format === "" || schema.format === "byte" ? "string" : "untyped",
      };
    case "array":
      return { kind: "list", ...listShape(schema) };
  }
  const hasFields = schema.properties !== undefined && Object.keys(schema.properties).length > 0;
  if (role === "object" || schema["x-kubernetes-embedded-resource"] === true || hasFields) {
    return { kind: "struct", atomic: schema["x-kubernetes-map-type"] === "atomic" };
  }
  if (schema.type === "object" || schema.additionalProperties !== undefined) {
    return {
      kind: "map",
      atomic: schema["x-kubernetes-map-type"] === "atomic",
      closed: !preserve && schema.additionalProperties === undefined,
    };
  }
  return { kind: "any" };
}

function listShape(schema: OpenApiSchema): Pick<Shape, "listType" | "keys"> {
  const listType = schema["x-kubernetes-list-type"];
  const mergeKey = schema["x-kubernetes-patch-merge-key"];
  const keys = mergeKey === undefined ? [] : [mergeKey];
  if (listType === "map") return { listType, keys: schema["x-kubernetes-list-map-keys"] ?? keys };
  if (listType !== undefined) return { listType };
  // A list without a list type falls back to its strategic merge patch settings.
  if (schema["x-kubernetes-patch-strategy"]?.split(",").includes("merge")) {
    return mergeKey === undefined ? { listType: "set" } : { listType: "map", keys };
  }
  return { listType: "atomic" };
}
